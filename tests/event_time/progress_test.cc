#include "tests/event_time/deployment.h"
#include "tests/event_time/graphs/generator.h"
#include "tests/event_time/graphs/topics.h"
#include "tests/support/captured_log.h"
#include "tests/support/size_of_run.h"
#include "tests/support/succeeds.h"

#include <weir/runtime/murmur2.h>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>

// What ordering must not cost: delays on quiet partitions, writes while idle, unbounded memory.
// All times are those of the manual clock.
namespace weir::test::graphs::progress_test {
namespace {

using event_time::Deployment;
using event_time::Settings;
using testing::succeeds;

constexpr std::int32_t kPartitions = 4;
constexpr std::int64_t kStepsPerSecond = std::chrono::seconds(1) / Deployment::kStep;

// Spreads the records of the source over all keys.
Node new_keys() {
  return {.op = Op::kMap, .inputs = {0}, .by = By::kUser, .salt = 1};
}

// Each fold follows a repartition, and emits every update.
std::vector<Node> folds(int count) {
  std::vector<Node> nodes{{}, new_keys()};
  for (; count > 0; --count) {
    nodes.push_back({.op = Op::kAggregate, .inputs = {nodes.size() - 1}, .by = By::kUser});
    nodes.push_back({.op = Op::kToStream, .inputs = {nodes.size() - 1}});
  }
  return nodes;
}

std::string key_in(std::int32_t partition) {
  for (int number = 0;; ++number) {
    std::string key = fmt::format("k{}", number);
    if (partition_for_key(key, kPartitions) == PartitionId(partition)) {
      return key;
    }
  }
}

// Two instances with two threads each. Fetches are small, because a task can exceed its allowance
// by what it has fetched.
struct Pipeline {
  explicit Pipeline(Graph given, const Style& written = {})
      : graph(std::move(given)),
        style(written),
        deployment({.fetch_bytes_max = 2048},
                   [this] { return build_program(graph, style).topology; }),
        topics(graph, deployment.log()) {
    EXPECT_TRUE(succeeds(topics.create(kPartitions, style)));
    EXPECT_TRUE(succeeds(topics.create_side_topics()));
  }
  explicit Pipeline(std::vector<Node> nodes, const Style& written = {})
      : Pipeline(Graph{.nodes = std::move(nodes), .inputs = {}, .has_record_times = true},
                 written) {}

  void start(Settings settings = {}) {
    settings.insert({{"application.id", "progress"},
                     {"num.stream.threads", "2"},
                     {"statestore.cache.max.bytes", "0"}});
    EXPECT_TRUE(succeeds(deployment.start("a", settings)));
    EXPECT_TRUE(succeeds(deployment.start("b", settings)));
  }
  void add(std::int32_t partition, std::int64_t value, Timestamp time) {
    const Instant at(std::chrono::milliseconds(kOrigin + time));
    graph.inputs.push_back({0, {key_in(partition), "s", value, at}});
  }
  void store() {
    const std::size_t begin = std::exchange(stored, graph.inputs.size());
    EXPECT_TRUE(succeeds(topics.store(begin, stored)));
  }
  void run_for(std::int64_t seconds) {
    EXPECT_TRUE(succeeds(deployment.step(seconds * kStepsPerSecond)));
  }
  std::string difference() {
    return find_difference(expected_results(graph, style, interpret(graph)),
                           topics.results(style).value());
  }

  // The end of each partition and each committed offset.
  std::map<std::string, std::string> written() {
    std::map<std::string, std::string> state;
    Admin& admin = deployment.admin();
    for (const TopicDescription& topic : admin.list_topics().value()) {
      for (std::int32_t partition = 0; partition < topic.partitions; ++partition) {
        const Offset end = admin.offsets({topic.name, PartitionId(partition)}).value().log_end;
        state[topic.name] += fmt::format("{} ", end.value());
      }
    }
    for (const std::string& group : admin.list_groups().value()) {
      for (const auto& [partition, committed] : admin.group_offsets(group).value()) {
        state[group] += fmt::format("{} {} ", committed.offset.value(), committed.metadata);
      }
    }
    state["commits"] = fmt::format("{}", deployment.metric("weir_app_commits_total"));
    return state;
  }

