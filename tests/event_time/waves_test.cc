#include "tests/event_time/deployment.h"
#include "tests/support/succeeds.h"

#include <weir/operators/stream_builder.h>
#include <weir/runtime/murmur2.h>
#include <weir/runtime/rng.h>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <map>
#include <set>
#include <string>
#include <vector>

// Repartitions in memory, and the moves between memory and their topics.
namespace weir::test::event_time::waves_test {
namespace {

using testing::succeeds;
using Text = std::string;
using Row = std::pair<std::int64_t, std::int64_t>;  // a group and a number
using Outputs = std::map<Text, std::vector<Text>>;  // by key

constexpr std::int32_t kPartitions = 4;
constexpr const char* kPassed = "weir_app_passed_records_total";
constexpr std::int64_t kModulus = 1'000'003;

// Its result depends on the order of the numbers.
std::int64_t fold(std::int64_t state, std::int64_t number) {
  return ((state * 31) + number) % kModulus;
}

// Asks for a commit at every seventh number, which is mostly in the middle of a wave.
struct Committing final : Processor<Text, Row, Text, Row> {
  void init(Context& given) override { context = &given; }
  void process(const Record<Text, Row>& record) override {
    context->forward(record);
    if (record.value.second % 7 == 0) {
      context->request_commit();
    }
  }

  Context* context = nullptr;
};

auto fold_into(const Stream<Text, Row>& rows, const char* store, std::int64_t groups) {
  return rows.group_by([groups](const Row& row) { return std::to_string(row.first % groups); })
      .process(Keyed<Text, Row, std::int64_t>{store}, [](const Record<Text, Row>& row, auto& key) {
        const std::int64_t state = fold(key.state().value_or(0), row.value.second);
        key.state() = state;
        key.forward({row.key, Row{row.value.first, state}, row.timestamp});
      });
}

// Two ordered repartitions, and then one that is read in order of arrival.
Topology folds(bool asks_for_commits) {
  StreamBuilder builder;
  Stream<Text, Row> rows = builder.from(Topic<Text, Row>{"in"});
  if (asks_for_commits) {
    rows = rows.process([] { return std::make_unique<Committing>(); });
  }
  fold_into(fold_into(rows, "first", 11), "second", 3)
      .repartition({.name = "last", .partitions = 2})
      .map_values([](const Text& /*key*/, const Row& row, const RecordContext& context) {
        return fmt::format("{} {}@{}", row.second, context.partition.value(),
                           context.offset.value());
      })
      .to(Topic<Text, Text>{"out"});
  return std::move(builder).build();
}

class Folds {
 public:
  explicit Folds(const Deployment::Options& options = {}, bool asks_for_commits = false)
      : deployment(options, [asks_for_commits] { return folds(asks_for_commits); }) {
    EXPECT_TRUE(deployment.log().admin().create_topic({"in", kPartitions, {}}).ok());
    EXPECT_TRUE(deployment.log().admin().create_topic({"out", 1, {}}).ok());
  }

