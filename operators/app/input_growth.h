#pragma once

#include "operators/app/topic_plan.h"

#include <weir/runtime/backend.h>
#include <weir/runtime/internal/growth_record.h>
#include <weir/runtime/internal/topic_growth.h>
#include <weir/runtime/thread_annotations.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace weir::internal {

// What an instance knows about the partitions that are added to its inputs (ADR 0046).
//
// Threading: thread-safe. Threads describe a growth one at a time, under a lock that nothing else needs.
class InputGrowth {
 public:
  // How long after the end of a growth producers may take to send what has waited.
  static constexpr Duration kResendTime = std::chrono::seconds(1);
  // Time continues if a growth takes longer than this.
  static constexpr Duration kGrowthTimeMax = std::chrono::seconds(60);

  struct Topic {
    Uuid id;
    std::int32_t families = 0;
    std::int32_t partitions = 0;
    bool grows_in_order = false;  // it has weir.key.hash
    // Records for the partitions from this number on may be waiting at their producers.
    std::int32_t expected_from = INT32_MAX;
    std::optional<KeyHash> hash = {};
    std::optional<GrowthStep> step = {};  // the one that led to `partitions`

    // The partitions of the task that reads partition `first`, in ascending order.
    std::vector<PartitionId> family(PartitionId first) const;
    // If the key was placed with an earlier partition count: the partition that it has now.
    std::optional<PartitionId> missed_home(ByteView key, PartitionId partition) const;
    friend bool operator==(const Topic&, const Topic&) = default;
  };

  // Borrows both.
  InputGrowth(Backend& log, const Clock& clock) : log_(log), clock_(clock) {}

  // Follows the topics that have families. Errors: the log's.
  Status reset(const KnownTopics& known);
  // Notices every growth that began before the call; on a shared log, that of a topic without
  // weir.key.hash up to a second later. Ignores a topic that was deleted. Errors: the log's.
  Status refresh(const std::string& name);
  // Does not wait for a log that is slow to respond, and may then miss a growth.
  Status refresh_all();

  // Rises whenever find() would return something else.
  std::uint64_t version() const { return version_; }
  std::optional<Topic> find(const std::string& name) const;
  // Whether a task reads several partitions of an input.
  bool has_grown() const;
  // Whether an input's partition count is no multiple of its families any more.
  bool needs_plan() const { return needs_plan_; }

 private:
  struct Entry {
    Topic topic;
    bool is_described = false;
    bool is_in_progress = false;
    MonotonicTime expected_until{};
  };

  Status update(const std::string& name);
  // Returns whether the growth has to be described.
  bool observe(const TopicDescription& found, Entry& entry);
  Result<GrownTopic> describe(const std::string& name);
  void follow(const std::string& name, const GrownTopic& grown, Entry& entry);

  Backend& log_;
  const Clock& clock_;
  std::atomic<std::uint64_t> version_{1};
  std::atomic<bool> needs_plan_{false};
  Mutex readers_mutex_;
  std::map<std::string, GrowthReader> readers_ WEIR_GUARDED_BY(readers_mutex_);
  mutable Mutex mutex_;
  std::map<std::string, Entry> entries_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::internal
