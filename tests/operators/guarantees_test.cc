#include "tests/operators/support/embedded_log_world.h"
#include "tests/support/captured_log.h"
#include "tests/support/succeeds.h"

#include <weir/operators/session.h>
#include <weir/operators/store_reader.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

// processing.guarantee and isolation.level on the embedded log.
namespace weir::test::guarantees_test {
namespace {

using std::chrono::seconds;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using testing::succeeds;
using Texts = std::vector<std::string>;

constexpr Topic<std::string, std::string> kOut{"out"};

// Lets a test decide what the end of a transaction does and returns.
class EndHookSink final : public RecordSink {
 public:
  using Hook = std::function<Result<TransactionOutcome>(RecordSink&, bool commit)>;
  EndHookSink(std::unique_ptr<RecordSink> inner, const Hook& hook, bool has_transactions)
      : inner_(std::move(inner)), hook_(hook), has_transactions_(has_transactions) {}
  Result<SinkTopicInfo> open_topic(const std::string& name) override {
    return inner_->open_topic(name);
  }
  Status check(SinkTopic topic, PartitionId partition, const RecordRef& record) override {
    return inner_->check(topic, partition, record);
  }
  Status send(SinkTopic topic, PartitionId partition, std::span<const RecordRef> records) override {
    return inner_->send(topic, partition, records);
  }
  Result<std::vector<FlushedPartition>> flush() override { return inner_->flush(); }
  Status begin() override {
    return has_transactions_ ? inner_->begin() : Error(Errc::kUnsupported, "no transactions");
  }
  Status send_offsets(std::span<const PartitionOffset> offsets,
                      const GroupMetadata& group) override {
    return inner_->send_offsets(offsets, group);
  }
  Result<TransactionOutcome> end(bool commit) override {
    return hook_ ? hook_(*inner_, commit) : inner_->end(commit);
  }

 private:
  std::unique_ptr<RecordSink> inner_;
  const Hook& hook_;
  const bool has_transactions_;
};

class Guarantees : public ::testing::TestWithParam<std::string>, public Backend {
 public:
  Admin& admin() override { return world_.embedded->admin(); }
  Result<std::unique_ptr<RecordSource>> make_source(const SourceOptions& options) override {
    if (options.read_committed && !has_transactions_) {
      return Error(Errc::kUnsupported, "no transactions");
    }
    return world_.embedded->make_source(options);
  }
  Result<std::unique_ptr<Group>> make_group(const std::string& id) override {
    return world_.embedded->make_group(id);
  }
  Result<std::unique_ptr<RecordSink>> make_sink(const SinkOptions& options) override {
    WEIR_TRY_ASSIGN(auto inner, world_.embedded->make_sink(options));
    return std::unique_ptr<RecordSink>(
        std::make_unique<EndHookSink>(std::move(inner), on_end_, has_transactions_));
  }

 protected:
  Guarantees() {
    world_.backend = this;
    options_.processing_guarantee = GetParam();
    for (const char* name : {"lines", "word-counts", "out", "dead"}) {
      world_.create(name, 1);
    }
  }

