#include "runtime/lane/suspect_turns.h"

#include <algorithm>

namespace weir::internal {

void SuspectTurns::take(std::uint32_t worker, const ShardReport& report) {
  waiting_.insert(waiting_.end(), report.suspects, worker);
  quiet_ += report.quiet == hold_ ? 1U : 0U;
  is_running_ = is_running_ && report.ended_turn != turn_;
}

std::optional<MonotonicTime> SuspectTurns::next_due() const {
  if (stage_ == Stage::kFree && waiting_.empty()) {
    return std::nullopt;
  }
  return stage_ == Stage::kFree && is_running_ ? std::max(until_, turn_end_) : until_;
}

SuspectTurns::Order SuspectTurns::give_turn(MonotonicTime now) {
  const std::uint32_t worker = waiting_.front();
  waiting_.pop_front();
  is_running_ = true;
  turn_end_ = now + turn_max_;
  return {{.kind = ShardCommand::Kind::kRunSuspect, .seq = ++turn_}, worker};
}

std::optional<SuspectTurns::Order> SuspectTurns::next(MonotonicTime now) {
  const bool is_late = now >= until_;
  is_running_ = is_running_ && now < turn_end_;
  switch (stage_) {
    case Stage::kFree:
      if (waiting_.empty() || is_running_ || !is_late) {
        return std::nullopt;
      }
      stage_ = Stage::kClearing;
      since_ = now;
      until_ = now + alone_max_;
      quiet_ = 0;
      return Order{{.kind = ShardCommand::Kind::kHold, .seq = ++hold_}, {}};
    case Stage::kClearing:
      if (quiet_ < workers_ && !is_late) {
        return std::nullopt;
      }
      stage_ = Stage::kAlone;
      until_ = now + alone_max_;
      return give_turn(now);
    case Stage::kAlone:
      if (!is_late && is_running_) {
        return std::nullopt;
      }
      if (!is_late && !waiting_.empty()) {
        return give_turn(now);
      }
      stage_ = Stage::kFree;
      until_ = now + (now - since_);
      return Order{{.kind = ShardCommand::Kind::kGoOn}, {}};
  }
  return std::nullopt;
}

}  // namespace weir::internal
