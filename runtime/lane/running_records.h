#pragma once

#include <weir/runtime/clock.h>
#include <weir/runtime/file_system.h>
#include <weir/runtime/result.h>
#include <weir/runtime/types.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

// Which records ran when a process ended that had no time to say so.

namespace weir::internal {

// One record in the mapped file; free while `offset` is 0.
struct RunningSlot {
  std::uint64_t partition = 0;  // partition_id()
  std::uint64_t started = 0;    // nanoseconds since 1970; the low byte: earlier crashes
  std::uint64_t offset = 0;     // plus 1
};
static_assert(sizeof(RunningSlot) == 24);

// The slots of the pool. What a thread has stored is in the page cache whatever ends the process,
// so plain stores do; the offset is the last of them, or a slot could name a record that never ran.
//
// Bounds:    attempts beyond its slots are not recorded.
// Threading: guarded by the lock of the LaneScheduler.
class RunningSlots {
 public:
  static constexpr std::uint32_t kNoSlot = UINT32_MAX;

  // `wall` is what is added to a monotonic time to have nanoseconds since 1970.
  RunningSlots(RunningSlot* slots, std::uint32_t count, std::uint64_t wall)
      : slots_(slots), wall_(wall) {
    for (std::uint32_t slot = count; slot > 0; --slot) {
      free_.push_back(slot - 1);
    }
  }

  std::uint32_t begin(std::uint64_t partition, Offset offset, std::uint8_t crashes,
                      MonotonicTime now) {
    if (free_.empty()) {
      return kNoSlot;
    }
    const std::uint32_t number = free_.back();  // the last that ended: still in the cache
    free_.pop_back();
    RunningSlot& slot = slots_[number];
    slot.partition = partition;
    slot.started = ((wall_ + static_cast<std::uint64_t>(now.count())) & ~0xffULL) | crashes;
    std::atomic_signal_fence(std::memory_order_release);
    slot.offset = static_cast<std::uint64_t>(offset.value()) + 1;
    return number;
  }
  void end(std::uint32_t number) {
    if (number != kNoSlot) {
      slots_[number].offset = 0;
      free_.push_back(number);
    }
  }

 private:
  RunningSlot* slots_;
  std::uint64_t wall_;
  std::vector<std::uint32_t> free_;
};

// A memory-mapped file with the records that run now: 64 bytes of head (magic, version, number of
// slots, id), then a RunningSlot each, in this machine's byte order. What a former process left
// occupied are suspects: they stay in the file until their counts are committed, so that a process
// that ends before does not forget them.
//
// Bounds:    `slot_count` running records, kSuspectsMax of former processes, the latest.
// Threading: the polling thread's; except for running().
class RunningRecords {
 public:
  static constexpr std::uint32_t kSlotsOfWorker = 1'024;
  static constexpr std::size_t kSuspectsMax = 4'096;

  // Which partition a slot is about. The same in every process, another one for a topic that was
  // made again. `topic`: zero if unknown.
  static std::uint64_t partition_id(const TopicPartition& partition, const Uuid& topic = {});

  // Takes over the file at `path`, made if absent. One that cannot be read is replaced, with a
  // line that says so. Errors: kLocked (another engine writes it), kNoSpace, kIo.
  static Result<std::unique_ptr<RunningRecords>> open(FileSystem& files, const std::string& path,
                                                      const Clock& clock,
                                                      std::uint32_t slot_count = kSlotsOfWorker);
  // A process that comes here was ended by no record.
  ~RunningRecords();
  RunningRecords(const RunningRecords&) = delete;
  RunningRecords& operator=(const RunningRecords&) = delete;

  // Identifies the file across processes: a random number from 1 to 2^32 - 1.
  std::uint32_t id() const { return id_; }
  RunningSlots& running() { return running_; }

  // Records of a partition that ran when a process ended, and how often that was so; but for those
  // that were forgotten. So are now those at or above `log_end` (kNoOffset: unknown): the log has
  // lost them, and others will have their offsets.
  std::map<Offset, std::uint8_t> suspects(std::uint64_t partition, Offset log_end = kNoOffset);
  bool has_suspects() const { return !suspects_.empty(); }
  // The partition was committed up to `committed`, with `named` as records that ended processes:
  // what is finished or named needs no mention here. Cheap for a partition that has no suspects.
  void forget_suspects(std::uint64_t partition, Offset committed,
                       const std::map<Offset, std::uint8_t>& named);

 private:
  struct Suspect {
    Offset offset;
    std::uint8_t crashes = 0;
    std::size_t at = 0;  // slot
  };
  RunningRecords(std::unique_ptr<FileLock> lock, std::unique_ptr<SharedMapping> mapping,
                 std::uint32_t slot_count, std::uint64_t wall)
      : lock_(std::move(lock)),
        mapping_(std::move(mapping)),
        running_(slots(), slot_count, wall),
        running_slots_(slot_count) {}
  RunningSlot* slots() const;
  template <class IsSettled>
  void forget(std::uint64_t partition, IsSettled is_settled);

  std::unique_ptr<FileLock> lock_;
  std::unique_ptr<SharedMapping> mapping_;
  RunningSlots running_;
  std::size_t running_slots_;
  std::uint32_t id_ = 0;
  std::unordered_map<std::uint64_t, std::vector<Suspect>> suspects_;  // by partition_id()
};

}  // namespace weir::internal