  static bool is_exactly_once() { return GetParam() == "exactly_once_v2"; }
  static bool repeats_output() { return GetParam() == "at_least_once"; }
  static void send(RecordSink& sink, const Texts& lines) {
    const SinkTopic topic = sink.open_topic("lines").value().handle;
    for (const std::string& line : lines) {
      const RecordRef record{.key = ByteView(line), .value = ByteView(line), .headers = {}};
      EXPECT_TRUE(sink.send(topic, PartitionId(0), {&record, 1}).ok());
    }
    EXPECT_TRUE(sink.flush().ok());
  }
  void produce(const Texts& lines) const { send(*world_.embedded->make_sink({}).value(), lines); }
  void produce_in_transaction(const Texts& lines, bool commit) {
    const auto sink =
        world_.embedded->make_sink({.client_id = {}, .transactional_id = "feed"}).value();
    EXPECT_TRUE(sink->begin().ok());
    send(*sink, lines);
    EXPECT_TRUE(sink->end(commit).ok());
  }
  Texts committed_keys(const std::string& topic) {
    const auto source = world_.embedded->make_source({.read_committed = true}).value();
    EXPECT_TRUE(source->assign({{topic, PartitionId(0)}}).ok());
    EXPECT_TRUE(source->seek(0, Offset(0)).ok());
    Texts keys;
    while (!source->at_end(0)) {
      for (const RecordBlock& block : source->poll(Duration::zero()).value()) {
        for (const RecordView& record : block.records) {
          keys.emplace_back(record.key.view());
        }
      }
    }
    return keys;
  }
  PartitionOffsets ends(const std::string& topic) {
    return admin().offsets({topic, PartitionId(0)}).value();
  }
  std::unique_ptr<App> start(Topology topology) {
    auto app = world_.make_app(std::move(topology), options_);
    EXPECT_TRUE(succeeds(app->start()));
    return app;
  }
  void step(App& app, int steps) {
    step_until(world_, app, [] { return false; }, steps).ignore("only time passes");
  }
  Counts drained_counts(App& app) {
    EXPECT_TRUE(succeeds(drain(world_, app)));
    Counts counts;
    for (const auto& row : app.store(kCounts).all().value()) {
      counts[row.key] = row.value;
    }
    return counts;
  }
  // Ends the application with its next transaction written but open, as kill -9 would.
  void crash_in_commit(std::unique_ptr<App> app) {
    bool is_reached = false;
    on_end_ = [&](RecordSink& sink, bool /*commit*/) -> Result<TransactionOutcome> {
      is_reached = true;
      WEIR_TRY(sink.flush());
      return Error(Errc::kIo, "killed");
    };
    EXPECT_TRUE(succeeds(step_until(world_, *app, [&] { return is_reached; })));
    app.reset();
    on_end_ = {};
  }

