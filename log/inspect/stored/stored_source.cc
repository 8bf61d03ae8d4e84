#include "log/inspect/stored/stored_source.h"

#include "log/storage/partition/record_block.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::log {
namespace {

constexpr std::chrono::milliseconds kBucketRetryPause{500};

}  // namespace

StoredSource::StoredSource(StoredTopics& topics, const SourceOptions& options)
    : topics_(topics),
      options_(options),
      committed_only_(options.read_committed ||
                      topics.isolation() == IsolationLevel::kReadCommitted) {}

Status StoredSource::assign(std::vector<TopicPartition> partitions) {
  assigned_.clear();
  for (TopicPartition& name : partitions) {
    Assigned assigned;
    assigned.name = std::move(name);
    assigned_.push_back(std::move(assigned));
  }
  next_ = 0;
  return {};
}

Status StoredSource::seek(std::uint32_t assignment, Offset offset) {
  if (assignment >= assigned_.size() || offset < Offset(0)) {
    return Error(Errc::kInvalidArgument, fmt::format("cannot seek assignment {} of {} to offset {}",
                                                     assignment, assigned_.size(), offset.value()));
  }
  assigned_[assignment].position = offset;
  assigned_[assignment].failed = false;
  return {};
}

Offset StoredSource::position(std::uint32_t assignment) const {
  return assignment < assigned_.size() ? assigned_[assignment].position : kNoOffset;
}

void StoredSource::pause(std::uint32_t assignment) {
  if (assignment < assigned_.size()) {
    assigned_[assignment].paused = true;
  }
}

void StoredSource::resume(std::uint32_t assignment) {
  if (assignment < assigned_.size()) {
    assigned_[assignment].paused = false;
  }
}

void StoredSource::wakeup() {
  woken_.store(true, std::memory_order_release);
  notifier_->notify();
}

Offset StoredSource::end_of(const Assigned& assigned) const {
  const PartitionOffsets& offsets = assigned.log->offsets();
  return committed_only_ ? offsets.last_stable : offsets.log_end;
}

Result<RecordBlock> StoredSource::block_of(const Assigned& assigned, const StoredBatches& fetched,
                                           FetchedBatch& batch) const {
  if (options_.check_crcs && !batch.verified) {
    WEIR_TRY(verify_batch(batch.bytes.bytes).status());
  }
  if (!committed_only_ || !(assigned.log->transactions().is_withheld(batch.header) ||
                            fetched.is_aborted(batch.header))) {
    return decode_block(batch, assigned.position);
  }
  RecordBlock block;
  block.leader_epoch = batch.header.leader_epoch;
  block.next_offset = batch.header.next_offset();
  return block;
}

Status StoredSource::read(std::uint32_t index, std::size_t bytes_max,
                          std::vector<RecordBlock>& blocks, std::size_t* bytes) {
  Assigned& assigned = assigned_[index];
  if (assigned.log == nullptr) {
    WEIR_TRY_ASSIGN(assigned.log, topics_.partition(assigned.name));
    WEIR_TRY_ASSIGN(const StoredTopic* topic, topics_.find(assigned.name.topic));
    assigned.topic_id = topic->id;
  }
  const Offset end = end_of(assigned);
  const PartitionOffsets visible = topics_.visible_offsets(*assigned.log);
  const auto add = [&](RecordBlock block) {
    block.assignment = index;
    block.topic_id = assigned.topic_id;
    block.high_watermark = visible.high_watermark;
    block.last_stable_offset = visible.last_stable;
    assigned.position = block.next_offset;
    blocks.push_back(std::move(block));
  };
  if (assigned.position == end) {
    return {};
  }
  WEIR_TRY_ASSIGN(StoredPartition::Fetched fetched,
                  assigned.log->read(assigned.position, bytes_max, waiter_));
  if (!fetched.is_pending) {
    assigned.failing_since.reset();
  }
  for (FetchedBatch& batch : fetched.batches) {
    if (batch.header.base_offset >= end) {
      break;
    }
    *bytes += batch.bytes.bytes.size();
    Result<RecordBlock> block = block_of(assigned, fetched, batch);
    if (!block.ok()) {
      return std::move(block).error().with_context(
          fmt::format("{} offset {}", assigned.name.to_string(), batch.header.base_offset.value()));
    }
    add(*std::move(block));
  }
  // Lost offsets at the end of what was fetched.
  const Offset behind = std::min(fetched.next_offset, end);
  if (behind > assigned.position) {
    RecordBlock skipped;
    skipped.next_offset = behind;
    add(std::move(skipped));
  }
  return {};
}

// Nothing is ever added, so the position tells.
bool StoredSource::at_end(std::uint32_t assignment) const {
  if (assignment >= assigned_.size()) {
    return false;
  }
  const Assigned& assigned = assigned_[assignment];
  return assigned.failed || (assigned.log != nullptr && assigned.position >= end_of(assigned));
}

bool StoredSource::will_retry(Assigned& assigned, const Error& error) const {
  const MonotonicTime now = system_clock().monotonic();
  if ((error.code() != Errc::kUnavailable && error.code() != Errc::kTimedOut) ||
      now - assigned.failing_since.value_or(now) >= topics_.outage_max()) {
    return false;
  }
  if (std::ranges::none_of(assigned_,
                           [](const Assigned& any) { return any.failing_since.has_value(); })) {
    WEIR_WARN("waiting for the bucket partition={} error=\"{}\"", assigned.name.to_string(),
              error.message());
  }
  assigned.failing_since = assigned.failing_since.value_or(now);
  assigned.retry_at = now + kBucketRetryPause;
  return true;
}

void StoredSource::collect(std::vector<RecordBlock>& blocks) {
  std::size_t bytes = 0;
  for (std::size_t tried = 0; tried < assigned_.size() && bytes < options_.poll_bytes_max;
       ++tried) {
    const auto index = static_cast<std::uint32_t>(next_);
    next_ = (next_ + 1) % assigned_.size();
    Assigned& assigned = assigned_[index];
    if (assigned.paused || assigned.failed || assigned.position < Offset(0) ||
        (assigned.failing_since && system_clock().monotonic() < assigned.retry_at)) {
      continue;
    }
    const std::size_t bytes_max =
        std::min(options_.partition_bytes_max, options_.poll_bytes_max - bytes);
    Status done = read(index, bytes_max, blocks, &bytes);
    if (!done.ok() && !will_retry(assigned, done.error())) {
      assigned.failing_since.reset();
      assigned.failed = true;
      RecordBlock block;
      block.assignment = index;
      block.topic_id = assigned.topic_id;
      block.next_offset = assigned.position;
      block.status = std::move(done);
      blocks.push_back(std::move(block));
    }
  }
}

Result<std::vector<RecordBlock>> StoredSource::poll(Duration timeout) {
  const MonotonicTime start = system_clock().monotonic();
  std::vector<RecordBlock> blocks;
  while (true) {
    const std::uint64_t seen = notifier_->generation();
    collect(blocks);
    const Duration waited = system_clock().monotonic() - start;
    if (!blocks.empty() || woken_.exchange(false, std::memory_order_acq_rel) || waited >= timeout) {
      return blocks;
    }
    notifier_->wait(seen, std::min<Duration>(timeout - waited, kBucketRetryPause));
  }
}

}  // namespace weir::log
