#pragma once

#include "log/server/broker/call.h"

#include <functional>
#include <memory>
#include <utility>
#include <vector>

namespace weir::log::broker {

// Brings the results of asynchronous calls back to a connection.
// Threading: confined to the connection, except for the callbacks that expect() returns.
class Continuations final : public Wait {
 public:
  // `finish` runs after the last step.
  Continuations(std::function<void()> wake, std::function<void()> finish)
      : inbox_(std::make_shared<Inbox>(std::move(wake))), finish_(std::move(finish)) {}

  // A callback, to be called once on any thread. `step` then runs on the connection with its
  // arguments, unless this object is gone.
  template <class... Args, class Step>
  std::function<void(Args...)> expect(const Step& step) {
    ++expected_;
    return [inbox = inbox_, step](Args... args) {
      {
        const MutexLock lock(inbox->mutex);
        inbox->steps.emplace_back(std::bind_front(step, std::move(args)...));
      }
      inbox->wake();
    };
  }

  bool try_complete(bool /*is_expired*/) override {
    std::vector<std::function<void()>> due;
    {
      const MutexLock lock(inbox_->mutex);
      due.swap(inbox_->steps);
    }
    for (const std::function<void()>& step : due) {
      step();
    }
    expected_ -= due.size();
    if (expected_ == 0) {
      finish_();
    }
    return expected_ == 0;
  }

 private:
  struct Inbox {
    explicit Inbox(std::function<void()> waker) : wake(std::move(waker)) {}
    const std::function<void()> wake;
    Mutex mutex;
    std::vector<std::function<void()>> steps WEIR_GUARDED_BY(mutex);
  };

  const std::shared_ptr<Inbox> inbox_;
  const std::function<void()> finish_;
  std::size_t expected_ = 0;
};

// A response that asynchronous calls complete. Later requests of the connection wait for it, so they
// see its changes. Steps may refer to parts of the response that do not move.
// Threading: confined to the connection.
template <class Response>
class AsyncReply {
 public:
  explicit AsyncReply(Call& call)
      : waits_(call.session.waits),
        steps_(std::make_unique<Continuations>(
            waits_.waker(),
            [body = response_, responder = call.responder] { responder.send(*body); })) {}

  Response& response() { return *response_; }
  template <class... Args, class Step>
  std::function<void(Args...)> expect(const Step& step) {
    return steps_->expect<Args...>(step);
  }
  template <class Item>
  OutcomeCallback store_in(Item& item) {
    return expect<Outcome>([&item](Outcome outcome) { std::move(outcome).store_in(item); });
  }
  // For one change that all the items without an error have asked for.
  template <class Item>
  OutcomeCallback store_in_accepted(std::vector<Item>& items) {
    return expect<Outcome>([&items](const Outcome& outcome) {
      for (Item& item : items) {
        if (item.error_code == error::kNone) {
          Outcome(outcome).store_in(item);
        }
      }
    });
  }
  // Sends the response when all steps have run.
  void send() { waits_.hold(std::move(steps_)); }

 private:
  WaitList& waits_;
  const std::shared_ptr<Response> response_ = std::make_shared<Response>();
  std::unique_ptr<Continuations> steps_;
};

}  // namespace weir::log::broker
