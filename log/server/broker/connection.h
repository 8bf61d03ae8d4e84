#pragma once

#include "log/server/broker/router.h"
#include "log/server/broker/scheduler.h"

#include <atomic>
#include <deque>
#include <functional>
#include <list>
#include <memory>
#include <optional>

namespace weir::log::broker {

// Runs the requests of one client one at a time, each on the executor that its API needs. Requests
// that wait are polled in between, so the session needs no lock.
// If a handler throws, every unanswered request gets a reply that closes the connection.
// Threading: thread-safe.
class Connection final : public BrokerConnection, public std::enable_shared_from_this<Connection> {
 public:
  using OnFinished = std::function<void()>;

  // `router` and `on_finished` are used only until the scheduler stops. The caller keeps the
  // connection alive until `on_finished` or abandon().
  Connection(std::shared_ptr<Scheduler> scheduler, Router& router, OnFinished on_finished)
      : scheduler_(std::move(scheduler)), router_(router), on_finished_(std::move(on_finished)) {}
  void start(LogDirectory& directory, const BrokerOptions& options, Mode& mode, ClientInfo client);
  // Drops all requests. Requires: the scheduler has stopped.
  void abandon();

  void submit(protocol::RequestFrame request, Done done) override;
  void close() override;
  void keep_members() override { keeps_members_ = true; }

 private:
  struct Pending {
    protocol::RequestFrame request;
    Done done;
    Pool pool = Pool::kStorage;
    // How long it may wait for a node that is catching up.
    std::optional<MonotonicTime> parks_until = {};
    MonotonicTime received = {};
  };
  struct Turn {
    enum class Next { kIdle, kContinue, kChangePool, kFinish };
    bool polls = false;
    std::optional<Pending> pending;
    Next next = Next::kContinue;
  };

  void wake();
  void resume(Pool pool);
  void drain(Pool pool);
  Turn take_turn(Pool pool);
  // Returns whether drain() continues.
  bool run_turn(Turn& turn, Pool pool);
  void start_request(Pending& pending);
  void fail(Turn& turn, const char* cause);
  void arm_timer();
  void finish(Pool pool);

  const std::shared_ptr<Scheduler> scheduler_;
  Router& router_;
  const OnFinished on_finished_;

  Mutex mutex_;
  std::deque<Pending> queue_ WEIR_GUARDED_BY(mutex_);
  bool is_running_ WEIR_GUARDED_BY(mutex_) = false;  // drain() is posted or runs
  bool is_woken_ WEIR_GUARDED_BY(mutex_) = false;
  bool is_closed_ WEIR_GUARDED_BY(mutex_) = false;
  bool has_failed_ WEIR_GUARDED_BY(mutex_) = false;

  std::atomic<bool> keeps_members_ = false;

  // Only drain() uses these.
  std::list<Done> unanswered_;  // of the requests that have started
  std::optional<Session> session_;
  std::optional<Executor::TimerId> timer_;
  MonotonicTime timer_due_{};
};

}  // namespace weir::log::broker
