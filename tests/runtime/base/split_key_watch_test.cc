#include "tests/runtime/base/growing_topic.h"
#include "tests/support/captured_log.h"

#include <weir/runtime/internal/split_key_watch.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace weir::split_key_watch_test {
namespace {

using internal::SplitKeyWatch;
using ::testing::HasSubstr;
using ::testing::Not;

void show(SplitKeyWatch& watch, std::int32_t partition, const std::string& key) {
  const RecordView record{ByteView(key), {}, Offset(0), 0, {}};
  watch.observe(PartitionId(partition), {&record, 1});
}

TEST(SplitKeyWatch, WarnsOnceOfAKeyInTwoPartitionsAmongManyKeys) {
  testing::GrowingTopic topic(4);
  const testing::CapturedLog log;
  SplitKeyWatch watch(topic.log, "t", 0);
  const int keys = 5 * static_cast<int>(SplitKeyWatch::kKeysMax);
  for (int i = 0; i < 2 * keys; ++i) {
    show(watch, i % 2, std::to_string(i % keys));
    show(watch, i % 4, "");
  }
  EXPECT_THAT(log.text(), Not(HasSubstr("out of order")));
  for (int i = keys / 2; i < keys; i += 2) {
    show(watch, 2, std::to_string(i));
  }
  EXPECT_THAT(log.text(), HasSubstr("is in partitions 0 and 2 of topic t"));
  EXPECT_EQ(log.text().find("out of order"), log.text().rfind("out of order"));
}

TEST(SplitKeyWatch, AcceptsTheFamiliesOfAKnownGrowth) {
  for (const bool is_ordered : {true, false}) {
    testing::GrowingTopic topic(2);
    is_ordered ? topic.grow_in_order(4) : topic.grow(4);
    const testing::CapturedLog log;
    SplitKeyWatch watch(topic.log, "t", is_ordered ? 0 : 2);
    show(watch, 1, "a");
    show(watch, 3, "a");
    EXPECT_THAT(log.text(), Not(HasSubstr("out of order")));
    show(watch, 2, "a");
    EXPECT_THAT(log.text(), HasSubstr("partitions 1 and 2"));
  }
}

}  // namespace
}  // namespace weir::split_key_watch_test
