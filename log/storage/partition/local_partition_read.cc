#include "log/format/record/segment_names.h"
#include "log/storage/partition/batch_reader.h"
#include "log/storage/partition/local_partition.h"
#include "log/storage/partition/missing_offsets.h"

#include <algorithm>
#include <chrono>
#include <utility>

// The half of LocalPartition that reads.

namespace weir::log {
namespace {

// How often a read looks again when the segment that it was sent to is gone.
constexpr int kLooksMax = 8;

// While the writing process swaps a compacted segment in, some offsets are in no .log file.
void await_segment_swap(FileSystem& files, const std::string& folder) {
  constexpr int kWaitsMax = 100;
  const auto is_swap = [](const DirectoryEntry& entry) {
    return entry.name.ends_with(kSwapSuffix);
  };
  Notifier timer;
  for (int wait = 0; wait < kWaitsMax; ++wait) {
    const Result<std::vector<DirectoryEntry>> entries = files.list(folder);
    if (!entries.ok() || std::ranges::none_of(*entries, is_swap)) {
      return;
    }
    timer.wait(timer.generation(), std::chrono::milliseconds(5));
  }
}

}  // namespace

PartitionOffsets LocalPartition::offsets() const {
  const MutexLock lock(mutex_);
  return {offsets_.start(), offsets_.high_watermark(), offsets_.last_stable(), offsets_.end(),
          leader_epoch_};
}

std::optional<Offset> LocalPartition::epoch_end_offset(LeaderEpoch epoch) const {
  const MutexLock lock(mutex_);
  return epochs_.end_offset(epoch, offsets_.end());
}

Offset LocalPartition::durable_end() const {
  const MutexLock lock(mutex_);
  return offsets_.durable_end();
}

LeaderEpoch LocalPartition::last_epoch() const {
  const MutexLock lock(mutex_);
  return epochs_.latest();
}

LeaderEpoch LocalPartition::epoch_at(Offset offset) const {
  const MutexLock lock(mutex_);
  return epochs_.epoch_at(offset);
}

std::optional<ReplicaLog::EpochEnd> LocalPartition::find_epoch_end(LeaderEpoch epoch) const {
  const MutexLock lock(mutex_);
  const std::optional<Offset> end = epochs_.end_offset(epoch, offsets_.end());
  if (!end) {
    return std::nullopt;
  }
  const std::vector<EpochStart>& entries = epochs_.entries();
  const auto later = std::ranges::upper_bound(entries, epoch, {}, &EpochStart::epoch);
  return EpochEnd{later == entries.begin() ? epoch : std::prev(later)->epoch, *end};
}

Result<FetchResult> LocalPartition::read(Offset from, std::size_t bytes_max,
                                         FetchIsolation isolation) {
  const ReaderGate::Reading held = hold_files();
  for (int look = 1;; ++look) {
    std::uint64_t seen = 0;
    Result<FetchResult> result = read_or_suspect(from, bytes_max, isolation, seen);
    if (result.ok() && isolation == FetchIsolation::kCommitted && !result->batches.empty()) {
      if (Status collected = collect_aborted(*result); !collected.ok()) {
        result = std::move(collected).error();
      } else if (has_changed(seen)) {
        continue;  // compaction may have dropped data, then what said that it was aborted
      }
    }
    if (result.ok() || look == kLooksMax || !segments_changed(result.error(), seen)) {
      return result;
    }
  }
}

Result<FetchResult> LocalPartition::read_or_suspect(Offset from, std::size_t bytes_max,
                                                    FetchIsolation isolation, std::uint64_t& seen) {
  Result<FetchResult> result = read_batches_from(from, bytes_max, isolation, seen);
  if (!result.ok() && options_.replicated && result.error().code() != Errc::kOffsetOutOfRange &&
      !has_changed(seen)) {
    suspect(from);
  }
  return result;
}

bool LocalPartition::has_changed(std::uint64_t seen) const {
  const MutexLock lock(mutex_);
  return segments_.changes() != seen;
}

bool LocalPartition::segments_changed(const Error& error, std::uint64_t seen) {
  const bool may_be_gone = error.code() == Errc::kNotFound || error.code() == Errc::kCorrupt;
  if (may_be_gone && options_.read_only) {
    // The holder may have compacted or removed what was listed here.
    await_segment_swap(environment_.files, options_.path);
    const MutexLock appending(append_mutex_);
    const Offset high_watermark = offsets().high_watermark;
    Result<Segments> segments = list_segments(high_watermark, true);
    if (!segments.ok()) {
      return false;
    }
    const MutexLock lock(mutex_);
    segments_.retire_all();
    segments_.assign(*std::move(segments));
    return true;
  }
  return may_be_gone && has_changed(seen);
}

Result<FetchResult> LocalPartition::read_batches_from(Offset from, std::size_t bytes_max,
                                                      FetchIsolation isolation,
                                                      std::uint64_t& seen) {
  FetchResult result;
  Offset limit;
  std::optional<Place> place;
  {
    const MutexLock lock(mutex_);
    seen = segments_.changes();
    if (from < offsets_.start() || from > offsets_.end()) {
      return offset_out_of_range_error(options_.name, from, offsets_.start(), offsets_.end());
    }
    // Read once: what the answer says and what it holds are of the same moment (KAFKA-9807).
    result.next_offset = from;
    result.log_start = offsets_.start();
    result.high_watermark = offsets_.high_watermark();
    result.last_stable_offset = offsets_.last_stable();
    result.leader_epoch = leader_epoch_;
    limit = isolation == FetchIsolation::kLogEnd      ? offsets_.end()
            : isolation == FetchIsolation::kCommitted ? result.last_stable_offset
                                                      : offsets_.high_watermark();
    if (from >= limit) {
      return result;
    }
    if (tail_.collect(from, limit, bytes_max, result.batches)) {
      if (!result.batches.empty()) {
        result.next_offset = result.batches.back().header.next_offset();
      }
      return result;
    }
    place = segments_.place_of(from);
  }
  if (!place) {
    return missing_offsets_error(options_, from, limit);
  }
  return read_files(std::move(result), *std::move(place), limit, bytes_max);
}

std::optional<LocalPartition::Place> LocalPartition::place_after(const Segment& segment) const {
  const MutexLock lock(mutex_);
  return segments_.place_after(segment);
}

Result<FetchResult> LocalPartition::read_files(FetchResult result, Place place, Offset limit,
                                               std::size_t bytes_max) {
  const Offset from = result.next_offset;
  const auto is_lost_before = [&](const Segment& segment) {
    return options_.contiguous_segments && from < segment.base_offset();
  };
  while (!is_lost_before(*place.segment)) {
    // A remembered position is the exact end of the previous batch.
    const Offset base_min = place.position ? from : place.segment->base_offset();
    if (!place.position || place.segment->readable_end(*place.position) == *place.position) {
      WEIR_TRY_ASSIGN(place.position, place.segment->locate(from));
    }
    const std::uint64_t end = place.segment->readable_end(place.position.value_or(0));
    if (place.position && *place.position < end) {
      WEIR_TRY_ASSIGN(const std::shared_ptr<File> file, place.segment->file());
      const ReadRange range{*place.position,  end,       from,    limit,
                            place.offset_end, bytes_max, base_min};
      Result<ReadBatches> attempt = read_batches(*file, range);
      if (!attempt.ok()) {
        // The look-up knows where reading can go on behind the damage.
        WEIR_TRY(place.segment->locate(from).status());
        return std::move(attempt).error();
      }
      ReadBatches read = *std::move(attempt);
      touch(place.segment);
      if (!read.batches.empty()) {
        result.batches = std::move(read.batches);
        result.next_offset = result.batches.back().header.next_offset();
        remember(place.segment, result.next_offset, read.end_position);
        return result;
      }
    }
    std::optional<Place> next = place_after(*place.segment);
    if (!next || next->segment->base_offset() >= limit) {
      return missing_offsets_error(options_, from, limit);
    }
    place = *std::move(next);
  }
  return missing_offsets_error(options_, from, place.segment->base_offset());
}

void LocalPartition::remember(const std::shared_ptr<Segment>& segment, Offset next,
                              std::uint64_t position) {
  const MutexLock lock(mutex_);
  if (!closed_) {
    segments_.remember(segment, next, position);
  }
}

// Keeps the most recently used sealed segments ready and closes the others.
void LocalPartition::touch(const std::shared_ptr<Segment>& segment) {
  if (!segment->sealed() || segment->is_retired()) {
    return;
  }
  std::shared_ptr<Segment> oldest;
  {
    const MutexLock lock(mutex_);
    oldest = segments_.touch(segment);
  }
  if (oldest != nullptr) {
    oldest->release();
  }
}

Result<std::optional<Offset>> LocalPartition::offset_for_time(Timestamp time) {
  const ReaderGate::Reading held = hold_files();
  for (int look = 1;; ++look) {
    std::uint64_t seen = 0;
    Result<std::optional<Offset>> result = find_time(time, seen);
    if (result.ok() || look == kLooksMax || !segments_changed(result.error(), seen)) {
      return result;
    }
  }
}

Result<std::optional<Offset>> LocalPartition::find_time(Timestamp time, std::uint64_t& seen) {
  Segments segments;
  Offset from;
  Offset limit;
  {
    const MutexLock lock(mutex_);
    seen = segments_.changes();
    segments = segments_.all();
    from = offsets_.start();
    limit = offsets_.high_watermark();
  }
  for (const std::shared_ptr<Segment>& segment : segments) {
    if (segment->base_offset() >= limit || segment->next_offset() <= from ||
        segment->size_bytes() == 0) {
      continue;
    }
    WEIR_TRY_ASSIGN(const Timestamp largest, segment->largest_timestamp());
    touch(segment);
    if (largest < time) {
      continue;
    }
    WEIR_TRY_ASSIGN(const std::optional<Offset> found, segment->find_time(time, from, limit));
    if (found) {
      return found;
    }
  }
  return std::optional<Offset>();
}

// --- Read-only logs

Status LocalPartition::refresh(Offset log_start, Offset high_watermark,
                               std::optional<Offset> last_stable) {
  WEIR_ASSERT(options_.read_only);
  {
    const MutexLock appending(append_mutex_);
    {
      const MutexLock lock(mutex_);
      if (closed_ || offsets_.follows(log_start, high_watermark, last_stable)) {
        return Status();
      }
    }
    WEIR_TRY_ASSIGN(Segments segments, list_segments(high_watermark, false));
    Offset stable = last_stable.value_or(high_watermark);
    if (!last_stable) {
      WEIR_TRY(find_last_stable(high_watermark, segments, &stable));
    } else {
      for (const std::shared_ptr<Segment>& segment : segments) {
        segment->forget_aborted();
      }
    }
    LeaderEpochCache epochs;
    const std::string path = join_path(options_.path, LeaderEpochCache::kFileName);
    if (const Result<std::string> text = read_file(environment_.files, path); text.ok()) {
      if (Result<LeaderEpochCache> parsed = LeaderEpochCache::parse(*text); parsed.ok()) {
        epochs = *std::move(parsed);
      }
    }
    const MutexLock lock(mutex_);
    segments_.assign(std::move(segments));
    indexes_complete_at_.reset();
    offsets_.follow(log_start, high_watermark, high_watermark, stable);
    newest_abort_ = high_watermark;  // unknown: the files are asked
    if (!epochs.empty()) {
      epochs_ = std::move(epochs);
      leader_epoch_ = std::max(leader_epoch_, epochs_.latest());
    }
  }
  notify_waiters();
  return Status();
}

Result<Segments> LocalPartition::list_segments(Offset high_watermark, bool anew) {
  Segments known;
  if (!anew) {
    const MutexLock lock(mutex_);
    known = segments_.all();
  }
  Segments segments;
  Result<std::vector<DirectoryEntry>> entries = environment_.files.list(options_.path);
  if (!entries.ok()) {
    return entries.error().code() == Errc::kNotFound ? Result<Segments>(Segments())
                                                     : Result<Segments>(entries.error());
  }
  std::vector<Offset> bases;
  for (const DirectoryEntry& entry : *entries) {
    if (const std::optional<Offset> base = parse_log_file_name(entry.name)) {
      bases.push_back(*base);
    }
  }
  for (std::size_t i = 0; i < bases.size(); ++i) {
    const bool last = i + 1 == bases.size();
    const Offset end = last ? kOffsetMax : bases[i + 1];
    const auto found = std::find_if(known.begin(), known.end(), [&](const auto& segment) {
      return segment->base_offset() == bases[i];
    });
    const bool is_new = found == known.end();
    std::shared_ptr<Segment> segment =
        is_new ? std::make_shared<Segment>(environment_.files, options_.path, bases[i], false,
                                           environment_.resources)
               : *found;
    if (is_new && !last) {
      WEIR_TRY_ASSIGN(const FileInfo info, environment_.files.info(segment->path(kLogSuffix)));
      segment->adopt_sealed(info.size, end, options_.settings.index_interval_bytes);
    } else if (!segment->sealed()) {
      WEIR_TRY(segment->extend(last ? high_watermark : end, end));
      if (!last) {
        segment->seal(end);
      }
    }
    segments.push_back(std::move(segment));
  }
  return segments;
}

}  // namespace weir::log
