#pragma once

#include "log/client/embedded/periodic_task.h"
#include "log/client/embedded/tiering_task.h"
#include "log/directory/log_directory.h"
#include "log/format/metadata/topic_defaults.h"

#include <weir/log/embedded_log.h>
#include <weir/runtime/memory_budget.h>

#include <atomic>
#include <future>
#include <memory>
#include <optional>

namespace weir::log {

// An open LogDirectory with its periodic work: checkpoints, scrubbing, cleaning and, unless it is a
// cluster node, the growth of topics and the timers of its coordinators.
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
  // A cluster node sends the topic defaults of its options to the controller. Until they are stored,
  // nothing is cleaned, because the previous ones may delete more.
  const TopicDefaultsChange& given_defaults() const { return given_defaults_; }
  bool awaits_defaults() const { return awaits_defaults_; }
  void note_defaults_stored() { awaits_defaults_ = false; }
  // Call after a deferred append to `log`. Its sync starts within SyncDeferral::kDelayMax, even if
  // nothing follows. Requires: options().background.
  void sync_soon(const std::shared_ptr<Partition>& log);
  Status close();

 private:
  explicit MaintainedDirectory(EmbeddedLogOptions given) : options_(std::move(given)) {}
  Status adopt_defaults();
  void compare_with_bucket();
  void start(bool has_coordinators);
  // These return the delay before their next run.
  Duration checkpoint();
  Duration sync_deferred();
  Duration clean();
  Duration grow();
  Duration check_transactions();
  Duration check_offsets();
  Duration run_coordinators();
  void finish_growth(GrowthService::Topics which);
  void stop_background();

  const EmbeddedLogOptions options_;
  const MemoryBudget::Limit memory_limit_{options_.memory_max_bytes};
  RecoveryResult recovery_;
  TopicDefaultsChange given_defaults_;
  std::atomic<bool> awaits_defaults_ = false;
  std::unique_ptr<Executor> own_executor_;

  Mutex deferred_mutex_;
  // Any log with deferred batches: starting its sync starts those of all logs.
  std::shared_ptr<Partition> deferred_log_ WEIR_GUARDED_BY(deferred_mutex_);
  bool is_deferral_timed_ WEIR_GUARDED_BY(deferred_mutex_) = false;

  PeriodicTask deferred_syncs_{[this] { return sync_deferred(); }};
  PeriodicTask checkpoints_{[this] { return checkpoint(); }};
  PeriodicTask scrubber_{[this] { return directory_->scrub_step(); }};
  PeriodicTask cleaner_{[this] { return clean(); }};
  PeriodicTask transaction_timers_{[this] { return check_transactions(); }};
  PeriodicTask group_timers_{[this] { return run_coordinators(); }};
  PeriodicTask offset_expiry_{[this] { return check_offsets(); }};
  PeriodicTask growth_{[this] { return grow(); }};
  const std::shared_ptr<Notifier> topic_waiter_ =
      std::make_shared<Notifier>([this] { growth_.wake(); });
  Mutex tiering_stop_mutex_;  // several threads may call close()
  std::optional<TieringTask> tiering_;
  std::future<void> comparison_;  // valid if the bucket did not answer in time

  // Destroyed first: until it is gone it may ask for a checkpoint.
  std::unique_ptr<LogDirectory> directory_;
};

}  // namespace weir::log
