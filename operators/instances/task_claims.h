#pragma once

#include "operators/instances/group_view.h"
#include "operators/instances/report_book.h"
#include "operators/instances/task_placement.h"
#include "operators/instances/task_spec.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace weir::internal {

// Decides which tasks the stream threads of one instance may run (docs/adr/0062-task-placement.md).
//
// A thread claims a task in the instance's report. The task is granted once that report has been
// read back and no other member of the group claims one of its inputs. Of two rivals, the one with
// the later report therefore always sees the other. A claim ends when its thread has closed the
// task, or has left the group. Pure.
class TaskClaims {
 public:
  // What follows from the last decision for the rest of the instance.
  struct Outlook {
    GroupView view;               // with the claims of all instances
    std::set<TaskId> warm_ups;    // tasks that this instance gets when its state is current
    std::set<TaskId> granted;     // to any of its threads
    bool has_successors = false;  // instances that stay, and could take over its tasks
    bool has_unclaimed = false;   // a task is between two owners
  };

  explicit TaskClaims(std::size_t threads = 0) : threads_(threads) {}

  // Requires: no thread has a task.
  void set_tasks(std::vector<TaskSpec> tasks);
  std::uint32_t layout() const { return layout_; }
  // What the instance has of the tasks that it does not run. No report is due before the first call.
  void set_states(const std::map<TaskId, LocalState>& states);
  void set_leaving() { is_leaving_ = true; }

  // Another id ends the thread's claims; it is empty outside the group. Call set_view() after it.
  void set_member(std::size_t thread, const std::string& member_id);
  std::optional<std::size_t> thread_of(const std::string& member_id) const;
  // For the only instance of an application, which needs no claims.
  void grant(std::size_t thread, const std::set<TaskId>& tasks);
  // The tasks that the thread may run. They stay claimed until a keep() without them.
  std::set<TaskId> take(std::size_t thread);
  // Returns whether it has ended a claim.
  bool keep(std::size_t thread, const std::set<TaskId>& tasks);
  // Whether the thread has been granted all that the last decision gave it.
  bool is_served(std::size_t thread) const;
  // Whether a thread has a task with state.
  bool claims_state() const;

  void restart_reader(Offset from);
  void receive(InstanceReport report);
  void advance_reader(Offset to) { book_.advance(to); }
  // Whether decide() cannot continue with the view that it has.
  bool needs_view() const;
  // Requires: `view` was requested after the last receive() and restart_reader().
  void set_view(GroupView view);
  // Changes the claims. Returns nullopt while a member's report or a stable view is missing.
  std::optional<Outlook> decide();
  // The members for whose reports decide() waits.
  std::vector<std::string> silent_members() const;
  // The report to write, unless the last one still holds.
  std::optional<InstanceReport> next_report();
  // Whether the last of them has been received.
  bool is_read_back() const { return read_back_ == sequence_; }

 private:
  struct Thread {
    std::string member_id;
    std::set<TaskId> granted;
    std::set<TaskId> taken;
    // Claimed but not granted, with the sequence of the first report that says so.
    std::map<TaskId, std::uint64_t> pending;
    bool is_served = false;

    bool claims(const TaskId& id) const {
      return granted.contains(id) || taken.contains(id) || pending.contains(id);
    }
  };
  // The stream threads of all instances, in the order of their member ids.
  struct Census {
    std::vector<const GroupView::Member*> members;
    std::vector<std::vector<std::size_t>> claimants;  // by task
    PlacementInput input;
    bool has_other_layout = false;
  };

  bool is_own(const std::string& member_id) const { return thread_of(member_id).has_value(); }
  InstanceReport::Content content() const;
  Census take_census(const InstanceReport::Content& own) const;
  std::vector<PlacedTask> placements_of(const Census& census) const;
  void follow(Thread& thread, const Census& census, const std::vector<PlacedTask>& placements);
  Outlook outlook_of(const Census& census, const std::vector<PlacedTask>& placements) const;

  std::vector<TaskSpec> tasks_;
  std::uint32_t layout_ = 0;
  std::vector<Thread> threads_;
  std::optional<std::map<TaskId, LocalState>> states_;
  bool is_leaving_ = false;
  ReportBook book_;
  GroupView view_;
  std::optional<InstanceReport> written_;  // since the reader started
  std::uint64_t sequence_ = 0;             // of the last report
  std::uint64_t read_back_ = 0;
};

}  // namespace weir::internal
