#pragma once

#include <weir/runtime/memory_budget.h>
#include <weir/runtime/record.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace weir::internal {

// Adds up the records of equal keys on their way to a count without windows. The short keys that
// come first get the slots of a table that stays in the CPU's cache. The others are only queued, so
// that the count can look ahead in its store.
//
// Bounds: about kSlots + kQueuedMax keys, kBytesMax and one key, and Target::keys_max().
// Threading: confined to its owner.
class PartialCounts {
 public:
  // The value of each such record is a number of records, and its timestamp is their highest.
  static std::int64_t count_of(ByteView value);

  class Target {
   public:
    virtual ~Target() = default;
    // How many keys may wait. At least 1.
    virtual std::size_t keys_max() const = 0;
    virtual void add_counts(std::span<const RecordView> counts) = 0;
  };

  // Borrows `target`.
  explicit PartialCounts(Target& target);

  // The key is `size` bytes of `text` from `begin`. Returns whether it has called the target.
  bool add(const std::string& text, std::size_t begin, std::size_t size, Timestamp timestamp);
  void flush();

 private:
  static constexpr std::size_t kSlotBits = 14;
  static constexpr std::size_t kSlots = 1U << kSlotBits;
  static constexpr std::size_t kBatchMax = 128;
  static constexpr std::size_t kQueuedMax = 1024;
  static constexpr std::size_t kBytesMax = 64U << 10U;
  struct alignas(32) ShortKey {
    // Its bytes, then zeros, and its size in the last byte. No key has the initial value.
    std::array<std::uint64_t, 2> words = {0, UINT64_MAX};
    std::int64_t count = 0;
    Timestamp timestamp = kNoTimestamp;
  };
  struct LongKey {
    std::size_t end;  // in long_bytes_
    Timestamp timestamp;
  };

  static std::size_t slot_of(const ShortKey& key);
  std::size_t queued() const { return queue_.size() + long_keys_.size(); }
  bool end_batch();
  void merge_batch();
  void send_queue();

  Target& target_;
  std::size_t keys_max_ = 1;  // until the target has been asked
  std::size_t room_ = 1;      // of the batch
  std::size_t batch_size_ = 0;
  std::vector<ShortKey> batch_;
  std::vector<ShortKey> slots_;
  std::vector<std::uint32_t> used_slots_;
  std::vector<ShortKey> queue_;
  std::vector<LongKey> long_keys_;
  std::string long_bytes_;
  std::vector<RecordView> records_;
  MemoryCharge charge_{MemoryUse::kOrdering};
};

}  // namespace weir::internal
