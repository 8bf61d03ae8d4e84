#include "tests/operators/support/embedded_log_world.h"
#include "tests/support/captured_log.h"
#include "tests/support/succeeds.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

// The records behind another producer's open transaction are stored, so event time waits for them.
namespace weir::test::open_transactions_test {
namespace {

using std::chrono::seconds;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using testing::succeeds;
using Text = std::string;

constexpr Topic<Text, Text> kInput{"in"};
constexpr Topic<Text, Text> kResults{"out"};

void count_in_windows(const GroupedStream<Text, Text>& grouped) {
  grouped.windowed_by(TimeWindows::tumbling(seconds(5), Grace{seconds(5)}))
      .emit(Emit::kOnClose)
      .count({"counts"})
      .to_stream()
      .map([](const Windowed<Text>& window, std::int64_t count) {
        return std::pair(window.key, std::to_string(count));
      })
      .to(kResults);
}

class OpenTransactions : public ::testing::Test {
 protected:
  OpenTransactions() {
    world_.create("in", 2);
    world_.create("plans", 2);
    world_.create("out", 1);
    feed_ =
        world_.embedded
            ->make_sink(
                {.client_id = {}, .transactional_id = "feed", .transaction_timeout = seconds(600)})
            .value();
    EXPECT_TRUE(succeeds(feed_->begin()));
  }

  void start() {
    app_ = world_.make_app(std::move(builder_).build(), options_);
    EXPECT_TRUE(succeeds(app_->start()));
  }
  void append_in_transaction(const TopicPartition& to, ByteView value, Timestamp time) {
    const RecordRef record{.key = ByteView("k"), .value = value, .timestamp = time, .headers = {}};
    EXPECT_TRUE(succeeds(
        feed_->send(feed_->open_topic(to.topic).value().handle, to.partition, {&record, 1})));
    EXPECT_TRUE(feed_->flush().ok());
  }
  void commit() { EXPECT_TRUE(feed_->end(true).ok()); }
  void pass(seconds time) {
    step_until(
        world_, *app_, [] { return false; }, static_cast<int>(time.count() * 100))
        .ignore("only time passes");
  }
  Status finish(DrainWatch& watch) {
    return step_until(world_, *app_, [&watch] { return watch.done().value(); });
  }
  std::vector<Text> awaited() const {
    std::vector<Text> partitions;
    for (const TaskTime& task : app_->task_times()) {
      if (task.wait.has_value()) {
        partitions.push_back(task.wait->partition.to_string());
      }
    }
    return partitions;
  }
  std::vector<Text> results() const { return world_.visible("out"); }

