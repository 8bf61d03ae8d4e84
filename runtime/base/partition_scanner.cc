#include <weir/runtime/clock.h>
#include <weir/runtime/internal/partition_scanner.h>

#include <fmt/core.h>

#include <algorithm>

namespace weir::internal {
namespace {

constexpr Duration kScanPoll = std::chrono::milliseconds(50);
// A poll that takes longer means that the process was suspended, which is no stall of the log.
constexpr Duration kScanPollCountedMax = std::chrono::seconds(1);
constexpr Duration kScanTimeMax = std::chrono::minutes(1);

// Returns false if `visit` has ended the scan.
Result<bool> visit_block(const RecordBlock& block, Offset& next, Offset end,
                         const PartitionScanner::Visit& visit) {
  for (const RecordView& record : block.records) {
    if (record.offset >= next && record.offset < end) {
      if (Result<bool> more = visit(record); !more.ok() || !*more) {
        next = more.ok() ? record.offset.next() : record.offset;
        return more;
      }
    }
  }
  next = std::clamp(block.next_offset, next, end);
  return true;
}

}  // namespace

PartitionScanner PartitionScanner::strict(Backend& log, Duration stall_max) {
  PartitionScanner scanner(log, Isolation::kCommitted);
  scanner.is_strict_ = true;
  scanner.stall_max_ = stall_max;
  return scanner;
}

Status PartitionScanner::scan(const TopicPartition& partition, Offset& next, Offset end,
                              const Visit& visit) {
  if (next >= end) {
    return {};
  }
  if (!source_) {
    WEIR_TRY_ASSIGN(source_,
                    log_.make_source({.read_committed = isolation_ == Isolation::kCommitted}));
  }
  WEIR_TRY(source_->assign({partition}));
  WEIR_TRY(source_->seek(0, next));
  WEIR_TRY(read(partition, next, end, visit));
  return source_->assign({});  // a remote source would go on fetching
}

Status PartitionScanner::read(const TopicPartition& partition, Offset& next, Offset end,
                              const Visit& visit) {
  const MonotonicTime start = system_clock().monotonic();
  for (Duration stalled{}; next < end;) {
    const MonotonicTime now = system_clock().monotonic();
    if (stalled > stall_max_ || (!is_strict_ && now - start > kScanTimeMax)) {
      return Error(Errc::kTimedOut,
                   fmt::format("reading {} up to offset {} has only reached offset {}; check that "
                               "the log is available, and try again",
                               partition.to_string(), end.value(), next.value()));
    }
    const Offset before = next;
    WEIR_TRY_ASSIGN(const std::vector<RecordBlock> blocks, source_->poll(kScanPoll));
    for (const RecordBlock& block : blocks) {
      if (!block.status.ok()) {
        WEIR_TRY(skip_deleted(partition, next, end, block.status.error()));
      } else if (const Result<bool> more = visit_block(block, next, end, visit);
                 !more.ok() || !*more || next == end) {
        return more.status();
      }
    }
    // Compaction can leave a gap at the end. A shared log's new leader may only seem to end early.
    if (blocks.empty() && !is_strict_ && source_->at_end(0) && !log_.is_shared()) {
      next = end;
    }
    const Duration waited =
        std::min<Duration>(system_clock().monotonic() - now, kScanPollCountedMax);
    stalled = next > before ? Duration::zero() : stalled + waited;
  }
  return {};
}

Status PartitionScanner::skip_deleted(const TopicPartition& partition, Offset& next, Offset end,
                                      const Error& failure) {
  if (is_strict_) {
    return Error(failure).with_context("read " + partition.to_string());
  }
  WEIR_TRY_ASSIGN(const PartitionOffsets at, log_.admin().offsets(partition));
  if (at.log_start <= next) {
    return failure;
  }
  next = std::min(at.log_start, end);
  return source_->seek(0, at.log_start);
}

}  // namespace weir::internal
