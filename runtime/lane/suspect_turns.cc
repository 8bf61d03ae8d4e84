#include "runtime/lane/suspect_turns.h"

#include <algorithm>
#include <utility>

namespace weir::internal {

void SuspectTurns::take(const ShardReport& report) {
  for (const WaitingSuspect& suspect : report.suspects) {
    waiting_.push_back(suspect);
  }
  ended_turn_ = std::max(ended_turn_, report.ended_turn);
  is_quiet_ = is_quiet_ || report.quiet == hold_;
  is_running_ = is_running_ && report.ended_turn != turn_;
}

std::optional<MonotonicTime> SuspectTurns::next_due() const {
  if (commit_by_.has_value()) {
    return commit_by_;
  }
  if (stage_ == Stage::kFree && waiting_.empty()) {
    return std::nullopt;
  }
  return stage_ == Stage::kFree && is_running_ ? std::max(until_, turn_end_) : until_;
}

ShardCommand SuspectTurns::give_turn(MonotonicTime now) {
  waiting_.pop_front();
  is_running_ = true;
  turn_end_ = now + turn_max_;
  return {.kind = ShardCommand::Kind::kRunSuspect, .seq = ++turn_};
}

bool SuspectTurns::await(MonotonicTime now, const Commit& commit) {
  commit_by_ = commit_by_.value_or(now + turn_max_);
  if (commit(named_) || now >= *commit_by_) {
    commit_by_.reset();
  }
  return !commit_by_.has_value();
}

bool SuspectTurns::name_next(MonotonicTime now, const Commit& commit) {
  named_ = waiting_.front();
  return std::exchange(named_turn_, turn_ + 1) == turn_ + 1 || await(now, commit);
}

bool SuspectTurns::withdraw(MonotonicTime now, const Commit& commit) {
  named_.reset();
  return std::exchange(named_turn_, 0) == 0 || await(now, commit);
}

std::optional<ShardCommand> SuspectTurns::next_when_free(MonotonicTime now, const Commit& commit) {
  if (named_turn_ == ended_turn_ && !withdraw(now, commit)) {
    return std::nullopt;
  }
  if (waiting_.empty() || is_running_ || now < until_) {
    return std::nullopt;
  }
  stage_ = Stage::kClearing;
  since_ = now;
  until_ = now + alone_max_;
  is_quiet_ = false;
  return ShardCommand{.kind = ShardCommand::Kind::kHold, .seq = ++hold_};
}

std::optional<ShardCommand> SuspectTurns::next_when_alone(MonotonicTime now, const Commit& commit) {
  const bool is_late = now >= until_;
  if (!is_late && is_running_) {
    return std::nullopt;
  }
  if (!is_late && !waiting_.empty()) {
    return name_next(now, commit) ? std::optional(give_turn(now)) : std::nullopt;
  }
  if ((!is_running_ || named_turn_ != turn_) && !withdraw(now, commit)) {
    return std::nullopt;
  }
  stage_ = Stage::kFree;
  until_ = now + (now - since_);
  return ShardCommand{.kind = ShardCommand::Kind::kGoOn};
}

std::optional<ShardCommand> SuspectTurns::next(MonotonicTime now, const Commit& commit) {
  if (commit_by_.has_value() && !await(now, commit)) {
    return std::nullopt;
  }
  is_running_ = is_running_ && now < turn_end_;
  switch (stage_) {
    case Stage::kFree:
      return next_when_free(now, commit);
    case Stage::kClearing:
      if ((!is_quiet_ && now < until_) || !name_next(now, commit)) {
        return std::nullopt;
      }
      stage_ = Stage::kAlone;
      until_ = now + alone_max_;
      return give_turn(now);
    case Stage::kAlone:
      return next_when_alone(now, commit);
  }
  return std::nullopt;
}

}  // namespace weir::internal
