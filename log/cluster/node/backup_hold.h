#pragma once

#include "log/backup/backup_pinned_cut.h"

#include <chrono>
#include <functional>
#include <memory>

namespace weir::log {

class ClusterNode;

// A node's part in the cut of a cluster. Between hold() and confirm(), none of its leaders advances
// a high watermark, so the offsets that it reports are the committed ones at every instant between
// the two. Appends and replication go on; only acknowledgements wait.
//
// Threading: thread-safe. A callback runs once on a queue of the node, unless the node stops.
// Bounds:    one hold at a time, for at most kDurationMax.
class BackupHold : public std::enable_shared_from_this<BackupHold> {
 public:
  using Cut = std::shared_ptr<backup::PinnedCut>;  // shared with the tasks, which fill it
  using Done = std::function<void(Status)>;
  static constexpr std::chrono::seconds kDurationMax{1};

  // Requires: owned by a shared_ptr, because its tasks may outlive the server.
  explicit BackupHold(ClusterNode& node) : node_(node) {}

  // Adds the partitions that this node leads to `cut`.
  // Errors: kUnavailable (another hold is in effect).
  void hold(const Cut& cut, Done done);
  // Ends the hold, and adds the state of the metadata log. Errors: kUnavailable if it has expired.
  void confirm(const Cut& cut, Done done);

 private:
  Status begin(const Cut& cut);
  // Whether `cut` was the holder.
  bool end(const Cut& cut);
  void describe_metadata(backup::PinnedCut& cut) const;

  ClusterNode& node_;
  Cut holder_;  // confined to NodeContext::replication
};

}  // namespace weir::log
