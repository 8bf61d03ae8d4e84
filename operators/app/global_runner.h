#pragma once

#include "operators/app/app_core.h"
#include "operators/app/failure_streak.h"
#include "operators/app/runner.h"
#include "operators/join/global_replica.h"
#include "operators/query/store_registry.h"

#include <deque>
#include <memory>
#include <optional>
#include <vector>

namespace weir::internal {

// Loads the global tables of an application and keeps them up to date. A failure is retried for
// task.timeout.ms and then stops the application. Once the tables are loaded, a serde outage is
// retried for as long as it lasts.
//
// Ownership: must outlive the tasks, and be destroyed before the state directory is closed.
class GlobalRunner final : public Runner {
 public:
  GlobalRunner(AppCore& core, StoreRegistry& registry) : core_(core), registry_(registry) {}
  ~GlobalRunner() override;
  GlobalRunner(const GlobalRunner&) = delete;
  GlobalRunner& operator=(const GlobalRunner&) = delete;

  // Blocks until every table is loaded. Returns the stores, for TaskParts::global_stores.
  Result<std::vector<state::KeyValueStore*>> load();

  void step(Duration timeout) override;
  void wake() override {}  // a step waits only briefly
  bool is_stopped() const override { return is_stopped_; }

 private:
  Status load(GlobalReplica& replica, SerdeRetry& retry);
  void checkpoint();
  void handle(GlobalReplica& replica, Error error);

  AppCore& core_;
  StoreRegistry& registry_;
  std::vector<std::unique_ptr<GlobalReplica>> replicas_;
  std::deque<SerdeRetry> retries_;  // by replica
  std::vector<MetricsRegistry::Handle> metrics_;
  FailureStreak failures_;
  MonotonicTime retry_at_{};
  MonotonicTime checkpointed_at_{};
  bool is_stopped_ = false;
};

}  // namespace weir::internal
