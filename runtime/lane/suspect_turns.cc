#include "runtime/lane/suspect_turns.h"

#include <algorithm>
#include <utility>

namespace weir::internal {

void SuspectTurns::take(std::uint32_t worker, const ShardReport& report) {
  for (const WaitingSuspect& suspect : report.suspects) {
    waiting_.emplace_back(worker, suspect);
  }
  ended_turn_ = std::max(ended_turn_, report.ended_turn);
  quiet_ += report.quiet == hold_ ? 1U : 0U;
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

SuspectTurns::Order SuspectTurns::give_turn(MonotonicTime now) {
  const std::uint32_t worker = waiting_.front().first;
  waiting_.pop_front();
  is_running_ = true;
  turn_end_ = now + turn_max_;
  return {{.kind = ShardCommand::Kind::kRunSuspect, .seq = ++turn_}, worker};
}

bool SuspectTurns::await(MonotonicTime now, const Commit& commit) {
  commit_by_ = commit_by_.value_or(now + turn_max_);
  if (commit(named_) || now >= *commit_by_) {
    commit_by_.reset();
  }
  return !commit_by_.has_value();
}

bool SuspectTurns::name_next(MonotonicTime now, const Commit& commit) {
  named_ = waiting_.front().second;
  return std::exchange(named_turn_, turn_ + 1) == turn_ + 1 || await(now, commit);
}

bool SuspectTurns::withdraw(MonotonicTime now, const Commit& commit) {
  named_.reset();
  return std::exchange(named_turn_, 0) == 0 || await(now, commit);
}

std::optional<SuspectTurns::Order> SuspectTurns::next_when_free(MonotonicTime now,
                                                                const Commit& commit) {
  if (named_turn_ == ended_turn_ && !withdraw(now, commit)) {
    return std::nullopt;
  }
  if (waiting_.empty() || is_running_ || now < until_) {
    return std::nullopt;
  }
  stage_ = Stage::kClearing;
  since_ = now;
  until_ = now + alone_max_;
  quiet_ = 0;
  return Order{{.kind = ShardCommand::Kind::kHold, .seq = ++hold_}, {}};
}

std::optional<SuspectTurns::Order> SuspectTurns::next_when_alone(MonotonicTime now,
                                                                 const Commit& commit) {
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
  return Order{{.kind = ShardCommand::Kind::kGoOn}, {}};
}

std::optional<SuspectTurns::Order> SuspectTurns::next(MonotonicTime now, const Commit& commit) {
  if (commit_by_.has_value() && !await(now, commit)) {
    return std::nullopt;
  }
  is_running_ = is_running_ && now < turn_end_;
  switch (stage_) {
    case Stage::kFree:
      return next_when_free(now, commit);
    case Stage::kClearing:
      if ((quiet_ < workers_ && now < until_) || !name_next(now, commit)) {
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
