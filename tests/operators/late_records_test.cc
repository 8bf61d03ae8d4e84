#include "tests/operators/support/embedded_log_world.h"
#include "tests/support/captured_log.h"
#include "tests/support/succeeds.h"

#include <weir/operators/status_pages.h>
#include <weir/operators/suppressed.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

// The counter of late records, their warning, and the event time of tasks.
namespace weir::test::late_records_test {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;
using testing::succeeds;
using Ms = std::chrono::milliseconds;
using Text = std::string;

constexpr Topic<Text, Text> kIn{"in"};
constexpr Topic<Text, Text> kOther{"other"};
constexpr Topic<Text, Text> kOut{"out"};
constexpr VersionedStore<Text, Text> kPrices{"prices", Ms(500)};

Text concatenate(const Text& left, const Text& right) {
  return left + right;
}

// Looks each record up before it stores it.
class VersionKeeper final : public Processor<Text, Text, Text, Text> {
 public:
  void init(Context& context) override { prices_ = context.store(kPrices); }
  void process(const Input& record) override {
    if (!prices_.get("k", record.timestamp).has_value()) {
      prices_.put("k", record.value, record.timestamp);
    }
  }

 private:
  VersionedStoreView<Text, Text> prices_;
};

class LateRecord : public ::testing::Test {
 protected:
  LateRecord() {
    for (const char* topic : {"in", "other", "out"}) {
      world_.make_topic(topic, 1);
    }
  }
  void start() {
    if (!topology_.has_value()) {
      topology_ = std::move(builder_).build();
    }
    app_ = world_.make_app(*topology_, world_.options("a"));
    ASSERT_TRUE(succeeds(app_->start()));
  }
  void count_in(const TimeWindows& windows) {
    builder_.from(kIn).group_by_key().windowed_by(windows).count(
        WindowStore<Text, std::int64_t>{"counts"});
    start();
  }
  void send(const Text& topic, const std::vector<Timestamp>& times, ByteView key = "k") {
    for (const Timestamp time : times) {
      world_.produce(topic, 0,
                     {{.key = key, .value = ByteView("v"), .timestamp = time, .headers = {}}});
    }
    ASSERT_TRUE(succeeds(drain(world_, *app_)));
  }
  void pass(Ms time) {
    world_.clock.advance(time);
    ASSERT_TRUE(succeeds(app_->run_once(Duration::zero())));
  }
  void expect_late(double records, const Text& warning) {
    pass(Ms(0));
    pass(Ms(100));
    EXPECT_EQ(metric_total(*app_, "weir_task_late_records_total"), records);
    EXPECT_THAT(log_.text(), HasSubstr(warning));
  }

