#include "log/server/broker/connection.h"

#include <weir/runtime/logger.h>

#include <exception>
#include <utility>

namespace weir::log::broker {
namespace {

Reply failure_reply() {
  return {{}, "the server failed to handle a request and has logged the cause; reconnect"};
}

}  // namespace

void Connection::start(LogDirectory& directory, const BrokerOptions& options, Mode& mode,
                       ClientInfo client) {
  session_.emplace(directory, options, mode, std::move(client), scheduler_->clock(),
                   [weak = weak_from_this()] {
                     if (const std::shared_ptr<Connection> self = weak.lock()) {
                       self->wake();
                     }
                   });
}

void Connection::abandon() {
  std::deque<Pending> dropped;
  {
    const MutexLock lock(mutex_);
    is_closed_ = true;
    dropped.swap(queue_);
  }
  session_.reset();
  unanswered_.clear();
}

void Connection::submit(protocol::RequestFrame request, Done done) {
  scheduler_->run([&] {
    const Pool pool = router_.pool_of(request);
    const MonotonicTime received = scheduler_->clock().monotonic();
    std::optional<MonotonicTime> parks_until;
    if (router_.awaits_catch_up(request)) {
      parks_until = received + std::chrono::seconds(1);
    }
    bool has_failed = false;
    bool starts = false;
    {
      const MutexLock lock(mutex_);
      has_failed = has_failed_;
      if (!is_closed_) {
        queue_.push_back(
            {std::move(request), std::exchange(done, nullptr), pool, parks_until, received});
        starts = !std::exchange(is_running_, true);
      }
    }
    if (has_failed) {
      done(failure_reply());
    } else if (starts) {
      resume(pool);
    }
  });
}

void Connection::close() {
  {
    const MutexLock lock(mutex_);
    is_closed_ = true;
  }
  wake();
}

void Connection::wake() {
  {
    const MutexLock lock(mutex_);
    is_woken_ = true;
    if (std::exchange(is_running_, true)) {
      return;
    }
  }
  resume(Pool::kStorage);
}

void Connection::resume(Pool pool) {
  scheduler_->post(pool, [self = shared_from_this(), pool] { self->drain(pool); });
}

Connection::Turn Connection::take_turn(Pool pool) {
  const MutexLock lock(mutex_);
  Turn turn;
  if (has_failed_) {
    turn.next = Turn::Next::kFinish;  // the waits must not run again
    return turn;
  }
  turn.polls = std::exchange(is_woken_, false);
  const bool is_held = session_->waits.is_held();
  const bool has_request = !is_held && !queue_.empty();
  if (has_request && queue_.front().pool == pool) {
    turn.pending = std::move(queue_.front());
    queue_.pop_front();
  } else if (has_request) {
    turn.next = Turn::Next::kChangePool;
  } else if (is_closed_ && !is_held) {
    turn.next = Turn::Next::kFinish;
  } else if (!turn.polls) {
    turn.next = Turn::Next::kIdle;
    is_running_ = false;
  }
  return turn;
}

void Connection::drain(Pool pool) {
  constexpr int kTurnsMax = 16;  // then other connections get the thread
  for (int count = 0; count < kTurnsMax; ++count) {
    Turn turn = take_turn(pool);
    try {
      if (!run_turn(turn, pool)) {
        return;
      }
    } catch (const std::exception& thrown) {
      fail(turn, thrown.what());
    }
  }
  resume(pool);
}

bool Connection::run_turn(Turn& turn, Pool pool) {
  if (turn.next == Turn::Next::kIdle) {
    return false;
  }
  if (turn.polls) {
    session_->waits.poll();
  }
  if (turn.pending) {
    start_request(*turn.pending);
  }
  if (turn.next == Turn::Next::kFinish) {
    finish(pool);
    return false;
  }
  arm_timer();
  if (turn.next == Turn::Next::kChangePool) {
    resume(pool == Pool::kStorage ? Pool::kCoordination : Pool::kStorage);
    return false;
  }
  return true;
}

// Afterwards `pending.done` is null.
void Connection::start_request(Pending& pending) {
  if (pending.parks_until && router_.awaits_catch_up(pending.request) &&
      scheduler_->clock().monotonic() < *pending.parks_until) {
    session_->waits.pause(std::chrono::milliseconds(20));
    const MutexLock lock(mutex_);
    std::swap(queue_.emplace_front(), pending);
    return;
  }
  const auto slot = unanswered_.emplace(unanswered_.end());
  slot->swap(pending.done);
  router_.handle(*session_, pending.request, pending.received, [this, slot](Reply reply) {
    const Done done = std::move(*slot);
    unanswered_.erase(slot);
    done(std::move(reply));
  });
}

// The handler may have stopped halfway, so the session serves no further request.
void Connection::fail(Turn& turn, const char* cause) {
  std::deque<Pending> queued;
  {
    const MutexLock lock(mutex_);
    if (std::exchange(has_failed_, true)) {
      session_->members.clear();  // they could not leave, so their sessions time out
    }
    is_closed_ = true;
    queued.swap(queue_);
  }
  WEIR_ERROR("request failed, closing its connection client={} error=\"{}\"", session_->client.host,
             cause);
  for (const Done& done : std::exchange(unanswered_, {})) {
    done(failure_reply());
  }
  if (turn.pending && turn.pending->done) {
    turn.pending->done(failure_reply());
  }
  for (const Pending& pending : queued) {
    pending.done(failure_reply());
  }
}

// A timer that is early enough stays armed, so a busy connection sets one per timeout and not one
// per request.
void Connection::arm_timer() {
  const MonotonicTime due = session_->waits.next_deadline();
  if (due == MonotonicTime::max()) {
    return;
  }
  const MonotonicTime now = scheduler_->clock().monotonic();
  if (timer_ && now < timer_due_ && timer_due_ <= due) {
    return;
  }
  if (timer_) {
    scheduler_->timers().cancel(*timer_);
  }
  timer_due_ = due;
  timer_ = scheduler_->timers().post_after(due - now, session_->waits.waker());
}

// `is_running_` stays set, so nothing is posted afterwards.
void Connection::finish(Pool pool) {
  if (keeps_members_) {
    session_->members.clear();
  }
  if (!session_->members.empty() && pool != Pool::kCoordination) {
    resume(Pool::kCoordination);
    return;
  }
  router_.end_session(*session_);
  if (timer_) {
    scheduler_->timers().cancel(*timer_);
  }
  session_.reset();
  unanswered_.clear();
  on_finished_();
}

}  // namespace weir::log::broker
