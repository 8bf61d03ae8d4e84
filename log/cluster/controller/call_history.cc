#include "log/cluster/controller/call_history.h"

namespace weir::log::control {

bool CallHistory::admit(const Uuid& incarnation, const protocol::ControllerCall& call) {
  if (incarnation != incarnation_) {
    *this = {};
    incarnation_ = incarnation;
  }
  oldest_id_ = std::max(oldest_id_, call.oldest_id);
  answers_.erase(answers_.begin(), answers_.lower_bound(oldest_id_));
  return call.id >= oldest_id_ && call.id - oldest_id_ < kCallsPendingMax &&
         answers_.try_emplace(call.id).second;
}

void CallHistory::complete(const protocol::ControllerAnswer& answer) {
  const auto found = answers_.find(answer.id);
  if (answer.incarnation != incarnation_ || found == answers_.end()) {
    return;
  }
  if (answer.is_deferred) {
    answers_.erase(found);
  } else {
    found->second = answer;
  }
}

const protocol::ControllerAnswer* CallHistory::answer_to(std::int64_t id) const {
  const auto found = answers_.find(id);
  return found != answers_.end() && found->second ? &*found->second : nullptr;
}

}  // namespace weir::log::control
