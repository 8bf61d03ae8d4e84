#pragma once

#include "log/cluster/controller/controller_types.h"
#include "log/format/protocol/controller_messages.h"

#include <map>
#include <optional>

namespace weir::log::control {

// The calls of one node that this controller has executed. A duplicated or delayed call gets the
// same answer or none, so it cannot undo a later change.
//
// Threading: confined to its owner.
// Bounds:    kCallsPendingMax answers.
class CallHistory {
 public:
  // Whether to execute the call. Requires: `incarnation` is the registered one.
  bool admit(const Uuid& incarnation, const protocol::ControllerCall& call);
  // The answer to an admitted call is final, or deferred so that the call is admitted again.
  void complete(const protocol::ControllerAnswer& answer);
  // Null if the answer is not final yet, or no longer needed.
  const protocol::ControllerAnswer* answer_to(std::int64_t id) const;

 private:
  Uuid incarnation_;
  std::int64_t oldest_id_ = 0;
  std::map<std::int64_t, std::optional<protocol::ControllerAnswer>> answers_;
};

}  // namespace weir::log::control
