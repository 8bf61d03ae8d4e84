#include "operators/commit/state_directory.h"
#include "operators/upgrade/plan_registry.h"
#include "tests/operators/support/shared_log_world.h"
#include "tests/support/captured_log.h"
#include "tests/support/succeeds.h"

#include <weir/operators/application_state.h>
#include <weir/runtime/commit_metadata.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

// Instances with and without event-time order in one group, and instances of earlier releases.
namespace weir::test::ordering_upgrade_test {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;
using testing::succeeds;
using Text = std::string;

constexpr std::int32_t kPartitions = 4;

// The last output is all values in the order in which they were processed.
Topology concatenation() {
  StreamBuilder builder;
  builder.from(Topic<Text, Text>{"in"})
      .group_by([](const Text& /*value*/) { return Text("all"); })
      .reduce(KvStore<Text, Text>{"joined"}, [](const Text& a, const Text& b) { return a + b; })
      .to_stream()
      .to(Topic<Text, Text>{"out"});
  return std::move(builder).build();
}

// Several tasks can write the results of one record to its second topic.
Topology two_stages() {
  StreamBuilder builder;
  builder.from(Topic<Text, Text>{"in"})
      .flat_map_values(
          [](const Text& value) { return std::vector<Text>{value + "2", value + "1"}; })
      .select_key([](const Text& value) { return value; })
      .repartition("values")
      .group_by([](const Text& /*value*/) { return Text("all"); })
      .reduce(KvStore<Text, Text>{"joined"}, [](const Text& a, const Text& b) { return a + b; })
      .to_stream()
      .to(Topic<Text, Text>{"out"});
  return std::move(builder).build();
}

class OrderingUpgrade : public ::testing::Test {
 protected:
  OrderingUpgrade() {
    world_.claims_to_be_shared = false;
    world_.create("in", kPartitions);
    world_.create("out", 1);
    options_.processing_guarantee = "exactly_once_v2";
  }

  void start(const Text& name, const Text& order) {
    options_.state_dir = "/" + name;
    options_.application_server = name + ":80";
    options_.repartition_order = order;
    apps_[name] = world_.make_app(topology_, options_);
    ASSERT_TRUE(succeeds(apps_[name]->start()));
  }
  void stop(const Text& name) {
    EXPECT_TRUE(succeeds(apps_.at(name)->stop(std::chrono::seconds(5))));
    apps_.erase(name);
  }
  // Each step is 100 ms.
  void step(int steps, const Text& paused = "") {
    for (; steps > 0; --steps) {
      for (const auto& [name, app] : apps_) {
        ASSERT_TRUE(succeeds(name == paused ? Status() : app->run_once(Duration::zero())));
      }
      world_.executor.run_ready();
      world_.clock.advance(std::chrono::milliseconds(100));
    }
  }
  // Timestamps rise by a second per letter while the partitions fall.
  void produce(const Text& letters) {
    for (const char letter : letters) {
      world_.append({"in", PartitionId(kPartitions - 1 - ((letter - 'a') % kPartitions))}, "k",
                    Text(1, letter), Timestamp{1000} * (letter - 'a' + 1));
    }
  }
  // Leaves the records unread in the repartition topic.
  void run_first_stage(const Text& order, const Text& letters) {
    options_.commit_interval_ms = 20'000;
    options_.passes = test::kWithoutWaves;
    start("x", order);
    step(10);
    produce(letters);
    step(3);
    stop("x");
    options_.commit_interval_ms = AppOptions().commit_interval_ms;
    options_.passes = {};
  }
  Text result() const {
    const std::vector<Text> values = world_.visible("out");
    return values.empty() ? "" : values.back();
  }
  // The result once it has `size` letters, or after a minute.
  Text await_result(std::size_t size) {
    for (int i = 0; i < 60 && result().size() < size; ++i) {
      step(10);
    }
    return result();
  }
  bool is_ordered(const Text& name) {
    return !read_application_plan(world_.files, {"/" + name, "a"}).value().ordered_topics.empty();
  }
  // Whether an offset has metadata that is not in the format of Kafka Streams.
  bool has_ordering_progress() const {
    return std::ranges::any_of(
        world_.backend->admin().group_offsets("a").value(), [](const auto& entry) {
          return !decode_commit_metadata(entry.second.metadata).value().order.empty();
        });
  }

