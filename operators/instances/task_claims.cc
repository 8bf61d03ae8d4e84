#include "operators/instances/task_claims.h"

#include <weir/runtime/assert.h>

#include <algorithm>
#include <utility>

namespace weir::internal {
namespace {

PlacementInput::Instance placement_instance(const InstanceReport::Content& report,
                                            std::size_t tasks) {
  PlacementInput::Instance instance{.is_leaving = report.is_leaving,
                                    .states = std::vector(tasks, LocalState::kNone)};
  for (std::uint32_t task = 0; task < tasks; ++task) {
    if (report.current.contains(task)) {
      instance.states[task] = LocalState::kCurrent;
    } else if (report.stale.contains(task)) {
      instance.states[task] = LocalState::kStale;
    }
  }
  return instance;
}

}  // namespace

void TaskClaims::set_tasks(std::vector<TaskSpec> tasks) {
  tasks_ = std::move(tasks);
  layout_ = layout_of(tasks_);
  threads_.assign(threads_.size(), Thread());
  states_.reset();
}

void TaskClaims::set_states(const std::map<TaskId, LocalState>& states) {
  states_ = states;
}

void TaskClaims::set_member(std::size_t thread, const std::string& member_id) {
  if (threads_[thread].member_id != member_id) {
    threads_[thread] = Thread();
    threads_[thread].member_id = member_id;
  }
}

void TaskClaims::grant(std::size_t thread, const std::set<TaskId>& tasks) {
  for (Thread& other : threads_) {
    std::erase_if(other.granted, [&](const TaskId& id) { return tasks.contains(id); });
  }
  threads_[thread].granted = tasks;
  threads_[thread].is_served = !tasks.empty();
}

std::set<TaskId> TaskClaims::take(std::size_t thread) {
  Thread& taker = threads_[thread];
  taker.taken.insert(taker.granted.begin(), taker.granted.end());
  return taker.granted;
}

bool TaskClaims::keep(std::size_t thread, const std::set<TaskId>& tasks) {
  Thread& keeper = threads_[thread];
  WEIR_ASSERT(std::ranges::includes(keeper.taken, tasks));
  return !std::ranges::all_of(std::exchange(keeper.taken, tasks),
                              [&](const TaskId& id) { return keeper.claims(id); });
}

bool TaskClaims::is_served(std::size_t thread) const {
  return threads_[thread].is_served;
}

bool TaskClaims::claims_state() const {
  return std::ranges::any_of(tasks_, [this](const TaskSpec& task) {
    return task.has_state && std::ranges::any_of(threads_, [&](const Thread& thread) {
             return thread.claims(task.id);
           });
  });
}

std::optional<std::size_t> TaskClaims::thread_of(const std::string& member_id) const {
  const auto found = std::ranges::find(threads_, member_id, &Thread::member_id);
  return found == threads_.end()
             ? std::nullopt
             : std::optional(static_cast<std::size_t>(found - threads_.begin()));
}

// ---- the topic -------------------------------------------------------------------------------

void TaskClaims::restart_reader(Offset from) {
  book_.restart(from);
  view_ = {};
  written_.reset();
  read_back_ = sequence_;
  for (Thread& thread : threads_) {
    thread.pending.clear();
  }
}

void TaskClaims::receive(InstanceReport report) {
  const auto is_written = [this](const auto& claim) {
    return written_.has_value() && written_->content.claims.contains(claim.first);
  };
  if (std::ranges::any_of(report.content.claims, is_written)) {
    read_back_ = std::max(read_back_, report.sequence);
  }
  book_.add(std::move(report));
}

InstanceReport::Content TaskClaims::content() const {
  InstanceReport::Content own{.layout = layout_, .is_leaving = is_leaving_};
  for (const Thread& thread : threads_) {
    if (!thread.member_id.empty()) {
      std::set<TopicPartition>& inputs = own.claims[thread.member_id];
      for (const TaskSpec& task : tasks_) {
        if (thread.claims(task.id)) {
          inputs.insert(task.inputs.begin(), task.inputs.end());
        }
      }
    }
  }
  for (std::uint32_t i = 0; states_.has_value() && i < tasks_.size(); ++i) {
    const auto found = states_->find(tasks_[i].id);
    if (found != states_->end() && found->second != LocalState::kNone) {
      (found->second == LocalState::kCurrent ? own.current : own.stale).insert(i);
    }
  }
  return own;
}

std::optional<InstanceReport> TaskClaims::next_report() {
  InstanceReport::Content own = content();
  const auto awaits_report = [this](const Thread& thread) {
    return std::ranges::any_of(thread.pending,
                               [this](const auto& claim) { return claim.second > sequence_; });
  };
  const bool holds = written_.has_value() && written_->content == own &&
                     std::ranges::none_of(threads_, awaits_report) &&
                     (book_.reaches_all(written_->read_to) || book_.read_to() == written_->read_to);
  if (holds || own.claims.empty() || !states_.has_value()) {
    return std::nullopt;
  }
  written_ = InstanceReport{.sequence = ++sequence_,
                            .read_from = book_.read_from(),
                            .read_to = book_.read_to(),
                            .content = std::move(own)};
  return written_;
}

// ---- the group -------------------------------------------------------------------------------

bool TaskClaims::needs_view() const {
  return !view_.is_stable || book_.has_member_beyond(view_);
}

// A member that only a rebalance in progress omits can return with a new coordinator.
void TaskClaims::set_view(GroupView view) {
  view_ = std::move(view);
  std::ranges::sort(view_.members, {}, &GroupView::Member::member_id);
  if (view_.is_stable) {
    book_.retain(view_);
  }
}

std::vector<std::string> TaskClaims::silent_members() const {
  std::vector<std::string> silent;
  for (const GroupView::Member& member : view_.members) {
    if (member.makes_claims && !is_own(member.member_id) &&
        book_.find(member.member_id) == nullptr) {
      silent.push_back(member.producer_id);
    }
  }
  return silent;
}

TaskClaims::Census TaskClaims::take_census(const InstanceReport::Content& own) const {
  Census census;
  std::vector<const InstanceReport::Content*> reports;
  std::multimap<TopicPartition, std::size_t> claims;
  for (const GroupView::Member& member : view_.members) {
    if (!member.makes_claims) {
      continue;
    }
    const InstanceReport::Content& report =
        is_own(member.member_id) ? own : book_.find(member.member_id)->content;
    const auto instance =
        static_cast<std::size_t>(std::ranges::find(reports, &report) - reports.begin());
    if (instance == reports.size()) {
      reports.push_back(&report);
      census.input.instances.push_back(placement_instance(report, tasks_.size()));
      census.has_other_layout = census.has_other_layout || report.layout != layout_;
    }
    for (const TopicPartition& input : report.claims.at(member.member_id)) {
      claims.emplace(input, census.members.size());
    }
    census.members.push_back(&member);
    census.input.threads.push_back(instance);
  }
  for (const TaskSpec& task : tasks_) {
    std::set<std::size_t> claimants;
    for (const TopicPartition& input : task.inputs) {
      for (auto [claim, end] = claims.equal_range(input); claim != end; ++claim) {
        claimants.insert(claim->second);
      }
    }
    census.claimants.emplace_back(claimants.begin(), claimants.end());
    census.input.tasks.push_back(
        {.stage = task.id.sub_topology,
         .has_state = task.has_state,
         .holder = claimants.empty() ? std::nullopt : std::optional(*claimants.begin())});
  }
  return census;
}

// Members that make no claims run the tasks that the group gives them. Instances with other tasks
// would compute another placement, so they move none, and the group decides about the rest.
std::vector<PlacedTask> TaskClaims::placements_of(const Census& census) const {
  const bool follows_group = view_.has_member_without_claims();
  if (!follows_group && !census.has_other_layout) {
    return place_tasks(census.input);
  }
  std::vector<PlacedTask> placements;
  for (std::size_t i = 0; i < tasks_.size(); ++i) {
    std::optional<std::size_t> owner = follows_group ? std::nullopt : census.input.tasks[i].holder;
    const GroupView::Member* assigned = view_.owner(tasks_[i].lead);
    for (std::size_t m = 0; !owner && assigned != nullptr && m < census.members.size(); ++m) {
      owner = census.members[m]->member_id == assigned->member_id ? std::optional(m) : std::nullopt;
    }
    placements.push_back({.owner = owner, .target = owner});
  }
  return placements;
}

void TaskClaims::follow(Thread& thread, const Census& census,
                        const std::vector<PlacedTask>& placements) {
  const auto is_self = [&](std::optional<std::size_t> member) {
    return member.has_value() && census.members[*member]->member_id == thread.member_id;
  };
  thread.is_served = true;
  for (std::size_t i = 0; i < tasks_.size(); ++i) {
    const TaskId& id = tasks_[i].id;
    const bool is_mine = is_self(placements[i].owner);
    if (!std::ranges::all_of(census.claimants[i], is_self)) {
      thread.pending.erase(id);  // a rival that has no grant withdraws too
    } else if (!is_mine) {
      thread.pending.erase(id);
      thread.granted.erase(id);
    } else if (!thread.granted.contains(id) &&
               thread.pending.try_emplace(id, sequence_ + 1).first->second <= read_back_) {
      thread.pending.erase(id);
      thread.granted.insert(id);
    }
    thread.is_served = thread.is_served && is_mine == thread.granted.contains(id);
  }
}

TaskClaims::Outlook TaskClaims::outlook_of(const Census& census,
                                           const std::vector<PlacedTask>& placements) const {
  Outlook outlook;
  outlook.view = view_;
  outlook.view.claimants.emplace();
  const auto is_here = [&](std::optional<std::size_t> member) {
    return member.has_value() && is_own(census.members[*member]->member_id);
  };
  for (const Thread& thread : threads_) {
    outlook.granted.insert(thread.granted.begin(), thread.granted.end());
  }
  for (std::size_t i = 0; i < tasks_.size(); ++i) {
    if (const std::optional<std::size_t> holder = census.input.tasks[i].holder) {
      outlook.view.claimants->emplace(tasks_[i].lead, *census.members[*holder]);
    } else {
      outlook.has_unclaimed = true;
    }
    if (is_here(placements[i].target) && !outlook.granted.contains(tasks_[i].id)) {
      outlook.warm_ups.insert(tasks_[i].id);
    }
  }
  for (std::size_t m = 0; m < census.members.size(); ++m) {
    const bool stays = !census.input.instances[census.input.threads[m]].is_leaving;
    outlook.has_successors = outlook.has_successors || (stays && !is_here(m));
  }
  if (view_.has_member_without_claims() || census.has_other_layout) {
    outlook.has_successors = false;
  }
  return outlook;
}

std::optional<TaskClaims::Outlook> TaskClaims::decide() {
  if (needs_view() || !states_.has_value() || !silent_members().empty()) {
    return std::nullopt;
  }
  const Census census = take_census(content());
  const std::vector<PlacedTask> placements = placements_of(census);
  for (Thread& thread : threads_) {
    // A thread that is blocked does not notice that it was removed from the group.
    if (view_.member(thread.member_id) != nullptr) {
      follow(thread, census, placements);
    }
  }
  return outlook_of(census, placements);
}

}  // namespace weir::internal
