#pragma once

#include "tests/support/succeeds.h"

#include <weir/runtime/internal/topic_growth.h>
#include <weir/runtime/testing/manual_clock.h>
#include <weir/runtime/testing/memory_backend.h>

#include <string>

namespace weir::testing {

// The topic "t" in memory.
class GrowingTopic {
 public:
  explicit GrowingTopic(std::int32_t partitions) {
    EXPECT_TRUE(log.admin().create_topic({"t", partitions, {}}).ok());
  }

  // A new key that `hash` places in `partition` of `count`.
  std::string key_of(std::int32_t partition, std::int32_t count) {
    for (;;) {
      std::string key = "k" + std::to_string(next_key_++);
      if (weir::internal::place_key(hash, key, count) == PartitionId(partition)) {
        return key;
      }
    }
  }
  Status try_send(std::int32_t partition, const std::string& key) {
    const auto sink = log.make_sink({}).value();
    const RecordRef record{.key = ByteView(key), .value = {}, .headers = {}};
    return sink->send(sink->open_topic("t")->handle, PartitionId(partition), {&record, 1});
  }
  // Sends keys that belong in `home` of `count` partitions; by default, where they are sent.
  void send(std::int32_t partition, int records, std::int32_t home = -1, std::int32_t count = 0) {
    count = count > 0 ? count : log.admin().describe_topic("t")->partitions;
    for (int i = 0; i < records; ++i) {
      EXPECT_TRUE(succeeds(try_send(partition, key_of(home < 0 ? partition : home, count))));
    }
  }
  void grow(std::int32_t partitions) {
    EXPECT_TRUE(succeeds(log.admin().grow_topic("t", partitions)));
  }
  void grow_in_order(std::int32_t partitions) {
    EXPECT_TRUE(succeeds(log.admin().alter_topic("t", {{"weir.key.hash", "murmur2"}}, {})));
    grow(partitions);
  }
  void stage(const std::string& growth) {
    EXPECT_TRUE(succeeds(log.admin().alter_topic("t", {{"weir.growth", growth}}, {})));
  }
  void delete_before(std::int32_t partition, std::int64_t offset) {
    EXPECT_TRUE(
        succeeds(log.admin().delete_records({"t", PartitionId(partition)}, Offset(offset))));
  }

  ManualClock clock{1'700'000'000'000};
  MemoryBackend log{clock};
  weir::internal::KeyHash hash = weir::internal::KeyHash::kMurmur2;

 private:
  int next_key_ = 0;
};

}  // namespace weir::testing