  EmbeddedLogWorld world_;
  EndHookSink::Hook on_end_;
  bool has_transactions_ = true;
  AppOptions options_ = world_.options();
};

// Counts by key and copies each record to "out", in one task.
Topology count_and_copy(const std::function<void(const std::string&)>& see =
                            [](const std::string&) {}) {
  StreamBuilder builder;
  const auto lines = builder.from(kLines).peek(see);
  lines.group_by_key().count(kCounts);
  lines.to(kOut);
  return std::move(builder).build();
}

TEST_P(Guarantees, OnlyOutputsRepeatAfterACrashInACommit) {
  auto app = start(count_and_copy());
  produce({"a"});
  ASSERT_TRUE(succeeds(drain(world_, *app)));
  produce({"a", "b"});
  crash_in_commit(std::move(app));
  EXPECT_FALSE(StoreReader::open(*this, world_.files, {"/state", "wc", "counts"})
                   .value()
                   ->get("b")
                   .value()
                   .has_value());

  app = start(count_and_copy());

  EXPECT_EQ(drained_counts(*app), (Counts{{"a", 2}, {"b", 1}}));
  if (!repeats_output()) {
    EXPECT_THAT(committed_keys("out"), ElementsAre("a", "a", "b"));
  } else {
    EXPECT_THAT(committed_keys("out"), ElementsAre("a", "a", "b", "a", "b"));
    EXPECT_EQ(ends("out").log_end, Offset(5)) << "no markers";
  }
}

TEST_P(Guarantees, RecoveryReadsOnlyTheTailOfTheChangelog) {
  auto app = start(count_and_copy());
  produce({"a", "b", "c"});
  ASSERT_TRUE(succeeds(drain(world_, *app)));
  ASSERT_TRUE(succeeds(app->stop(seconds(5))));
  app = start(count_and_copy());
  produce({"a"});
  ASSERT_TRUE(succeeds(drain(world_, *app)));
  produce({"b"});
  crash_in_commit(std::move(app));

  app = start(count_and_copy());

  EXPECT_EQ(drained_counts(*app), (Counts{{"a", 2}, {"b", 2}, {"c", 1}}));
  EXPECT_EQ(metric_total(*app, "weir_app_restored_records_total"), 1);
}

TEST_P(Guarantees, AnAbortedCommitIsRolledBackWithoutARestore) {
  const auto app = start(count_and_copy());
  produce({"a"});
  ASSERT_TRUE(succeeds(drain(world_, *app)));
  int ends_seen = 0;
  on_end_ = [&](RecordSink& sink, bool commit) { return sink.end(commit && ends_seen++ > 0); };
  produce({"a", "b"});

  EXPECT_EQ(drained_counts(*app), (Counts{{"a", 2}, {"b", 1}}));
  EXPECT_EQ(metric_total(*app, "weir_app_commit_failures_total"), 1);
  EXPECT_EQ(metric_total(*app, "weir_app_restored_records_total"), 0);
}

TEST_P(Guarantees, ACommitWithAnUnknownOutcomeCountsOnce) {
  const auto app = start(count_and_copy());
  int unknown = 0;
  on_end_ = [&](RecordSink& sink, bool commit) -> Result<TransactionOutcome> {
    return unknown-- > 0 ? TransactionOutcome::kUnknown : sink.end(commit);
  };
  for (int round = 1; round <= 3; ++round) {
    unknown = round;
    produce({"a"});
    EXPECT_EQ(drained_counts(*app), (Counts{{"a", round}}));
  }
  EXPECT_THAT(committed_keys("out"), ElementsAre("a", "a", "a"));
}

TEST_P(Guarantees, ReachesLagZeroAndThenWritesNothing) {
  StreamBuilder builder;
  builder.from(kLines)
      .repartition({.name = "all"})
      .filter([](const std::string&) { return false; })
      .to(kOut);
  options_.passes = test::kWithoutWaves;
  const auto app = start(std::move(builder).build());
  produce_in_transaction({"a", "b"}, true);
  ASSERT_TRUE(succeeds(drain(world_, *app)));
  const auto written = [&] {
    std::int64_t sum = 0;
    for (const char* topic : {"__consumer_offsets", "__transaction_state", "wc-all-repartition"}) {
      sum += ends(topic).log_end.value();
    }
    return sum;
  };
  const std::int64_t before = written();

  step(*app, 300);
  EXPECT_EQ(written(), before);
  ASSERT_TRUE(succeeds(app->stop(seconds(5))));

  EXPECT_EQ(ends("out").log_end, Offset(0));
  EXPECT_EQ(ends("wc-all-repartition").log_start, Offset(3)) << "a clean stop purges";
  const auto offsets = admin().group_offsets("wc").value();
  ASSERT_EQ(offsets.size(), 2U);
  for (const auto& [partition, committed] : offsets) {
    EXPECT_EQ(committed.offset, ends(partition.topic).log_end);
  }
}

Topology lanes_then_count() {
  StreamBuilder builder;
  builder.from(kLines)
      .in_lanes(
          Lanes<std::string, std::string, std::int64_t>{"number"},
          [](const Record<std::string, std::string>& line, auto& lane) {
            lane.state() = lane.state().value_or(0) + 1;
            lane.forward({.key = line.key + std::to_string(*lane.state()), .value = line.value});
            return line.key == "bad" ? Outcome::dead({Errc::kInvalidRecord, "bad"}) : Outcome::ok();
          })
      .group_by_key()
      .count(kCounts);
  return std::move(builder).build();
}

TEST_P(Guarantees, AbortedInputDoesNotCountByDefault) {
  produce_in_transaction({"aborted"}, false);
  produce_in_transaction({"kept"}, true);

  EXPECT_EQ(drained_counts(*start(word_count())), (Counts{{"kept", 1}}));
  options_.application_id = "lanes";
  EXPECT_EQ(drained_counts(*start(lanes_then_count())), (Counts{{"kept1", 1}}));
}

TEST_P(Guarantees, AnOpenTransactionThatHoldsBackInputIsNamed) {
  produce({"a"});
  const auto feed = make_sink({.client_id = {}, .transactional_id = "feed"}).value();
  ASSERT_TRUE(succeeds(feed->begin()));
  send(*feed, {"b"});
  const testing::CapturedLog log;
  const auto app = start(word_count());
  EXPECT_EQ(drained_counts(*app), (Counts{{"a", 1}}));
  EXPECT_THAT(log.text(), HasSubstr("an open transaction hides offsets 1 to 1 of lines-0"));
  step(*app, 3);
  EXPECT_THAT(log.text(), ::testing::Not(HasSubstr("waits for an open transaction")));

  world_.clock.advance(seconds(11));
  step(*app, 3);

  EXPECT_THAT(log.text(),
              ::testing::ContainsRegex("open transaction.* partition=lines-0 offset=1 "));
}

TEST_P(Guarantees, IsolationLevelDecidesWhetherAbortedInputCounts) {
  produce_in_transaction({"aborted"}, false);
  produce_in_transaction({"kept"}, true);
  for (const std::string level : {"read_committed", "read_uncommitted"}) {
    const std::size_t expected = is_exactly_once() || level == "read_committed" ? 1 : 2;
    options_.isolation_level = level;
    options_.application_id = "tasks-" + level;
    EXPECT_EQ(drained_counts(*start(word_count())).size(), expected) << level;
    options_.application_id = "lanes-" + level;
    EXPECT_EQ(drained_counts(*start(lanes_then_count())).size(), expected) << level;
  }
}

TEST_P(Guarantees, LanesCommitStateAndForwardedRecordsAtomically) {
  options_.dead_letter_topic = "dead";
  auto app = start(lanes_then_count());
  produce({"a"});
  ASSERT_TRUE(succeeds(drain(world_, *app)));
  produce({"a", "bad"});
  crash_in_commit(std::move(app));

  app = start(lanes_then_count());

  EXPECT_EQ(drained_counts(*app), (Counts{{"a1", 1}, {"a2", 1}}));
  EXPECT_EQ(committed_keys("dead").size(), 1U);
}

TEST_P(Guarantees, DeadLetterRecordsCommitWithTheState) {
  options_.dead_letter_topic = "dead";
  options_.processing_exception_handler = "continue";
  const Topology topology =
      count_and_copy([](const std::string& line) { throw std::runtime_error(line); });
  produce({"bad"});
  crash_in_commit(start(topology));

  EXPECT_EQ(drained_counts(*start(topology)), Counts());
  EXPECT_EQ(committed_keys("dead").size(), 1U);
}

TEST_P(Guarantees, TheLetterOfARecordFromTheFutureIsCommittedWithItsOffset) {
  options_.dead_letter_topic = "dead";
  options_.timestamp_after_max_ms = 1000;
  world_.append({"lines", PartitionId(0)}, "early", "early", world_.clock.now() + 600'000);
  const auto app = start(count_and_copy());

  EXPECT_EQ(drained_counts(*app), Counts());

  EXPECT_THAT(committed_keys("dead"), ElementsAre("early"));
}

TEST_P(Guarantees, TheLetterOfARecordThatStopsTheTaskIsAbortedOnlyUnderExactlyOnce) {
  options_.dead_letter_topic = "dead";
  produce({"bad"});
  const auto app =
      start(count_and_copy([](const std::string& line) { throw std::runtime_error(line); }));

  EXPECT_FALSE(drain(world_, *app).ok());

  EXPECT_EQ(committed_keys("dead"), is_exactly_once() ? Texts() : Texts{"bad"});
}

// The results of one commit take longer than transaction.timeout.ms to leave the cache.
TEST_P(Guarantees, BlockingFunctionsDoNotTimeOutForever) {
  StreamBuilder builder;
  const auto lines = builder.from(kLines);
  lines.map_values([](const std::string&) { return std::string(20'000, 'x'); })
      .repartition({.name = "wide"})
      .to(kOut);
  int calls = 0;
  lines.group_by_key().count(kCounts).to_stream().for_each([this, &calls](std::int64_t) {
    // Too late for the first commit to foresee its timeout.
    world_.clock.advance(seconds(++calls < 10 ? 0 : 21));
    world_.executor.run_ready();
  });
  const Texts keys = split_words("a b c d e f g h i j k l");
  produce(keys);
  options_.passes = kWithoutWaves;  // the wide records open the transaction
  const auto app = start(std::move(builder).build());

  EXPECT_EQ(drained_counts(*app), count_words(keys));
  EXPECT_THAT(committed_keys("out"), ::testing::IsSupersetOf(keys));
  EXPECT_GE(metric_total(*app, "weir_app_revivals_total"), 1);
}

TEST_P(Guarantees, ASkippedOversizedResultDoesNotAbortTheTransaction) {
  options_.production_exception_handler = "continue";
  StreamBuilder builder;
  builder.from(kLines)
      .map_values(
          [](const std::string& line) { return std::string(line == "big" ? 2'000'000 : 1, 'x'); })
      .repartition({.name = "sized"})
      .group_by_key()
      .count(kCounts);
  produce({"a", "big", "b"});

  EXPECT_EQ(drained_counts(*start(std::move(builder).build())), (Counts{{"a", 1}, {"b", 1}}));
}

TEST_P(Guarantees, CanBeChangedAfterACrash) {
  options_.early_commit = "never";  // the first commit must follow the three steps
  produce({"a", "a"});
  auto app = start(lanes_then_count());
  step(*app, 3);
  crash_in_commit(std::move(app));
  options_.processing_guarantee = is_exactly_once() ? "at_least_once" : "exactly_once_v2";

  EXPECT_EQ(drained_counts(*start(lanes_then_count())), (Counts{{"a1", 1}, {"a2", 1}}));
}

TEST_P(Guarantees, AResetToLatestIsNotRepeatedAfterACrash) {
  options_.auto_offset_reset = "latest";
  produce({"old"});
  auto app = start(count_and_copy());
  step(*app, 3);
  produce({"new"});
  crash_in_commit(std::move(app));

  EXPECT_EQ(drained_counts(*start(count_and_copy())), (Counts{{"new", 1}}));
}

TEST_P(Guarantees, DrainWaitsForTheLongerOfTwoPaths) {
  StreamBuilder builder;
  const auto lines = builder.from(kLines);
  lines.merge(lines.repartition({.name = "detour"}))
      .group_by([](const std::string& line) { return line; })
      .count(kCounts);
  produce({"a"});

  EXPECT_EQ(drained_counts(*start(std::move(builder).build())), (Counts{{"a", 2}}));
}

TEST_P(Guarantees, OnlyExactlyOnceRequiresABackendWithTransactions) {
  on_end_ = [](RecordSink&, bool) -> Result<TransactionOutcome> {
    return Error(Errc::kUnsupported, "no transactions");
  };
  produce({"a", "a"});
  const auto app = start(lanes_then_count());

  if (is_exactly_once()) {
    EXPECT_THAT(drain(world_, *app).error().message(), HasSubstr("no transactions"));
  } else {
    EXPECT_EQ(drained_counts(*app), (Counts{{"a1", 1}, {"a2", 1}}));
  }
}

// Such a backend need not know what read_committed means.
TEST_P(Guarantees, ABackendWithoutTransactionsIsReadUncommitted) {
  has_transactions_ = false;
  produce({"a"});
  StreamBuilder builder;
  builder.from(kLines).to(kOut);
  const testing::CapturedLog log;
  const auto app = world_.make_app(std::move(builder).build(), options_);

  const Status started = app->start();
  ASSERT_EQ((started.ok() ? drain(world_, *app) : started).ok(), !is_exactly_once());

  EXPECT_EQ(committed_keys("out"), is_exactly_once() ? Texts() : Texts{"a"});
  EXPECT_THAT(log.text(), ::testing::Not(HasSubstr("count a record twice")));
}

class Closing final : public Processor<std::string, std::string> {
 public:
  explicit Closing(int& closes) : closes_(closes) {}
  void init(Context& context) override { context_ = &context; }
  void process(const Input& /*record*/) override {}
  void close() override {
    context_->forward({.key = std::to_string(++closes_), .value = "closed"});
  }

 private:
  int& closes_;
  Context* context_ = nullptr;
};

TEST_P(Guarantees, ProcessorCloseRunsOnceAndIsCommittedOnlyByACleanStop) {
  int closes = 0;
  StreamBuilder builder;
  builder.from(kLines).process([&] { return std::make_unique<Closing>(closes); }).to(kOut);
  const Topology topology = std::move(builder).build();
  step(*start(topology), 3);
  auto app = start(topology);
  step(*app, 3);

  ASSERT_TRUE(succeeds(app->stop(seconds(5))));
  app.reset();

  EXPECT_EQ(closes, 2);
  EXPECT_THAT(committed_keys("out"), ElementsAre("2"));
}

INSTANTIATE_TEST_SUITE_P(All, Guarantees,
                         ::testing::Values("auto", "at_least_once", "exactly_once_v2"));

}  // namespace
}  // namespace weir::test::guarantees_test
