#include "log/format/record/segment_names.h"
#include "log/storage/partition/local_partition.h"

#include <weir/runtime/assert.h>

#include <fmt/format.h>

// The half of LocalPartition that gives up the beginning of the log.

namespace weir::log {

Status LocalPartition::advance_log_start(Offset before) {
  {
    const MutexLock appending(append_mutex_);
    WEIR_TRY(check_open());
    {
      const MutexLock lock(mutex_);
      if (before > offsets_.high_watermark() || before < Offset(0)) {
        return Error(Errc::kOffsetOutOfRange,
                     fmt::format("records of {} below {} cannot be deleted: give 0 to its high "
                                 "watermark {}, or -1 for that",
                                 options_.name.to_string(), before.value(),
                                 offsets_.high_watermark().value()));
      }
      if (before <= offsets_.start()) {
        return Status();
      }
      offsets_.set_start(before);
      epochs_.truncate_from_start(before);
    }
    epochs_dirty_ = true;
    unclean_ = true;
  }
  notify_waiters();
  return Status();
}

Status LocalPartition::remove_old_segments() {
  const MutexLock names(names_mutex_);
  const MutexLock appending(append_mutex_);
  WEIR_TRY(check_open());
  Segments doomed;
  {
    const MutexLock lock(mutex_);
    doomed = segments_.remove_below(offsets_.start());
    WEIR_ASSERT(active_ == segments_.last());
    tail_.drop_below(offsets_.start());
    count_tail();
  }
  if (doomed.empty()) {
    return Status();
  }
  // Oldest first and its indexes before the log, so that a crash in between leaves a log without
  // holes.
  for (const std::shared_ptr<Segment>& segment : doomed) {
    for (const std::string_view suffix : {kOffsetIndexSuffix, kTimeIndexSuffix,
                                          kTransactionIndexSuffix, kSnapshotSuffix, kLogSuffix}) {
      Status removed = environment_.files.remove_file(segment->path(suffix));
      if (!removed.ok() && removed.error().code() != Errc::kNotFound) {
        return std::move(removed).error().with_context(
            fmt::format("remove old segments of {}", options_.name.to_string()));
      }
    }
    if (const std::string side_car = segment->checksum_path(); !side_car.empty()) {
      environment_.files.remove_file(side_car).ignore("of no use, and no harm");
    }
  }
  return environment_.files.sync_directory(options_.path);
}

Status LocalPartition::roll_active() {
  const MutexLock appending(append_mutex_);
  WEIR_TRY(check_open());
  if (active_ == nullptr || active_->size_bytes() == 0) {
    return Status();
  }
  unclean_ = true;
  return roll(settings(), offsets().log_end);
}

}  // namespace weir::log
