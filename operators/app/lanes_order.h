#pragma once

#include "operators/app/app_core.h"
#include "operators/app/output_backlog.h"
#include "operators/app/reader_watch.h"
#include "operators/session/lane_stamps.h"

#include <cstddef>

namespace weir::internal {

// What OrderDriver is for a stream thread, for the lanes of a pipeline: it owns their stamps, and
// pauses partitions that are too far ahead of the tasks that sort the output.
//
// Threading: confined to the lanes' polling thread, except for stamps().
class LanesOrder {
 public:
  // Borrows `core`. Valid for one assignment of the application.
  LanesOrder(AppCore& core, std::size_t sub_topology);

  // Null if the lanes neither read a repartition topic nor write an ordered one.
  LaneStamps* stamps() { return is_needed_ ? &stamps_ : nullptr; }
  // Call before the lanes join their group. With auto.offset.reset=latest, the records that they
  // skip would count as unread until their first commit. Errors: Admin's.
  Status commit_start(std::int32_t families);
  // Call after each commit.
  void committed();
  // Call between polls. Errors: Admin's that are not retriable.
  Status step();

 private:
  LanesOrder(AppCore& core, std::size_t sub_topology, const LaneStamps::Options& options);

  AppCore& core_;
  const std::size_t sub_topology_;
  const LaneStamps::Mode mode_;
  const bool is_needed_;
  LaneStamps stamps_;
  OutputBacklog backlog_;
  ReaderWatch readers_;
  bool has_committed_ = false;   // since the last update
  MonotonicTime next_commit_{};  // by then, all counted output has been committed
  MonotonicTime next_update_{};
};

}  // namespace weir::internal
