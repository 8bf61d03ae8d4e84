#include "operators/app/end_of_input.h"

#include "operators/plan/time_plan.h"

#include <algorithm>
#include <utility>

namespace weir::internal {

class EndOfInput::Watch final : public DrainWatch {
 public:
  Watch(EndOfInput& rounds, const Plan& plan, std::size_t threads, Callbacks callbacks,
        std::unique_ptr<DrainWatch> first, bool closes_all)
      : rounds_(rounds),
        last_stage_(last_time_stage(plan)),
        threads_(threads),
        callbacks_(std::move(callbacks)),
        closes_all_(closes_all),
        draining_(std::move(first)) {}
  ~Watch() override {
    if (!is_done_) {
      rounds_.release();
    }
  }
  Watch(const Watch&) = delete;
  Watch& operator=(const Watch&) = delete;

  Result<bool> done() override {
    WEIR_TRY(callbacks_.error());
    const MutexLock lock(mutex_);
    if (is_done_) {
      return true;
    }
    if (draining_ == nullptr) {
      const Progress progress = rounds_.try_end_round(threads_, callbacks_.tasks());
      if (progress == Progress::kLacksTasks) {
        WEIR_TRY(callbacks_.check_alone());
      }
      if (progress != Progress::kEnded) {
        return false;
      }
      WEIR_TRY_ASSIGN(draining_, callbacks_.drain());
    }
    WEIR_TRY_ASSIGN(const bool is_drained, draining_->done());
    if (!is_drained) {
      return false;
    }
    if (next_stage_ <= last_stage_) {
      WEIR_TRY(callbacks_.prepare());
      draining_.reset();
      rounds_.begin_round(announces_ ? kAnnouncement : next_stage_++);
      announces_ = closes_all_ && !announces_;
      return false;
    }
    is_done_ = true;
    rounds_.release();
    return true;
  }

 private:
  EndOfInput& rounds_;
  std::uint32_t last_stage_;
  std::size_t threads_;
  Callbacks callbacks_;
  bool closes_all_;
  Mutex mutex_;
  std::unique_ptr<DrainWatch> draining_ WEIR_GUARDED_BY(mutex_);  // null during a round
  bool announces_ WEIR_GUARDED_BY(mutex_) = true;
  std::uint32_t next_stage_ WEIR_GUARDED_BY(mutex_) = 0;
  bool is_done_ WEIR_GUARDED_BY(mutex_) = false;
};

Result<std::unique_ptr<DrainWatch>> EndOfInput::watch(const Plan& plan, std::size_t threads,
                                                      Callbacks callbacks, Timestamp until) {
  WEIR_TRY_ASSIGN(std::unique_ptr<DrainWatch> first, callbacks.drain());
  const MutexLock lock(mutex_);
  if (std::exchange(is_watched_, true)) {
    return Error(Errc::kInvalidArgument,
                 "finish_input() is already in progress; wait for its watch or destroy it");
  }
  until_ = until;
  return std::unique_ptr<DrainWatch>(std::make_unique<Watch>(
      *this, plan, threads, std::move(callbacks), std::move(first), until == kNoTimestamp));
}

Timestamp EndOfInput::until() const {
  const MutexLock lock(mutex_);
  return until_;
}

void EndOfInput::set_waker(std::size_t thread, std::function<void()> wake) {
  const MutexLock lock(mutex_);
  wakers_[thread] = std::move(wake);
}

void EndOfInput::wake_threads() const {
  for (const auto& [thread, wake] : wakers_) {
    if (wake) {
      wake();
    }
  }
}

std::shared_ptr<const void> EndOfInput::begin_drain() {
  const MutexLock lock(mutex_);
  std::shared_ptr<const void> drain = drain_.lock();
  if (drain == nullptr) {
    drain_ = drain = std::make_shared<char>();
  }
  wake_threads();
  return drain;
}

bool EndOfInput::is_draining() const {
  const MutexLock lock(mutex_);
  return !drain_.expired();
}

bool EndOfInput::is_closing() const {
  const MutexLock lock(mutex_);
  return stage_.has_value();
}

std::optional<EndOfInput::Round> EndOfInput::pending(std::size_t thread, std::uint64_t generation,
                                                     const std::set<TaskId>& tasks) const {
  const MutexLock lock(mutex_);
  if (!stage_.has_value()) {
    return std::nullopt;
  }
  const Round round{number_, *stage_, generation, until_};
  const auto found = completed_.find(thread);
  const bool is_complete =
      found != completed_.end() && found->second == round && std::ranges::includes(closed_, tasks);
  return is_complete ? std::nullopt : std::optional(round);
}

void EndOfInput::complete(std::size_t thread, const Round& round, const std::set<TaskId>& tasks) {
  const MutexLock lock(mutex_);
  if (round.number == number_) {
    completed_[thread] = round;
    closed_.insert(tasks.begin(), tasks.end());
  }
}

void EndOfInput::begin_round(std::uint32_t stage) {
  const MutexLock lock(mutex_);
  ++number_;
  stage_ = stage;
  completed_.clear();
  closed_.clear();
  wake_threads();
}

// Tasks move between threads from one generation to the next, so all must report the same one.
// The tasks of an instance that has just left may not have reached any thread yet.
EndOfInput::Progress EndOfInput::try_end_round(std::size_t threads, std::size_t tasks) {
  const MutexLock lock(mutex_);
  const auto differ = [](const auto& a, const auto& b) { return a.second != b.second; };
  if (completed_.size() == threads &&
      std::ranges::adjacent_find(completed_, differ) == completed_.end()) {
    if (stage_.has_value() && closed_.size() < tasks) {
      return Progress::kLacksTasks;
    }
    stage_.reset();
  }
  return stage_.has_value() ? Progress::kRunning : Progress::kEnded;
}

void EndOfInput::release() {
  const MutexLock lock(mutex_);
  is_watched_ = false;
  until_ = kNoTimestamp;
  stage_.reset();
}

}  // namespace weir::internal
