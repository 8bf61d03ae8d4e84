#include "log/format/record/control_record.h"
#include "log/storage/partition/local_partition.h"
#include "log/storage/partition/marker_search.h"
#include "log/storage/partition/producer_activity.h"
#include "log/storage/partition/producer_loader.h"
#include "log/storage/partition/transaction_index_audit.h"

#include <weir/runtime/endian.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

// The part of LocalPartition that knows producers and transactions.

namespace weir::log {
namespace {

constexpr std::size_t kProducerIdAt = 43;
// producer.id.expiration.check.interval.ms
constexpr std::int64_t kExpireIntervalMsMax = 600'000;
constexpr std::int64_t kExpireIntervalMsMin = 1000;

// Whether the index entry of the same ABORT marker has a later first offset than `found`.
bool is_indexed_as_shorter(const std::vector<std::shared_ptr<Segment>>& segments,
                           const AbortedTransaction& found) {
  const auto above =
      std::ranges::upper_bound(segments, found.last_offset, {}, &Segment::base_offset);
  if (above == segments.begin()) {
    return false;
  }
  const Result<AbortedTransactions> entries = (*std::prev(above))->aborted_transactions();
  if (!entries.ok()) {
    return false;
  }
  const auto entry =
      std::ranges::find(*entries, found.last_offset, &AbortedTransaction::last_offset);
  return entry != entries->end() && entry->first_offset > found.first_offset;
}

}  // namespace

bool LocalPartition::has_producer(const SharedBytes& batch) {
  return load_be<std::int64_t>(batch.data() + kProducerIdAt) >= 0;
}

void LocalPartition::expire_producers(Timestamp now) {
  const std::int64_t interval_ms =
      std::clamp(environment_.producers.expiration_ms, kExpireIntervalMsMin, kExpireIntervalMsMax);
  if (now - producers_expired_ >= interval_ms || now < producers_expired_) {
    producers_.expire(now);
    producers_expired_ = now;
  }
}

Result<std::optional<Partition::Appended>> LocalPartition::check_producer(
    const SharedBytes& batch, const AppendOptions& options) {
  expire_producers(environment_.clock.now());
  WEIR_TRY_ASSIGN(const BatchHeader header, read_batch_header(batch.view(), SIZE_MAX));
  Appended answer;
  answer.duplicate = true;
  {
    const MutexLock lock(mutex_);
    answer.base_offset = offsets_.end();
    answer.next_offset = offsets_.end();
    answer.leader_epoch = leader_epoch_;
  }
  const auto named = [this](Error error) {
    return std::move(error).with_context(options_.name.to_string());
  };
  if (header.is_control()) {
    WEIR_TRY_ASSIGN(const std::optional<ControlRecord> marker,
                    read_end_transaction_marker(header, batch.view()));
    if (!marker) {
      return Error(Errc::kInvalidRecord,
                   fmt::format("a control batch of producer {} for {} is not a transaction marker",
                               header.producer_id.value(), options_.name.to_string()));
    }
    const Result<bool> wanted =
        producers_.check_marker(header, *marker, options.transaction_version);
    if (!wanted.ok()) {
      return named(wanted.error());
    }
    return *wanted ? std::optional<Appended>() : std::optional(answer);
  }
  const Result<std::optional<ProducerState::Batch>> known = producers_.check(header, options);
  if (!known.ok()) {
    return named(known.error());
  }
  if (!*known) {
    return std::optional<Appended>();
  }
  answer.base_offset = (*known)->first_offset();
  answer.next_offset = (*known)->last_offset.next();
  if (header.timestamp_type() == TimestampType::kLogAppendTime) {
    answer.log_append_time = (*known)->timestamp;
  }
  return std::optional(answer);
}

Status LocalPartition::keep_sequence(const SharedBytes& batch, Status verdict) {
  constexpr std::size_t kProducersMax = 1000;  // beyond it, the oldest id is forgotten
  if (verdict.ok() && refused_first_batches_.empty()) {
    return verdict;
  }
  WEIR_TRY_ASSIGN(const BatchHeader header, read_batch_header(batch.view(), SIZE_MAX));
  const auto first = refused_first_batches_.find(header.producer_id);
  if (first != refused_first_batches_.end() && !header.is_control() &&
      first->second.producer_epoch == header.producer_epoch &&
      first->second.base_sequence < header.base_sequence) {
    return Error(Errc::kOutOfOrderSequence,
                 fmt::format("{}: producer {} sent sequence {}, but {} is expected, because that "
                             "batch was refused",
                             options_.name.to_string(), header.producer_id.value(),
                             header.base_sequence, first->second.base_sequence));
  }
  refused_first_batches_.erase(header.producer_id);
  if (!verdict.ok() && producers_.find(header.producer_id) == nullptr) {
    if (refused_first_batches_.size() == kProducersMax) {
      refused_first_batches_.erase(refused_first_batches_.begin());
    }
    refused_first_batches_.emplace(header.producer_id, header);
  }
  return verdict;
}

void LocalPartition::note_producer(const BatchHeader& header, ByteView batch) {
  if (!header.is_control()) {
    const BatchHeader dated =
        dated_for_expiry(header, environment_.clock.now(), environment_.producers);
    if (const std::size_t forgotten = producers_.add(dated); forgotten > 0) {
      WEIR_WARN(
          "too many producers, the oldest are forgotten: a batch that one of them sends again "
          "would be taken for a new one partition={} forgotten={} left={}",
          options_.name.to_string(), forgotten, producers_.size());
    }
    if (producers_.find(header.producer_id)->transaction_first == header.base_offset) {
      const MutexLock lock(mutex_);
      offsets_.transactions().begin(header.base_offset);
    }
    return;
  }
  const Result<std::optional<ControlRecord>> marker = read_end_transaction_marker(header, batch);
  if (!marker.ok() || !*marker) {
    return;  // what the leader's compaction left of a marker
  }
  const std::optional<EndedTransaction> ended = producers_.add_marker(header, **marker);
  if (!ended) {
    return;
  }
  if (ended->aborted) {
    if (!active_->has_aborted()) {
      note_side_change();  // a file is made, whose name must be as durable as what it says
    }
    active_->add_aborted(index_entry_of(*ended, producers_));
  }
  const MutexLock lock(mutex_);
  offsets_.transactions().end(ended->first, ended->last);
  if (ended->aborted) {
    newest_abort_ = ended->last;
  }
}

Result<std::optional<std::uint64_t>> LocalPartition::start_verification(
    ProducerId id, ProducerEpoch epoch, std::int32_t base_sequence) {
  const MutexLock appending(append_mutex_);
  WEIR_TRY(check_open());
  return producers_.start_verification(id, epoch, base_sequence, environment_.clock.now());
}

bool LocalPartition::has_open_transaction(ProducerId id, ProducerEpoch epoch) const {
  const MutexLock appending(append_mutex_);
  return producers_.has_open_transaction(id, epoch);
}

ProducerState LocalPartition::producers() const {
  const MutexLock appending(append_mutex_);
  return producers_;
}

std::optional<ProducersAt> LocalPartition::flushed_producers() const {
  const MutexLock lock(mutex_);
  return flushed_producers_;
}

// --- Files

// Without it a start after a crash reads an older one and more of the log.
void LocalPartition::write_snapshot(Offset at, bool durable) {
  const std::string path = snapshot_path(options_.path, at);
  const std::string bytes = encode_producer_snapshot(producers_.entries());
  const Status written = durable ? replace_file(environment_.files, path, bytes)
                                 : replace_file_unsynced(environment_.files, path, bytes);
  if (!written.ok()) {
    WEIR_WARN("producer snapshot not written file={} error=\"{}\"", path,
              written.error().message());
    return;
  }
  has_snapshots_ = true;
}

void LocalPartition::capture_producers(Offset at) {
  if (producers_.empty()) {
    return;
  }
  ProducersAt captured{at, producers_.encode()};
  const MutexLock lock(mutex_);
  if (at == offsets_.end()) {
    captured_producers_ = std::move(captured);
  }
}

void LocalPartition::update_transaction_manifest() {
  if (options_.checksum_folder.empty()) {
    return;
  }
  const MutexLock writing(checksum_mutex_);
  Segments sealed;
  {
    const MutexLock lock(mutex_);
    const Segments& all = segments_.all();
    if (all.empty() || failure_ || durability_lost_ || abandoned_) {
      return;
    }
    const bool has_active = !all.back()->sealed();
    const std::pair now(segments_.changes(), has_active ? all.back()->base_offset() : kOffsetMax);
    if (std::exchange(manifest_at_, now) == now) {
      return;
    }
    sealed.assign(all.begin(), all.end() - (has_active ? 1 : 0));
  }
  write_transaction_manifest(environment_.files, options_.checksum_folder, sealed);
}

// --- Readers

Status LocalPartition::collect_aborted(FetchResult& result) {
  WEIR_TRY(collect_indexed(result));
  if (!has_transactions(result) ||
      has_complete_transaction_indexes(result.batches.front().header.base_offset)) {
    return Status();
  }
  std::uint64_t changes = 0;
  {
    const MutexLock lock(mutex_);
    changes = segments_.changes();
  }
  const auto read_from = [this](Offset from) {
    constexpr std::size_t kSearchBytes = 256U << 10U;
    std::uint64_t seen = 0;
    return read_or_suspect(from, kSearchBytes, FetchIsolation::kLogEnd, seen);
  };
  const AbortedTransactions indexed = result.aborted;
  WEIR_TRY(decide_by_markers(result, marker_cache_, changes, read_from));
  if (options_.read_only && result.aborted.size() > indexed.size()) {
    // An accepted loss removes COMMIT markers, so the search may have found the ABORT marker of the
    // producer's next transaction. The index entry of that marker shows it.
    const Segments all = segments();
    std::erase_if(result.aborted, [&](const AbortedTransaction& found) {
      return std::ranges::find(indexed, found) == indexed.end() &&
             is_indexed_as_shorter(all, found);
    });
  }
  return Status();
}

bool LocalPartition::trusts_transaction_indexes(Offset from) const {
  const MutexLock lock(mutex_);
  for (const std::shared_ptr<Segment>& segment : std::views::reverse(segments_.all())) {
    if (!segment->trusts_aborted()) {
      return false;
    }
    if (segment->base_offset() <= from) {
      break;
    }
  }
  return true;
}

// A file that is lost after this check makes the lookup in its index fail.
bool LocalPartition::has_complete_transaction_indexes(Offset from) {
  // A read-only process cannot verify the indexes, because the writer may be changing them.
  if (options_.read_only || !trusts_transaction_indexes(from)) {
    return false;
  }
  if (!options_.contiguous_segments) {
    return true;  // a gap cannot be told from compaction
  }
  if (awaits_rebuild_) {
    return false;
  }
  Segments segments;
  Offset start;
  Offset end;
  std::uint64_t changes = 0;
  {
    const MutexLock lock(mutex_);
    if (indexes_complete_at_ == segments_.changes()) {
      return true;
    }
    segments = segments_.all();
    start = offsets_.start();
    end = offsets_.end();
    changes = segments_.changes();
  }
  if (may_lack_offsets(environment_.files, segments, start, end)) {
    return false;
  }
  const MutexLock lock(mutex_);
  indexes_complete_at_ = changes;
  return true;
}

Status LocalPartition::collect_indexed(FetchResult& result) const {
  const Offset from = result.batches.front().header.base_offset;
  Segments segments;
  {
    const MutexLock lock(mutex_);
    if (newest_abort_ < from) {
      return Status();
    }
    segments = segments_.from(from);
  }
  for (const std::shared_ptr<Segment>& segment : segments) {
    WEIR_TRY_ASSIGN(const bool complete,
                    segment->collect_aborted(from, result.next_offset, result.aborted));
    if (complete) {
      break;
    }
  }
  return Status();
}

// Of a directory without a holder.
Status LocalPartition::find_last_stable(Offset high_watermark, const Segments& segments,
                                        Offset* last_stable) {
  *last_stable = high_watermark;
  Result<std::vector<DirectoryEntry>> entries = environment_.files.list(options_.path);
  if (!entries.ok()) {
    return entries.error().code() == Errc::kNotFound ? Status() : entries.status();
  }
  std::set<std::string> names;
  for (const DirectoryEntry& entry : *entries) {
    names.insert(entry.name);
  }
  ProducerLoad load{environment_.files, options_.path,      options_.name, names,
                    segments,           options_.log_start, high_watermark};
  load.clean = options_.clean;
  load.read_only = true;
  load.trusted = options_.clean ? kOffsetMax : options_.recovery_point;
  load.limits = environment_.producers;
  load.now = environment_.clock.now();
  WEIR_TRY_ASSIGN(const LoadedProducers loaded, load_producers(load));
  const auto& open = loaded.state.open_transactions();
  if (!open.empty()) {
    *last_stable = std::min(high_watermark, open.begin()->first);
  }
  return Status();
}

}  // namespace weir::log
