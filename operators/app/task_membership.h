#pragma once

#include "operators/app/app_core.h"

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace weir::internal {

// Decides which tasks a stream thread owns: those that TaskClaims grants it, or in the only
// instance of an application, those whose lead partition the group assigns to it. On a backend
// without groups it owns all its candidates.
//
// Threading: confined to the thread.
class TaskMembership final : private GroupListener {
 public:
  // Called from poll().
  struct Callbacks {
    std::function<void(const std::set<TaskId>&)> revoked;  // commit and close these tasks
    std::function<void()> lost;                            // close all tasks without a commit
    std::function<void()> replaced;                        // it continues under a new member id
  };

  TaskMembership(AppCore& core, std::size_t thread, Callbacks callbacks)
      : core_(core), thread_(thread), callbacks_(std::move(callbacks)) {}
  ~TaskMembership() override { leave(); }
  TaskMembership(const TaskMembership&) = delete;
  TaskMembership& operator=(const TaskMembership&) = delete;

  Status open();
  // It can be another one after set_candidates() and poll().
  Group& group() { return *group_; }
  // The next poll() joins the group for these tasks. Requires: leave() after an earlier call.
  void set_candidates(std::vector<TaskSpec> candidates);
  // Calls no callback.
  void leave();
  // Errors: kInvalidConfig (also if another instance has this group.instance.id), the log's.
  Status poll();

  // Whether the owned tasks may be started.
  bool is_settled() const { return is_settled_; }
  // Whether it also owns all tasks that it is meant to.
  bool is_complete() const { return is_settled_ && is_served_; }
  // Why it is not complete, as of the last check; empty if it is, or outside the group.
  const std::string& last_obstacle() const { return last_obstacle_; }
  std::vector<const TaskSpec*> owned() const;
  // Whether offsets that are committed as `member` belong to its tasks. The group cannot tell,
  // because it does not know the claims. Errors: kUnavailable if they do not; the log's.
  Status check_member(const GroupMetadata& member);
  // Limits a wait, so that rebalances proceed.
  Duration limit(Duration timeout) const;

 private:
  void on_assigned(std::span<const TopicPartition> partitions) override;
  void on_revoked(std::span<const TopicPartition> partitions) override;
  void on_lost(std::span<const TopicPartition> partitions) override;
  Status join();
  Status watch_generation();
  Status settle();
  Result<GroupView> describe();
  Result<bool> keeps_tasks_as(const GroupMetadata& member);
  void set_member_id(const std::string& member_id);
  std::set<TaskId> led_tasks() const;
  void follow_claims();
  bool is_being_replaced() const;
  void revoke_tasks(std::span<const TopicPartition> leads);
  void lose_tasks();
  std::string obstacle(const GroupView& view);
  bool is_gone(const TopicPartition& partition) const;
  void unsettle();

  AppCore& core_;
  const std::size_t thread_;
  const Callbacks callbacks_;
  std::unique_ptr<Group> group_;
  std::string role_;  // of group_
  std::vector<TaskSpec> candidates_;
  std::set<TopicPartition> leads_;         // that the group has assigned to it
  std::int32_t assigned_generation_ = -1;  // of its last assignment
  std::set<TaskId> owned_;
  std::set<TaskId> deleted_;         // candidates whose lead topic is gone
  std::string member_id_;            // under which it owns them
  std::int32_t generation_ = -1;     // the last one whose members it has seen
  bool follows_group_ = false;       // one of those members makes no claims
  std::uint64_t sightings_ = 0;      // as in Peers, at that time
  std::uint64_t board_version_ = 0;  // that owned_ reflects; 0 if something else has changed
  bool is_served_ = true;
  std::string last_obstacle_;
  bool is_joined_ = false;
  bool is_settled_ = false;
  bool was_settled_ = false;  // since set_candidates()
  MonotonicTime next_watch_{};
  MonotonicTime next_check_{};
  MonotonicTime next_notice_{};
};

}  // namespace weir::internal
