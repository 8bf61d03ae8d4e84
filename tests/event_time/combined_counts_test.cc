#include "tests/event_time/deployment.h"
#include "tests/support/succeeds.h"

#include <weir/operators/stream_builder.h>
#include <weir/runtime/rng.h>

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>
#include <tuple>
#include <vector>

// Counts that are added up before they cross a repartition in memory.
namespace weir::test::event_time::combined_counts_test {
namespace {

using testing::succeeds;
using Text = std::string;
using Row = std::tuple<std::int64_t, Timestamp, Text>;  // a count, its time and its headers
using Rows = std::map<Text, Row>;

constexpr std::int32_t kPartitions = 4;
constexpr const char* kPassed = "weir_app_passed_records_total";

Topology count_values() {
  StreamBuilder builder;
  builder.from(Topic<Text, Text>{"in"})
      .group_by([](const Text& word) { return word; })
      .count("counts")
      .to("out");
  return std::move(builder).build();
}

class Counts {
 public:
  explicit Counts(const Deployment::Options& options = {}, std::int32_t partitions = kPartitions)
      : deployment(options, count_values), partitions_(partitions) {
    EXPECT_TRUE(deployment.log().admin().create_topic({"in", partitions, {}}).ok());
    EXPECT_TRUE(deployment.log().admin().create_topic({"out", 1, {}}).ok());
  }

  Status start(const Text& name, Settings settings = {}) {
    settings.insert({{"application.id", "app"}, {"processing.guarantee", "exactly_once_v2"}});
    return deployment.start(name, settings);
  }
  // Words of 0 to 20 bytes, which differ little and may end in zero bytes. Each has one partition,
  // so that its last headers are known.
  void store(int count, std::uint32_t headers_in = 0) {
    const auto sink = deployment.log().make_sink({}).value();
    const SinkTopic topic = sink->open_topic("in").value().handle;
    for (; count > 0; --count) {
      Text word(rng_.below(21), '\0');
      for (char& byte : word) {
        byte = rng_.chance(1, 5) ? 'a' : '\0';
      }
      Headers headers;
      if (headers_in != 0 && rng_.chance(1, headers_in)) {
        headers.add("number", ByteView(std::to_string(count)));
      }
      const RecordRef record{ByteView("k"), ByteView(word), kMidnight + rng_.between(0, 999),
                             headers.view()};
      const PartitionId partition(static_cast<std::int32_t>(word.size()) % partitions_);
      EXPECT_TRUE(succeeds(sink->send(topic, partition, {&record, 1})));
      auto& [total, time, last_headers] = expected_[word];
      ++total;
      time = std::max(time, record.timestamp);
      last_headers = headers.view().encoded();
    }
    EXPECT_TRUE(sink->flush().ok());
  }
  // Drains the input, and returns the number of results.
  std::size_t expect_exact_results() {
    EXPECT_TRUE(succeeds(deployment.drain()));
    Rows rows;
    std::size_t results = 0;
    const auto source = deployment.log().make_source({.read_committed = true}).value();
    EXPECT_TRUE(source->assign({{"out", PartitionId(0)}}).ok());
    EXPECT_TRUE(source->seek(0, Offset(0)).ok());
    while (!source->at_end(0)) {
      const std::vector<RecordBlock> blocks = source->poll(Duration::zero()).value();
      for (const RecordBlock& block : blocks) {
        for (const RecordView& record : block.records) {
          rows[Text(record.key.view())] = {Serde<std::int64_t>::read(record.value.view()).value(),
                                           record.timestamp, Text(record.headers.encoded())};
          ++results;
        }
      }
    }
    EXPECT_TRUE(rows == expected_) << rows.size() << " rows, " << expected_.size() << " expected";
    return results;
  }

  Deployment deployment;

 private:
  std::int32_t partitions_;
  Rng rng_{1};
  Rows expected_;
};

// There are more keys than slots.
TEST(CombinedCounts, KeepEachCountAndItsHighestTimestamp) {
  Counts app;
  app.store(60'000);
  ASSERT_TRUE(succeeds(app.start("a")));
  app.expect_exact_results();
  EXPECT_EQ(app.deployment.metric(kPassed), 60'000);
  EXPECT_EQ(app.deployment.metric("weir_task_processed_records_total"), 2 * 60'000);
}

TEST(CombinedCounts, KeepTheHeadersOfEachKeysLastRecord) {
  Counts app;
  ASSERT_TRUE(succeeds(app.start("a")));
  for (int round = 0; round < 20; ++round) {
    app.store(200, 50);
    app.expect_exact_results();
  }
}

TEST(CombinedCounts, LeaveEachUpdateToACountWithoutACache) {
  Counts app;
  app.store(1000);
  ASSERT_TRUE(succeeds(app.start("a", {{"statestore.cache.max.bytes", "0"}})));
  EXPECT_EQ(app.expect_exact_results(), 1000U);
}

TEST(CombinedCounts, AreExactWithSmallStoresAndASecondInstance) {
  Counts app({.is_uneven = true});
  const Settings small{{"statestore.cache.max.bytes", "2048"},
                       {"weir.store.hot.max.bytes", "4096"}};
  const auto feed = [&] {
    for (int step = 0; step < 200; ++step) {
      app.store(20);
      ASSERT_TRUE(succeeds(app.deployment.step()));
    }
  };
  app.store(5000);
  ASSERT_TRUE(succeeds(app.start("a", small)));
  feed();
  ASSERT_TRUE(succeeds(app.start("b", small)));
  feed();
  ASSERT_TRUE(succeeds(app.deployment.stop("b")));
  feed();
  app.expect_exact_results();
}

TEST(CombinedCounts, DoNotOverrunASmallStore) {
  Counts app({}, 1);
  app.store(60'000);
  ASSERT_TRUE(succeeds(app.start("a", {{"weir.store.hot.max.bytes", "4096"}})));
  app.expect_exact_results();
}

TEST(CombinedCounts, AreExactAfterADeathAtEachWriteToTheLog) {
  int call = 0;
  for (bool has_died = true; has_died && !HasFailure();) {
    Counts app({.is_interrupted = true});
    ASSERT_TRUE(succeeds(app.start("a")));
    app.deployment.kill_at("a", ++call);
    const auto is_dead = [&] { return app.deployment.instances().at("a").is_dead(); };
    for (int round = 0; round < 2; ++round) {
      app.store(50);
      ASSERT_TRUE(succeeds(app.deployment.step(is_dead() ? 0 : 15)));
    }
    has_died = is_dead();
    app.deployment.crash("a");
    ASSERT_TRUE(succeeds(app.start("a")));
    app.expect_exact_results();
  }
  EXPECT_FALSE(HasFailure()) << "at call " << call;
  EXPECT_GT(call, 5);
}

}  // namespace
}  // namespace weir::test::event_time::combined_counts_test
