#include "log/directory/growth_control.h"

#include "log/directory/growth_rules.h"
#include "log/directory/topic_rules.h"

#include <fmt/format.h>
#include <gmock/gmock.h>

namespace weir::log::growth_control_test {

using std::chrono::milliseconds;
using ::testing::HasSubstr;

struct Watched : ::testing::Test {
  Offset after(std::int64_t ms) {
    now += milliseconds(ms);
    return watch.observe(facts, now).end;
  }

  ParentWatch watch;
  ParentFacts facts{PartitionId(0), LeaderEpoch(1), false, 0, Offset(10), Offset(10)};
  MonotonicTime now{};
};

TEST_F(Watched, TheQuietTimeStartsWhenTheLastMisplacedKeyIsReplicated) {
  EXPECT_EQ(after(0), kNoOffset);
  facts.misplaced_batches = 1;
  facts.log_end = Offset(12);
  EXPECT_EQ(after(700), kNoOffset);
  EXPECT_EQ(after(5000), kNoOffset);
  facts.replicated_end = Offset(12);
  facts.log_end = Offset(20);  // keys that stay
  EXPECT_EQ(after(0), kNoOffset);
  EXPECT_EQ(after(749), kNoOffset);
  EXPECT_EQ(after(1), Offset(12));
  facts.leader_epoch = LeaderEpoch(3);
  facts.replicated_end = Offset(20);
  EXPECT_EQ(after(1), kNoOffset);
}

TEST_F(Watched, TheCutIsTheEndAtTheSealOnceThatIsReplicated) {
  after(0);
  facts = {PartitionId(0), LeaderEpoch(2), true, 0, Offset(15), Offset(14)};
  EXPECT_EQ(after(1000), kNoOffset);
  facts.log_end = Offset(30);
  facts.misplaced_batches = 1;  // a stale producer must not keep the children closed
  facts.replicated_end = Offset(16);
  EXPECT_EQ(after(0), Offset(15));
}

// A topic that is growing from 2 to 4 partitions.
struct Controlled : ::testing::Test {
  Controlled() {
    image.set_standalone(true);
    apply(plan_topic_creation(image, {"t", 2, {{"weir.key.hash", "murmur2"}}}, id,
                              standalone_placement({}))
              .value());
    apply(grow(4).value());
  }

  PlannedRecords grow(std::int32_t partitions) const {
    return plan_topic_growth(image, *image.find(id), partitions, OrderedGrowth::kForce,
                             standalone_placement({}));
  }
  void apply(const std::vector<MetadataRecord>& records) {
    for (const MetadataRecord& record : records) {
      ASSERT_TRUE(image.apply(record).ok());
    }
  }
  std::string report(std::int32_t parent, std::int32_t epoch, bool is_sealed, std::int64_t end) {
    const ParentReport one{PartitionId(parent), LeaderEpoch(epoch), is_sealed, Offset(end)};
    last = control.advance(image, id, {&one, 1}, now);
    apply(last.records);
    return image.find(id)->config.at("weir.growth");
  }

  const Uuid id = Rng(1).uuid();
  MetadataImage image;
  GrowthControl control;
  GrowthControl::Change last;
  MonotonicTime now{};
};

TEST_F(Controlled, NeedsEveryParentAtOnce) {
  EXPECT_EQ(report(0, 1, false, 5), "2>4:announced");
  EXPECT_EQ(report(0, 1, false, -1), "2>4:announced");
  EXPECT_EQ(report(1, 1, false, 7), "2>4:announced");
  EXPECT_EQ(report(0, 1, false, 6), "2>4:sealed");
  EXPECT_EQ(report(0, 2, true, 8), "2>4:sealed");
  EXPECT_EQ(report(1, 2, true, 0), "2>4:8/0");
  EXPECT_FALSE(last.is_warning);
  EXPECT_EQ(report(1, 2, true, 3), "2>4:8/0");
}

TEST_F(Controlled, IgnoresReportsOfAnotherEpochOrPhase) {
  report(0, 1, false, 5);
  report(1, 1, false, 7);
  report(0, 2, true, 8);
  EXPECT_EQ(report(1, 1, true, 7), "2>4:sealed");
  EXPECT_EQ(report(1, 2, false, 7), "2>4:sealed");
  EXPECT_EQ(report(2, 0, true, 0), "2>4:sealed");
  apply({PartitionChangeMetadataRecord{PartitionId(0), id, 1}});  // an election
  EXPECT_EQ(report(1, 2, true, 7), "2>4:sealed");
  EXPECT_EQ(report(0, 3, true, 9), "2>4:9/7");
}

TEST_F(Controlled, SealsAfterThirtySecondsButNeverGuessesACut) {
  report(0, 1, false, 5);
  now += milliseconds(29'999);
  EXPECT_EQ(report(1, 1, false, -1), "2>4:announced");
  now += milliseconds(1);
  EXPECT_EQ(report(1, 1, false, -1), "2>4:sealed");
  EXPECT_TRUE(last.is_warning);
  EXPECT_THAT(last.message, HasSubstr("partition=t-1"));
  report(0, 2, true, 5);
  now += std::chrono::hours(1);
  EXPECT_EQ(report(1, 2, true, -1), "2>4:sealed");
}

TEST_F(Controlled, RefusesAGrowthWhoseCutsMayNotFit) {
  apply({ConfigMetadataRecord{2, "t", "weir.growth", "2>4:0/0"}});
  apply(grow(2000).value());
  apply({ConfigMetadataRecord{2, "t", "weir.growth", "2>4:0/0"}});
  EXPECT_THAT(grow(4000).error().message(), HasSubstr("no room for so many cuts"));
}

TEST(GrowthRules, AncestorsSpanAllSteps) {
  const auto text_of = [](std::int32_t partition) {
    std::string text;
    for (const Ancestor& one :
         ancestors_of(weir::internal::TopicGrowth::parse("2>4:10/11;4>12:20/21/22/23").value(),
                      PartitionId(partition))) {
      text += fmt::format("{}@{} ", one.partition.value(), one.cut.value());
    }
    return text;
  };
  EXPECT_EQ(text_of(1), "");
  EXPECT_EQ(text_of(3), "1@11 ");
  EXPECT_EQ(text_of(8), "0@20 ");
  EXPECT_EQ(text_of(11), "3@23 1@11 ");
}

}  // namespace weir::log::growth_control_test
