#pragma once

#include "log/coordinator/group/group_shard.h"

#include <atomic>
#include <chrono>
#include <functional>
#include <map>
#include <string>

namespace weir::log {

// The groups that are open in the process that holds a directory. Their members send no heartbeats:
// they stay alive as long as they poll within max.poll.interval.ms.
//
// Threading: confined to the queue of the shards, except await_attached().
class InProcessMembers final : public LocalMembers {
 public:
  using Id = std::uint64_t;
  explicit InProcessMembers(const Clock& clock) : clock_(clock), opened_at_(clock.now()) {}

  Id add(const std::string& group, Duration max_poll_interval, std::function<void()> wake);
  void remove(Id id);
  // Counts as a poll. An empty member id means that it has not joined.
  void set_identity(Id id, const GroupIdentity& who);
  const GroupIdentity& identity(Id id) const { return members_.at(id).who; }
  void note_poll(Id id);
  // Forgets the groups that were closed before `time`.
  void forget_closed(Timestamp time);
  // After a takeover, before the server starts. A member that lives loads its group in this time.
  void await_attached() { awaits_until_ = clock_.monotonic() + std::chrono::seconds(3); }

  void keep_alive(GroupManager& groups, GroupTime now, GroupEffects& out) override;
  void on_change(const std::string& group) override;
  std::optional<Timestamp> closed_at(const std::string& group) const override;
  bool awaits_attached() const override { return clock_.monotonic() < awaits_until_.load(); }

 private:
  struct Member {
    GroupIdentity who = {};
    MonotonicTime polled_at = {};
    Duration max_poll_interval = {};
    std::function<void()> wake = {};
    bool is_overdue = false;
  };

  const Clock& clock_;
  const Timestamp opened_at_;
  std::map<Id, Member> members_;
  std::map<std::string, Timestamp> closed_at_;
  Id last_id_ = 0;
  std::atomic<MonotonicTime> awaits_until_ = MonotonicTime::min();
};

}  // namespace weir::log
