#pragma once

#include "operators/app/app_core.h"
#include "operators/app/failure_streak.h"
#include "operators/app/lanes_calls.h"
#include "operators/app/lanes_order.h"
#include "operators/app/lanes_status.h"
#include "operators/app/runner.h"

#include <weir/operators/session.h>
#include <weir/runtime/metrics.h>

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

namespace weir::internal {

// Runs the lanes of an application: a session processor in a group of its own, which lives as long
// as the topics stay what they are. When the log fails in a way that may pass, another one goes on
// from the last commit.
//
// Threading: as Runner; handlers run on the processor's workers.
class LanesRunner final : public Runner {
 public:
  // Borrows the references. `slot`: its number among the application's threads, behind those of tasks.
  LanesRunner(AppCore& core, StoreRegistry& registry, LanesStatus& status, LanesCalls& calls,
              std::size_t slot);
  ~LanesRunner() override;
  LanesRunner(const LanesRunner&) = delete;
  LanesRunner& operator=(const LanesRunner&) = delete;

  void step(Duration timeout) override;
  void wake() override;
  bool is_stopped() const override { return is_stopped_; }

 private:
  Status open();
  // Ends what runs and commits, until `deadline`.
  Status close(MonotonicTime deadline);
  void forget();
  void stop(const AppCore::Directive& directive);
  void follow(const AppCore::Directive& directive);
  Status run(Duration timeout);
  void handle(Error error);
  void follow_topics();
  Status publish();
  bool has_caught_up() const;

  AppCore& core_;
  StoreRegistry& registry_;
  LanesStatus& status_;
  LanesCalls& calls_;
  const std::size_t slot_;
  const SubTopology& sub_topology_;
  std::uint64_t generation_ = 0;
  std::vector<TopicPartition> inputs_;  // none while the topic does not exist
  std::int32_t families_ = 0;
  std::optional<LanesOrder> order_;  // outlives processor_
  std::unique_ptr<SessionProcessor> processor_;
  std::atomic<std::uint64_t>& dropped_;
  MetricsRegistry::Handle dropped_metric_;
  MetricsRegistry::Handle session_metrics_;  // of processor_
  std::map<TopicPartition, Offset> published_;
  std::uint64_t published_commits_ = 0;
  FailureStreak failures_;
  MonotonicTime retry_at_{};
  MonotonicTime opened_at_{};
  bool is_starting_ = false;  // processor_ has yet to restore its first partitions
  bool is_stopped_ = false;

  Mutex wake_mutex_;
  SessionProcessor* wake_processor_ WEIR_GUARDED_BY(wake_mutex_) = nullptr;
};

}  // namespace weir::internal