  Status start(const Text& name, Settings settings = {}) {
    settings.insert({{"application.id", "app"}, {"processing.guarantee", "exactly_once_v2"}});
    return deployment.start(name, settings);
  }
  // Each record is a millisecond after the last, in any partition.
  void store(int count) {
    const auto sink = deployment.log().make_sink({}).value();
    const SinkTopic topic = sink->open_topic("in").value().handle;
    for (; count > 0; --count) {
      const Row row{rng_.between(0, 99), rng_.between(0, 999)};
      Text value;
      Serde<Row>::write(row, value);
      const RecordRef record{ByteView("k"), ByteView(value), kMidnight + stored_++, {}};
      const PartitionId partition(static_cast<std::int32_t>(rng_.below(kPartitions)));
      EXPECT_TRUE(succeeds(sink->send(topic, partition, {&record, 1})));
      const std::int64_t first = first_[row.first % 11] = fold(first_[row.first % 11], row.second);
      const std::int64_t second = second_[row.first % 3] = fold(second_[row.first % 3], first);
      expected_[std::to_string(row.first % 3)].push_back(std::to_string(second));
    }
    EXPECT_TRUE(sink->flush().ok());
  }
  // The offsets that the repartition topics have used.
  std::int64_t written() {
    std::int64_t offsets = 0;
    Admin& admin = deployment.log().admin();
    const std::vector<TopicDescription> topics = admin.list_topics().value();
    for (const TopicDescription& topic : topics) {
      for (std::int32_t p = 0; topic.name.ends_with("-repartition") && p < topic.partitions; ++p) {
        offsets += admin.offsets({topic.name, PartitionId(p)}).value().high_watermark.value();
      }
    }
    return offsets;
  }
  std::int64_t passed() const { return static_cast<std::int64_t>(deployment.metric(kPassed)); }
  // Drains the input. Each record must also have had an offset of its own after the last repartition.
  void expect_exact_results() {
    ASSERT_TRUE(succeeds(deployment.drain()));
    Outputs outputs;
    std::set<Text> positions;
    const auto source = deployment.log().make_source({.read_committed = true}).value();
    ASSERT_TRUE(source->assign({{"out", PartitionId(0)}}).ok());
    ASSERT_TRUE(source->seek(0, Offset(0)).ok());
    while (!source->at_end(0)) {
      const std::vector<RecordBlock> blocks = source->poll(Duration::zero()).value();
      for (const RecordBlock& block : blocks) {
        for (const RecordView& record : block.records) {
          const std::string_view value = record.value.view();
          outputs[Text(record.key.view())].emplace_back(value.substr(0, value.find(' ')));
          positions.emplace(value.substr(value.find(' ')));
        }
      }
    }
    EXPECT_EQ(outputs, expected_);
    EXPECT_EQ(std::ssize(positions), stored_);
  }

  Deployment deployment;

