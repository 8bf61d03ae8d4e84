#include "apps/lib/main/replay_comparison.h"
#include "tests/event_time/main/replay_world.h"

// A comparison excuses only what the live run can have caused.
namespace weir::test::event_time::comparison_cases_test {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using testing::succeeds;
using Text = std::string;
using Long = std::int64_t;

constexpr Topic<Text, Text> kIn{"in"};
constexpr Topic<Text, Text> kReplies{"out"};

class ComparisonCases : public ReplayWorld {
 protected:
  // Each difference as "STORED>REPLAYED", with a value's last byte as a digit if it is a number.
  std::vector<Text> differences(const Topology& topology, AppOptions options = {}) {
    internal::TemporaryDirectory scratch;
    options.application_id = "live";
    const auto replay = main_program::Replay::prepare(scratch.create("weir-replay").value(),
                                                      topology, options, {.runs_lanes = true})
                            .value();
    auto comparison = compare_with_live(*replay, log(), {directory() + "/state", "live"},
                                        cli::Notices([](const Text& /*warning*/) {}))
                          .value();
    const auto text_of = [](const std::optional<FileRun::Output>& side) -> Text {
      const Text value = side.has_value() ? side->value.value_or("null") : "-";
      return value.starts_with('\0') ? std::to_string(Serde<Long>::read(value).value()) : value;
    };
    std::vector<Text> found;
    const auto counts = comparison.drain([&](const Text& /*topic*/, const auto& difference) {
      found.push_back(text_of(difference.stored) + ">" + text_of(difference.replayed));
    });
    EXPECT_EQ(counts.value().undecided, 0U);
    return found;
  }
};

Topology hourly_counts(Emit emit, const Text& ignored_key) {
  StreamBuilder builder;
  builder.from(kIn)
      .filter([ignored_key](const Text& key, const Text& /*value*/) { return key != ignored_key; })
      .group_by_key()
      .windowed_by(TimeWindows::tumbling(std::chrono::hours(1), kNoGrace))
      .emit(emit)
      .count({"hours"})
      .to_stream()
      .to(Topic<Windowed<Text>, Long>{"out"});
  return std::move(builder).build();
}

TEST_F(ComparisonCases, ReportARowThatAFinishedJobLacksInItsLastWindow) {
  create("in", 4);
  create("out");
  append("in", "a", ByteView("v"), 0);
  append("in", "b", ByteView("v"), kHourMs);
  ASSERT_TRUE(succeeds(run_live(hourly_counts(Emit::kOnClose, "b"))));
  EXPECT_THAT(differences(hourly_counts(Emit::kOnClose, "b")), IsEmpty());
  ASSERT_TRUE(succeeds(run_live(hourly_counts(Emit::kOnClose, "b"), End::kFinish)));
  ASSERT_TRUE(succeeds(run_live(hourly_counts(Emit::kOnClose, "b"))));
  EXPECT_THAT(differences(hourly_counts(Emit::kOnClose, "b")), IsEmpty());
  EXPECT_THAT(differences(hourly_counts(Emit::kOnClose, "")), ElementsAre("->1"));

  append("in", "a", ByteView("v"), 2 * kHourMs);  // its window is open again
  ASSERT_TRUE(succeeds(run_live(hourly_counts(Emit::kOnClose, "b"))));
  EXPECT_THAT(differences(hourly_counts(Emit::kOnClose, "b")), IsEmpty());
}

TEST_F(ComparisonCases, ReportTheRunningTotalOfAnOpenWindow) {
  create("in");
  create("out");
  append("in", "a", ByteView("v"), 0);
  append("in", "b", ByteView("v"), kHourMs);
  append("in", "b", ByteView("v"), kHourMs + 1);
  ASSERT_TRUE(succeeds(run_live(hourly_counts(Emit::kOnUpdate, "b"))));
  EXPECT_THAT(differences(hourly_counts(Emit::kOnUpdate, "b")), IsEmpty());
  EXPECT_THAT(differences(hourly_counts(Emit::kOnUpdate, "")), ElementsAre("->2"));
}

Topology monthly_sums(Long factor) {
  StreamBuilder builder;
  builder.from(kIn)
      .group_by_key()
      .windowed_by(TimeWindows::tumbling(std::chrono::days(30), kNoGrace))
      .aggregate(
          WindowStore<Text, Long>{"months"}, [] { return Long{0}; },
          [factor](const Text& value, Long sum) { return sum + (factor * std::stoi(value)); })
      .to_stream()
      .to(Topic<Windowed<Text>, Long>{"out"});
  return std::move(builder).build();
}

TEST_F(ComparisonCases, ReportAnotherValueOfAnOpenWindow) {
  create("in");
  create("out");
  append("in", "a", ByteView("5"), 0);
  ASSERT_TRUE(succeeds(run_live(monthly_sums(1))));
  EXPECT_THAT(differences(monthly_sums(1)), IsEmpty());
  EXPECT_THAT(differences(monthly_sums(2)), ElementsAre("5>10"));
}

Topology replies(int copies) {
  StreamBuilder builder;
  builder.from(kIn)
      .in_lanes(Lanes<Text, Text>{"bot"},
                [copies](const Record<Text, Text>& request, auto& lane) {
                  for (int i = 0; i < copies; ++i) {
                    lane.forward({request.key, "reply"});
                  }
                  return Outcome::ok();
                })
      .to(kReplies);
  return std::move(builder).build();
}

TEST_F(ComparisonCases, ReportTheCopiesThatExactlyOnceLanesHaveSent) {
  create("in");
  create("out");
  append("in", "a", ByteView("request"), 0);
  AppOptions exactly_once;
  exactly_once.processing_guarantee = "exactly_once_v2";
  ASSERT_TRUE(succeeds(run_live(replies(2), End::kDrain, exactly_once)));
  EXPECT_THAT(differences(replies(2), exactly_once), IsEmpty());
  EXPECT_THAT(differences(replies(1), exactly_once), ElementsAre("reply>-"));
  EXPECT_THAT(differences(replies(1)), ElementsAre("reply>-"));
}

Topology group_sizes(Long factor) {
  StreamBuilder builder;
  builder.table_from(kIn, KvStore<Text, Text>{"rows"})
      .group_by([](const Text& key, const Text& group) { return std::pair(group, key); })
      .count({"sizes"})
      .to_stream()
      .map_values([factor](const std::optional<Long>& size) { return factor * (*size + 1); })
      .to(Topic<Text, Long>{"out"});
  return std::move(builder).build();
}

TEST_F(ComparisonCases, AcceptTheRowOfAnEmptiedGroupWhetherOrNotACacheHidIt) {
  create("in");
  create("out");
  append("in", "ann", ByteView("1"), 0);
  ASSERT_TRUE(succeeds(run_live(group_sizes(1))));
  append("in", "ann", ByteView("3"), 1);  // the live run's cache merges this update with the next
  append("in", "ann", ByteView("2"), 2);
  ASSERT_TRUE(succeeds(run_live(group_sizes(1))));
  EXPECT_THAT(differences(group_sizes(1)), IsEmpty());
  EXPECT_THAT(differences(group_sizes(5)), ElementsAre("1>-", "2>10"));
}

Topology copies_except(const Text& ignored) {
  StreamBuilder builder;
  builder.from(kIn).filter([ignored](const Text& value) { return value != ignored; }).to(kReplies);
  return std::move(builder).build();
}

TEST_F(ComparisonCases, TakeNoTransactionMarkerForACompactedResult) {
  create("in");
  create("out", 1, {{"cleanup.policy", "compact"}});
  append("in", "a", ByteView("old"), 0);
  append("in", "a", ByteView("new"), 1);
  ASSERT_TRUE(succeeds(run_live(copies_except("old"))));
  EXPECT_THAT(differences(copies_except("")), ElementsAre("->old"));
}

// An aborted transaction stands for the cleaner: both leave offsets without a record.
TEST_F(ComparisonCases, AcceptOnlyTheGapsThatCompactionLeavesInAStream) {
  create("in");
  create("out", 1, {{"cleanup.policy", "compact"}});
  const auto cleaner = log().make_sink({.client_id = {}, .transactional_id = "gap"}).value();
  const RecordRef removed{ByteView("a"), ByteView("old"), kFirstOfMarch, {}};
  ASSERT_TRUE(succeeds(cleaner->begin()));
  ASSERT_TRUE(succeeds(
      cleaner->send(cleaner->open_topic("out").value().handle, PartitionId(0), {&removed, 1})));
  ASSERT_TRUE(cleaner->flush().ok() && cleaner->end(false).ok());
  append("in", "a", ByteView("old"), 0);
  append("in", "a", ByteView("new"), 1);
  append("in", "b", ByteView("only"), 2);
  ASSERT_TRUE(succeeds(run_live(copies_except("old"))));
  EXPECT_THAT(differences(copies_except("")), IsEmpty());
  EXPECT_THAT(differences(copies_except("new")), ElementsAre("->old", "new>-"));
  EXPECT_THAT(differences(copies_except("only")), ElementsAre("only>-"));
}

}  // namespace
}  // namespace weir::test::event_time::comparison_cases_test
