#pragma once

#include <weir/runtime/backend.h>
#include <weir/runtime/session_report.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace weir::internal {

// The partitions that the group has assigned but that do not run yet. Each first waits for a stable
// committed offset and then restores its state. This class decides when each step is due.
//
// Bounds:    eight partitions restore at a time, because each needs a source. One that has made no
//            progress for two seconds does not count, so it delays no other.
// Threading: confined to the polling thread.
class StartingPartitions {
 public:
  enum class Stage : std::uint8_t { kOffset, kQueued, kRestoring };
  struct Start {
    TopicPartition partition;
    std::int32_t generation = -1;  // that assigned it
    MonotonicTime assigned_at{};
    Stage stage = Stage::kOffset;
    std::optional<CommittedOffset> committed = {};  // from kQueued on
    std::string cause = {};                         // of the wait
    MonotonicTime retry_at{};                       // in kOffset
    MonotonicTime progressed_at{};                  // in kRestoring
    MonotonicTime next_notice{};
  };

  // Does nothing if the partition is starting already.
  void add(std::uint32_t number, const TopicPartition& partition, std::int32_t generation,
           MonotonicTime now);
  // Returns what it has removed.
  std::optional<Start> remove(std::uint32_t number);
  Start& at(std::uint32_t number) { return starts_.at(number); }
  std::size_t size() const { return starts_.size(); }
  bool empty() const { return starts_.empty(); }
  std::vector<std::uint32_t> numbers() const;

  // The offset cannot be read yet. The interval of the retries grows with the wait.
  void defer(std::uint32_t number, std::string cause, MonotonicTime now);
  bool may_begin_restore(MonotonicTime now) const;
  // nullopt: nothing is starting.
  std::optional<MonotonicTime> next_due(MonotonicTime now) const;
  // Logs each partition that has waited for five seconds, and then every thirty.
  void log_waits(const Group& group, MonotonicTime now);
  std::vector<WaitingPartition> report(MonotonicTime now) const;

 private:
  std::map<std::uint32_t, Start> starts_;  // by the dispatcher's number
};

}  // namespace weir::internal
