#pragma once

#include "runtime/lane/lane_runner.h"

#include <memory>
#include <optional>
#include <thread>
#include <vector>

namespace weir::internal {

// Owns a set of lanes and the threads that serve them: handler threads, whose number follows the
// load, a writer and a monitor.
//
// Threading: confined to the polling thread, except for scheduler() and outbox().
class LanePool {
 public:
  // Requires: options.workers_max workers.
  LanePool(const PoolOptions& options, const Clock& clock,
           std::vector<std::unique_ptr<LaneWorker>> workers, std::unique_ptr<LaneWorker> writer,
           LaneOutbox::Notify notify);
  ~LanePool() { stop(); }
  LanePool(const LanePool&) = delete;
  LanePool& operator=(const LanePool&) = delete;

  // Errors: kIo if the system refuses a thread.
  Status start();
  // Waits for running handlers.
  void stop();

  LaneScheduler& scheduler() { return scheduler_; }
  LaneOutbox& outbox() { return outbox_; }

  // For a pool without threads: one round of each worker. False: there was nothing to do.
  bool run_round();
  std::optional<MonotonicTime> next_due() const;

 private:
  Status add_threads(std::uint32_t count);
  void monitor();
  void grow(const LaneScheduler::Load& load);
  void warn_if_starved(const LaneScheduler::Load& load);

  const PoolOptions options_;
  LaneOutbox outbox_;
  LaneScheduler scheduler_;
  std::unique_ptr<LaneRunner> writer_;
  std::vector<std::unique_ptr<LaneRunner>> runners_;
  std::thread monitor_;
  // Used by the monitor thread only; times are real.
  std::optional<MonotonicTime> starved_since_;
  MonotonicTime next_growth_{};
  bool has_warned_ = false;
};

}  // namespace weir::internal