  testing::CapturedLog log_;
  World world_;
  StreamBuilder builder_;
  std::optional<Topology> topology_;
  std::unique_ptr<App> app_;
};

TEST_F(LateRecord, IsCountedOnceHoweverManyWindowsItMisses) {
  count_in(TimeWindows::hopping(Ms(1000), Ms(250), Grace{Ms(200)}));
  send("in", {5000, 5040, 4900, 3000, 2000});
  expect_late(2, "store=counts records=2 lateness_max_ms=3040 grace_ms=200 application=a");
  EXPECT_EQ(metric_total(*app_, "weir_task_dropped_records_total"), 8);
}

TEST_F(LateRecord, IsWarnedAboutOnceAMinuteAndAtTheEnd) {
  count_in(TimeWindows::tumbling(Ms(1000), kNoGrace));
  send("in", {9000, 1000});
  expect_late(1, "records=1 lateness_max_ms=8000");
  send("in", {2000});
  send("in", {3000});
  pass(Ms(50'000));
  EXPECT_THAT(log_.text(), Not(HasSubstr("lateness_max_ms=7000")));
  pass(Ms(10'000));
  expect_late(3, "records=2 lateness_max_ms=7000");
  send("in", {4000});
  ASSERT_TRUE(succeeds(app_->stop(Ms(1000))));
  EXPECT_THAT(log_.text(), HasSubstr("records=1 lateness_max_ms=5000"));
}

TEST_F(LateRecord, HasALatenessAfterARestart) {
  count_in(TimeWindows::tumbling(Ms(1000), Grace{Ms(200)}));
  send("in", {9200});
  app_.reset();
  start();
  send("in", {1000});
  expect_late(1, "records=1 lateness_max_ms=8200 grace_ms=200");
}

TEST_F(LateRecord, InSlidingWindows) {
  count_in(TimeWindows::sliding(Ms(100), Grace{Ms(50)}));
  send("in", {5000, 5010, 4990, 4000});
  expect_late(1, "store=counts records=1 lateness_max_ms=1010 grace_ms=50");
}

TEST_F(LateRecord, InSessionWindows) {
  builder_.from(kIn)
      .group_by_key()
      .windowed_by(SessionWindows::with_gap(Ms(100), Grace{Ms(50)}))
      .count(SessionStore<Text, std::int64_t>{"visits"});
  start();
  send("in", {5000, 4900, 4000});
  expect_late(1, "store=visits records=1 lateness_max_ms=1000 grace_ms=50");
}

// The session that ended at 1000 was emitted; the record at 1100 still merges with it.
TEST_F(LateRecord, AfterASuppressedFinalResult) {
  builder_.from(kIn)
      .group_by_key()
      .windowed_by(SessionWindows::with_gap(Ms(100), kNoGrace))
      .count(SessionStore<Text, std::int64_t>{"visits"})
      .suppress(Suppressed::until_window_closes().named("final"));
  start();
  send("in", {1000});
  send("in", {1150}, "other");
  send("in", {1100});
  expect_late(1, "late updates followed the final result of a window");
}

// The store still accepts this record, but its partner has expired.
TEST_F(LateRecord, InAStreamJoin) {
  builder_.from(kIn)
      .join(builder_.from(kOther), JoinWindows{Ms(100), Ms(100), Ms(50)}, concatenate,
            {.name = "j"})
      .to(kOut);
  start();
  send("other", {1000, 5000});
  send("in", {4900, 1000});
  expect_late(1, "records=1 lateness_max_ms=4000 grace_ms=50");
  EXPECT_EQ(world_.memory.records({"out", PartitionId(0)}).size(), 1U);
}

TEST_F(LateRecord, InDistinct) {
  builder_.from(kIn).distinct("seen", Ms(100)).to(kOut);
  start();
  send("in", {1000, 1010});
  send("in", {5000}, "other");
  send("in", {1020});
  expect_late(1, "store=seen records=1 lateness_max_ms=3980 period_ms=100");
}

TEST_F(LateRecord, BeyondTheHistoryOfAVersionedTable) {
  builder_.from(kIn)
      .join(builder_.table_from(kOther, kPrices), concatenate, {.name = "j"})
      .to(kOut);
  start();
  send("other", {1000}, "unchanged");
  send("other", {1000, 5000, 2000});
  send("in", {1500}, "unchanged");
  send("in", {4800}, "absent");
  send("in", {4800, 1500});
  expect_late(2, "history; raise its retention store=prices records=1 lateness_max_ms=3500");
  EXPECT_THAT(log_.text(),
              HasSubstr("store=prices records=1 lateness_max_ms=3000 retention_ms=500"));
}

TEST_F(LateRecord, InTheStoreOfAProcessor) {
  builder_.from(kIn).process([] { return std::make_unique<VersionKeeper>(); }, kPrices);
  start();
  send("in", {5000, 1000});
  expect_late(
      2, "not stored; raise the store's retention store=prices records=1 lateness_max_ms=4000");
  EXPECT_THAT(log_.text(), HasSubstr("no version in a table's history"));
}

TEST_F(LateRecord, TasksShowTheirEventTime) {
  count_in(TimeWindows::tumbling(Ms(1000), kNoGrace));
  send("in", {7250, 7100});
  EXPECT_EQ(metric_total(*app_, "weir_task_event_time_seconds"), 7.25);
  EXPECT_EQ(
      app_pages(*app_).at("/tasks")({}).body,
      R"({"tasks":[{"task":"0_0","eventTime":7250,"waitsFor":null,"heldRecords":0,"waitingMs":0}]})"
      "\n");
  EXPECT_THAT(log_.text(), Not(HasSubstr("late")));
}

TEST(EventTimeText, IsInUtc) {
  EXPECT_EQ(event_time_text(1'772'356'442'050), "2026-03-01T09:14:02.050Z");
  EXPECT_EQ(event_time_text(kNoTimestamp), "none");
  EXPECT_EQ(event_time_text(INT64_MAX), "9223372036854775807");
}

}  // namespace
}  // namespace weir::test::late_records_test
