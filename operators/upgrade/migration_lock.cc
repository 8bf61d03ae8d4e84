#include "operators/upgrade/migration_lock.h"

#include "operators/commit/plans_topic.h"

#include <weir/runtime/thread_annotations.h>

#include <fmt/format.h>

#include <chrono>

namespace weir::internal {

Result<std::unique_ptr<MigrationLock>> MigrationLock::acquire(Backend& log,
                                                              const std::string& application_id) {
  std::unique_ptr<MigrationLock> lock(new MigrationLock());
  if (!log.is_shared()) {
    static Mutex migrating;  // all instances are in this process
    lock->in_process_.emplace(migrating);
    return lock;
  }
  GroupOptions options;
  options.client_id = application_id;
  options.assignors = {"cooperative-sticky"};
  options.max_poll_interval = std::chrono::hours(24);  // the holder does not poll
  WEIR_TRY_ASSIGN(lock->group_, log.make_group_member(application_id + ".migration", options));
  WEIR_TRY_ASSIGN(const std::string topic, plans_topic_of(log.admin(), application_id));
  WEIR_TRY(lock->group_->join({topic}, {}, *lock));
  WEIR_TRY(lock->await_partition(application_id));
  return lock;
}

Status MigrationLock::await_partition(const std::string& application_id) {
  const MonotonicTime deadline = system_clock().monotonic() + std::chrono::minutes(5);
  Mutex mutex;
  CondVar pause;
  while (system_clock().monotonic() < deadline) {
    WEIR_TRY(group_->poll());
    if (is_owner_) {
      return {};
    }
    const MutexLock lock(mutex);
    pause.wait_for(mutex, std::chrono::milliseconds(20));
  }
  return Error(Errc::kTimedOut, fmt::format("another instance of application {} is still migrating "
                                            "its state; start this one after it has finished",
                                            application_id));
}

MigrationLock::~MigrationLock() {
  if (group_ != nullptr) {
    group_->leave().ignore("the session timeout also releases the lock");
  }
}

}  // namespace weir::internal
