#pragma once

#include <weir/runtime/backend.h>
#include <weir/runtime/thread_annotations.h>

#include <memory>
#include <optional>
#include <string>

namespace weir::internal {

// Lets one instance of an application migrate its state at a time. On a shared log, the lock is
// the ownership of the plan topic's partition in the group "<application.id>.migration", so it is
// released when its holder dies.
//
// Threading: destroyed on the thread that acquired it.
class MigrationLock final : private GroupListener {
 public:
  // Requires: the plan topic exists. Errors: kTimedOut after five minutes, and the log's.
  static Result<std::unique_ptr<MigrationLock>> acquire(Backend& log,
                                                        const std::string& application_id);
  ~MigrationLock() override;
  MigrationLock(const MigrationLock&) = delete;
  MigrationLock& operator=(const MigrationLock&) = delete;

 private:
  MigrationLock() = default;
  Status await_partition(const std::string& application_id);
  void on_assigned(std::span<const TopicPartition> partitions) override {
    is_owner_ = is_owner_ || !partitions.empty();
  }
  void on_revoked(std::span<const TopicPartition> partitions) override {
    is_owner_ = is_owner_ && partitions.empty();
  }
  void on_lost(std::span<const TopicPartition> /*partitions*/) override { is_owner_ = false; }

  bool is_owner_ = false;
  std::optional<MutexLock> in_process_;
  std::unique_ptr<Group> group_;
};

}  // namespace weir::internal
