#include <weir/runtime/clock.h>
#include <weir/runtime/internal/partition_scanner.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::internal {
namespace {

constexpr Duration kScanPoll = std::chrono::milliseconds(50);
constexpr int kIdlePollsPerQuery = 20;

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
                    log_.make_source({.read_committed = isolation_ != Isolation::kUncommitted}));
  }
  WEIR_TRY(source_->assign({partition}));
  WEIR_TRY(source_->seek(0, next));
  WEIR_TRY(read(partition, next, end, visit));
  return source_->assign({});  // a remote source would go on fetching
}

Status PartitionScanner::read(const TopicPartition& partition, Offset& next, Offset end,
                              const Visit& visit) {
  const MonotonicTime start = system_clock().monotonic();
  // Polls are counted instead of seconds, because a stopped source returns at once.
  for (int idle_polls = 0; next < end;) {
    if (idle_polls * kScanPoll > policy_.stall_max ||
        system_clock().monotonic() - start > policy_.time_max) {
      return Error(
          Errc::kTimedOut,
          fmt::format("reading {} up to offset {} has only reached offset {}; check that "
                      "the log is available{}, and try again",
                      partition.to_string(), end.value(), next.value(),
                      isolation_ == Isolation::kSettled ? " and has no open transaction" : ""));
    }
    const Offset before = next;
    WEIR_TRY_ASSIGN(const std::vector<RecordBlock> blocks, source_->poll(kScanPoll));
    for (const RecordBlock& block : blocks) {
      if (!block.status.ok()) {
        WEIR_TRY(skip_deleted(partition, block.status.error(), next, end));
      } else if (!visit_block(block, next, end, visit)) {
        return {};
      }
    }
    if (blocks.empty()) {
      WEIR_TRY(check_idle(partition, idle_polls, next, end));
    }
    idle_polls = next > before ? 0 : idle_polls + 1;
  }
  return {};
}

Status PartitionScanner::skip_deleted(const TopicPartition& partition, const Error& lost,
                                      Offset& next, Offset end) {
  if (!policy_.skips_deleted) {
    return Error(lost).with_context("read " + partition.to_string());
  }
  WEIR_TRY_ASSIGN(const PartitionOffsets at, log_.admin().offsets(partition));
  if (at.log_start <= next) {
    return lost;
  }
  next = std::min(at.log_start, end);
  return source_->seek(0, at.log_start);
}

Status PartitionScanner::check_idle(const TopicPartition& partition, int idle_polls, Offset& next,
                                    Offset end) {
  next = std::clamp(source_->position(0), next, end);
  if (isolation_ == Isolation::kSettled) {
    // A remote source hides an outage. This query fails after default.api.timeout.ms.
    const bool is_due = (idle_polls + 1) % kIdlePollsPerQuery == 0;
    return is_due ? log_.admin().offsets(partition).status() : Status();
  }
  // Compaction can leave a gap at the end. A shared log's new leader may only seem to end early.
  if (source_->at_end(0) && !log_.is_shared()) {
    next = end;
  }
  return {};
}

}  // namespace weir::internal
