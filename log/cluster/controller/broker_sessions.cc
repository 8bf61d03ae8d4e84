#include "log/cluster/controller/broker_sessions.h"

namespace weir::log::control {

void BrokerSessions::advance(MonotonicTime now) {
  const Duration paused = now - now_ - timeout_ / 4;
  if (paused > Duration::zero()) {
    for (auto& [node, session] : sessions_) {
      session.last_contact += paused;
    }
  }
  now_ = std::max(now_, now);
}

void BrokerSessions::assume(NodeId node, MonotonicTime last_contact) {
  sessions_[node] = {.last_contact = std::clamp(last_contact, now_ - timeout_ * 3 / 4, now_),
                     .is_assumed = true};
}

BrokerSessions::Session& BrokerSessions::touch(NodeId node) {
  Session& session = sessions_[node];
  session.last_contact = now_;
  session.is_assumed = false;
  return session;
}

const BrokerSessions::Session* BrokerSessions::live(NodeId node) const {
  const auto found = sessions_.find(node);
  const bool is_live = found != sessions_.end() && now_ - found->second.last_contact < timeout_;
  return is_live ? &found->second : nullptr;
}

bool BrokerSessions::is_outdated(NodeId node, std::int64_t sequence) const {
  const auto found = sessions_.find(node);
  return found != sessions_.end() && sequence <= found->second.sequence;
}

}  // namespace weir::log::control
