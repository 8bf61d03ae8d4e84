#pragma once

#include "log/client/embedded/periodic_task.h"
#include "log/directory/log_directory.h"

#include <weir/log/embedded_log.h>

#include <memory>
#include <optional>

namespace weir::log {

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
  // These return the delay before their next run.
  Duration checkpoint();
  Duration check_transactions();
  Duration check_offsets();
  void stop_background();

  const EmbeddedLogOptions options_;
  RecoveryResult recovery_;
  std::unique_ptr<Executor> own_executor_;

  PeriodicTask checkpoints_{[this] { return checkpoint(); }};
  PeriodicTask scrubber_{[this] { return directory_->scrub_step(); }};
  PeriodicTask cleaner_{[this] { return directory_->cleaner_step(); }};
  PeriodicTask transaction_timers_{[this] { return check_transactions(); }};
  PeriodicTask group_timers_{[this] { return directory_->groups().tick(); }};
  PeriodicTask offset_expiry_{[this] { return check_offsets(); }};

  // Destroyed first: until it is gone it may ask for a checkpoint.
  std::unique_ptr<LogDirectory> directory_;
};

}  // namespace weir::log