  testing::CapturedLog log;
  Graph graph;
  Style style;
  Deployment deployment;
  GraphTopics topics;
  std::size_t stored = 0;
};

TEST(QuietPartitions, NeverDelayAResult) {
  for (const char* guarantee : {"at_least_once", "exactly_once_v2"}) {
    Pipeline pipeline(folds(2));
    pipeline.start({{"processing.guarantee", guarantee}});
    pipeline.run_for(2);
    // Partition 3 stays empty, 2 has only the first record, and 1 is sparse.
    std::int64_t count = 0;
    for (const std::int32_t partition : {2, 0, 0, 1, 0, 0}) {
      ++count;
      pipeline.add(partition, count, count * 60'000);
      pipeline.store();

      pipeline.run_for(2);

      ASSERT_EQ(pipeline.difference(), "") << guarantee << ", record " << count;
    }
  }
}

TEST(QuietPartitions, DoNotDelayTheResultsOfABacklog) {
  Pipeline pipeline(folds(1));
  pipeline.add(1, 1, 0);
  for (std::int64_t index = 1; index < 500; ++index) {
    pipeline.add(0, index, index * 1000);
  }
  pipeline.store();
  pipeline.start();

  pipeline.run_for(3);

  EXPECT_EQ(pipeline.difference(), "");
}

// The first window's task for one key receives a single record, and then nothing.
TEST(QuietPartitions, CloseTheirWindowsInTimeForTheNextWindow) {
  Pipeline pipeline(std::vector<Node>{{},
                                      {.op = Op::kWindow, .inputs = {0}, .size = 10, .advance = 10},
                                      {.op = Op::kWindowOfAll,
                                       .inputs = {1},
                                       .fold = Fold::kCount,
                                       .order = Order::kIsIrrelevant,
                                       .emission = Emission::kCached,
                                       .size = 100,
                                       .advance = 100,
                                       .grace = 12}});
  pipeline.start();
  pipeline.add(1, 1000, 0);
  for (std::int64_t time = 1; time < 300; time += 30) {
    pipeline.add(0, time, time);
    pipeline.store();
    pipeline.run_for(1);
  }

  const Lines closed = pipeline.topics.results().value().nodes.at(1);
  EXPECT_EQ(std::ranges::count_if(
                closed, [](const std::string& line) { return line.contains(key_in(1) + "="); }),
            1);
  ASSERT_TRUE(succeeds(pipeline.deployment.stop("b")));
  ASSERT_TRUE(succeeds(pipeline.deployment.finish_input()));
  EXPECT_EQ(pipeline.difference(), "");
}

TEST(IdleApplication, WritesNothing) {
  for (std::uint64_t seed = 1; seed <= testing::rounds<std::uint64_t>(8, 200); ++seed) {
    Pipeline pipeline(generate_small_graph(seed));
    SCOPED_TRACE(fmt::format("seed {}: {}", seed, pipeline.graph.describe()));
    pipeline.store();
    pipeline.start({{"processing.guarantee", seed % 2 == 0 ? "exactly_once_v2" : "at_least_once"}});
    ASSERT_TRUE(succeeds(pipeline.deployment.drain()));
    pipeline.run_for(3);
    const auto before = pipeline.written();

    pipeline.run_for(5);

    EXPECT_EQ(pipeline.written(), before);
  }
}

// The most records that the readers held at once in a replay. Partition 0 has nine tenths of the
// records, and partition 1 spreads the rest over the same time, so its task would soon be far ahead.
// Partition 2 has as many records as 1, all at the end.
double most_held(std::int64_t records) {
  Pipeline pipeline(
      std::vector<Node>{
          {}, new_keys(), {.op = Op::kWindow, .inputs = {1}, .size = 1000, .advance = 1000}},
      {.writes_only_leaves = true});
  for (std::int64_t index = 0; index < records + (records / 10); ++index) {
    pipeline.add(index < records ? static_cast<std::int32_t>(index % 10 == 0) : 2, index, index);
    if (index % 50 == 0) {
      pipeline.store();
    }
  }
  pipeline.store();
  pipeline.start(
      {{"weir.repartition.ahead.max.bytes", "4096"}, {"buffered.records.per.partition", "100"}});
  const auto watch = pipeline.deployment.instances().at("a").app->watch_drain().value();
  double most = 0;
  EXPECT_TRUE(succeeds(pipeline.deployment.step_until("the replay", [&] {
    most = std::max(most, pipeline.deployment.metric("weir_task_held_records"));
    return watch->done();
  })));
  EXPECT_TRUE(succeeds(pipeline.deployment.stop("b")));
  EXPECT_TRUE(succeeds(pipeline.deployment.finish_input()));
  EXPECT_EQ(pipeline.difference(), "");
  return most;
}

TEST(HeldRecords, StayBoundedWithSkewedPartitionsAndALongerHistory) {
  const double in_short_history = most_held(2000);
  const double in_long_history = most_held(20'000);

  EXPECT_GT(in_short_history, 0);
  EXPECT_LE(in_long_history, 2 * in_short_history);
  EXPECT_LT(in_long_history, 2000);
}

}  // namespace
}  // namespace weir::test::graphs::progress_test
