#include "operators/app/task_membership.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

namespace weir::internal {
namespace {

constexpr Duration kGroupPollInterval = std::chrono::milliseconds(100);
constexpr Duration kSettlePollInterval = std::chrono::milliseconds(5);
constexpr Duration kWaitNoticeInterval = std::chrono::seconds(10);
constexpr const char* kRebalancingObstacle =
    "the group is rebalancing; a killed instance leaves it after session.timeout.ms";

}  // namespace

Status TaskMembership::open() {
  const std::string& id = core_.options().application_id;
  const std::string role = core_.peers().thread_role(thread_);
  const GroupOptions member = core_.member_options(role);
  WEIR_TRY_ASSIGN(group_, core_.peers().has_groups() ? core_.backend().make_group_member(id, member)
                                                     : core_.backend().make_group(id));
  role_ = role;
  // The members of a generation are then seen even while this thread is busy.
  group_->set_waker([&core = core_] {
    if (core.peers().has_rivals()) {
      core.board().change([](AssignmentBoard::State& state) { state.has_rebalanced = true; });
    }
  });
  return {};
}

void TaskMembership::set_candidates(std::vector<TaskSpec> candidates) {
  candidates_ = std::move(candidates);
  unsettle();
  is_served_ = true;
  was_settled_ = is_settled_ = candidates_.empty() || !core_.peers().has_groups();
}

void TaskMembership::unsettle() {
  core_.note_activity();
  is_settled_ = false;
  board_version_ = 0;
  next_check_ = core_.now();
  next_notice_ = next_check_ + kWaitNoticeInterval;
}

void TaskMembership::leave() {
  if (std::exchange(is_joined_, false)) {
    group_->leave().ignore("the session timeout removes the member");
    owned_.clear();
    set_member_id({});
  }
  leads_.clear();
  last_obstacle_.clear();
}

Status TaskMembership::join() {
  if (role_ != core_.peers().thread_role(thread_)) {
    WEIR_TRY(open());
  }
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
  WEIR_TRY(watch_generation());
  if (!is_settled_ && core_.now() >= next_check_) {
    WEIR_TRY(settle());
  }
  follow_claims();
  return {};
}

// A rebalance that changes none of a member's partitions may call no listener.
Status TaskMembership::watch_generation() {
  if (!core_.peers().has_rivals() || core_.now() < next_watch_) {
    return {};
  }
  if (core_.backend().is_shared()) {
    next_watch_ = core_.now() + kGroupPollInterval;
  }
  WEIR_TRY_ASSIGN(const bool keeps_tasks, keeps_tasks_as(group_->metadata()));
  if (!keeps_tasks) {
    lose_tasks();
  }
  return {};
}

Result<GroupView> TaskMembership::describe() {
  WEIR_TRY_ASSIGN(GroupView view, core_.peers().describe(core_.options().application_id));
  follows_group_ = view.has_member_without_claims();
  return view;
}

// A member that makes no claims starts whatever a new generation assigns to it, and may have left
// again by now.
Result<bool> TaskMembership::keeps_tasks_as(const GroupMetadata& member) {
  bool needs_leads = follows_group_;
  if (member.generation != generation_) {
    WEIR_TRY(describe().status());
    generation_ = member.generation;
    const std::uint64_t sightings = core_.peers().sightings_without_claims();
    needs_leads = std::exchange(sightings_, sightings) != sightings;
    unsettle();
    core_.board().change([](AssignmentBoard::State& state) { state.has_rebalanced = true; });
  }
  return owned_.empty() || (member.member_id == member_id_ &&
                            (!needs_leads || std::ranges::includes(led_tasks(), owned_)));
}

Status TaskMembership::check_member(const GroupMetadata& member) {
  WEIR_TRY_ASSIGN(const bool keeps_tasks,
                  core_.peers().has_rivals() ? keeps_tasks_as(member) : Result<bool>(true));
  if (keeps_tasks) {
    return {};
  }
  next_watch_ = {};
  return Error(Errc::kUnavailable, "a rebalance may have given the tasks to another member");
}

void TaskMembership::set_member_id(const std::string& member_id) {
  if (member_id == member_id_) {
    return;
  }
  if (!owned_.empty()) {
    lose_tasks();
  }
  member_id_ = member_id;
  core_.board().change([this](AssignmentBoard::State& state) {
    state.claims.set_member(thread_, member_id_);
    state.has_rebalanced = true;
  });
}

std::set<TaskId> TaskMembership::led_tasks() const {
  std::set<TaskId> tasks;
  for (const TaskSpec& spec : candidates_) {
    if (leads_.contains(spec.lead)) {
      tasks.insert(spec.id);
    }
  }
  return tasks;
}

// Tasks are given up at any time, and are taken only while the group is settled.
void TaskMembership::follow_claims() {
  AssignmentBoard& board = core_.board();
  const std::uint64_t version = board.version();
  if (std::exchange(board_version_, version) == version) {
    return;
  }
  const std::set<TaskId> led = led_tasks();
  const auto may_not_own = [&](const TaskId& id) {
    return (follows_group_ && !led.contains(id)) ||
           (!owned_.contains(id) && (!is_settled_ || deleted_.contains(id)));
  };
  std::set<TaskId> next = board.with([&](AssignmentBoard::State& state) {
    const bool has_rivals = core_.peers().has_rivals();
    if (!has_rivals) {
      std::set<TaskId> alone = led;
      std::erase_if(alone, may_not_own);
      state.claims.grant(thread_, alone);
    }
    is_served_ = !has_rivals || state.claims.is_served(thread_);
    return state.claims.take(thread_);
  });
  std::erase_if(next, may_not_own);
  if (is_settled_) {
    last_obstacle_ = is_served_ ? "" : "the instances have yet to agree on this thread's tasks";
  }
  std::set<TaskId> revoked;
  std::ranges::set_difference(owned_, next, std::inserter(revoked, revoked.end()));
  if (!revoked.empty()) {
    callbacks_.revoked(revoked);
  }
  owned_ = std::move(next);
  if (board.with(
          [this](AssignmentBoard::State& state) { return state.claims.keep(thread_, owned_); })) {
    board.change([](const AssignmentBoard::State&) {});
  }
}

void TaskMembership::lose_tasks() {
  callbacks_.lost();
  owned_.clear();
  unsettle();
  follow_claims();
}

Status TaskMembership::settle() {
  if (core_.backend().is_shared()) {
    next_check_ = core_.now() + kGroupPollInterval;
  }
  Peers& peers = core_.peers();
  const std::string self = group_->metadata().member_id;
  peers.set_member_id(thread_, self);
  WEIR_TRY_ASSIGN(const GroupView view, describe());
  // The first thread to join would otherwise start all tasks, only to hand them over.
  const bool is_formed = view.is_stable && view.member(self) != nullptr &&
                         (was_settled_ || peers.has_all_threads(view));
  if (is_formed) {
    set_member_id(self);
  }
  last_obstacle_ = is_formed ? obstacle(view) : kRebalancingObstacle;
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
  board_version_ = 0;
  return {};
}

// Why no task may start yet; empty if they may.
std::string TaskMembership::obstacle(const GroupView& view) {
  deleted_.clear();
  for (const TaskSpec& spec : candidates_) {
    const GroupView::Member* owner = view.owner(spec.lead);
    const bool is_mine = leads_.contains(spec.lead);
    if (owner == nullptr ? !is_gone(spec.lead) : is_mine != (owner->member_id == member_id_)) {
      return kRebalancingObstacle;
    }
    if (owner == nullptr) {
      deleted_.insert(spec.id);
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
  assigned_generation_ = group_->metadata().generation;
  unsettle();
}

// A static member that gives up partitions without a new generation is about to get a new member id.
bool TaskMembership::is_being_replaced() const {
  const GroupMetadata member = group_->metadata();
  return !member.instance_id.empty() && member.generation == assigned_generation_;
}

// Among members that make claims, a lead partition moves without its task.
void TaskMembership::revoke_tasks(std::span<const TopicPartition> leads) {
  if (is_being_replaced()) {
    callbacks_.revoked(owned_);
    owned_.clear();
    callbacks_.replaced();
  } else if (!describe().ok() || follows_group_ || !core_.peers().has_rivals()) {
    std::set<TaskId> tasks;
    for (const TaskSpec& spec : candidates_) {
      if (std::ranges::count(leads, spec.lead) > 0) {
        tasks.insert(spec.id);
      }
    }
    callbacks_.revoked(tasks);
    std::erase_if(owned_, [&](const TaskId& id) { return tasks.contains(id); });
  }
}

void TaskMembership::on_revoked(std::span<const TopicPartition> partitions) {
  if (is_joined_) {
    revoke_tasks(partitions);
  }
  for (const TopicPartition& partition : partitions) {
    leads_.erase(partition);
  }
  unsettle();
  if (is_joined_) {
    follow_claims();
  }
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
  lose_tasks();
}

std::vector<const TaskSpec*> TaskMembership::owned() const {
  std::vector<const TaskSpec*> specs;
  for (const TaskSpec& spec : candidates_) {
    if (!core_.peers().has_groups() || owned_.contains(spec.id)) {
      specs.push_back(&spec);
    }
  }
  return specs;
}

Duration TaskMembership::limit(Duration timeout) const {
  return is_joined_ ? std::min(timeout, is_complete() ? kGroupPollInterval : kSettlePollInterval)
                    : timeout;
}

}  // namespace weir::internal
