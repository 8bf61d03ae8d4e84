#pragma once

#include "log/coordinator/runtime/done.h"
#include "log/server/broker/call.h"

#include <atomic>
#include <memory>
#include <tuple>
#include <utility>
#include <vector>

namespace weir::log::broker {

template <class... Values>
using Answers = std::vector<std::tuple<ErrorCode, Values...>>;

// Carries the answers of coordinators from their threads to the connection, and replies when all
// have arrived. A coordinator may keep its callback after the connection has closed, so a callback
// holds nothing of the transport.
// Threading: confined to the connection. The callbacks can run on any thread.
template <class... Values>
class PendingReply {
 public:
  // `respond(answers)` returns the response. It runs on the connection, so it may use the session.
  template <class Respond>
  PendingReply(Call& call, std::size_t parts, Respond respond)
      : state_(std::make_shared<State>(parts, call.session.waits.waker())) {
    call.session.waits.add(
        std::make_unique<Waiting<Respond>>(state_, call.responder, std::move(respond)));
  }

  // Each part must be answered exactly once.
  Done<Values...> part(std::size_t index) const {
    return [state = state_, index](ErrorCode code, Values... values) {
      state->answers[index] = std::tuple<ErrorCode, Values...>(code, std::move(values)...);
      if (--state->missing == 0) {
        state->wake();
      }
    };
  }

 private:
  struct State {
    State(std::size_t parts, std::function<void()> waker)
        : answers(parts), missing(parts), wake(std::move(waker)) {}
    Answers<Values...> answers;
    std::atomic<std::size_t> missing;
    const std::function<void()> wake;
  };

  template <class Respond>
  class Waiting final : public Wait {
   public:
    Waiting(std::shared_ptr<const State> awaited, Responder responder, Respond respond)
        : awaited_(std::move(awaited)),
          responder_(std::move(responder)),
          respond_(std::move(respond)) {}

    bool try_complete(bool /*is_expired*/) override {
      const bool is_complete = awaited_->missing == 0;
      if (is_complete) {
        responder_.send(respond_(awaited_->answers));
      }
      return is_complete;
    }

   private:
    const std::shared_ptr<const State> awaited_;
    const Responder responder_;
    Respond respond_;
  };

  const std::shared_ptr<State> state_;
};

// The callback for a request with one answer. `respond(code, values...)` returns the response.
template <class... Values, class Respond>
Done<Values...> reply_with(Call& call, Respond respond) {
  auto unpack = [single = std::move(respond)](const Answers<Values...>& answers) mutable {
    return std::apply(single, answers.front());
  };
  return PendingReply<Values...>(call, 1, std::move(unpack)).part(0);
}

}  // namespace weir::log::broker
