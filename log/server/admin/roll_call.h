#pragma once

#include "log/server/admin/server_session.h"

#include <weir/log/cluster_admin.h>

#include <map>

namespace weir::log::admin {

// Whether the nodes that a controller lists as active really are. It lists a dead process until its
// session expires, even if another process has taken its place.
//
// Threading: immutable. Bounds: asks kThreadsMax nodes at a time.
class RollCall {
 public:
  static constexpr std::size_t kThreadsMax = 32;

  // Asks each node that is not fenced, for at most `timeout` in all.
  RollCall(const ClusterState& cluster, const ClientSecurity& security, Duration timeout);

  // Marks the active nodes of a later state that were not confirmed.
  void add_to(ClusterState& cluster) const;

 private:
  enum class Answer { kNotAsked, kNone, kNoController, kStorageError, kConfirmed };

  static Answer ask(const NodeState& node, const ClientSecurity& security,
                    const Deadline& deadline);

  std::map<std::int32_t, Answer> answers_;
};

}  // namespace weir::log::admin
