#include "apps/lib/import/core/stale_keys.h"

#include "tests/export/source_topic.h"

#include <weir/runtime/rng.h>

#include <set>

namespace weir::stale_keys_test {
namespace {

TEST(StaleKeys, PassesOfLimitedMemoryFindEachStaleKeyOnce) {
  testing::SourceTopic topic(1);
  const std::unique_ptr<RecordSink> sink = topic.log.make_sink({}).value();
  const SinkTopic handle = sink->open_topic("t")->handle;
  const std::vector<Offset> before = {Offset(3000)};
  const std::vector<Offset> ends = {Offset(3500)};
  Rng rng(1);
  std::set<std::string> expected;
  for (std::int64_t offset = 0; offset < ends[0].value(); ++offset) {
    const std::string key = std::to_string(rng.below(1000));
    const bool is_deleted = rng.below(4) == 0;
    const RecordRef record{ByteView(key), is_deleted ? NullableBytes() : ByteView("v"), 1, {}};
    ASSERT_TRUE(testing::succeeds(sink->send(handle, PartitionId(0), {&record, 1})));
    expected.erase(key);
    if (!is_deleted && offset < before[0].value()) {
      expected.insert(key);
    }
  }
  ASSERT_TRUE(testing::succeeds(sink->flush().status()));

  std::multiset<std::string> found;
  int passes = 0;
  for (std::optional<std::uint32_t> part = 0; part; ++passes) {
    importing::StaleKeys stale(*part, 10'000);
    ASSERT_TRUE(testing::succeeds(stale.find(topic.log, "t", before, ends)));
    found.insert(stale.keys().begin(), stale.keys().end());
    part = stale.next_part();
  }
  EXPECT_GT(passes, 3);
  EXPECT_EQ(found, std::multiset<std::string>(expected.begin(), expected.end()));
}

}  // namespace
}  // namespace weir::stale_keys_test
