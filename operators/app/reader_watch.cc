#include "operators/app/reader_watch.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

namespace weir::internal {
namespace {

enum class ReaderKind { kTasks, kLanes };

std::vector<OrderStage> reader_stages(const OrderBoard& board, std::size_t writer,
                                      ReaderKind kind) {
  std::vector<OrderStage> stages;
  std::vector<std::size_t> readers = board.plan().parts[writer].readers;
  for (std::size_t i = 0; i < readers.size(); ++i) {
    OrderStage stage = board.stage(readers[i]);
    if (stage.is_lanes) {
      std::ranges::copy(board.plan().parts[readers[i]].readers, std::back_inserter(readers));
    }
    // Only the records that are in the topics count, not what a reader withholds or awaits.
    stage.releases = false;
    stage.holds = false;
    if (stage.is_lanes == (kind == ReaderKind::kLanes)) {
      stages.push_back(board.only_ordered(std::move(stage)));
    }
  }
  return stages;
}

}  // namespace

ReaderWatch::ReaderWatch(const OrderBoard& board, std::size_t writer)
    : tasks_(reader_stages(board, writer, ReaderKind::kTasks)),
      lanes_(reader_stages(board, writer, ReaderKind::kLanes)),
      has_absent_reader_(
          std::ranges::any_of(reader_stages(board, writer, ReaderKind::kTasks),
                              [](const OrderStage& stage) { return stage.partitions.empty(); })) {}

Result<bool> ReaderWatch::update(Admin& admin, OutputBacklog& backlog) {
  if (has_absent_reader_) {
    return false;
  }
  if (!lanes_.is_running()) {
    lanes_.begin(kStampMax);
    round_commits_ = backlog.commits();
  }
  WEIR_TRY_ASSIGN(FrontierCheck::Outcome lanes, lanes_.pass(admin));
  if (!lanes_.is_running()) {
    finished_commits_ = round_commits_;
  }
  tasks_.begin(kStampMax);
  WEIR_TRY_ASSIGN(FrontierCheck::Outcome tasks, tasks_.pass(admin));
  wait_ = lanes.wait.has_value() ? std::move(lanes.wait) : std::move(tasks.wait);
  return finished_commits_.has_value() && backlog.acknowledge(tasks.frontier, *finished_commits_);
}

}  // namespace weir::internal