  testing::CapturedLog log_;
  Topology topology_ = concatenation();
  SharedLogWorld world_;
  AppOptions options_ = world_.options("a");
  std::map<Text, std::unique_ptr<App>> apps_;
};

Text sorted(Text text) {
  std::ranges::sort(text);
  return text;
}

TEST_F(OrderingUpgrade, StartsWhenTheLastMemberInArrivalOrderHasLeft) {
  start("old", "arrival");
  step(10);
  start("new", "event_time");
  step(10);
  produce("abcdefgh");
  step(10);
  EXPECT_EQ(sorted(result()), "abcdefgh");
  EXPECT_FALSE(is_ordered("new"));
  EXPECT_FALSE(has_ordering_progress());
  EXPECT_THAT(log_.text(), HasSubstr("arrival order until a member"));

  const Text before = result();
  stop("old");
  step(10);
  EXPECT_TRUE(is_ordered("new"));
  produce("ijklmnop");
  step(10);
  EXPECT_EQ(result(), before + "ijklmnop");
}

TEST_F(OrderingUpgrade, UnreadRecordsOfAnOlderVersionComeFirst) {
  run_first_stage("arrival", "abcd");
  ASSERT_EQ(result(), "");
  EXPECT_FALSE(is_ordered("x"));

  produce("efghijkl");
  start("x", "event_time");
  step(20);
  EXPECT_EQ(sorted(result().substr(0, 4)), "abcd");
  EXPECT_EQ(result().substr(4), "efghijkl");
  EXPECT_TRUE(is_ordered("x"));
}

TEST_F(OrderingUpgrade, AMemberInArrivalOrderStallsNobody) {
  start("x", "event_time");
  produce("abcd");
  step(20);
  start("y", "arrival");
  step(20);
  produce("efgh");
  step(20);
  EXPECT_EQ(sorted(result()), "abcdefgh");
}

TEST_F(OrderingUpgrade, OriginsBeginInARollingDeployment) {
  topology_ = two_stages();
  start("old", "arrival");
  step(10);
  start("x", "event_time");
  start("y", "event_time");
  step(10);
  stop("old");
  step(50);
  ASSERT_TRUE(is_ordered("x") && is_ordered("y"));

  produce("abcd");
  EXPECT_EQ(await_result(16), "a2a1b2b1c2c1d2d1");
}

// A running instance whose plan in the log is what an earlier release records.
class EarlierInstance : public OrderingUpgrade {
 protected:
  EarlierInstance() { world_.claims_to_be_shared = true; }

  void run_as_release(int release) {
    start("old", "event_time");
    produce("abcd");
    step(30);
    internal::RecordedPlan plan = *internal::read_plan_file(world_.files, "/old/a").value();
    if (release < 7) {
      plan.stores.at(0).row_lifetime_ms = 0;
    }
    Text bytes = encode_recorded_plan(plan);
    bytes.at(1) = 2;  // field 1, the format
    world_.append({internal::kPlansTopic, PartitionId(0)}, "plan/a", bytes, world_.clock.now());
  }
  Status try_start() {
    options_.state_dir = "/refused";
    return world_.make_app(topology_, options_)->start();
  }
  bool has_earlier_format() {
    internal::PlanRegistry registry(*world_.backend, "a");
    EXPECT_TRUE(succeeds(registry.load()));
    return registry.plan("a").value()->has_earlier_format;
  }
};

TEST_F(EarlierInstance, OfRelease6MustStopFirst) {
  run_as_release(6);
  const Status refused = try_start();
  ASSERT_FALSE(refused.ok());
  EXPECT_EQ(refused.error().code(), Errc::kLocked);
  EXPECT_THAT(refused.error().message(), HasSubstr("Weir 0.6 or earlier"));
  EXPECT_THAT(refused.error().message(), HasSubstr("Stop all instances"));
  EXPECT_TRUE(has_earlier_format());

  stop("old");
  start("new", "event_time");
  produce("efgh");
  EXPECT_EQ(await_result(8), "abcdefgh");
  EXPECT_FALSE(has_earlier_format());
}

TEST_F(EarlierInstance, OfRelease7IsReplacedWhileItRuns) {
  run_as_release(7);
  start("new", "event_time");
  EXPECT_FALSE(has_earlier_format());
  step(30);
  produce("efgh");
  step(30);
  stop("old");
  produce("ijkl");
  EXPECT_EQ(await_result(12), "abcdefghijkl");
}

// The instance that does not run the reader of the key is paused.
TEST_F(OrderingUpgrade, ATaskNamesThePartitionAndOwnerThatItWaitsFor) {
  options_.session_timeout_ms = 600'000;
  start("x", "event_time");
  start("y", "event_time");
  step(20);
  const Text running =
      apps_["x"]->locate_bytes("joined", "all").value().active.is_local ? "x" : "y";
  const Text paused = running == "x" ? "y" : "x";
  produce("abcdefgh");
  step(90, paused);
  EXPECT_THAT(log_.text(), Not(HasSubstr("waits for")));
  step(30, paused);

  const std::vector<TaskTime> tasks = apps_[running]->task_times();
  const auto waiting =
      std::ranges::find_if(tasks, [](const TaskTime& task) { return task.held_records > 0; });
  ASSERT_NE(waiting, tasks.end());
  ASSERT_TRUE(waiting->wait.has_value());
  EXPECT_EQ(waiting->wait->partition.topic, "in");
  EXPECT_EQ(waiting->wait->unread_offsets, 2);
  EXPECT_GT(metric_total(*apps_[running], "weir_task_waiting_seconds"), 10);
  EXPECT_EQ(metric_total(*apps_[running], "weir_task_held_records"), *waiting->held_records);
  EXPECT_THAT(log_.text(), HasSubstr("waits for " + waiting->wait->partition.to_string()));
  EXPECT_THAT(log_.text(), HasSubstr("owner=" + paused + ":80"));

  step(20);
  EXPECT_EQ(result(), "abcdefgh");
  EXPECT_EQ(metric_total(*apps_[running], "weir_task_waiting_seconds"), 0);
  EXPECT_EQ(metric_total(*apps_[running], "weir_task_held_records"), 0);
}

}  // namespace
}  // namespace weir::test::ordering_upgrade_test
