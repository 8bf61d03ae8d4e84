#include <weir/runtime/clock.h>
#include <weir/runtime/internal/partition_scanner.h>

#include <fmt/core.h>

#include <algorithm>

namespace weir::internal {
namespace {

constexpr Duration kScanPoll = std::chrono::milliseconds(50);
constexpr Duration kScanStallMax = std::chrono::seconds(10);
constexpr Duration kScanTimeMax = std::chrono::minutes(1);

// Returns false if `visit` has ended the scan.
bool visit_block(const RecordBlock& block, Offset& next, Offset end,
                 const PartitionScanner::Visit& visit) {
  for (const RecordView& record : block.records) {
    if (record.offset >= next && record.offset < end && !visit(record)) {
      next = record.offset.next();
      return false;
    }
  }
  next = std::clamp(block.next_offset, next, end);
  return true;
}

}  // namespace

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
  for (MonotonicTime progress = start; next < end;) {
    const MonotonicTime now = system_clock().monotonic();
    if (now - progress > kScanStallMax || now - start > kScanTimeMax) {
      return Error(Errc::kTimedOut,
                   fmt::format("reading {} up to offset {} has only reached offset {}; check that "
                               "the log is available, and try again",
                               partition.to_string(), end.value(), next.value()));
    }
    const Offset before = next;
    WEIR_TRY_ASSIGN(const std::vector<RecordBlock> blocks, source_->poll(kScanPoll));
    for (const RecordBlock& block : blocks) {
      if (!block.status.ok()) {
        WEIR_TRY_ASSIGN(const PartitionOffsets at, log_.admin().offsets(partition));
        if (at.log_start <= next) {
          return block.status;
        }
        next = std::min(at.log_start, end);
        WEIR_TRY(source_->seek(0, at.log_start));
      } else if (!visit_block(block, next, end, visit)) {
        return {};
      }
    }
    // Compaction can leave a gap at the end. A shared log's new leader may only seem to end early.
    if (blocks.empty() && source_->at_end(0) && !log_.is_shared()) {
      next = end;
    }
    progress = next > before ? system_clock().monotonic() : progress;
  }
  return {};
}

}  // namespace weir::internal
