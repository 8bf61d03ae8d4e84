#pragma once

#include "log/storage/partition/local_partition.h"
#include "log/storage/partition/replicated_batches.h"

#include <functional>

namespace weir::log {

// Changes what a replicated log has already stored: truncation and repair. Each flushes the log,
// changes its files atomically, and loads the segments and producers from them again.
//
// Threading: one editor of a log at a time, while the cleaner and the scrubber are paused. Readers
//            and appends wait while the files change.
class LogEditor {
 public:
  explicit LogEditor(LocalPartition& log) : log_(log) {}

  // Removes the leader epochs that start at or after `end`. Returns false, and does nothing, if
  // batches must be removed too. Needs no pause.
  Result<bool> truncate_epochs(Offset end);

  // Makes durable that nothing outside the log describes offsets from `end` on. The log's own
  // recovery point, high watermark and flushed producers are lowered before the call.
  using ForgetTail = std::function<Status(Offset end)>;
  // See ReplicaStore::truncate_to() and restart_at().
  Status truncate_to(Offset end, const ForgetTail& forget_tail);
  Status restart_at(Offset start, const ForgetTail& forget_tail, std::string producers = {});

  struct Repaired {
    Offset segment;              // of the ".cleaned" files; kNoOffset: only rebuild the producers
    std::vector<Damage> damage;  // what remains in that segment
    ReplicatedBatches batches;   // what was added
    bool is_last = false;        // the log has no other damage
  };
  // Puts a repaired segment into the log. Errors: as Partition::replace_segments().
  Status install(const Repaired& repaired);

 private:
  Result<Truncation> plan(Offset end);
  Status run(Truncation truncation, const ForgetTail& forget_tail);
  Status prepare(const Truncation& truncation);
  Status cut(Truncation truncation);
  Status swap(const Repaired& repaired) WEIR_REQUIRES(log_.append_mutex_);
  // How the log would be opened as it is now, if it were flushed.
  Partition::OpenOptions current_options() const;
  // Hides the segments from checkpoints and lookups before their files change.
  void retire_segments();
  Status reload(const Partition::OpenOptions& options) WEIR_REQUIRES(log_.append_mutex_);

  void write_first_snapshot(Offset start) const;

  LocalPartition& log_;
  std::string first_snapshot_;  // the producers before the start of a restarted log
};

}  // namespace weir::log
