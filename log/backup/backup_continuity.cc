#include "log/backup/backup_continuity.h"

#include <fmt/format.h>

#include <utility>

namespace weir::log::backup {
namespace {

// Compaction rewrites or removes a batch, and then nothing is left to compare. In a cluster, the
// backup may have the batch as another replica had compacted it.
bool may_be_same_compacted_batch(const BatchHeader& header, const LastBatch& backed_up,
                                 bool is_replicated) {
  const bool is_untouched = header.base_offset < backed_up.end && !header.has_delete_horizon() &&
                            header.records_count > header.last_offset_delta;
  return !is_untouched || (is_replicated && header.next_offset() == backed_up.end &&
                           header.leader_epoch == backed_up.epoch);
}

}  // namespace

ContinuityCheck::ContinuityCheck(std::string url, const BackupManifest* newest,
                                 BatchReader batch_at)
    : url_(std::move(url)), newest_(newest), batch_at_(std::move(batch_at)) {
  if (newest_ != nullptr) {
    for (const BackedUpLog& log : newest_->logs) {
      backed_up_[{log.topic_id, log.name.partition}] = &log;
    }
  }
}

Status ContinuityCheck::check_cut(const Cut& cut) const {
  if (newest_ == nullptr) {
    return {};
  }
  if (newest_->source != cut.source) {
    return Error(Errc::kInvalidConfig,
                 fmt::format("{} has the backups of another log ({:?}, not {:?}); choose a new "
                             "prefix, also for a log that was restored or has become a cluster",
                             url_, newest_->source, cut.source));
  }
  for (const CutLog& log : cut.logs) {
    const auto found = backed_up_.find({log.topic_id, log.name.partition});
    if (found != backed_up_.end() && log.end < found->second->end) {
      return refusal(fmt::format("{} ends at offset {}, and in the backup at {}",
                                 log.name.to_string(), log.end.value(),
                                 found->second->end.value()));
    }
  }
  return check_metadata_log(cut);
}

// This tells a topic that was deleted from one that a copy has never had.
Status ContinuityCheck::check_metadata_log(const Cut& cut) const {
  const std::optional<LastBatch>& backed_up = newest_->last_metadata_batch;
  if (!backed_up || !cut.metadata_log || backed_up->end <= cut.metadata_log->log_start) {
    return {};
  }
  if (backed_up->end <= cut.metadata_log->end) {
    WEIR_TRY_ASSIGN(const BatchHeader header,
                    batch_at_(*cut.metadata_log, backed_up->end.plus(-1)));
    if (LastBatch::of(header) == *backed_up) {
      return {};
    }
  }
  return refusal(fmt::format("its metadata log lacks the backup's record at offset {}",
                             backed_up->end.value() - 1));
}

Status ContinuityCheck::check_partition(const Cut& cut, const CutLog& log) const {
  const auto found = backed_up_.find({log.topic_id, log.name.partition});
  if (found == backed_up_.end() || found->second->chunks.empty() ||
      found->second->end <= log.log_start) {
    return {};
  }
  const Chunk& last = found->second->chunks.back();
  WEIR_TRY_ASSIGN(const BatchHeader header, batch_at_(log, last.end.plus(-1)));
  const bool is_compacted = !last.segment.is_zero() || !log.segments.front().id.is_zero();
  // An erasure rewrites the batch that has the log start offset.
  const bool may_be_erased = header.base_offset < log.log_start &&
                             header.next_offset() == last.end &&
                             header.leader_epoch == last.last_batch().epoch;
  if (LastBatch::of(header) == last.last_batch() || may_be_erased ||
      (is_compacted && may_be_same_compacted_batch(header, last.last_batch(), cut.is_replicated))) {
    return {};
  }
  return refusal(fmt::format("{} lacks the backup's record at offset {}", log.name.to_string(),
                             last.end.value() - 1));
}

Error ContinuityCheck::refusal(std::string_view difference) const {
  return {Errc::kInvalidConfig,
          fmt::format("this log does not continue backup {} of {}: {}. It is a copy, or it has "
                      "lost records, as in an unclean election. Back it up to a new prefix; the "
                      "backups in this one are unchanged",
                      newest_->id, url_, difference)};
}

}  // namespace weir::log::backup
