#include "log/storage/partition/follower_appender.h"

#include "log/format/record/segment_names.h"
#include "log/storage/partition/disk_reserve.h"

#include <weir/runtime/assert.h>

#include <fmt/format.h>

#include <utility>

namespace weir::log {

Status FollowerAppender::append(const SharedSlice& bytes) {
  WEIR_TRY(log_.admit());
  ReplicatedBatches received;
  Status appended = split_batches(TailCache::without_waste(bytes), received);
  if (appended.ok() && !received.empty()) {
    const MutexLock lock(log_.append_mutex_);
    appended = append_locked(std::move(received));
  }
  if (settings_.durability == DurabilityMode::kMemory || !appended.ok()) {
    log_.notify_waiters();
  }
  log_.environment_.durability->start();
  if (appended.ok()) {
    return appended;
  }
  DiskReserve* const reserve = log_.environment_.reserve;
  if (appended.error().code() == Errc::kNoSpace && log_.options_.internal && reserve != nullptr) {
    reserve->give_up();  // for the next attempt
  }
  return std::move(appended).error().with_context(
      fmt::format("append to {}", log_.options_.name.to_string()));
}

Status FollowerAppender::append_locked(ReplicatedBatches received) {
  WEIR_TRY(log_.check_open());
  {
    const MutexLock lock(log_.mutex_);
    WEIR_TRY(log_.check_follower());
    settings_ = log_.settings_;
    end_ = log_.offsets_.end();
    epoch_ = log_.epochs_.epoch_at(end_.plus(-1));
  }
  WEIR_TRY_ASSIGN(const ReplicatedBatches batches, continue_log(std::move(received)));
  WEIR_ASSERT(!batches.empty());
  WEIR_ASSERT(batches.front().header.base_offset <= end_);
  WEIR_TRY(log_.poison_unless_shortage(log_.prepare_folder()));
  log_.unclean_ = true;
  if (batches.front().header.base_offset < end_) {
    WEIR_TRY(make_room_before_start(batches.front().header));
  }
  return write(batches);
}

Result<ReplicatedBatches> FollowerAppender::continue_log(ReplicatedBatches received) {
  if (received.front().header.next_offset() <= end_) {
    return Error(Errc::kOffsetOutOfRange,
                 fmt::format("the batch at offset {} is below the log end {}; fetch from there",
                             received.front().header.base_offset.value(), end_.value()));
  }
  ReplicatedBatches batches;
  batches.reserve(received.size());
  Offset next = end_;
  LeaderEpoch epoch = epoch_;
  for (FetchedBatch& batch : received) {
    const BatchHeader header = batch.header;
    const bool is_gap = header.records_count == 0 && header.base_offset < next;
    if (header.leader_epoch < epoch && !is_gap) {
      return Error(
          Errc::kCorrupt,
          fmt::format("the batch at offset {} has leader epoch {}, which is below the "
                      "previous epoch {}; truncate the log and fetch again",
                      header.base_offset.value(), header.leader_epoch.value(), epoch.value()));
    }
    WEIR_TRY(fill_gap(next, is_gap ? header.next_offset() : header.base_offset,
                      epoch == kNoLeaderEpoch ? header.leader_epoch : epoch, batches));
    if (!is_gap) {
      batches.push_back(std::move(batch));
      epoch = header.leader_epoch;
    }
    next = header.next_offset();
  }
  return batches;
}

// The leader's log may start inside a batch (KAFKA-6975).
Status FollowerAppender::make_room_before_start(const BatchHeader& first) {
  const std::shared_ptr<Segment> active = log_.active_;
  if (log_.offsets().log_start < end_ || log_.segments().size() > 1 ||
      (active != nullptr && active->size_bytes() > 0)) {
    return Error(Errc::kOffsetOutOfRange,
                 fmt::format("the batch of offsets {} to {} overlaps the log end {}; truncate the "
                             "log and fetch again",
                             first.base_offset.value(), first.last_offset().value(), end_.value()));
  }
  if (active == nullptr) {
    return Status();
  }
  FileSystem& files = log_.environment_.files;
  WEIR_TRY(log_.poison_unless_shortage(files.remove_file(active->path(kLogSuffix))));
  log_.active_ = nullptr;
  {
    const MutexLock lock(log_.mutex_);
    log_.segments_.retire_all();
    log_.segments_.assign({});
  }
  return log_.poison_unless_shortage(files.sync_directory(log_.options_.path));
}

Status FollowerAppender::write(std::span<const FetchedBatch> batches) {
  const Timestamp now = log_.environment_.clock.now();
  const SegmentSettings rules = log_.segment_rules(settings_);
  log_.expire_producers(now);
  std::size_t published = 0;
  std::size_t written = 0;
  Status status;
  for (; written < batches.size(); ++written) {
    const FetchedBatch& batch = batches[written];
    if (log_.active_ == nullptr || log_.active_->must_roll(batch.header, rules, now)) {
      publish(batches.subspan(published, written - published));
      published = written;
      WEIR_TRY(log_.roll(settings_, batch.header.base_offset));
    }
    status = log_.active_->append(batch.bytes.bytes, batch.header, rules);
    if (!status.ok()) {
      break;
    }
    if (batch.header.producer_id.value() >= 0) {
      log_.note_producer(batch.header, batch.bytes.bytes);
    }
  }
  publish(batches.subspan(published, written - published));
  return log_.poison_unless_shortage(std::move(status));
}

void FollowerAppender::publish(std::span<const FetchedBatch> batches) {
  if (batches.empty()) {
    return;
  }
  const bool memory = settings_.durability == DurabilityMode::kMemory;
  {
    const MutexLock lock(log_.mutex_);
    WEIR_ASSERT(!log_.is_leader_);
    WEIR_ASSERT(batches.front().header.base_offset <= log_.offsets_.end());
    WEIR_ASSERT(batches.front().header.next_offset() > log_.offsets_.end());
    for (const FetchedBatch& batch : batches) {
      const BatchHeader& header = batch.header;
      if (header.leader_epoch < log_.epochs_.latest()) {  // it led an epoch without batches
        log_.epochs_.truncate_from_end(header.base_offset);
        ++log_.side_changes_;
      }
      if (header.leader_epoch >= LeaderEpoch(0) &&
          log_.epochs_.assign(header.leader_epoch,
                              std::max(header.base_offset, log_.offsets_.start()))) {
        ++log_.side_changes_;
      }
      log_.tail_.push_slice(batch.bytes, header);
    }
    log_.count_tail();
    log_.leader_epoch_ = log_.epochs_.latest();
    log_.offsets_.set_end(batches.back().header.next_offset());
    if (memory) {
      log_.offsets_.advance_durable_end(log_.offsets_.end());
      return;
    }
  }
  std::vector<Durability::Entry> entries;
  entries.reserve(batches.size());
  const std::shared_ptr<DurableLog> self = log_.shared_from_this();
  for (const FetchedBatch& batch : batches) {
    entries.push_back({self, batch.bytes.owner, batch.header.next_offset(),
                       log_.truncation_.generation, batch.bytes.bytes});
  }
  log_.environment_.durability->add_each(entries);
}

}  // namespace weir::log
