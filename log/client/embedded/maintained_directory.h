#pragma once

#include "log/directory/log_directory.h"

#include <weir/log/embedded_log.h>
#include <weir/runtime/thread_annotations.h>

#include <functional>
#include <memory>
#include <optional>

namespace weir::log {

// Keeps the background work of a log within its life: what an executor runs holds it, enters it
// first, and stop() waits for whoever is inside.
// Threading: thread-safe.
class Background {
 public:
  // False once stopped; else leave() must follow.
  bool enter() {
    const MutexLock lock(mutex_);
    inside_ += stopped_ ? 0 : 1;
    return !stopped_;
  }
  void leave() {
    const MutexLock lock(mutex_);
    --inside_;
    left_.notify_all();
  }
  void stop() {
    const MutexLock lock(mutex_);
    stopped_ = true;
    while (inside_ > 0) {
      left_.wait(mutex_);
    }
  }

 private:
  Mutex mutex_;
  CondVar left_;
  bool stopped_ WEIR_GUARDED_BY(mutex_) = false;
  int inside_ WEIR_GUARDED_BY(mutex_) = 0;
};

// An open LogDirectory with its periodic work: checkpoints, scrubbing, cleaning and, unless it is a
// cluster node, the timers of its coordinators.
// Threading: thread-safe.
class MaintainedDirectory {
 public:
  // Errors: as LogDirectory::open().
  static Result<std::unique_ptr<MaintainedDirectory>> open(
      const std::string& path, EmbeddedLogOptions given,
      const std::optional<Membership>& membership = std::nullopt);
  ~MaintainedDirectory();

  LogDirectory& directory() { return *directory_; }
  // `files` and `clock` are not null.
  const EmbeddedLogOptions& options() const { return options_; }
  const RecoveryResult& recovery() const { return recovery_; }
  Result<std::size_t> expire_offsets() const;
  Status close();

 private:
  explicit MaintainedDirectory(const EmbeddedLogOptions& given) : options_(given) {}
  void start(bool has_coordinators);
  // Runs `work` on the executor after `wait`, unless the directory is closed by then.
  Executor::TimerId run_after(Duration wait, std::function<void()> work) WEIR_REQUIRES(mutex_);
  void schedule_checkpoint();
  void checkpoint_soon();
  void checkpoint();
  void schedule_scrub(Duration wait);
  void schedule_transactions();
  void schedule_cleaner(Duration wait);
  void schedule_groups(Duration wait);
  void schedule_expiry();
  void stop_background();

  const EmbeddedLogOptions options_;
  const std::shared_ptr<Background> background_ = std::make_shared<Background>();
  RecoveryResult recovery_;
  std::unique_ptr<Executor> own_executor_;

  Mutex mutex_;
  Executor* executor_ WEIR_GUARDED_BY(mutex_) = nullptr;  // null: no periodic work
  bool is_checkpoint_due_ WEIR_GUARDED_BY(mutex_) = false;
  Executor::TimerId checkpoint_timer_ WEIR_GUARDED_BY(mutex_) = 0;
  Executor::TimerId scrub_timer_ WEIR_GUARDED_BY(mutex_) = 0;
  Executor::TimerId transaction_timer_ WEIR_GUARDED_BY(mutex_) = 0;
  Executor::TimerId cleaner_timer_ WEIR_GUARDED_BY(mutex_) = 0;
  Executor::TimerId group_timer_ WEIR_GUARDED_BY(mutex_) = 0;
  Executor::TimerId expiry_timer_ WEIR_GUARDED_BY(mutex_) = 0;

  // Destroyed first: until it is gone it may ask for a checkpoint.
  std::unique_ptr<LogDirectory> directory_;
};

}  // namespace weir::log
