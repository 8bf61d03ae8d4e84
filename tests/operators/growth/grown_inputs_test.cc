#include "operators/task/cut_gate.h"
#include "operators/upgrade/plan_registry.h"
#include "tests/operators/support/growth_pipelines.h"
#include "tests/operators/support/shared_log_world.h"
#include "tests/support/captured_log.h"
#include "tests/support/succeeds.h"

#include <weir/operators/app_snapshot.h>
#include <weir/runtime/internal/topic_growth.h>
#include <weir/runtime/murmur2.h>

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace weir::test::grown_inputs_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;
using testing::succeeds;
using ::testing::UnorderedElementsAre;
using Text = std::string;

// A key of that partition.
Text key_in(std::int32_t partition, std::int32_t partitions, std::string_view prefix = "k") {
  for (int i = 0;; ++i) {
    if (Text key = fmt::format("{}{}", prefix, i);
        partition_for_key(key, partitions).value() == partition) {
      return key;
    }
  }
}

// With one partition at first, `stays_` stays in it when the topic grows to two.
class GrownInputs : public ::testing::Test {
 protected:
  GrownInputs() {
    options_.statestore_cache_max_bytes = 0;
    world_.make_topic("in", 1);
    world_.make_topic("out", 1);
  }

  Admin& admin() { return world_.memory.admin(); }
  void grow_in_order(const Text& topic, std::int32_t partitions) {
    ASSERT_TRUE(succeeds(admin().alter_topic(topic, {{internal::kKeyHashSetting, "murmur2"}}, {})));
    ASSERT_TRUE(succeeds(admin().grow_topic(topic, partitions)));
  }
  void send(std::int32_t partition, const Text& key, const Text& value, Timestamp time) {
    world_.produce("in", partition, {{ByteView(key), ByteView(value), time, {}}});
  }
  Status start(const Topology& topology) {
    app_.reset();
    app_ = world_.make_app(topology, options_);
    return app_->start();
  }
  void step(int steps) {
    ASSERT_TRUE(succeeds(step_until(world_, *app_, [&] { return steps-- == 0; })));
  }
  std::vector<Text> results() {
    EXPECT_TRUE(succeeds(drain(world_, *app_)));
    std::vector<Text> all;
    for (const auto& record : world_.memory.records({"out", PartitionId(0)})) {
      all.push_back(*record.key + "=" + *record.value);
    }
    return all;
  }
  internal::RecordedPlan recorded() {
    internal::PlanRegistry registry(world_.memory);
    EXPECT_TRUE(succeeds(registry.load()));
    return registry.plan("wc").value().value();
  }

  World world_;
  AppOptions options_ = world_.options();
  const Text stays_ = key_in(0, 2);
  const Text moves_ = key_in(1, 2);
  std::unique_ptr<App> app_;
};

TEST_F(GrownInputs, KeepTheOrderOfAKeyWhoseTimestampsFall) {
  const Text other = key_in(1, 2, "other");
  send(0, stays_, "a", 30);
  send(0, moves_, "b", 40);
  send(0, stays_, "c", 50);
  grow_in_order("in", 2);
  send(1, other, "d", 10);
  send(1, moves_, "e", 20);
  ASSERT_TRUE(succeeds(start(recent_values())));

  EXPECT_THAT(results(), ElementsAre(other + "=d", stays_ + "=a", moves_ + "=b", moves_ + "=b e",
                                     stays_ + "=a c"));
}

