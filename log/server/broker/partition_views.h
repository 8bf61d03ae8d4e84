#pragma once

#include "log/directory/log_directory.h"

#include <weir/runtime/thread_annotations.h>

#include <map>
#include <memory>
#include <utility>

namespace weir::log::broker {

// Keeps one view of each partition of a standalone directory until its topics change. Connections
// refer to views weakly, and handlers recognize a repeated partition by its view.
// Threading: thread-safe.
class PartitionViews {
 public:
  explicit PartitionViews(LogDirectory& directory)
      : directory_(directory), notifier_(std::make_shared<Notifier>([kept = kept_] {
          Views dropped;  // closes the files of deleted partitions outside the lock
          const MutexLock lock(kept->mutex);
          dropped.swap(kept->views);
        })) {
    directory_.add_topic_waiter(notifier_);
  }
  ~PartitionViews() { directory_.remove_topic_waiter(notifier_); }
  PartitionViews(const PartitionViews&) = delete;
  PartitionViews& operator=(const PartitionViews&) = delete;

  // Errors: those of LogDirectory::partition() and partition_for_append().
  Result<std::shared_ptr<PartitionView>> open(const TopicPartition& name, bool appends) {
    const std::uint64_t generation = directory_.topic_generation();
    WEIR_TRY_ASSIGN(const std::shared_ptr<Partition> partition,
                    appends ? directory_.partition_for_append(name) : directory_.partition(name));
    std::shared_ptr<PartitionView> view = directory_.tiering().view(partition);
    const MutexLock lock(kept_->mutex);
    if (generation != directory_.topic_generation()) {
      return view;  // it may have been deleted meanwhile
    }
    return kept_->views.try_emplace(partition.get(), std::move(view)).first->second;
  }

 private:
  using Views = std::map<const Partition*, std::shared_ptr<PartitionView>>;
  struct Kept {
    Mutex mutex;
    Views views WEIR_GUARDED_BY(mutex);
  };

  LogDirectory& directory_;
  const std::shared_ptr<Kept> kept_ = std::make_shared<Kept>();
  const std::shared_ptr<Notifier> notifier_;
};

}  // namespace weir::log::broker
