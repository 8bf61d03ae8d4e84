#pragma once

#include "operators/app/app_core.h"
#include "operators/app/commit_pacer.h"
#include "operators/app/failure_streak.h"
#include "operators/app/order_driver.h"
#include "operators/app/runner.h"
#include "operators/app/task_inputs.h"
#include "operators/app/task_manager.h"
#include "operators/app/task_membership.h"
#include "operators/app/thread_stalls.h"
#include "operators/app/wave_driver.h"
#include "operators/commit/committer.h"

#include <weir/runtime/lease_keeper.h>
#include <weir/runtime/release_pacer.h>

#include <memory>
#include <optional>
#include <vector>

namespace weir::internal {

// One stream thread: follows its assignment, then polls, processes and commits. After an error of
// the log or the disk it aborts the transaction and resumes from the last commit, for up to
// task.timeout.ms.
//
// Threading: confined to one thread, except wake().
class Worker final : public Runner {
 public:
  // Borrows `core` and `registry`.
  Worker(AppCore& core, StoreRegistry& registry, std::size_t index);
  ~Worker() override;
  // Creates the thread's group member and producers.
  Status open();

  void step(Duration timeout) override;
  void wake() override { inputs_.wake(); }
  bool is_stopped() const override { return is_stopped_; }

 private:
  Status open_committer();
  void follow_directive(Duration timeout);
  Status run(Duration timeout);
  bool may_run_tasks();
  Status create_tasks();
  Status restore(Duration timeout);
  void warn_unstable(const Error& error);
  Status init_task(Task& task);
  Status revoke(const std::set<TaskId>& ids);
  void lose_tasks();
  Status close_windows();
  Status process(Duration timeout);
  Status finish_wave(WaveDriver::Flush flush);
  Status leave_waves();
  Duration poll_timeout(Duration timeout) const;
  bool has_uncommitted() const;
  bool has_records() const;
  PendingOutput pending_output() const;
  CommitPacer::Input input_state(std::uint64_t processed_before) const;
  Status publish_output_early();
  Status commit();
  Status commit_piece();
  Status commit_last();
  Error explain_fence(Error error) const;
  void handle(Error error);
  void close_tasks(bool keep_stores = false);
  void stop(const AppCore::Directive& directive);

  Counter commits_;
  Counter commit_failures_;
  Counter restored_records_;
  Counter revivals_;
  std::vector<MetricsRegistry::Handle> metric_handles_;
  AppCore& core_;
  const std::size_t index_;
  bool is_stopped_ = false;
  bool was_fenced_ = false;  // the producer may be unusable
  std::uint64_t generation_ = 0;
  TaskMembership membership_;
  Lease lease_{core_.environment().clock};
  LeaseKeeper lease_keeper_{lease_};
  std::unique_ptr<Committer> committer_;
  TaskSampler sampler_{core_, index_};
  TaskManager tasks_;
  TaskInputs inputs_;
  ThreadStalls stalls_{core_, index_, {membership_, lease_, tasks_, inputs_, commits_}};
  CommitPacer pacer_;
  ReleasePacer release_pacer_;
  OrderDriver order_{core_, index_, release_pacer_, [this] { inputs_.wake(); }};
  WaveDriver waves_{core_};
  Timestamp busy_since_ = 0;  // wall-clock time, which the log uses for transaction timeouts
  FailureStreak failures_;
  MonotonicTime retry_at_{};
  std::optional<MonotonicTime> unstable_warning_at_;  // set while offsets are unstable
  bool has_warned_of_punctuation_ = false;
};

}  // namespace weir::internal
