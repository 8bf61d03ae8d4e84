#pragma once

#include <weir/runtime/clock.h>

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace weir::log {

// A deadline at which a member of a consumer or share group is removed.
struct MemberTimer {
  enum class Kind {
    kSession,
    kRebalance,  // to revoke partitions; for a classic member, to send its next join or sync
  };
  std::string group = {};
  std::string member_id = {};
  Kind kind = Kind::kSession;
  friend auto operator<=>(const MemberTimer&, const MemberTimer&) = default;
};

// Threading: confined to its owner.
class MemberTimers {
 public:
  // Replaces an earlier deadline of the timer.
  void set(const MemberTimer& timer, MonotonicTime deadline) {
    cancel(timer);
    order_.emplace(deadline, timer);
    deadlines_.emplace(timer, deadline);
  }
  void cancel(const MemberTimer& timer) {
    if (const auto entry = deadlines_.extract(timer); !entry.empty()) {
      order_.erase({entry.mapped(), timer});
    }
  }
  void cancel_all(const std::string& group, const std::string& member_id) {
    cancel({group, member_id, MemberTimer::Kind::kSession});
    cancel({group, member_id, MemberTimer::Kind::kRebalance});
  }
  bool is_set(const MemberTimer& timer) const { return deadlines_.contains(timer); }
  std::optional<MonotonicTime> next_deadline() const {
    return order_.empty() ? std::nullopt : std::optional(order_.begin()->first);
  }
  // Removes and returns the earliest timer that is due.
  std::optional<MemberTimer> take_due(MonotonicTime now) {
    if (order_.empty() || order_.begin()->first > now) {
      return std::nullopt;
    }
    MemberTimer timer = order_.begin()->second;
    cancel(timer);
    return timer;
  }

 private:
  std::map<MemberTimer, MonotonicTime> deadlines_;
  std::set<std::pair<MonotonicTime, MemberTimer>> order_;
};

}  // namespace weir::log
