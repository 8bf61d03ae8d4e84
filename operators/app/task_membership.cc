#include "operators/app/task_membership.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <chrono>

namespace weir::internal {
namespace {

constexpr Duration kGroupPollInterval = std::chrono::milliseconds(100);
constexpr Duration kSettlePollInterval = std::chrono::milliseconds(5);
constexpr Duration kWaitNoticeInterval = std::chrono::seconds(10);

}  // namespace

Status TaskMembership::open() {
  const std::string& id = core_.options().application_id;
  const GroupOptions member = core_.member_options(Peers::thread_role(thread_));
  WEIR_TRY_ASSIGN(group_, core_.peers().has_groups() ? core_.backend().make_group_member(id, member)
                                                     : core_.backend().make_group(id));
  return {};
}

void TaskMembership::set_candidates(std::vector<TaskSpec> candidates) {
  candidates_ = std::move(candidates);
  unsettle();
  was_settled_ = is_settled_ = candidates_.empty() || !core_.peers().has_groups();
}

void TaskMembership::unsettle() {
  core_.note_activity();
  is_settled_ = false;
  next_check_ = core_.now();
  next_notice_ = next_check_ + kWaitNoticeInterval;
}

void TaskMembership::leave() {
  if (std::exchange(is_joined_, false)) {
    group_->leave().ignore("the session timeout removes the member");
  }
  leads_.clear();
  last_obstacle_.clear();
}

Status TaskMembership::join() {
  std::set<std::string> topics;
  for (const TaskSpec& spec : candidates_) {
    topics.insert(spec.lead.topic);
  }
  WEIR_TRY(group_->join({topics.begin(), topics.end()}, {}, *this));
  is_joined_ = true;
  return {};
}

Status TaskMembership::poll() {
  if (candidates_.empty() || !core_.peers().has_groups()) {
    return {};
  }
  if (!is_joined_) {
    WEIR_TRY(join());
  }
  if (Status polled = group_->poll(); !polled.ok()) {
    // Unlike a fenced commit, this is final.
    return polled.error().code() == Errc::kFenced
               ? Error(Errc::kInvalidConfig, polled.error().message())
               : polled.error();
  }
  return is_settled_ || core_.now() < next_check_ ? Status() : settle();
}

Status TaskMembership::settle() {
  if (core_.backend().is_shared()) {
    next_check_ = core_.now() + kGroupPollInterval;
  }
  Peers& peers = core_.peers();
  peers.set_member_id(thread_, group_->metadata().member_id);
  WEIR_TRY_ASSIGN(const GroupView view, peers.describe(core_.options().application_id));
  last_obstacle_ = obstacle(view);
  if (!last_obstacle_.empty()) {
    if (core_.now() >= next_notice_) {
      next_notice_ = core_.now() + kWaitNoticeInterval;
      WEIR_WARN("waiting for tasks application={} thread={} reason=\"{}\"",
                core_.options().application_id, thread_, last_obstacle_);
    }
    return {};
  }
  WEIR_TRY(peers.fence_departed(view));
  was_settled_ = is_settled_ = true;
  return {};
}

// Why no task may start yet; empty if they may.
std::string TaskMembership::obstacle(const GroupView& view) const {
  const char* const rebalancing =
      "the group is rebalancing; a killed instance leaves it after session.timeout.ms";
  // The first thread to join would otherwise start all tasks, only to hand them over.
  if (!view.is_stable || (!was_settled_ && !core_.peers().has_all_threads(view))) {
    return rebalancing;
  }
  const std::string self = group_->metadata().member_id;
  for (const TaskSpec& spec : candidates_) {
    const GroupView::Member* owner = view.owner(spec.lead);
    const bool is_mine = leads_.contains(spec.lead);
    if (owner == nullptr ? !is_gone(spec.lead) : is_mine != (owner->member_id == self)) {
      return rebalancing;
    }
    // An instance that sees other inputs or partition counts may have chosen another lead topic.
    // Each member asks after it got its partitions, so the later of two always sees the other.
    for (const TopicPartition& input : spec.inputs) {
      const TopicPartition substitute{tasks_topic_name(core_.options().application_id, input.topic),
                                      input.partition};
      const GroupView::Member* other = view.owner(input);
      if (other != nullptr && !other->instance.is_local &&
          (is_mine || other->producer_id.empty())) {
        return fmt::format("{} is assigned to {}, which runs another program; stop it",
                           input.to_string(), other->instance.id);
      }
      other = view.owner(substitute);
      if (other != nullptr && substitute != spec.lead) {
        return fmt::format("{} is assigned to {}, which divides topic {} differently; stop it",
                           substitute.to_string(), other->instance.id, input.topic);
      }
    }
  }
  return {};
}

// Whether the topic was deleted or recreated after the candidates were planned.
bool TaskMembership::is_gone(const TopicPartition& partition) const {
  const Result<TopicDescription> found = core_.backend().admin().describe_topic(partition.topic);
  if (found.ok() ? core_.is_current(partition.topic, found->id)
                 : found.error().code() != Errc::kUnknownTopic) {
    return false;
  }
  core_.is_input(partition.topic) ? core_.topic_gone(partition.topic) : core_.request_rebalance();
  return true;
}

void TaskMembership::on_assigned(std::span<const TopicPartition> partitions) {
  for (const TopicPartition& partition : partitions) {
    if (!is_gone(partition)) {
      leads_.insert(partition);
    }
  }
  unsettle();
}

void TaskMembership::on_revoked(std::span<const TopicPartition> partitions) {
  std::set<TaskId> tasks;
  for (const TaskSpec& spec : candidates_) {
    if (std::ranges::count(partitions, spec.lead) > 0) {
      tasks.insert(spec.id);
      leads_.erase(spec.lead);
    }
  }
  if (is_joined_) {
    callbacks_.revoked(tasks);
  }
  unsettle();
}

void TaskMembership::on_lost(std::span<const TopicPartition> partitions) {
  // A task outlives its deleted lead topic, so that its stores and other inputs remain in use. This
  // needs topic ids: they keep other members from starting the task on a recreated topic.
  const auto is_deleted = [this](const TopicPartition& partition) { return is_gone(partition); };
  if (!is_joined_ ||
      (!core_.backend().is_shared() && std::ranges::all_of(partitions, is_deleted))) {
    return;
  }
  for (const TopicPartition& partition : partitions) {
    leads_.erase(partition);
  }
  callbacks_.lost();
  unsettle();
}

std::vector<const TaskSpec*> TaskMembership::owned() const {
  std::vector<const TaskSpec*> specs;
  for (const TaskSpec& spec : candidates_) {
    if (!core_.peers().has_groups() || leads_.contains(spec.lead)) {
      specs.push_back(&spec);
    }
  }
  return specs;
}

Duration TaskMembership::limit(Duration timeout) const {
  return is_joined_ ? std::min(timeout, is_settled_ ? kGroupPollInterval : kSettlePollInterval)
                    : timeout;
}

}  // namespace weir::internal