TEST_F(GrownInputs, KeepThatOrderAcrossACrashAfterGrowthByOtherTools) {
  options_.commit_interval_ms = 0;
  ASSERT_TRUE(succeeds(start(recent_values())));
  app_.reset();
  // The task commits after a turn, which ends before these records do.
  const std::vector many(40'000, RecordRef{ByteView(stays_), ByteView("a"), 30, {}});
  world_.produce("in", 0, many);
  send(0, moves_, "b", 40);
  ASSERT_TRUE(succeeds(admin().grow_topic("in", 2)));
  send(1, key_in(1, 2, "other"), "c", 10);
  send(1, moves_, "d", 20);
  options_.statestore_cache_max_bytes = 1 << 20;
  ASSERT_TRUE(succeeds(start(recent_values())));
  const TopicPartition child{"in", PartitionId(1)};
  ASSERT_TRUE(succeeds(
      step_until(world_, *app_, [&] { return app_->committed_offsets()[child] > Offset(0); })));
  ASSERT_EQ(app_->committed_offsets()[child], Offset(1));
  ASSERT_TRUE(succeeds(start(recent_values())));

  EXPECT_THAT(results(), ::testing::Contains(moves_ + "=b d"));
}

TEST_F(GrownInputs, CountARecordOfAStaleProducerAndKeepItsOneState) {
  const testing::CapturedLog log;
  ASSERT_TRUE(succeeds(start(recent_values())));
  send(0, moves_, "a", 10);
  ASSERT_TRUE(succeeds(admin().grow_topic("in", 2)));
  send(1, moves_, "b", 20);
  EXPECT_EQ(results().back(), moves_ + "=a b");
  EXPECT_THAT(log.text(), Not(HasSubstr("earlier partition count")));
  send(0, stays_, "c", 30);
  send(0, moves_, "d", 40);

  EXPECT_EQ(results().back(), moves_ + "=a b d");
  EXPECT_EQ(metric_total(*app_, "weir_task_misplaced_records_total"), 1);
  EXPECT_THAT(log.text(), HasSubstr("still uses an earlier partition count"));
}

TEST_F(GrownInputs, PlaceARecordAboveItsCutByTimeAndCountIt) {
  const testing::CapturedLog log;
  send(0, moves_, "a", 10);
  grow_in_order("in", 2);
  send(1, moves_, "b", 20);
  send(0, moves_, "c", 30);
  send(1, moves_, "d", 40);
  ASSERT_TRUE(succeeds(start(recent_values())));

  EXPECT_THAT(results(), ::testing::Contains(moves_ + "=a b c"));
  EXPECT_EQ(results().size(), 4U);
  EXPECT_EQ(metric_total(*app_, "weir_task_misplaced_records_total"), 1);
  EXPECT_THAT(log.text(), HasSubstr("still uses an earlier partition count"));
}

TEST_F(GrownInputs, CountARecordOfAStaleProducerInTheBacklog) {
  ASSERT_TRUE(succeeds(start(recent_values())));
  app_.reset();
  send(0, moves_, "a", 10);
  ASSERT_TRUE(succeeds(admin().grow_topic("in", 2)));
  send(1, moves_, "b", 20);
  send(0, stays_, "c", 30);
  send(0, moves_, "d", 40);
  ASSERT_TRUE(succeeds(start(recent_values())));

  EXPECT_EQ(results().size(), 4U);
  EXPECT_EQ(metric_total(*app_, "weir_task_misplaced_records_total"), 1);
}

TEST_F(GrownInputs, GiveTheFirstTombstoneOfAChildTheTimeOfItsParent) {
  send(0, moves_, "500", 1);
  send(0, stays_, "700", 2);
  grow_in_order("in", 2);
  world_.produce("in", 1, {{ByteView(moves_), {}, 3, {}}});
  StreamBuilder builder;
  builder
      .table_from(Topic<Text, Text>{"in"}, KvStore<Text, Text>{"rows"},
                  [](const Text& value) { return Timestamp(std::stoll(value)); })
      .to_stream()
      .to(Topic<Text, Text>{"out"});
  ASSERT_TRUE(succeeds(start(std::move(builder).build())));
  ASSERT_TRUE(succeeds(drain(world_, *app_)));

  const auto records = world_.memory.records({"out", PartitionId(0)});
  ASSERT_EQ(records.size(), 3U);
  EXPECT_FALSE(records.back().value.has_value());
  EXPECT_EQ(records.back().timestamp, 700);
}

TEST_F(GrownInputs, ReadANewPartitionFromItsStartWhateverTheOffsetReset) {
  options_.auto_offset_reset = "latest";
  ASSERT_TRUE(succeeds(start(recent_values())));
  step(5);
  app_.reset();
  grow_in_order("in", 2);
  send(1, moves_, "a", 10);
  ASSERT_TRUE(succeeds(start(recent_values())));

  EXPECT_THAT(results(), ElementsAre(moves_ + "=a"));
}

TEST_F(GrownInputs, WaitBrieflyForTheOtherBatchesOfAProducerAndExplainLaterOnes) {
  const testing::CapturedLog log;
  send(0, stays_, "", 10);
  grow_in_order("in", 2);
  ASSERT_TRUE(succeeds(start(final_counts())));
  step(10);
  send(0, stays_, "", 101);
  step(1);
  send(1, moves_, "", 99);
  EXPECT_THAT(results(), UnorderedElementsAre(stays_ + "@0=1", moves_ + "@0=1"));
  EXPECT_THAT(log.text(), Not(HasSubstr("late records")));

  send(1, moves_, "", 99);
  step(30);
  EXPECT_THAT(log.text(), HasSubstr("late records were dropped"));
  EXPECT_THAT(log.text(), HasSubstr("an input has grown"));
}

TEST_F(GrownInputs, LetTimeContinueIfAGrowthNeverEnds) {
  const testing::CapturedLog log;
  ASSERT_TRUE(succeeds(start(final_counts())));
  step(5);
  grow_in_order("in", 2);
  ASSERT_TRUE(
      succeeds(admin().alter_topic("in", {{internal::kGrowthSetting, "1>2:announced"}}, {})));
  send(0, stays_, "", 10);
  send(0, stays_, "", 110);
  step(50);
  EXPECT_EQ(metric_total(*app_, "weir_task_processed_records_total"), 0);

  world_.clock.advance(std::chrono::minutes(1));
  EXPECT_THAT(results(), ElementsAre(stays_ + "@0=1"));
  EXPECT_THAT(log.text(), HasSubstr("has been growing for a minute"));
}

TEST_F(GrownInputs, AreJoinedWithARowInAPartitionThatWasJustAdded) {
  world_.make_topic("right", 1);
  ASSERT_TRUE(succeeds(start(table_lookups())));
  world_.produce("right", 0, {{ByteView(moves_), ByteView("old"), 10, {}}});
  step(10);
  // The clock stands still, so that the periodic check of the topics does not run.
  const auto run = [&] {
    for (int i = 0; i < 10; ++i) {
      ASSERT_TRUE(succeeds(app_->run_once(Duration::zero())));
    }
  };
  run();
  ASSERT_TRUE(succeeds(admin().grow_topic("right", 2)));
  world_.produce("right", 1, {{ByteView(moves_), ByteView("new"), 20, {}}});
  send(0, moves_, "a", 30);
  run();

  EXPECT_THAT(results(), ElementsAre(moves_ + "=a+new"));
}

TEST_F(GrownInputs, AreJoinedOnlyIfTheyOnceHadEquallyManyPartitions) {
  ASSERT_TRUE(succeeds(admin().grow_topic("in", 4)));
  world_.make_topic("right", 2);
  const Status refused = start(table_lookups());
  ASSERT_FALSE(refused.ok());
  EXPECT_THAT(refused.error().message(), HasSubstr("in (4 partitions) and right (2 partitions)"));

  world_.produce("right", 0, {{ByteView(stays_), ByteView("row"), 1, {}}});
  grow_in_order("right", 4);
  ASSERT_TRUE(succeeds(start(table_lookups())));
  EXPECT_EQ(world_.partitions("wc-rows-changelog"), 2);
}

TEST_F(GrownInputs, RecordThatTasksReadFamilies) {
  ASSERT_TRUE(succeeds(start(final_counts())));
  step(20);
  const internal::RecordedPlan before = recorded();
  grow_in_order("in", 2);
  step(20);

  internal::RecordedPlan after = recorded();
  EXPECT_FALSE(before.reads_families);
  EXPECT_TRUE(after.reads_families);
  after.reads_families = false;
  EXPECT_TRUE(after == before);
}

class GrownInputsOfInstances : public ::testing::Test {
 protected:
  GrownInputsOfInstances() {
    world_.claims_to_be_shared = false;
    world_.create("in", 4);
    world_.create("out", 1);
  }

  void start(const Text& name) {
    AppOptions options = world_.options();
    options.state_dir = "/" + name;
    options.application_server = name;
    apps_[name] = world_.make_app(recent_values(), options);
    ASSERT_TRUE(succeeds(apps_[name]->start()));
  }
  // Checks after each step that no task runs twice.
  void step(int steps, const Text& paused = "") {
    for (; steps > 0; --steps) {
      std::set<Text> running;
      for (const auto& [name, app] : apps_) {
        ASSERT_TRUE(succeeds(name == paused ? Status() : app->run_once(Duration::zero())));
      }
      for (const auto& [name, app] : apps_) {
        for (const TaskSnapshot& task : app->snapshot().tasks) {
          ASSERT_TRUE(running.insert(task.id).second) << task.id;
        }
      }
      world_.executor.run_ready();
      world_.clock.advance(std::chrono::milliseconds(100));
    }
  }
  std::map<Text, Text> owners() {
    std::map<Text, Text> all;
    for (const auto& [name, app] : apps_) {
      const AppSnapshot snapshot = app->snapshot();
      for (const TaskSnapshot& task : snapshot.tasks) {
        all[task.id] = name;
        EXPECT_EQ(std::ssize(task.inputs) * 4, world_.admin().describe_topic("in")->partitions);
      }
    }
    return all;
  }

  SharedLogWorld world_;
  std::map<Text, std::unique_ptr<App>> apps_;
};

TEST_F(GrownInputsOfInstances, MoveNoTaskAndStayBalancedWhenInstancesJoin) {
  start("a");
  start("b");
  step(15);
  const std::map<Text, Text> before = owners();
  const Text key = key_in(13, 16);
  world_.append({"in", PartitionId(1)}, key, "x", 1);
  step(5);

  ASSERT_TRUE(succeeds(world_.admin().grow_topic("in", 16)));
  world_.append({"in", PartitionId(13)}, key, "y", 2);
  step(10);
  EXPECT_EQ(owners(), before);
  for (const auto& [name, app] : apps_) {
    EXPECT_EQ(metric_total(*app, "weir_app_restored_records_total"), 0);
    EXPECT_EQ(metric_total(*app, "weir_app_revivals_total"), 0);
  }
  // A task that was created again would have a new counter.
  EXPECT_EQ(metric_total(*apps_.at(before.at("0_1")), "weir_task_processed_records_total"), 2);

  start("c");
  start("d");
  step(10, "b");
  step(25);
  std::set<Text> busy;
  for (const auto& [task, name] : owners()) {
    busy.insert(name);
  }
  EXPECT_THAT(busy, ElementsAre("a", "b", "c", "d"));
  constexpr KvStore<Text, Text> kRecent{"recent"};
  const Text owner = apps_.at("a")->locate(kRecent, key).value().active.server;
  EXPECT_EQ(apps_.at(owner)->store(kRecent).get(key).value(), "x y");
}

TEST(GrownInputOfASharedLog, IsReportedIfItHadRecordsBeforeItWasNoticed) {
  const testing::CapturedLog log;
  SharedLogWorld world;
  for (const char* topic : {"in", "right", "out"}) {
    ASSERT_TRUE(succeeds(world.admin().create_topic({topic, 1, {}}).status()));
  }
  const auto app = world.make_app(table_lookups(), world.options());
  ASSERT_TRUE(succeeds(app->start()));
  const auto run = [&] {
    for (int i = 0; i < 15; ++i) {
      ASSERT_TRUE(succeeds(app->run_once(Duration::zero())));
      world.executor.run_ready();
      world.clock.advance(std::chrono::milliseconds(100));
    }
  };
  run();
  ASSERT_TRUE(succeeds(world.admin().grow_topic("in", 2)));
  run();
  EXPECT_THAT(log.text(), Not(HasSubstr("before it was noticed")));

  ASSERT_TRUE(succeeds(world.admin().grow_topic("right", 2)));
  world.append({"right", PartitionId(1)}, key_in(1, 2), "row", 1);
  run();
  EXPECT_THAT(log.text(), ::testing::ContainsRegex("before it was noticed.*partition=right-1"));
}

TEST(CutGate, HoldsTheWholeChildWhileItsParentIsFarFromTheCut) {
  const auto block = [](std::int64_t offset, Timestamp time) {
    RecordBlock made;
    made.records.push_back({ByteView("k"), {}, Offset(offset), time, {}});
    made.next_offset = Offset(offset + 1);
    return made;
  };
  internal::PartitionGroup fifos;
  internal::CutGate gate(fifos);
  fifos.add(fifos.add_partition(kNoTimestamp), block(7, 20));
  fifos.add(fifos.add_partition(kNoTimestamp), block(0, 10));
  const internal::CutGate::Cut cut{0, Offset(8 + internal::CutGate::kLookaheadOffsetsMax)};
  gate.set_cuts(1, {cut});

  EXPECT_EQ(gate.admit(*fifos.next(9).value()), 0U);
  EXPECT_FALSE(gate.wanted().has_value());
  EXPECT_EQ(fifos.next(9).value()->partition, 0U);
  fifos.take(0, 1);
  gate.update();
  EXPECT_EQ(gate.admit(*fifos.next(9).value()), 0U);
  EXPECT_TRUE(gate.wanted() == cut);
  EXPECT_FALSE(fifos.is_ready());
}

}  // namespace
}  // namespace weir::test::grown_inputs_test
