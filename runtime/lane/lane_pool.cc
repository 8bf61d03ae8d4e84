#include "runtime/lane/lane_pool.h"

#include "runtime/io/timer_slack.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <system_error>
#include <utility>

namespace weir::internal {

namespace {

constexpr Duration kStarvationWarning = std::chrono::milliseconds(250);
constexpr Duration kGrowthRetry = std::chrono::seconds(1);
// Timers wait while the monitor creates threads.
constexpr std::uint32_t kThreadsPerTickMax = 32;

Error thread_refused(const std::system_error& error) {
  return {Errc::kIo, fmt::format("cannot start a session worker thread: {}; lower session.workers "
                                 "or session.workers.max, or raise the process's thread limit",
                                 error.what())};
}

}  // namespace

LanePool::LanePool(const PoolOptions& options, const Clock& clock,
                   std::vector<std::unique_ptr<LaneWorker>> workers,
                   std::unique_ptr<LaneWorker> writer, LaneOutbox::Notify notify)
    : options_(options), outbox_(std::move(notify)), scheduler_(options, clock, outbox_) {
  runners_.reserve(workers.size());
  for (std::unique_ptr<LaneWorker>& worker : workers) {
    runners_.push_back(
        std::make_unique<LaneRunner>(scheduler_, outbox_, std::move(worker), WorkerRole::kHandler));
  }
  writer_ =
      std::make_unique<LaneRunner>(scheduler_, outbox_, std::move(writer), WorkerRole::kWriter);
}

Status LanePool::start() {
  if (!options_.has_threads) {
    return {};
  }
  WEIR_TRY(add_threads(options_.workers_min));
  try {
    writer_->start_thread();
    monitor_ = std::thread([this] { monitor(); });
  } catch (const std::system_error& error) {
    return thread_refused(error);
  }
  return {};
}

void LanePool::stop() {
  scheduler_.stop(LaneScheduler::Stage::kHandlersStopped);
  if (monitor_.joinable()) {
    monitor_.join();
  }
  for (const auto& runner : runners_) {
    runner->join();
  }
  scheduler_.stop(LaneScheduler::Stage::kWriterStopped);
  writer_->join();
}

bool LanePool::run_round() {
  bool has_worked = false;
  for (const auto& runner : runners_) {
    has_worked = runner->run_round() || has_worked;
  }
  return writer_->run_round() || has_worked;
}

std::optional<MonotonicTime> LanePool::next_due() const {
  std::optional<MonotonicTime> due = scheduler_.next_due();
  for (const auto& runner : runners_) {
    due = earlier_due(due, runner->next_due());
  }
  return earlier_due(due, writer_->next_due());
}

Status LanePool::add_threads(std::uint32_t count) {
  for (; count > 0; --count) {
    const std::optional<std::uint32_t> worker = scheduler_.reserve_thread();
    if (!worker.has_value()) {
      break;
    }
    try {
      runners_[*worker]->start_thread();
    } catch (const std::system_error& error) {
      scheduler_.cancel_thread(*worker);
      return thread_refused(error);
    }
  }
  return {};
}

void LanePool::monitor() {
  end_waits_on_time();
  while (const std::optional<LaneScheduler::Load> load = scheduler_.await_tick()) {
    if (options_.workers_max == 1) {
      warn_if_starved(*load);
    } else if (load->starved > 0 && load->threads < options_.workers_max) {
      grow(*load);
    }
  }
}

// At most doubles, so that one slow call among fast ones adds one thread.
void LanePool::grow(const LaneScheduler::Load& load) {
  scheduler_.keep_ticking();
  const MonotonicTime now = system_clock().monotonic();
  if (now < next_growth_) {
    return;
  }
  const Status added = add_threads(std::min({load.starved, load.threads, kThreadsPerTickMax}));
  if (!added.ok()) {
    next_growth_ = now + kGrowthRetry;
    if (!std::exchange(has_warned_, true)) {
      WEIR_WARN("{}", added.error().message());
    }
  }
}

void LanePool::warn_if_starved(const LaneScheduler::Load& load) {
  if (load.starved == 0 || has_warned_) {
    starved_since_.reset();
    return;
  }
  const MonotonicTime now = system_clock().monotonic();
  starved_since_ = starved_since_.value_or(now);
  if (now - *starved_since_ < kStarvationWarning) {
    scheduler_.keep_ticking();
    return;
  }
  has_warned_ = true;
  WEIR_WARN(
      "sessions are waiting for the only handler thread; if the handler is thread-safe, set "
      "session.workers.max to run sessions concurrently");
}

}  // namespace weir::internal