  // NOLINTBEGIN(misc-non-private-member-variables-in-classes)
  EmbeddedLogWorld world_;
  AppOptions options_ = world_.options();
  StreamBuilder builder_;
  std::unique_ptr<RecordSink> feed_;
  std::unique_ptr<App> app_;
  // NOLINTEND(misc-non-private-member-variables-in-classes)
};

TEST_F(OpenTransactions, HoldBackWindowsAfterARepartition) {
  count_in_windows(
      builder_.from(kInput).group_by([](const Text& /*value*/) { return Text("all"); }));
  start();
  for (Timestamp time = 0; time < 20'000; time += 2000) {
    world_.append({"in", PartitionId(0)}, "k", "plain", time);
    append_in_transaction({"in", PartitionId(1)}, "held", time);
    pass(seconds(1));
  }
  EXPECT_THAT(results(), ElementsAre());
  EXPECT_THAT(awaited(), ::testing::Contains("in-1"));
  commit();
  EXPECT_TRUE(succeeds(finish(*app_->finish_input().value())));
  EXPECT_THAT(results(), ElementsAre("6", "4", "6", "4"));
}

TEST_F(OpenTransactions, HoldBackAJoin) {
  builder_.from(kInput)
      .left_join(
          builder_.table_from(Topic<Text, Text>{"plans"}, {"plans"}),
          [](const Text& /*event*/, const Text* plan) { return plan == nullptr ? "none" : *plan; })
      .to(kResults);
  start();
  pass(seconds(1));
  append_in_transaction({"plans", PartitionId(0)}, "gold", 1000);
  world_.append({"in", PartitionId(0)}, "k", "event", 2000);
  pass(seconds(1));
  EXPECT_THAT(results(), ElementsAre());
  EXPECT_THAT(awaited(), ElementsAre("plans-0"));
  commit();
  pass(seconds(1));
  EXPECT_THAT(results(), ElementsAre("gold"));
  EXPECT_THAT(awaited(), ElementsAre());
}

// Its rows are older than the events, so none of them lets an event pass by its time.
TEST_F(OpenTransactions, OfABusyProducerHoldBackOnlyTheRecordsAfterThem) {
  builder_.from(kInput)
      .join(builder_.table_from(Topic<Text, Text>{"plans"}, {"plans"}),
            [](const Text& /*event*/, const Text& plan) { return plan; })
      .to(kResults);
  start();
  for (int round = 0; round < 6; ++round) {
    append_in_transaction({"plans", PartitionId(0)}, std::to_string(round), round);
    world_.append({"in", PartitionId(0)}, "k", "event", 5000);
    pass(seconds(1));
    commit();
    EXPECT_TRUE(succeeds(feed_->begin()));
  }
  EXPECT_THAT(results(), ElementsAre("0", "1", "2", "3", "4"));
}

TEST_F(OpenTransactions, OfABusyProducerDoNotStarveABacklog) {
  builder_.from(kInput)
      .join(builder_.table_from(Topic<Text, Text>{"plans"}, {"plans"}),
            [](const Text& /*event*/, const Text& plan) { return plan; })
      .to(kResults);
  for (int batch = 0; batch < 60; ++batch) {  // several fetches
    world_.append({"in", PartitionId(0)}, "k", Text(1000, 'e'), 5000, 100);
  }
  start();
  for (int round = 0; round < 4; ++round) {
    append_in_transaction({"plans", PartitionId(0)}, "gold", round);
    pass(seconds(1));
    commit();
    EXPECT_TRUE(succeeds(feed_->begin()));
  }
  EXPECT_EQ(std::ranges::count(results(), "gold"), 6000);
}

TEST_F(OpenTransactions, HoldBackNoMergeThatIgnoresTime) {
  builder_.from(kInput).merge(builder_.from(Topic<Text, Text>{"plans"})).to(kResults);
  start();
  append_in_transaction({"plans", PartitionId(0)}, "held", 1000);
  world_.append({"in", PartitionId(0)}, "k", "plain", 2000);
  pass(seconds(1));
  EXPECT_THAT(results(), ElementsAre("plain"));
}

TEST_F(OpenTransactions, AreNoIdleTime) {
  count_in_windows(builder_.from(kInput).group_by_key());
  options_.idle_advance_ms = 1000;
  world_.append({"in", PartitionId(0)}, "k", "plain", 1000);
  append_in_transaction({"in", PartitionId(0)}, "held", 2000);
  start();
  pass(seconds(12));
  commit();
  pass(seconds(12));
  EXPECT_THAT(results(), ElementsAre("2"));
}

TEST_F(OpenTransactions, AreAwaitedBeforeTheWindowsClose) {
  count_in_windows(builder_.from(kInput).group_by_key());
  world_.append({"in", PartitionId(0)}, "k", "plain", 1000);
  append_in_transaction({"in", PartitionId(0)}, "held", 2000);
  world_.append({"in", PartitionId(0)}, "k", "behind", 3000, 8);
  const testing::CapturedLog log;
  start();
  const std::unique_ptr<DrainWatch> watch = app_->finish_input().value();
  EXPECT_FALSE(step_until(world_, *app_, [&] { return watch->done().value(); }, 200).ok());
  EXPECT_THAT(log.text(), HasSubstr("an open transaction hides offsets 1 to 9 of in-0"));
  EXPECT_TRUE(feed_->end(false).ok());
  EXPECT_TRUE(succeeds(finish(*watch)));
  EXPECT_THAT(results(), ElementsAre("9"));
}

}  // namespace
}  // namespace weir::test::open_transactions_test
