#include "log/storage/partition/local_partition.h"

#include "log/format/record/compression.h"
#include "log/format/record/key_check.h"
#include "log/format/record/segment_names.h"
#include "log/storage/partition/disk_reserve.h"
#include "log/storage/partition/follower_appender.h"
#include "log/storage/partition/partition_metadata.h"
#include "log/storage/wal/flush_marks.h"

#include <weir/runtime/assert.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <utility>

namespace weir::log {
namespace {

// now + delta without overflow: settings may say "any".
Timestamp shifted(Timestamp now, std::int64_t delta) {
  Timestamp sum = 0;
  if (__builtin_add_overflow(now, delta, &sum)) {
    return delta < 0 ? INT64_MIN : INT64_MAX;
  }
  return sum;
}

}  // namespace

Result<std::shared_ptr<Partition>> Partition::open(const Environment& environment,
                                                   OpenOptions options) {
  WEIR_ASSERT(options.read_only || environment.durability != nullptr);
  options.replicated &= !options.read_only;
  options.contiguous_segments |= options.replicated;
  WEIR_TRY_ASSIGN(const Truncation truncation, recover_truncation(environment.files, options));
  if (options.wal_tail) {
    options.recovery_point = std::max(options.recovery_point, take_flush_marks(*options.wal_tail));
  }
  WEIR_TRY_ASSIGN(LoadedLog log, load_partition(environment, options));
  options.wal_tail.reset();
  auto partition =
      std::make_shared<LocalPartition>(environment, std::move(options), std::move(log), truncation);
  if (partition->recovery_point() < partition->offsets().log_end &&
      environment.durability != nullptr) {
    environment.durability->note_unflushed(partition);
  }
  return std::shared_ptr<Partition>(std::move(partition));
}

LocalPartition::LocalPartition(const Environment& environment, OpenOptions options, LoadedLog log,
                               const Truncation& truncation)
    : environment_(environment),
      options_(std::move(options)),
      report_(std::move(log.report)),
      active_(log.segments.empty() ? nullptr : log.segments.back()),
      folder_exists_(log.folder_exists),
      metadata_exists_(log.metadata_exists),
      metadata_synced_(options_.clean),
      epochs_dirty_(log.epochs_changed),
      unclean_(!options_.clean || log.epochs_changed || report_.truncated_bytes > 0 ||
               report_.indexes_rebuilt > 0),
      has_snapshots_(log.producers.has_snapshots),
      truncation_(truncation),
      settings_(options_.settings),
      segments_(std::move(log.segments)),
      epochs_(std::move(log.epochs)),
      leader_epoch_(options_.replicated ? epochs_.latest()
                                        : std::max(options_.leader_epoch, epochs_.latest())),
      offsets_(options_.replicated, options_.watermark),
      recovery_point_(options_.read_only ? log.log_start : log.recovery_point),
      generation_(truncation.generation),
      newest_abort_(log.producers.newest_abort),
      flushed_producers_(options_.producers),
      tail_(environment.tail_cache_bytes),
      // Names and side files that an earlier life made and perhaps did not flush.
      side_changes_(options_.clean ? 0 : 1) {
  // A new leader's epoch starts at the log's end, with or without data (KAFKA-7415).
  if (!options_.read_only && leader_epoch_ > epochs_.latest()) {
    epochs_dirty_ |= epochs_.assign(leader_epoch_, log.log_end);
  }
  const MutexLock lock(mutex_);
  // What is here was synced by the recovery or by the last close; a read-only log is told.
  if (options_.read_only) {
    offsets_.follow(log.log_start, log.log_end, log.log_start, log.log_start);
  } else {
    offsets_.reset(log.log_start, log.log_end,
                   options_.replicated ? options_.high_watermark : log.log_end,
                   unstable_transactions(log.producers));
  }
  producers_ = std::move(log.producers.state);
  if (flushed_producers_ && flushed_producers_->offset > offsets_.end()) {
    flushed_producers_.reset();  // of a log that has lost what it was about
  }
  if (!producers_.empty()) {
    captured_producers_ = std::move(log.producers.at_last_segment);
  }
  for (const std::shared_ptr<Segment>& segment : segments_.all()) {
    if (segment != active_ &&
        (segment->next_offset() >= recovery_point_ || segment->indexes_rebuilt() > 0)) {
      segments_.add_unsynced_indexes(segment);
    }
  }
}

// --- Appending

Result<Partition::Appended> LocalPartition::append(SharedBytes batch, AppendOptions options) {
  Pending pending;
  WEIR_TRY(admit());
  Result<Appended> appended = [&]() -> Result<Appended> {
    const ReaderGate::Reading passing(environment_.append_gate);
    const MutexLock lock(append_mutex_);
    return append_or_use_reserve(batch, options, pending);
  }();
  if (!appended.ok()) {
    if (appended.error().code() == Errc::kIo) {
      notify_waiters();
    }
    if (options.refused != nullptr) {
      *options.refused = std::move(batch);
    }
    return appended;
  }
  if (pending.moved) {
    notify_waiters();
  }
  if (pending.added) {
    environment_.durability->start();
  }
  return appended;
}

Status LocalPartition::admit() const {
  WEIR_TRY(check_open());
  WEIR_TRY(environment_.durability->admit());
  return check_disk();
}

Result<Partition::Appended> LocalPartition::append_or_use_reserve(SharedBytes& batch,
                                                                  const AppendOptions& options,
                                                                  Pending& pending) {
  Result<Appended> first = append_locked(batch, options, pending);
  const bool may_use_reserve = !first.ok() && first.error().code() == Errc::kNoSpace &&
                               options_.internal && environment_.reserve != nullptr;
  if (!may_use_reserve || !environment_.reserve->give_up()) {
    return first;
  }
  stamp_offset(batch.data(), Offset(0), kNoLeaderEpoch);  // as it came
  return append_locked(batch, options, pending);
}

// While the reserve is given up, room that appears is not for users' appends.
Status LocalPartition::check_disk() const {
  if (options_.internal || environment_.reserve == nullptr || environment_.reserve->stands()) {
    return Status();
  }
  return Error(Errc::kNoSpace,
               fmt::format("disk full: append to {} refused while the log's reserve is used up; "
                           "free space and try again",
                           options_.name.to_string()));
}

void LocalPartition::count_tail() {
  SegmentResources* const resources = environment_.resources.get();
  if (resources == nullptr) {
    return;
  }
  if (!resources->count_tail(tail_counted_, tail_.size_bytes())) {
    const std::size_t before = tail_.size_bytes();
    tail_.clear();
    resources->count_tail(before, 0);
  }
  tail_counted_ = tail_.size_bytes();
}

Result<Partition::Appended> LocalPartition::append_locked(SharedBytes& batch,
                                                          const AppendOptions& options,
                                                          Pending& pending) {
  WEIR_TRY(check_open());
  PartitionSettings settings;
  Offset base;
  LeaderEpoch epoch;
  {
    const MutexLock lock(mutex_);
    if (options_.replicated) {
      WEIR_TRY(check_leader(options.leader_epoch));
    }
    settings = settings_;
    base = offsets_.end();
    epoch = leader_epoch_;
  }
  WEIR_TRY_ASSIGN(Appended result, check_batch(batch, options, settings));
  if (result.duplicate) {
    return result;
  }
  const bool with_producer = has_producer(batch);
  WEIR_TRY(poison_unless_shortage(prepare_folder()));
  unclean_ = true;
  stamp_offset(batch.data(), base, epoch);
  WEIR_TRY_ASSIGN(const BatchHeader header, read_batch_header(batch.view()));
  if (active_ == nullptr ||
      active_->must_roll(header, segment_rules(settings), environment_.clock.now())) {
    WEIR_TRY(roll(settings, base));
  }
  Status written = active_->append(batch.view(), header, segment_settings(settings));
  if (!written.ok()) {
    Error error = std::move(written).error().with_context(
        fmt::format("append to {}", options_.name.to_string()));
    return is_shortage(error.code()) ? std::move(error) : poison(error);
  }
  if (with_producer) [[unlikely]] {
    note_producer(header, batch.view());
  }
  if (settings.durability == DurabilityMode::kFsync) {
    pending.added = true;
    publish(batch, header, settings, pending);
    if (!options_.replicated &&
        (pending.group != nullptr || header.is_transactional() || options_.internal)) {
      const MutexLock lock(mutex_);
      transactional_end_ = header.next_offset();
    }
    Durability::Entry entry{shared_from_this(), std::move(batch), header.next_offset(),
                            truncation_.generation};
    entry.is_deferred = options.defers_sync;
    if (pending.group != nullptr) {
      pending.group->push_back(std::move(entry));
    } else {
      environment_.durability->add(std::move(entry));
    }
  } else {
    publish(std::move(batch), header, settings, pending);
  }
  result.base_offset = base;
  result.next_offset = header.next_offset();
  result.leader_epoch = epoch;
  if (result.has_misplaced_key) {
    traffic_.count_misplaced_batch();
    traffic_.count_misplaced_records(result.keys_past_cut);
  }
  return result;
}

Result<Partition::Appended> LocalPartition::check_batch(SharedBytes& batch,
                                                        const AppendOptions& options,
                                                        const PartitionSettings& settings) {
  const bool may_refuse = options.after_refusal != AfterRefusal::kNothing;
  // A transaction can add a partition before it opens, and then needs its marker.
  if (may_refuse && !settings.placement.is_open(options_.name.partition) &&
      options.origin != AppendOrigin::kCoordinator) [[unlikely]] {
    return not_open_yet(options_.name);
  }
  KeyCheck keys(settings.placement, options_.name);
  Appended result;
  WEIR_TRY_ASSIGN(result.log_append_time, prepare_batch(batch, options, settings, keys));
  const bool refuses_keys = options.after_refusal == AfterRefusal::kPlaceAgain ||
                            (may_refuse && settings.placement.is_strict);
  Status verdict = refuses_keys ? keys.verdict() : Status();
  if (has_producer(batch)) [[unlikely]] {
    WEIR_TRY_ASSIGN(const std::optional<Appended> answer, check_producer(batch, options));
    if (answer) {
      return *answer;
    }
    WEIR_TRY(keep_sequence(batch, verdict));
  }
  WEIR_TRY(std::move(verdict));
  result.keys_past_cut = keys.keys_past_cut();
  result.has_misplaced_key = keys.has_misplaced_key();
  return result;
}

// A part of segment.ms that differs from partition to partition, so that they do not all roll at
// once.
SegmentSettings LocalPartition::segment_rules(const PartitionSettings& settings) const {
  SegmentSettings rules = segment_settings(settings);
  const std::int64_t most = std::min(settings.segment_jitter_ms, rules.segment_ms);
  if (most > 0) {
    rules.segment_ms -= static_cast<std::int64_t>(std::hash<TopicPartition>{}(options_.name) %
                                                  static_cast<std::uint64_t>(most));
  }
  return rules;
}

Status LocalPartition::check_open() const {
  if (options_.read_only) {
    return Error(Errc::kReadOnly,
                 fmt::format("{} was opened for reading", options_.name.to_string()));
  }
  return health();
}

Result<Timestamp> LocalPartition::prepare_batch(SharedBytes& batch, const AppendOptions& options,
                                                const PartitionSettings& settings,
                                                KeyCheck& keys) const {
  WEIR_TRY(check_size(batch, settings));
  WEIR_TRY_ASSIGN(BatchHeader header, check_header(batch, options.origin));
  const auto named = [this](Error error) {
    return std::move(error).with_context(options_.name.to_string());
  };
  AppendRules rules = append_rules(options.origin, settings);
  rules.decompression = options.decompression;
  rules.keys = settings.placement.partitions > 0 ? &keys : nullptr;
  const bool converts = settings.must_convert(header);
  // Unpacked once, for validation and for the new codec.
  if (converts && header.codec_bits() != 0) {
    Result<SharedBytes> plain = convert_batch(
        header, batch.view(), {}, rules.limits.decompressed_bytes_max, rules.decompression);
    if (!plain.ok()) {
      return named(std::move(plain).error());
    }
    batch = *std::move(plain);
    WEIR_TRY_ASSIGN(header, read_batch_header(batch.view(), SIZE_MAX));
  }
  AppendFix fix;
  if (Status valid = validate_for_append(header, batch.view(), rules, &fix); !valid.ok()) {
    return named(std::move(valid).error());
  }
  if (converts) {
    if (settings.compression->codec != Codec::kNone) {
      WEIR_TRY_ASSIGN(batch, convert_batch(header, batch.view(), *settings.compression,
                                           rules.limits.decompressed_bytes_max));
    }
    WEIR_TRY(check_size(batch, settings));
  }
  Timestamp append_time = kNoTimestamp;
  if (settings.timestamp_type == TimestampType::kLogAppendTime) {
    append_time = environment_.clock.now();
    stamp_append_time(batch.data(), batch.size(), append_time);
  } else if (fix.needed) {
    stamp_create_time(batch.data(), batch.size(), fix.max_timestamp);
  } else if (converts) {
    stamp_crc(batch.data(), batch.size());
  }
  return append_time;
}

Status LocalPartition::check_size(const SharedBytes& batch,
                                  const PartitionSettings& settings) const {
  const std::int64_t largest = settings.batch_bytes_max();
  if (batch.size() > static_cast<std::size_t>(largest)) {
    return Error(Errc::kRecordTooLarge,
                 fmt::format("batch of {} bytes for {} is over {} (max.message.bytes {}, "
                             "segment.bytes {})",
                             batch.size(), options_.name.to_string(), largest,
                             settings.max_message_bytes, settings.segment_bytes));
  }
  return Status();
}

Result<BatchHeader> LocalPartition::check_header(const SharedBytes& batch,
                                                 AppendOrigin origin) const {
  if (!batch.is_unique()) {
    return Error(Errc::kInvalidArgument,
                 "the batch is shared: it is stamped in place, hand over the only reference");
  }
  if (batch.size() < kBatchHeaderBytes) {
    return Error(Errc::kCorrupt, fmt::format("batch of {} bytes for {} is shorter than a header",
                                             batch.size(), options_.name.to_string()));
  }
  Result<BatchHeader> header = origin == AppendOrigin::kClient ? verify_batch(batch.view())
                                                               : read_batch_header(batch.view());
  if (!header.ok()) {
    return std::move(header).error().with_context(options_.name.to_string());
  }
  if (header->size_bytes() != batch.size()) {
    return Error(Errc::kCorrupt,
                 fmt::format("batch for {} has {} bytes by its header, {} are here",
                             options_.name.to_string(), header->size_bytes(), batch.size()));
  }
  return header;
}

AppendRules LocalPartition::append_rules(AppendOrigin origin,
                                         const PartitionSettings& settings) const {
  AppendRules rules;
  rules.trust_records = origin != AppendOrigin::kClient;
  rules.allow_control = origin == AppendOrigin::kCoordinator;
  rules.require_keys = settings.cleanup.compacts && origin == AppendOrigin::kClient;
  rules.timestamp_type = settings.timestamp_type;
  const bool has_judged_times =
      origin == AppendOrigin::kSink || origin == AppendOrigin::kCoordinator;
  if (settings.timestamp_type == TimestampType::kCreateTime && !has_judged_times) {
    const Timestamp now = environment_.clock.now();
    rules.timestamp_min = shifted(now, -settings.timestamp_before_max_ms);
    rules.timestamp_max = shifted(now, settings.timestamp_after_max_ms);
  }
  return rules;
}

void LocalPartition::publish(SharedBytes batch, const BatchHeader& header,
                             const PartitionSettings& settings, Pending& pending) {
  WEIR_ASSERT(header.size_bytes() == batch.size());
  const bool memory = settings.durability == DurabilityMode::kMemory;
  traffic_.count_in(BatchTotals::of(header));
  const MutexLock lock(mutex_);
  WEIR_ASSERT(!options_.replicated || is_leader_);
  WEIR_ASSERT(header.leader_epoch == leader_epoch_);
  WEIR_ASSERT(header.base_offset == offsets_.end());
  WEIR_ASSERT(header.next_offset() > offsets_.end());
  offsets_.set_end(header.next_offset());
  tail_.push(std::move(batch), header);
  count_tail();
  if (memory) {
    offsets_.advance_durable_end(header.next_offset());
    pending.moved = true;
  }
}

// Creates the folder and its side files. The next flush makes them durable.
Status LocalPartition::prepare_folder() {
  if (!folder_exists_) {
    WEIR_TRY(environment_.files.create_directories(options_.path));
    note_side_change();
    folder_exists_ = true;
  }
  WEIR_TRY(write_metadata(false));
  if (!epochs_dirty_) {
    return Status();
  }
  note_side_change();  // every flush of side files writes it
  epochs_dirty_ = false;
  return Status();
}

Status LocalPartition::write_metadata(bool durable) {
  if (options_.topic_id.is_zero() || (metadata_exists_ && (metadata_synced_ || !durable))) {
    return Status();
  }
  const std::string path = join_path(options_.path, kPartitionMetadataName);
  const std::string text = encode_partition_metadata(options_.topic_id);
  WEIR_TRY(durable ? replace_file(environment_.files, path, text)
                   : replace_file_unsynced(environment_.files, path, text));
  metadata_exists_ = true;
  metadata_synced_ = durable;
  note_side_change();
  return Status();
}

void LocalPartition::note_side_change() {
  const MutexLock lock(mutex_);
  ++side_changes_;
}

Status LocalPartition::write_epochs(bool durable) {
  std::string text;
  {
    const MutexLock lock(mutex_);
    text = epochs_.encode();
  }
  const std::string path = join_path(options_.path, LeaderEpochCache::kFileName);
  WEIR_TRY(durable ? replace_file(environment_.files, path, text)
                   : replace_file_unsynced(environment_.files, path, text));
  epochs_dirty_ = false;
  note_side_change();
  return Status();
}

// The active segment takes no more batches: the next one begins at `base`.
Status LocalPartition::end_active(Offset base) {
  WEIR_ASSERT(base >= active_->next_offset());
  WEIR_TRY(poison_unless_shortage(active_->trim()));
  write_snapshot(base, false);
  capture_producers(base);
  return Status();
}

Status LocalPartition::roll(const PartitionSettings& settings, Offset base) {
  if (active_ != nullptr) {
    WEIR_TRY(end_active(base));
  }
  auto next = std::make_shared<Segment>(environment_.files, options_.path, base, true,
                                        environment_.resources);
  next->keep_checksums(options_.checksum_folder);
  WEIR_TRY(
      poison_unless_shortage(next->create(segment_settings(settings), environment_.clock.now())));
  if (active_ != nullptr) {
    if (Status indexed = active_->write_indexes(false); !indexed.ok()) {
      WEIR_WARN("index not written file={} error=\"{}\"", active_->path(kLogSuffix),
                indexed.error().message());
    }
    active_->write_aborted(false).ignore("the next flush writes it");
    active_->seal(base);
    touch(active_);
    environment_.durability->note_unflushed(shared_from_this());
  }
  note_side_change();
  const MutexLock lock(mutex_);
  WEIR_ASSERT(active_ == segments_.last());
  if (active_ != nullptr) {
    segments_.add_unsynced_indexes(active_);
  }
  active_ = next;
  segments_.add(std::move(next));
  return Status();
}

Error LocalPartition::poison(const Error& error) {
  const MutexLock lock(mutex_);
  if (!failure_) {
    failure_.emplace(Errc::kIo, fmt::format("{} accepts no more appends, restart to recover: {}",
                                            options_.name.to_string(), error.message()));
    WEIR_ERROR("partition failed partition={} log_end={} high_watermark={} error=\"{}\"",
               options_.name.to_string(), offsets_.end().value(), offsets_.high_watermark().value(),
               error.message());
  }
  return *failure_;
}

Status LocalPartition::poison_unless_shortage(Status status) {
  return status.ok() || is_shortage(status.error().code()) ? std::move(status)
                                                           : Status(poison(status.error()));
}

// --- Replication

Status LocalPartition::check_leader(LeaderEpoch epoch) const {
  if (is_leader_ && epoch >= leading_since_ && epoch <= leader_epoch_) {
    return Status();
  }
  return Error(Errc::kClosed,
               fmt::format("this node does not lead {} in epoch {}; refresh the metadata and retry",
                           options_.name.to_string(), epoch.value()));
}

Status LocalPartition::check_follower() const {
  if (options_.replicated && !is_leader_) {
    return Status();
  }
  return Error(
      Errc::kInvalidArgument,
      fmt::format("this node leads {}, so it cannot truncate the log or copy batches to it",
                  options_.name.to_string()));
}

std::optional<LeaderEpoch> LocalPartition::leading_epoch() const {
  const MutexLock lock(mutex_);
  const bool leads = options_.replicated ? is_leader_ : !options_.read_only;
  return leads && !closed_ && !failure_ ? std::optional(leader_epoch_) : std::nullopt;
}

void LocalPartition::resign() {
  const MutexLock appending(append_mutex_);
  const MutexLock lock(mutex_);
  is_leader_ = false;
}

void LocalPartition::advance_high_watermark(Offset offset) {
  {
    const MutexLock lock(mutex_);
    if (closed_ || truncating_ || !offsets_.advance_high_watermark(offset)) {
      return;
    }
  }
  notify_waiters();
}

Status LocalPartition::append_replicated(const SharedSlice& batches) {
  return FollowerAppender(*this).append(batches);
}

// --- Waiters

void LocalPartition::add_waiter(std::shared_ptr<Notifier> waiter) {
  const MutexLock lock(waiters_mutex_);
  waiters_.push_back(std::move(waiter));
}

void LocalPartition::remove_waiter(const std::shared_ptr<Notifier>& waiter) {
  const MutexLock lock(waiters_mutex_);
  const auto found = std::find(waiters_.begin(), waiters_.end(), waiter);
  if (found != waiters_.end()) {
    waiters_.erase(found);
  }
}

void LocalPartition::notify_waiters() {
  const MutexLock lock(waiters_mutex_);
  for (const std::shared_ptr<Notifier>& waiter : waiters_) {
    waiter->notify();
  }
}

// --- State

Status LocalPartition::health() const {
  const MutexLock lock(mutex_);
  if (failure_) {
    return *failure_;
  }
  if (closed_) {
    return Error(Errc::kClosed, fmt::format("{} is closed", options_.name.to_string()));
  }
  return Status();
}

Status LocalPartition::set_leader_epoch(LeaderEpoch epoch) {
  const MutexLock appending(append_mutex_);
  WEIR_TRY(begin_epoch(epoch));
  const MutexLock lock(mutex_);
  leading_since_ = epoch;
  return Status();
}

Status LocalPartition::extend_leadership(LeaderEpoch epoch) {
  const MutexLock appending(append_mutex_);
  return begin_epoch(epoch);
}

Status LocalPartition::begin_epoch(LeaderEpoch epoch) {
  WEIR_TRY(check_open());
  {
    const MutexLock lock(mutex_);
    if (epoch < leader_epoch_ || epoch < LeaderEpoch(0)) {
      return Error(Errc::kInvalidArgument,
                   fmt::format("leader epoch {} of {} is below the present {}", epoch.value(),
                               options_.name.to_string(), leader_epoch_.value()));
    }
    WEIR_ASSERT(leader_epoch_ >= epochs_.latest());
    leader_epoch_ = epoch;
    is_leader_ = true;
    epochs_dirty_ |= epochs_.assign(epoch, offsets_.end());
  }
  // A folder that does not exist yet gets the file with its first batch.
  if (!epochs_dirty_ || !folder_exists_) {
    return Status();
  }
  // The next flush writes the file. Until then the metadata log and the batches hold the epoch.
  unclean_ = true;
  note_side_change();
  environment_.durability->note_unflushed(shared_from_this());
  return Status();
}

PartitionSettings LocalPartition::settings() const {
  const MutexLock lock(mutex_);
  return settings_;
}

Status LocalPartition::set_settings(const PartitionSettings& settings) {
  Status set;
  bool is_cut = false;
  {
    const MutexLock appending(append_mutex_);
    if (settings.durability != this->settings().durability) {
      set = check_open();
      if (set.ok()) {
        set = sync_all(FlushMode::kByFile);
      }
    }
    if (set.ok()) {
      const MutexLock lock(mutex_);
      is_cut = settings.placement.sealed > settings_.placement.sealed &&
               settings.placement.is_open(options_.name.partition);
      settings_ = settings;
    }
  }
  // The earlier records of the keys that move should be uploaded, compacted and deleted no later
  // than those in the new partitions.
  if (is_cut && (settings.cleanup.is_tiered || settings.cleanup.compacts)) {
    roll_active().ignore("the segment rolls in due course");
  }
  notify_waiters();
  return set;
}

void LocalPartition::abandon() {
  {
    const MutexLock names(names_mutex_);
    const MutexLock appending(append_mutex_);
    const MutexLock checksums(checksum_mutex_);  // the caller may remove their folder next
    const MutexLock lock(mutex_);
    closed_ = true;
    abandoned_ = true;
    durability_lost_ = true;  // a sync that is on its way proves nothing any more
    offsets_.stop_publishing();
    tail_.clear();
    count_tail();
  }
  notify_waiters();
}

std::vector<std::shared_ptr<Segment>> LocalPartition::segments() const {
  const MutexLock lock(mutex_);
  return segments_.all();
}

}  // namespace weir::log
