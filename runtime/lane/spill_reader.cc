#include "runtime/lane/spill_reader.h"

#include "runtime/lane/held_blocks.h"

#include <weir/runtime/assert.h>
#include <weir/runtime/internal/record_copy.h>

#include <algorithm>
#include <memory>
#include <utility>

namespace weir::internal {

namespace {

// A log in this process has them at once; another one's answer is not waited for in a busy loop.
constexpr Duration kPollWait = std::chrono::milliseconds(1);
// A seek costs a remote client what it has prefetched, so it reads on over this many offsets.
constexpr std::int64_t kReadOverMax = 16'384;

}  // namespace

SpillReader::SpillReader(RecordSource& source, LogStart log_start, std::size_t bytes_max)
    : source_(source), log_start_(std::move(log_start)), bytes_max_(bytes_max) {}

Status SpillReader::begin(const TopicPartition& partition, Refill refill) {
  WEIR_ASSERT(!is_reading() && !refill.offsets.empty());
  if (partition != partition_) {
    WEIR_TRY(source_.assign({partition}));
    partition_ = partition;
    fetched_from_ = kNoOffset;
  }
  refill_ = std::move(refill);
  refill_.bytes_max = std::min(refill_.bytes_max, bytes_max_);
  next_ = bytes_ = 0;
  copies_ = std::make_shared<std::vector<std::unique_ptr<char[]>>>();
  block_ = {};
  block_.owner = copies_;
  return {};
}

void SpillReader::pass(Offset offset) {
  while (next_ < refill_.offsets.size() && refill_.offsets[next_] < offset) {
    ++next_;
  }
}

void SpillReader::take_record(const RecordView& record) {
  const std::uint64_t size = bytes_of(record);
  copies_->push_back(std::make_unique<char[]>(size - sizeof(RecordView)));
  char* to = copies_->back().get();
  block_.records.push_back(copy_record_to(record, to));
  bytes_ += size;
}

Status SpillReader::take(const RecordBlock& block) {
  if (block.status.ok()) {
    for (const RecordView& record : block.records) {
      pass(record.offset);
      if (next_ == refill_.offsets.size() || bytes_ >= refill_.bytes_max) {
        return {};
      }
      if (refill_.offsets[next_] == record.offset) {
        take_record(record);
        ++next_;
      }
    }
    pass(block.next_offset);
    return {};
  }
  if (block.status.error().code() == Errc::kOffsetOutOfRange) {
    // Retention went on while they waited.
    WEIR_TRY_ASSIGN(const Offset start, log_start_(partition_));
    if (start > refill_.offsets[next_]) {
      pass(start);
      return {};
    }
  }
  return Error(block.status.error()).with_context("records of a hot session");
}

Status SpillReader::fetch(Offset wanted) {
  const Offset position = source_.position(0);
  const bool is_ahead = fetched_from_ != kNoOffset && fetched_from_ <= wanted;
  if (is_ahead && !fetched_.empty() && wanted < fetched_.back().next_offset) {
    return {};
  }
  const bool is_near = is_ahead && position <= wanted && wanted <= position.plus(kReadOverMax);
  const Offset from = is_near ? position : wanted;
  fetched_from_ = kNoOffset;
  // Also after an error, which leaves the partition idle until then.
  WEIR_TRY(source_.seek(0, from));
  Result<std::vector<RecordBlock>> polled = source_.poll(kPollWait);
  fetched_.clear();
  if (polled.ok() && std::ranges::all_of(*polled, &Status::ok, &RecordBlock::status)) {
    fetched_from_ = from;
  } else if (from != wanted) {
    return {};  // the error may concern only records before the wanted one
  }
  WEIR_TRY_ASSIGN(fetched_, std::move(polled));
  return {};
}

void SpillReader::cancel(std::uint32_t partition) {
  if (refill_.partition == partition) {
    refill_ = {};
  }
  partition_ = is_reading() ? partition_ : TopicPartition();  // its topic may be recreated
}

Result<std::optional<SpillReader::Found>> SpillReader::step() {
  WEIR_ASSERT(is_reading());
  WEIR_TRY(fetch(refill_.offsets[next_]));
  for (const RecordBlock& block : fetched_) {
    if (next_ < refill_.offsets.size() && bytes_ < refill_.bytes_max) {
      WEIR_TRY(take(block));
    }
  }
  if (next_ < refill_.offsets.size() && bytes_ < refill_.bytes_max) {
    return std::optional<Found>();
  }
  refill_.offsets.resize(next_);
  Found found{std::exchange(refill_, {}), std::exchange(block_, {})};
  copies_.reset();
  return std::optional<Found>(std::move(found));
}

}  // namespace weir::internal
