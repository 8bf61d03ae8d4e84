#include "operators/session/redrive_turns.h"

#include <algorithm>
#include <chrono>
#include <iterator>

namespace weir::internal {

bool RedriveTurns::may_run(const Record& record) const {
  const MutexLock lock(mutex_);
  const auto found = sessions_.find(record.session);
  if (found == sessions_.end()) {
    return true;
  }
  const Session& session = found->second;
  const auto turn = std::ranges::find_if(session.turns, [&](const Turn& one) {
    return one.member == record.member && one.first <= record.offset && record.offset <= one.last;
  });
  return turn == session.turns.end() ||
         (turn == session.turns.begin() && session.is_surveyed && session.earlier.empty());
}

void RedriveTurns::add(const Record& record) {
  const MutexLock lock(mutex_);
  if (record.member.value() >= 0 && !sessions_.contains(record.session)) {
    return;
  }
  std::vector<Turn>& turns = sessions_[record.session].turns;
  if (turns.empty() || turns.back().member != record.member) {
    turns.push_back({record.member, record.offset, record.offset});
  }
  turns.back().last = record.offset;
  is_active_ = true;
}

void RedriveTurns::add_earlier(const Record& record) {
  const MutexLock lock(mutex_);
  if (const auto found = sessions_.find(record.session);
      found != sessions_.end() && !found->second.is_surveyed) {
    found->second.earlier[record.member] = record.offset;
  }
}

void RedriveTurns::end_survey() {
  const MutexLock lock(mutex_);
  for (auto& [hash, session] : sessions_) {
    session.is_surveyed = true;
  }
}

void RedriveTurns::settle(const std::function<bool(const Record&)>& is_committed) {
  const MutexLock lock(mutex_);  // the callback only compares offsets
  for (auto at = sessions_.begin(); at != sessions_.end();) {
    Session& session = at->second;
    std::erase_if(session.earlier, [&](const auto& last) {
      return is_committed({at->first, last.first, last.second});
    });
    std::erase_if(session.turns, [&](const Turn& turn) {
      return is_committed({at->first, turn.member, turn.last});
    });
    const bool has_redriven = std::ranges::any_of(
        session.turns, [](const Turn& turn) { return turn.member.value() < 0; });
    at = has_redriven ? std::next(at) : sessions_.erase(at);
  }
  is_active_ = !sessions_.empty();
}

Outcome wait_for_turn() {
  Outcome outcome = Outcome::retry(
      Error(Errc::kLocked,
            "after a redrive, it waits until an earlier record of its session is committed"),
      std::chrono::milliseconds(20));
  outcome.is_counted = false;
  outcome.quarantine = Outcome::Quarantine::kDropped;  // no handler ran
  return outcome;
}

}  // namespace weir::internal
