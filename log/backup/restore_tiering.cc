#include "log/backup/restore_tiering.h"

#include "log/backup/backup_retry.h"
#include "log/format/record/control_record.h"

#include <algorithm>
#include <utility>

namespace weir::log::backup {

TieringRestorer::TieringRestorer(const Context& context, const BackedUpLog& log,
                                 const TopicImage& topic)
    : context_(context) {
  manifest_.name = log.name;
  manifest_.topic_id = log.topic_id;
  manifest_.partitions = topic.partitions;
  manifest_.config = topic.config;
  manifest_.leader_epoch = std::max(log.leader_epoch, LeaderEpoch(0));
  manifest_.log_start = log.log_start;
}

Offset TieringRestorer::first_open_offset(Offset otherwise) const {
  for (const auto& [producer, first] : open_) {
    otherwise = std::min(otherwise, first);
  }
  return otherwise;
}

Status TieringRestorer::add_batch(const BatchHeader& header, ByteView batch) {
  note_epoch(epochs_, header);
  if (!header.is_transactional()) {
    return {};
  }
  if (!header.is_control()) {
    open_.try_emplace(header.producer_id, header.base_offset);
    return {};
  }
  WEIR_TRY_ASSIGN(const std::optional<ControlRecord> marker,
                  read_end_transaction_marker(header, batch));
  if (!marker) {
    return {};
  }
  const auto ended = open_.extract(header.producer_id);
  if (!ended.empty() && marker->type == ControlType::kAbort) {
    aborted_.push_back({0, header.producer_id, ended.mapped(), header.last_offset(),
                        first_open_offset(header.next_offset())});
  }
  return {};
}

Status TieringRestorer::add_segment(std::string path, Offset base, Offset end) {
  waiting_.push_back({std::move(path), {base, end}});
  waiting_.back().meta.epochs = std::exchange(epochs_, {});
  return upload_stable();
}

Status TieringRestorer::upload_stable() {
  const Offset stable_end = first_open_offset(kOffsetMax);
  for (; !waiting_.empty() && waiting_.front().meta.next_offset <= stable_end;
       waiting_.pop_front()) {
    const Closed& closed = waiting_.front();
    const Offset end = closed.meta.next_offset;
    WEIR_TRY_ASSIGN(const auto file, context_.files.open(closed.path, OpenMode::kRead));
    SegmentUpload upload{.meta = closed.meta, .now = clock_of(context_.options).now()};
    WEIR_TRY_ASSIGN(upload.end_position, file->size());
    std::ranges::copy_if(aborted_, std::back_inserter(upload.meta.aborted),
                         [end](const AbortedTransaction& one) { return one.first_offset < end; });
    std::erase_if(aborted_, [end](const AbortedTransaction& one) { return one.last_offset < end; });
    if (end > manifest_.log_start) {
      const auto attempt = [&] {
        upload.nonce = context_.rng.next();
        return upload_segment(context_.store, manifest_, *file, upload);
      };
      WEIR_TRY_ASSIGN(manifest_.segments.emplace_back(), with_backoff(context_.options, attempt));
    }
    WEIR_TRY(context_.files.remove_file(closed.path));
  }
  return {};
}

Result<RemoteOffsets> TieringRestorer::finish() {
  WEIR_TRY(upload_stable());
  manifest_.written_ms = clock_of(context_.options).now();
  // An interrupted restore may have left a manifest, or may still write one.
  WEIR_TRY(with_backoff(context_.options, [this]() -> Status {
    WEIR_TRY_ASSIGN(const std::optional<StoredManifest> earlier,
                    read_manifest(context_.store, manifest_.name, manifest_.topic_id));
    manifest_.revision = earlier ? earlier->manifest.revision : 0;
    const Status written =
        write_manifest(context_.store, {manifest_, earlier ? earlier->version : ""}).status();
    return !written.ok() && written.error().code() == Errc::kFenced
               ? Error(Errc::kUnavailable, written.error().message())
               : written;
  }));
  return RemoteOffsets{manifest_.log_start, manifest_.tiered_end()};
}

}  // namespace weir::log::backup
