#include "operators/app/lanes_status.h"

namespace weir::internal {

LanesStatus::LanesStatus(const Plan& plan, const std::string& application_id) {
  for (const PlanNode& node : plan.nodes) {
    if (node.lanes != nullptr) {
      processors_.emplace(lanes_group(application_id, node), nullptr);
      dropped_.try_emplace(lanes_group(application_id, node), 0);
    }
  }
}

void LanesStatus::publish(const std::string& group, SessionProcessor& processor) {
  const MutexLock lock(mutex_);
  processors_[group] = &processor;
}

void LanesStatus::withdraw(const SessionProcessor* processor) {
  const MutexLock lock(mutex_);
  for (auto& [group, published] : processors_) {
    if (published == processor) {
      published = nullptr;
    }
  }
}

std::vector<SessionStatus> LanesStatus::status(const SessionQuery& query) const {
  std::vector<SessionStatus> all;
  const MutexLock lock(mutex_);
  for (const auto& [group, processor] : processors_) {
    SessionStatus& status = all.emplace_back();
    if (processor != nullptr) {
      status = processor->status(query);
    } else {
      status.group = group;
      status.report.is_closed = true;
    }
  }
  return all;
}

}  // namespace weir::internal
