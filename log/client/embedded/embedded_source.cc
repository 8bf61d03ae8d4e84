#include "log/client/embedded/embedded_source.h"

#include "log/format/record/batch_decoder.h"
#include "log/storage/partition/record_block.h"

#include <weir/runtime/memory_budget.h>

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <chrono>
#include <utility>

namespace weir::log {
namespace {

// How often a read-only process looks at what the holder published: no wake-up crosses processes.
constexpr auto kReadOnlyInterval = std::chrono::milliseconds(10);
constexpr auto kBucketOutageInterval = std::chrono::milliseconds(100);

// Reads shrink to one batch as the budget's share fills. Decoded records can take eight times their
// stored size, and buffers come in powers of two.
std::size_t read_bytes_within_budget() {
  constexpr std::size_t kReadBytesMin = 16U << 10U;
  const MemoryBudget& budget = MemoryBudget::process();
  const std::size_t share = budget.share(MemoryUse::kFetch);
  const std::size_t room = share - std::min(share, budget.used(MemoryUse::kFetch));
  return std::bit_floor(std::max(room / 8, kReadBytesMin));
}

// A reader holds about one read of each partition, so reads shrink as their number grows.
std::size_t read_bytes_among(std::size_t partitions) {
  constexpr std::size_t kAllBytes = 16U << 20U;
  constexpr std::size_t kPartitionBytesMin = 128U << 10U;
  return partitions <= 16 ? SIZE_MAX
                          : std::bit_floor(std::max(kAllBytes / partitions, kPartitionBytesMin));
}

// The buffer that a batch's records are decoded in, if the next batch may share their block.
const char* shared_buffer(const FetchResult& fetched, const FetchedBatch& batch) {
  const bool is_plain = !batch.header.is_control() && batch.header.codec_bits() == 0;
  return is_plain && fetched.aborted.empty() ? batch.bytes.owner.view().data() : nullptr;
}

// Adds a small batch to the block before it, because each block costs its reader several
// allocations. Returns false and changes nothing if the block is full or the batch is damaged.
bool extend_block(RecordBlock& block, const FetchedBatch& batch, const SourceOptions& options) {
  constexpr std::int64_t kJoinedRecordsMax = 256;
  SharedBytes unused;
  if (std::ssize(block.records) + batch.header.records_count > kJoinedRecordsMax ||
      block.leader_epoch != batch.header.leader_epoch ||
      (options.check_crcs && !batch.verified && !verify_batch(batch.bytes.bytes).ok()) ||
      !decode_records(batch.header, batch.bytes.bytes, {}, block.records, unused).ok()) {
    return false;
  }
  block.next_offset = batch.header.next_offset();
  return true;
}

// The transactions of an application's internal topics are its own.
bool waits_for_another(const SourceOptions& options, const std::string& topic,
                       const PartitionOffsets& at) {
  return options.read_committed && at.last_stable < at.high_watermark &&
         std::ranges::count(options.read_committed_topics, topic) == 0;
}

// Empty if it is unknown, as in a read-only process, which has no transaction coordinator.
std::string id_of_transaction_at(Offset first, const Partition& log, LogDirectory& directory) {
  if (directory.read_only()) {
    return {};
  }
  const std::vector<ProducerEntry> producers = log.producers().entries();
  const auto owner = std::ranges::find(producers, first, &ProducerEntry::transaction_first_offset);
  for (const TransactionCoordinator::Description& known : directory.transactions().list()) {
    if (owner != producers.end() && known.value.producer_id == owner->id) {
      return known.transactional_id;
    }
  }
  return {};
}

}  // namespace

EmbeddedSource::EmbeddedSource(LogDirectory& directory, SourceOptions options)
    : directory_(directory), options_(std::move(options)), notifier_(std::make_shared<Notifier>()) {
  directory_.add_topic_waiter(notifier_);
}

EmbeddedSource::~EmbeddedSource() {
  directory_.remove_topic_waiter(notifier_);
}

Status EmbeddedSource::assign(std::vector<TopicPartition> partitions) {
  assigned_.clear();
  for (TopicPartition& name : partitions) {
    Assigned assigned;
    assigned.read_committed = options_.read_committed ||
                              std::ranges::count(options_.read_committed_topics, name.topic) != 0;
    assigned.name = std::move(name);
    assigned_.push_back(std::move(assigned));
  }
  topics_seen_ = 0;
  next_ = 0;
  return {};
}

Status EmbeddedSource::seek(std::uint32_t assignment, Offset offset) {
  if (assignment >= assigned_.size() || offset < Offset(0)) {
    return Error(Errc::kInvalidArgument, fmt::format("cannot seek assignment {} of {} to offset {}",
                                                     assignment, assigned_.size(), offset.value()));
  }
  Assigned& assigned = assigned_[assignment];
  assigned.position = offset;
  assigned.at_end = false;
  if (assigned.failed) {
    assigned.failed = false;
    assigned.waiter.reset();
    assigned.log.reset();
    assigned.view.reset();
    topics_seen_ = 0;
  }
  return {};
}

Offset EmbeddedSource::position(std::uint32_t assignment) const {
  return assignment < assigned_.size() ? assigned_[assignment].position : kNoOffset;
}

void EmbeddedSource::pause(std::uint32_t assignment) {
  if (assignment < assigned_.size()) {
    assigned_[assignment].paused = true;
  }
}

void EmbeddedSource::resume(std::uint32_t assignment) {
  if (assignment < assigned_.size()) {
    assigned_[assignment].paused = false;
  }
}

bool EmbeddedSource::at_end(std::uint32_t assignment) const {
  return assignment < assigned_.size() && assigned_[assignment].at_end;
}

void EmbeddedSource::wakeup() {
  woken_.store(true, std::memory_order_release);
  notifier_->notify();
}

bool EmbeddedSource::wants_records(const Assigned& assigned) const {
  return !assigned.paused && !assigned.failed && assigned.position >= Offset(0);
}

void EmbeddedSource::fail(std::uint32_t index, Error error, std::vector<RecordBlock>& blocks) {
  Assigned& assigned = assigned_[index];
  assigned.failed = true;
  RecordBlock block;
  block.assignment = index;
  block.topic_id = assigned.log ? assigned.log->options().topic_id : Uuid{};
  block.next_offset = assigned.position;
  block.status = std::move(error);
  blocks.push_back(std::move(block));
}

// Follows what happened to the topic since the last look.
void EmbeddedSource::resolve(Assigned& assigned, std::vector<RecordBlock>& blocks) {
  const auto index = static_cast<std::uint32_t>(&assigned - assigned_.data());
  Result<std::shared_ptr<Partition>> now = directory_.partition(assigned.name);
  const bool missing = !now.ok() && now.error().code() == Errc::kUnknownTopic;
  if (assigned.log && (missing || (now.ok() && *now != assigned.log))) {
    fail(index,
         Error(Errc::kUnknownTopic, fmt::format("topic {} was deleted while {} was being read",
                                                assigned.name.topic, assigned.name.to_string())),
         blocks);
    assigned.waiter.reset();
    assigned.log.reset();
    assigned.view.reset();
    return;
  }
  if (assigned.log || missing) {
    return;
  }
  if (!now.ok()) {
    fail(index, std::move(now).error(), blocks);
    return;
  }
  assigned.log = *now;
  assigned.view = directory_.tiering().view(*now);
  assigned.waiter = std::make_unique<WatermarkWaiter>(assigned.log, notifier_);
}

// A deletion closes the partitions before it announces the change.
void EmbeddedSource::fail_read(std::uint32_t index, Error error, std::vector<RecordBlock>& blocks) {
  if (error.code() == Errc::kClosed) {
    resolve(assigned_[index], blocks);
  }
  if (!assigned_[index].failed) {
    fail(index, std::move(error), blocks);
  }
}

void EmbeddedSource::resolve_all(std::vector<RecordBlock>& blocks) {
  const std::uint64_t topics = directory_.topic_generation();
  if (topics == topics_seen_) {
    return;
  }
  topics_seen_ = topics;
  for (Assigned& assigned : assigned_) {
    if (!assigned.failed) {
      resolve(assigned, blocks);
    }
  }
}

Result<RecordBlock> EmbeddedSource::open_batch(const Assigned& assigned, FetchedBatch& batch,
                                               const AbortedTransactions& aborted) const {
  if (options_.check_crcs && !batch.verified) {
    WEIR_TRY(verify_batch(batch.bytes.bytes).status());
  }
  const bool is_aborted =
      std::any_of(aborted.begin(), aborted.end(),
                  [&batch](const AbortedTransaction& one) { return one.covers(batch.header); });
  return is_aborted ? block_without_records(batch) : decode_block(batch, assigned.position);
}

// Says where reading can go on, too. The header of a damaged batch may lie about that: the log is
// asked what is behind its first offset.
Error EmbeddedSource::unreadable(const Assigned& assigned, const BatchHeader& batch,
                                 const Error& why) const {
  const std::string place =
      fmt::format("{} offset {}", assigned.name.to_string(), batch.base_offset.value());
  const Result<FetchResult> behind =
      assigned.view->read(batch.base_offset.next(), 1, assigned.isolation());
  if (!behind.ok()) {
    return Error(why.code(),
                 fmt::format("{}: {}; {}", place, why.message(), behind.error().message()));
  }
  Offset next = behind->next_offset;
  if (!behind->batches.empty()) {
    const Offset found = behind->batches.front().header.base_offset;
    next = found > batch.base_offset ? found : batch.next_offset();
  }
  return Error(why.code(), fmt::format("{}: {}; reading can resume at offset {}", place,
                                       why.message(), next.value()));
}

Status EmbeddedSource::read(std::uint32_t index, std::size_t bytes_max,
                            std::vector<RecordBlock>& blocks, std::size_t* bytes) {
  Assigned& assigned = assigned_[index];
  WEIR_TRY_ASSIGN(FetchResult fetched,
                  assigned.view->read(assigned.position, bytes_max, assigned.isolation()));
  const auto hand_out = [&](RecordBlock block) {
    block.assignment = index;
    block.topic_id = assigned.log->options().topic_id;
    block.high_watermark = fetched.high_watermark;
    block.last_stable_offset = fetched.last_stable_offset;
    blocks.push_back(std::move(block));
  };
  const char* buffer = nullptr;
  for (std::size_t i = 0; i < fetched.batches.size(); ++i) {
    FetchedBatch& batch = fetched.batches[i];
    const char* previous = std::exchange(buffer, shared_buffer(fetched, batch));
    if (buffer == nullptr || buffer != previous || !extend_block(blocks.back(), batch, options_)) {
      Result<RecordBlock> block = open_batch(assigned, batch, fetched.aborted);
      if (!block.ok()) {  // unless it is the first, the next read begins with it
        return i > 0 ? Status() : Status(unreadable(assigned, batch.header, block.error()));
      }
      hand_out(*std::move(block));
    }
    *bytes += batch.bytes.bytes.size();
    assigned.log->traffic().count_out(BatchTotals::of(batch.header));
    assigned.position = blocks.back().next_offset;
  }
  const Offset end = assigned.read_committed ? fetched.last_stable_offset : fetched.high_watermark;
  assigned.at_end = fetched.batches.empty() || assigned.position >= end;
  return {};
}

// In a read-only process, files also vanish because the writer has just deleted the topic or its
// oldest records. The next poll then reports that instead of damage.
Status EmbeddedSource::handle_read_error(std::uint32_t index, Error error,
                                         std::vector<RecordBlock>& blocks) {
  Assigned& assigned = assigned_[index];
  const bool is_outage =
      error.code() == Errc::kUnavailable && directory_.tiering().store_status().ok();
  if (is_outage || is_download_pending(error)) {
    awaits_bucket_ |= is_outage;
    assigned.at_end = false;
    return {};
  }
  if (directory_.read_only() && error.code() != Errc::kOffsetOutOfRange) {
    WEIR_TRY(directory_.refresh());
    WEIR_TRY(directory_.refresh_partition(*assigned.log));
    if (directory_.topic_generation() != topics_seen_ ||
        assigned.position < assigned.view->offsets().log_start) {
      assigned.at_end = false;
      return {};
    }
  }
  fail_read(index, std::move(error), blocks);
  return {};
}

Status EmbeddedSource::collect(std::vector<RecordBlock>& blocks) {
  std::size_t bytes = 0;
  std::size_t tried = 0;
  awaits_bucket_ = false;
  const std::size_t poll_bytes_max = std::min(options_.poll_bytes_max, read_bytes_within_budget());
  const std::size_t partition_bytes_max =
      std::min(options_.partition_bytes_max, read_bytes_among(assigned_.size()));
  for (; tried < assigned_.size() && bytes < poll_bytes_max; ++tried) {
    const auto index = static_cast<std::uint32_t>(next_);
    next_ = (next_ + 1) % assigned_.size();
    Assigned& assigned = assigned_[index];
    if (assigned.paused) {
      continue;
    }
    assigned.at_end = true;
    if (!assigned.log || !wants_records(assigned)) {
      continue;
    }
    WEIR_TRY(directory_.refresh_partition(*assigned.log));
    const PartitionOffsets at = assigned.log->offsets();
    if ((assigned.read_committed ? at.last_stable : at.high_watermark) == assigned.position) {
      if (Status health = assigned.log->health(); !health.ok() && !directory_.read_only()) {
        fail_read(index, std::move(health).error(), blocks);
      } else if (waits_for_another(options_, assigned.name.topic, at)) {
        waits_.observe(assigned.wait, assigned.name, assigned.position,
                       directory_.clock().monotonic(), [this, &assigned] {
                         return id_of_transaction_at(assigned.position, *assigned.log, directory_);
                       });
      }
      continue;
    }
    const std::size_t bytes_max = std::min(partition_bytes_max, poll_bytes_max - bytes);
    if (Status done = read(index, bytes_max, blocks, &bytes); !done.ok()) {
      WEIR_TRY(handle_read_error(index, std::move(done).error(), blocks));
    }
  }
  for (std::size_t i = next_; tried < assigned_.size(); ++tried, i = (i + 1) % assigned_.size()) {
    assigned_[i].at_end = assigned_[i].at_end && assigned_[i].paused;
  }
  return {};
}

Result<std::vector<RecordBlock>> EmbeddedSource::poll(Duration timeout) {
  const Clock& clock = system_clock();  // a wait is real time, whatever the records' clock says
  const MonotonicTime deadline = clock.monotonic() + timeout;
  std::vector<RecordBlock> blocks;
  for (;;) {
    const std::uint64_t seen = notifier_->generation();
    WEIR_TRY(directory_.refresh());
    resolve_all(blocks);
    WEIR_TRY(collect(blocks));
    if (!blocks.empty() || woken_.exchange(false, std::memory_order_acq_rel)) {
      return blocks;
    }
    Duration left = deadline - clock.monotonic();
    if (left <= Duration::zero()) {
      return blocks;
    }
    if (awaits_bucket_) {
      left = std::min<Duration>(left, kBucketOutageInterval);
    }
    notifier_->wait(seen,
                    directory_.read_only() ? std::min<Duration>(left, kReadOnlyInterval) : left);
  }
}

}  // namespace weir::log