 private:
  Rng rng_{1};
  std::int64_t stored_ = 0;
  std::map<std::int64_t, std::int64_t> first_;
  std::map<std::int64_t, std::int64_t> second_;
  Outputs expected_;
};

TEST(Waves, ABacklogAndLiveInputNeverReachTheRepartitionTopics) {
  for (const bool is_shared : {false, true}) {
    Folds app({.is_shared = is_shared});
    app.store(20'000);
    ASSERT_TRUE(succeeds(app.start("a")));
    ASSERT_TRUE(succeeds(app.deployment.drain()));
    for (int i = 0; i < 20; ++i) {
      app.store(5);
      ASSERT_TRUE(succeeds(app.deployment.step(i)));
    }
    app.expect_exact_results();
    EXPECT_EQ(app.written(), 0);
    EXPECT_EQ(app.passed(), 3 * 20'100);
  }
}

TEST(Waves, ARecordCrossesAllStagesInOneCommit) {
  Folds app;
  ASSERT_TRUE(succeeds(app.start("a")));
  ASSERT_TRUE(succeeds(app.deployment.step(100)));
  const double before = app.deployment.metric("weir_app_commits_total");
  app.store(1);
  ASSERT_TRUE(succeeds(app.deployment.step(100)));
  EXPECT_EQ(app.deployment.metric("weir_app_commits_total"), before + 1);
  app.expect_exact_results();
}

TEST(Waves, CanBeTurnedOff) {
  Folds app({.passes = internal::PassSet::none()});
  app.store(100);
  ASSERT_TRUE(succeeds(app.start("a")));
  app.expect_exact_results();
  EXPECT_GE(app.written(), 3 * 100);
  EXPECT_EQ(app.passed(), 0);
}

TEST(Waves, TheTopicsTakeOverWhileThereIsASecondInstance) {
  Folds app;
  const auto feed = [&](int steps) {
    for (; steps > 0; --steps) {
      app.store(3);
      ASSERT_TRUE(succeeds(app.deployment.step()));
    }
  };
  ASSERT_TRUE(succeeds(app.start("a")));
  feed(100);
  EXPECT_EQ(app.written(), 0);
  ASSERT_TRUE(succeeds(app.start("b")));
  feed(400);
  const std::int64_t passed = app.passed();
  feed(50);
  EXPECT_EQ(app.passed(), passed);
  ASSERT_TRUE(succeeds(app.deployment.stop("b")));
  feed(400);
  const std::int64_t written = app.written();
  EXPECT_GT(written, 3 * 3 * 50);
  feed(50);
  app.expect_exact_results();
  EXPECT_EQ(app.written(), written);
}

TEST(Waves, ACommitWithinAWaveWritesTheRestToTheTopics) {
  Folds app({}, true);
  app.store(300);
  ASSERT_TRUE(succeeds(app.start("a")));
  app.expect_exact_results();
  EXPECT_GT(app.written(), 0);
}

TEST(Waves, RecordsBeyondTheAllowanceGoToTheTopics) {
  Folds app;
  app.store(2000);
  ASSERT_TRUE(succeeds(app.start("a", {{"weir.repartition.ahead.max.bytes", "4096"}})));
  app.expect_exact_results();
  EXPECT_GT(app.written(), 0);
}

// The other partitions are processed up to the first repartition, as without waves.
TEST(Waves, AnOpenTransactionDoesNotStopTheWriters) {
  Folds app;
  ASSERT_TRUE(succeeds(app.start("a")));
  ASSERT_TRUE(succeeds(app.deployment.step(50)));
  const auto open = app.deployment.log()
                        .make_sink({.client_id = {},
                                    .transactional_id = "open",
                                    .transaction_timeout = std::chrono::minutes(1)})
                        .value();
  const RecordRef record{ByteView("k"), ByteView("never committed"), kMidnight, {}};
  const SinkTopic topic = open->open_topic("in").value().handle;
  ASSERT_TRUE(open->begin().ok() && open->send(topic, PartitionId(0), {&record, 1}).ok() &&
              open->flush().ok());
  app.store(100);
  ASSERT_TRUE(succeeds(app.deployment.step(50)));
  EXPECT_GT(app.written(), 50);
  EXPECT_EQ(app.passed(), 0);
  ASSERT_TRUE(open->end(false).ok());
  ASSERT_TRUE(succeeds(app.deployment.step(200)));
  app.store(10);
  app.expect_exact_results();
  EXPECT_EQ(app.passed(), 3 * 10);
}

// The tasks of the second input outnumber the partitions of the first repartition.
TEST(Waves, ATaskNeedNotReadTheTopicOfItsSubTopology) {
  Deployment deployment({}, [] {
    StreamBuilder builder;
    builder.from(Topic<Text, Text>{"few"})
        .repartition({.name = "two", .partitions = 2})
        .merge(builder.from(Topic<Text, Text>{"many"}))
        .group_by([](const Text& word) { return word; })
        .count("counts");
    return std::move(builder).build();
  });
  const auto sink = deployment.log().make_sink({}).value();
  for (const auto& [topic, partitions] : {std::pair("few", 1), {"many", 4}}) {
    ASSERT_TRUE(deployment.log().admin().create_topic({topic, partitions, {}}).ok());
    const RecordRef record{ByteView("k"), ByteView("word"), kMidnight, {}};
    ASSERT_TRUE(succeeds(sink->send(sink->open_topic(topic).value().handle,
                                    PartitionId(partitions - 1), {&record, 1})));
  }
  ASSERT_TRUE(sink->flush().ok());
  ASSERT_TRUE(succeeds(deployment.start("a", {{"application.id", "app"}})));
  ASSERT_TRUE(succeeds(deployment.drain()));
  EXPECT_EQ(deployment.metric(kPassed), 3);
}

// The instance starts on records in the topics, drains them, and then moves between memory and the
// topics at each commit that its processor asks for. Returns whether it has died at that call.
bool survives_death_at(int call) {
  Folds app({.is_interrupted = true}, true);
  app.store(20);
  EXPECT_TRUE(succeeds(app.start("a", {{"num.stream.threads", "2"}})));
  EXPECT_TRUE(succeeds(app.deployment.step_until("output", [&] { return app.written() > 0; })));
  EXPECT_TRUE(succeeds(app.deployment.stop("a")));
  EXPECT_TRUE(succeeds(app.start("a")));
  app.deployment.kill_at("a", call);
  const auto is_dead = [&] { return app.deployment.instances().at("a").is_dead(); };
  for (int round = 0; round < 2; ++round) {
    app.store(4);
    EXPECT_TRUE(succeeds(app.deployment.step(is_dead() ? 0 : 15)));
  }
  const bool has_died = is_dead();
  EXPECT_TRUE(has_died || app.passed() > 0);
  app.deployment.crash("a");
  EXPECT_TRUE(succeeds(app.start("a")));
  app.expect_exact_results();
  return has_died;
}

TEST(Waves, ResultsAreExactAfterADeathAtEachWriteToTheLog) {
  int call = 1;
  for (; survives_death_at(call) && !HasFailure(); ++call) {
  }
  EXPECT_FALSE(HasFailure()) << "at call " << call;
  EXPECT_GT(call, 25);
}

}  // namespace
}  // namespace weir::test::event_time::waves_test
