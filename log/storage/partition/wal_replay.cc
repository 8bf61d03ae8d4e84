#include "log/format/record/segment_names.h"
#include "log/storage/partition/partition_loading.h"

#include <fmt/format.h>

#include <algorithm>

namespace weir::log {

// A batch above the recovery point that the write-ahead log knows otherwise is what an earlier
// life wrote and a power cut brought back: the files end before it. So they do before a batch of
// a transaction behind its end: the record that says that the partition is in it, or what is in
// one group with a marker, is not there.
Status PartitionLoading::cut_at_difference(std::size_t& keep) {
  auto known = options_.wal_tail->batches.begin();
  const auto end = options_.wal_tail->batches.end();
  const auto stands_alone = [this](const ScannedBatch& batch) {
    return !batch.is_transactional && !options_.internal;
  };
  for (std::size_t i = 0; i <= keep; ++i) {
    for (const ScannedBatch& batch : candidates_[i].result.batches) {
      known = std::find_if(
          known, end, [&](const WalBatch& one) { return one.header.next_offset() > batch.base; });
      if (known == end) {
        if (!cuts_unlogged() || batch.base < recovery_point_ || stands_alone(batch)) {
          continue;
        }
        return cut_at(keep, i, batch.base,
                      fmt::format("the batch at offset {} belongs to a transaction whose start or "
                                  "end was not written",
                                  batch.base.value()));
      }
      const BatchHeader& header = known->header;
      const bool same = header.base_offset == batch.base && header.crc == batch.crc &&
                        header.leader_epoch == batch.epoch;
      if (header.base_offset > batch.base || same) {
        continue;
      }
      return cut_at(keep, i, batch.base,
                    fmt::format("the batch at offset {} is not the one that the write-ahead log "
                                "has",
                                batch.base.value()));
    }
  }
  return Status();
}

// The files end before `base`, which stands in the candidate `at`.
Status PartitionLoading::cut_at(std::size_t& keep, std::size_t at, Offset base,
                                const std::string& why) {
  keep = at;
  WEIR_TRY(walk_again(candidates_[at], base));
  log_.report.truncated_bytes = 0;
  note_cut(candidates_[at], why);
  return Status();
}

Status PartitionLoading::walk_again(Candidate& candidate, Offset stop_at) {
  ScanRange range = range_of(candidate);
  range.durable_to = recovery_point_;
  range.stop_at = stop_at;
  candidate.indexes = SegmentIndexes(candidate.base);
  WEIR_TRY_ASSIGN(const std::shared_ptr<File> file, candidate.segment->file());
  WEIR_TRY_ASSIGN(candidate.result, scan_segment(*file, range, candidate.indexes));
  return Status();
}

// A power cut may keep the names of later files and not those of the first ones: what was in these
// is written again. Durably, for it may lie below the recovery point.
Status PartitionLoading::replay_beginning() {
  const Offset end = candidates_.front().base;
  if (end <= options_.log_start) {
    return Status();
  }
  log_.log_start = options_.log_start;
  for (const WalBatch& batch : options_.wal_tail->batches) {
    if (batch.header.next_offset() > end) {
      break;
    }
    WEIR_TRY(append_missing(batch));
  }
  if (log_.segments.empty()) {
    return Status();
  }
  note_gone(log_.segments.back()->next_offset(), end);
  WEIR_TRY(end_last_segment(end));
  for (const std::shared_ptr<Segment>& segment : log_.segments) {
    WEIR_TRY(segment->sync());
    WEIR_TRY(segment->write_checksums(end));
    segment->release();
  }
  return files_.sync_directory(options_.path);
}

// A failed sync leaves its pages in the cache, marked as clean, so the next sync would skip them. A
// node stops at such an error and is often restarted at once.
Status PartitionLoading::rewrite_unflushed() {
  std::string buffer;
  for (const std::shared_ptr<Segment>& segment : log_.segments) {
    if (segment->next_offset() <= recovery_point_) {
      continue;
    }
    const Result<std::optional<std::uint64_t>> first =
        segment->locate(std::max(recovery_point_, segment->base_offset()));
    WEIR_TRY_ASSIGN(const std::shared_ptr<File> file, segment->file());
    const std::uint64_t end = segment->size_bytes();
    for (std::uint64_t at = first.ok() ? first->value_or(0) : 0; at < end; at += buffer.size()) {
      buffer.resize(std::min<std::uint64_t>(end - at, 1U << 20U));
      WEIR_TRY_ASSIGN(const std::size_t read, file->read_at(at, buffer));
      WEIR_TRY(file->write_at(at, ByteView(buffer).substr(0, read)));
    }
    if (segment->sealed()) {
      segment->release();
    }
  }
  return Status();
}

// Appends what the write-ahead log has behind the end of the files.
Status PartitionLoading::replay() {
  if (options_.replicated && !memory_log()) {
    WEIR_TRY(rewrite_unflushed());
  }
  Offset known_end;
  const Offset kept_end = log_.log_end;
  for (const WalBatch& batch : options_.wal_tail->batches) {
    known_end = std::max(known_end, batch.header.next_offset());
    WEIR_TRY(append_missing(batch));
  }
  if (!log_.folder_exists) {
    return Status();  // nothing to sync, although the log may start above its recovery point
  }
  if (kept_end > recovery_point_ && !memory_log() &&
      (kept_end > known_end || !options_.wal_tail->intact)) {
    // Appended and never acknowledged, or durable in its file alone.
    WEIR_TRY(sync_what_is_left());
    return sync_epochs();
  }
  // Acknowledged as durable before it became a memory log: no checkpoint will flush it before the
  // write-ahead log forgets it.
  return memory_log() && !options_.wal_tail->batches.empty() ? sync_segments() : Status();
}

Status PartitionLoading::sync_segments() {
  for (const std::shared_ptr<Segment>& segment : log_.segments) {
    if (segment->next_offset() > recovery_point_) {
      WEIR_TRY(segment->sync());
    }
  }
  WEIR_TRY(files_.sync_directory(options_.path));
  return files_.sync_directory(parent_path(options_.path));
}

// Appends `batch` unless the segments have it.
Status PartitionLoading::append_missing(const WalBatch& batch) {
  const BatchHeader& header = batch.header;
  // The end of the files, which may lie below a log start inside a batch.
  const bool empty = log_.segments.empty();
  const Offset end = empty ? log_.log_start : log_.segments.back()->next_offset();
  if (empty ? header.next_offset() <= end : header.base_offset < end) {
    return Status();
  }
  note_gone(end, header.base_offset);
  return append(batch);
}

void PartitionLoading::note_gone(Offset from, Offset to) {
  if (from < to) {
    damaged(fmt::format("{}: offsets {} to {} were durable and are gone", options_.path,
                        from.value(), to.value() - 1));
  }
}

// It takes no more batches: the next segment begins at `base`.
Status PartitionLoading::end_last_segment(Offset base) {
  Segment& full = *log_.segments.back();
  WEIR_TRY(full.trim());
  full.write_indexes(false).ignore("they are made anew from the log when they are missing");
  full.seal(base);
  full.release();
  return Status();
}

Status PartitionLoading::append(const WalBatch& batch) {
  const BatchHeader& header = batch.header;
  replayed_producers_ |= header.producer_id.value() >= 0;
  const SegmentSettings settings = segment_settings(options_.settings);
  if (!log_.folder_exists) {
    WEIR_TRY(files_.create_directories(options_.path));
    log_.folder_exists = true;
  }
  if (log_.segments.empty() ||
      log_.segments.back()->must_roll(header, settings, header.max_timestamp)) {
    if (!log_.segments.empty()) {
      WEIR_TRY(end_last_segment(header.base_offset));
    }
    auto next =
        std::make_shared<Segment>(files_, options_.path, header.base_offset, true, resources_);
    next->keep_checksums(options_.checksum_folder);
    WEIR_TRY(next->create(settings, header.max_timestamp));
    log_.segments.push_back(std::move(next));
  }
  WEIR_TRY(log_.segments.back()->append(batch.bytes.bytes, header, settings));
  if (header.leader_epoch >= LeaderEpoch(0) &&
      log_.epochs.assign(header.leader_epoch, header.base_offset)) {
    log_.epochs_changed = true;
  }
  if (log_.segments.size() == 1) {
    log_.log_start = log_start_for(log_.segments.front()->base_offset());
  }
  log_.log_end = std::max(log_.log_end, header.next_offset());
  log_.report.replayed_bytes += batch.bytes.bytes.size();
  return Status();
}

}  // namespace weir::log
