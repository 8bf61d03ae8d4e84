#include "operators/app/cut_lookahead.h"

#include <weir/runtime/logger.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace weir::internal {
namespace {

constexpr Duration kLookaheadWarningInterval = std::chrono::seconds(30);

}  // namespace

Status CutLookahead::step(std::span<Task* const> tasks, MonotonicTime now) {
  if (tasks.empty()) {
    clear();
    return {};
  }
  const auto is_wanted = [](const Scan& scan) { return scan.task->gate().wanted() == scan.cut; };
  const auto has_scan = [&](const Task* task) {
    return std::ranges::any_of(scans_, [&](const Scan& scan) {
      return scan.task == task && scan.keys != nullptr && is_wanted(scan);
    });
  };
  if (!std::ranges::all_of(tasks, has_scan)) {
    std::erase_if(scans_,
                  [&](const Scan& scan) { return scan.keys == nullptr || !is_wanted(scan); });
    for (Task* task : tasks) {
      WEIR_TRY(has_scan(task) ? Status() : begin(*task, now));
    }
    WEIR_TRY(assign());
  }
  WEIR_TRY(read());
  for (Scan& scan : scans_) {
    if (scan.is_done() && scan.keys != nullptr && is_wanted(scan)) {
      scan.keys->finish();
      scan.task->gate().provide(std::move(scan.keys));
    } else if (!scan.is_done() && is_wanted(scan) && now >= scan.next_warning) {
      scan.next_warning = now + kLookaheadWarningInterval;
      WEIR_WARN(
          "task {} waits for the last records that {} received before its topic grew; look for an "
          "open transaction or a missing leader offset={} cut={}",
          scan.task->id().to_string(), scan.task->inputs()[scan.cut.parent].to_string(),
          scan.next.value(), scan.cut.offset.value());
    }
  }
  return {};
}

void CutLookahead::clear() {
  scans_.clear();
  source_.reset();
}

Status CutLookahead::begin(Task& task, MonotonicTime now) {
  const CutGate::Cut cut = *task.gate().wanted();
  WEIR_TRY_ASSIGN(const PartitionOffsets log, log_.admin().offsets(task.inputs()[cut.parent]));
  const Offset from =
      std::min(cut.offset, std::max(task.fifos().position(cut.parent), log.log_start));
  // A log that has lost records may end below the cut.
  scans_.push_back({&task, cut, from, std::min(cut.offset, log.high_watermark),
                    std::make_unique<KeysBelowCut>(from), now + kLookaheadWarningInterval});
  return {};
}

Status CutLookahead::assign() {
  if (source_ == nullptr) {
    WEIR_TRY_ASSIGN(source_, log_.make_source(options_));
  }
  std::vector<TopicPartition> partitions;
  partitions.reserve(scans_.size());
  for (const Scan& scan : scans_) {
    partitions.push_back(scan.task->inputs()[scan.cut.parent]);
  }
  WEIR_TRY(source_->assign(std::move(partitions)));
  for (std::uint32_t i = 0; i < scans_.size(); ++i) {
    WEIR_TRY(source_->seek(i, scans_[i].next));
  }
  return {};
}

Status CutLookahead::read() {
  while (true) {
    for (std::uint32_t i = 0; i < scans_.size(); ++i) {
      if (scans_[i].is_done()) {
        source_->pause(i);
      }
    }
    WEIR_TRY_ASSIGN(const std::vector<RecordBlock> blocks, source_->poll(Duration::zero()));
    if (blocks.empty()) {
      return {};
    }
    for (const RecordBlock& block : blocks) {
      Scan& scan = scans_[block.assignment];
      if (scan.is_done()) {
        continue;
      }
      if (block.status.ok()) {
        scan.keys->add(block.records, scan.end);
        scan.next = block.next_offset;
      } else {
        // The child waits for the whole cut, and the task's own source meets the error.
        scan.keys = std::make_unique<KeysBelowCut>(scan.cut.offset);
        scan.next = scan.end;
      }
    }
  }
}

}  // namespace weir::internal
