#include "log/storage/tiering/tiered_view.h"

#include "log/storage/partition/missing_offsets.h"
#include "log/storage/segment/segment.h"

#include <weir/runtime/internal/warn_once.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::log {

TieredView::TieredView(std::shared_ptr<Partition> local, std::shared_ptr<RemoteExtent> extent,
                       std::shared_ptr<TieredReader> reader)
    : local_(std::move(local)),
      extent_(std::move(extent)),
      reader_(std::move(reader)),
      waiter_(std::make_shared<std::function<void()>>([weak = std::weak_ptr(local_)] {
        if (const std::shared_ptr<Partition> log = weak.lock()) {
          log->wake_waiters();
        }
      })) {}

TieredReader::Log TieredView::remote_log(Offset local_start) const {
  return {options().name, options().topic_id, local_start, *extent_, waiter_};
}

PartitionOffsets TieredView::offsets() const {
  PartitionOffsets at = local_->offsets();
  at.log_start = extent_->log_start(at.log_start);
  return at;
}

Status TieredView::check_log_start() const {
  const Offset local_start = local_->offsets().log_start;
  if (local_start == Offset(0) || extent_->get()) {
    return {};
  }
  const CleanupSettings cleanup = settings().cleanup;
  if (!cleanup.is_tiered) {
    return {};
  }
  // Without a bucket, a restore of release 0.3 put all records on the disk and wrote no extent.
  if (cleanup.is_restored && !reader_->has_bucket()) {
    static weir::internal::WarnOnce warning;
    if (!warning.is_due()) {
      return {};
    }
    WEIR_WARN(
        "a tiered partition has no bucket, so it starts at its local log start; if wal/ was lost, "
        "set weir.remote.url, and otherwise turn remote.storage.enable off partition={} "
        "log_start={}",
        options().name.to_string(), local_start.value());
    return {};
  }
  const std::string unknown =
      fmt::format("the log start of {} is unknown, because wal/{} does not list it",
                  options().name.to_string(), kRemoteOffsetsName);
  auto loaded = reader_->manifest(remote_log(local_start));
  if (!loaded.ok()) {
    return std::move(loaded).error().with_context(unknown);
  }
  const std::vector<RemoteSegment>& tiered = (*loaded)->manifest.segments;
  if (tiered.empty() || (*loaded)->manifest.log_start >= local_start) {
    return {};
  }
  return Error(Errc::kUnavailable,
               fmt::format("{}, and the bucket has older records, whose manifest the log has not "
                           "accepted yet; retry, and see /health if this lasts",
                           unknown));
}

TierOffsets TieredView::tier_offsets() const {
  TierOffsets result{local_->offsets().log_start};
  const Offset start = extent_->log_start(result.local_start);
  const std::optional<RemoteOffsets> remote = extent_->get();
  const Offset end = std::max(result.local_start, remote ? remote->tiered_end : start);
  if (end > start) {
    result.last_tiered = end.plus(-1);
  }
  if (settings().cleanup.is_tiered) {
    const std::vector<std::shared_ptr<Segment>> all = segments();
    result.first_pending = !all.empty() && all.back()->base_offset() > end ? end : kNoOffset;
  }
  return result;
}

Result<FetchResult> TieredView::read_local(Offset from, std::size_t bytes_max,
                                           FetchIsolation isolation) {
  Result<FetchResult> result = local_->read(from, bytes_max, isolation);
  if (result.ok()) {
    result->log_start = extent_->log_start(result->log_start);
  }
  return result;
}

// The local log is asked first, because its start can move at any time.
Result<FetchResult> TieredView::read(Offset from, std::size_t bytes_max, FetchIsolation isolation) {
  Result<FetchResult> result = read_local(from, bytes_max, isolation);
  if (result.ok() || result.error().code() != Errc::kOffsetOutOfRange ||
      isolation == FetchIsolation::kLogEnd) {
    return result;
  }
  if (!extent_->get()) {
    // A consumer must not be reset past tiered records.
    if (from >= Offset(0) && from < local_->offsets().log_start) {
      WEIR_TRY(check_log_start());
    }
    if (!extent_->get()) {
      return result;
    }
  }
  result = read_tiered(from, bytes_max, isolation);
  if (result.ok() || result.error().code() != Errc::kOffsetOutOfRange) {
    return result;
  }
  const PartitionOffsets at = offsets();
  return offset_out_of_range_error(options().name, from, at.log_start, at.log_end);
}

Result<FetchResult> TieredView::read_tiered(Offset from, std::size_t bytes_max,
                                            FetchIsolation isolation) {
  for (;;) {
    const PartitionOffsets at = local_->offsets();
    if (from < extent_->log_start(at.log_start)) {
      return Error(Errc::kOffsetOutOfRange, "below the log start");
    }
    if (from >= at.log_start) {
      Result<FetchResult> local = read_local(from, bytes_max, isolation);
      if (local.ok() || from >= local_->offsets().log_start) {
        return local;
      }
      continue;
    }
    WEIR_TRY_ASSIGN(RemoteBatches read, reader_->read(remote_log(at.log_start), from, bytes_max));
    if (read.batches.empty()) {
      from = std::max(read.next_offset, from.next());  // compacted before the topic was tiered
      continue;
    }
    FetchResult result{.batches = {},
                       .aborted = isolation == FetchIsolation::kCommitted ? std::move(read.aborted)
                                                                          : AbortedTransactions(),
                       .next_offset = read.next_offset,
                       .log_start = extent_->log_start(at.log_start),
                       .high_watermark = at.high_watermark,
                       .last_stable_offset = at.last_stable,
                       .leader_epoch = at.leader_epoch};
    result.batches.reserve(read.batches.size());
    for (RemoteBatch& batch : read.batches) {
      result.batches.push_back({std::move(batch.bytes), batch.header, true});
    }
    return result;
  }
}

Result<std::optional<Offset>> TieredView::offset_for_time(Timestamp time) {
  WEIR_TRY(check_log_start());
  for (;;) {
    const Offset local_start = local_->offsets().log_start;
    if (extent_->log_start(local_start) < local_start) {
      WEIR_TRY_ASSIGN(const std::optional<Offset> tiered,
                      reader_->find_time(remote_log(local_start), time));
      if (tiered) {
        return tiered;
      }
    }
    Result<std::optional<Offset>> local = local_->offset_for_time(time);
    // Otherwise neither lookup has seen the records that left the disk in between.
    if (local_->offsets().log_start == local_start) {
      return local;
    }
  }
}

}  // namespace weir::log
