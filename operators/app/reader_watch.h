#pragma once

#include "operators/app/frontier_check.h"
#include "operators/app/order_board.h"
#include "operators/app/output_backlog.h"

#include <cstddef>
#include <cstdint>

namespace weir::internal {

// Tells the OutputBacklog of a sub-topology how far its readers have committed. Lanes hold
// nothing in memory, so the tasks that follow them count as readers too.
//
// Threading: confined to one thread.
class ReaderWatch {
 public:
  ReaderWatch(const OrderBoard& board, std::size_t writer);

  // Returns whether the backlog has shrunk. Errors: Admin's.
  Result<bool> update(Admin& admin, OutputBacklog& backlog);
  // The partition of the slowest reader, as of the last update.
  const std::optional<TaskWait>& wait() const { return wait_; }

 private:
  FrontierCheck tasks_;
  FrontierCheck lanes_;
  bool has_absent_reader_;  // it has no tasks until a missing input topic is created
  // Of the writer: when the lanes' round began, and those that the lanes have finished.
  std::uint64_t round_commits_ = 0;
  std::optional<std::uint64_t> finished_commits_;
  std::optional<TaskWait> wait_;
};

}  // namespace weir::internal
