#include "tests/support/captured_log.h"
#include "tests/support/succeeds.h"

#include <weir/runtime/internal/growth_source.h>
#include <weir/runtime/internal/topic_growth.h>
#include <weir/runtime/murmur2.h>
#include <weir/runtime/testing/memory_backend.h>

#include <gmock/gmock.h>

#include <map>
#include <numeric>

namespace weir::internal::growth_source_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using weir::testing::succeeds;

class GrowthSources : public ::testing::Test {
 protected:
  static constexpr int kKeys = 24;

  GrowthSources() { EXPECT_TRUE(succeeds(log_.admin().create_topic({"t", 2, {}}).status())); }

  void set(const char* name, const char* value) {
    ASSERT_TRUE(succeeds(log_.admin().alter_topic("t", {{name, value}}, {})));
  }
  void grow(std::int32_t partitions) {
    ASSERT_TRUE(succeeds(log_.admin().grow_topic("t", partitions)));
  }
  // Each key gets the number of the round, in a batch of its own.
  void send_round() {
    const auto sink = log_.make_sink({}).value();
    const SinkTopicInfo topic = sink->open_topic("t").value();
    const std::string value = std::to_string(rounds_++);
    for (int i = 0; i < kKeys; ++i) {
      const std::string key = std::to_string(i);
      const RecordRef record{ByteView(key), ByteView(value), 1, {}};
      ASSERT_TRUE(succeeds(
          sink->send(topic.handle, partition_for_key(key, topic.partitions), {&record, 1})));
      ASSERT_TRUE(succeeds(sink->flush().status()));
    }
  }
  std::vector<Offset> ends() {
    std::vector<Offset> all;
    for (std::int32_t i = 0; i < log_.admin().describe_topic("t")->partitions; ++i) {
      all.push_back(log_.admin().offsets({"t", PartitionId(i)})->high_watermark);
    }
    return all;
  }
  void open(GrowthSourceOptions options = {}) {
    options.source.partition_bytes_max = 1;
    const std::vector<Offset> starts(ends().size(), Offset(0));
    source_ = GrowthSource::open(log_, "t", starts, std::move(options)).value();
  }
  void read_available() {
    for (bool has_blocks = true; has_blocks;) {
      const std::vector<RecordBlock> blocks = source_->poll(Duration::zero()).value();
      has_blocks = !blocks.empty();
      for (const RecordBlock& block : blocks) {
        for (const RecordView& record : block.records) {
          read_[std::string(record.key.view())].push_back(
              std::stoi(std::string(record.value.view())));
        }
      }
    }
  }
  void expect_every_round_in_order() {
    std::vector<int> expected(static_cast<std::size_t>(rounds_));
    std::iota(expected.begin(), expected.end(), 0);
    EXPECT_EQ(std::ssize(read_), kKeys);
    for (const auto& [key, rounds] : read_) {
      EXPECT_EQ(rounds, expected) << key;
    }
  }

  weir::testing::MemoryBackend log_{system_clock()};
  std::unique_ptr<GrowthSource> source_;
  std::map<std::string, std::vector<int>> read_;
  int rounds_ = 0;
};

TEST_F(GrowthSources, ReadsEachKeyInOrderThroughTwoGrowths) {
  set(kKeyHashSetting, "murmur2");
  for (const std::int32_t partitions : {4, 12}) {
    send_round();
    send_round();
    grow(partitions);
  }
  send_round();
  open();
  read_available();
  expect_every_round_in_order();
  EXPECT_FALSE(source_->holds_partitions());
}

TEST_F(GrowthSources, OrdersAGrowthByOtherToolsIfTheEarlierCountIsKnown) {
  send_round();
  send_round();
  grow(6);
  send_round();
  open({.known_partitions = 2});
  read_available();
  expect_every_round_in_order();
}

TEST_F(GrowthSources, KeepsAPauseAndAHoldApart) {
  set(kKeyHashSetting, "murmur2");
  send_round();
  const std::vector<Offset> cuts = ends();
  grow(4);
  send_round();
  open();
  source_->pause(0);
  source_->pause(3);
  source_->resume(2);
  read_available();
  EXPECT_TRUE(source_->is_held(2));
  EXPECT_FALSE(source_->is_held(3));
  EXPECT_EQ(source_->awaited_cut(0), cuts[0]);
  EXPECT_EQ(source_->awaited_cut(1), kNotAwaited);
  EXPECT_EQ(source_->position(2), Offset(0));
  EXPECT_EQ(source_->position(3), Offset(0));
  source_->resume(0);
  source_->resume(3);
  read_available();
  expect_every_round_in_order();
}

TEST_F(GrowthSources, RaisesAnEndThatWasReadBeforeItsCut) {
  set(kKeyHashSetting, "murmur2");
  send_round();
  const std::vector<Offset> cuts = ends();
  grow(4);
  send_round();
  open();
  std::vector fitted{Offset(1), Offset(1), Offset(1), Offset(0)};
  ASSERT_TRUE(succeeds(source_->fit_ends(fitted)));
  EXPECT_THAT(fitted, ElementsAre(cuts[0], Offset(1), Offset(1), Offset(0)));
}

TEST_F(GrowthSources, LeavesOutAPartitionWhoseCutIsUnknown) {
  weir::testing::CapturedLog warnings;
  send_round();
  grow(4);
  send_round();
  set(kGrowthSetting, "2>4:announced");
  open();
  const std::vector<Offset> all = ends();
  std::vector<Offset> fitted = all;
  ASSERT_TRUE(succeeds(source_->fit_ends(fitted)));
  EXPECT_THAT(fitted, ElementsAre(all[0], all[1], Offset(0), Offset(0)));
  EXPECT_THAT(warnings.text(), HasSubstr("cannot be read yet: t-2"));
}

}  // namespace
}  // namespace weir::internal::growth_source_test
