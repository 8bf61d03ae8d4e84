#pragma once

#include <weir/runtime/backend.h>
#include <weir/runtime/clock.h>
#include <weir/runtime/thread_annotations.h>

#include <map>
#include <memory>
#include <vector>

namespace weir::internal {

// The end offsets of an instance's input partitions, for their lag. They are read in the background,
// so that the lag of a blocked stream thread keeps growing and no report waits for the log, and only
// while somebody asks for them.
//
// Threading: thread-safe. One thread calls is_due() and refresh().
class InputEnds {
 public:
  struct Reading {
    MonotonicTime at{};
    std::map<TopicPartition, PartitionOffsets> offsets = {};
  };

  // Borrows `clock`. `interval` is the least time between two readings.
  InputEnds(const Clock& clock, Duration interval) : clock_(clock), interval_(interval) {}

  // The reading to compare with positions that were sampled at `sampled`; never null. A later one
  // would count records as lag that have been processed since, so it is used only if the sample is
  // overdue.
  std::shared_ptr<const Reading> reading_for(MonotonicTime sampled);
  // Never null. It asks for no further readings.
  std::shared_ptr<const Reading> latest() const {
    const MutexLock lock(mutex_);
    return latest_;
  }

  bool is_due() const;
  // After an error, the previous readings remain.
  void refresh(Admin& admin, const std::vector<TopicPartition>& partitions);

 private:
  const Clock& clock_;
  const Duration interval_;
  mutable Mutex mutex_;
  // Shared with the reports that use them.
  std::shared_ptr<const Reading> latest_ WEIR_GUARDED_BY(mutex_) = std::make_shared<Reading>();
  std::shared_ptr<const Reading> previous_ WEIR_GUARDED_BY(mutex_) = latest_;
  MonotonicTime wanted_until_ WEIR_GUARDED_BY(mutex_) = MonotonicTime::min();
  MonotonicTime next_refresh_ WEIR_GUARDED_BY(mutex_) = MonotonicTime::min();
};

}  // namespace weir::internal
