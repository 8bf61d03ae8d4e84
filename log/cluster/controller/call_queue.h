#pragma once

#include "log/cluster/controller/controller_client.h"
#include "log/format/protocol/controller_messages.h"

#include <weir/runtime/rng.h>
#include <weir/runtime/thread_annotations.h>

#include <atomic>
#include <map>
#include <optional>

namespace weir::log::control {

// The calls of a ControllerClient that are not complete. It sends them to the quorum's leader once
// this node is registered, repeats them, and holds each answer until the image has caught up.
//
// Threading: confined to NodeContext::control, except as noted.
class CallQueue {
 public:
  using Answered = std::function<void(protocol::ControllerAnswer)>;

  CallQueue(NodeContext& context, Quorum& quorum);
  void on_applied();
  void on_leadership();

  // The rest is thread-safe.
  Uuid new_topic_id();
  NodeId leader() const { return leader_; }
  template <class Body>
  void submit(const Body& body, ControllerClient::Options options, Answered done) {
    protocol::ControllerCall call;
    call.validate_only = options.validate_only;
    call.type = Body::kInfo.key;
    call.body.data = protocol::encode(body, 0);
    post({std::move(call), std::move(done), context_.clock.monotonic() + options.timeout});
  }

 private:
  struct Pending {
    protocol::ControllerCall call;
    Answered done;
    MonotonicTime deadline;
    std::optional<LeaderEpoch> sent_in = {};
    MonotonicTime next_attempt = {};
    int unanswered = 0;
    std::string deferred_for = {};  // the controller's reason
    std::optional<protocol::ControllerAnswer> answer = {};
  };

  void post(Pending pending);
  void add(Pending pending);
  void send_if_due(Pending& pending);
  void receive(protocol::ControllerAnswer answer);
  bool complete_if_due(Pending& pending);
  void advance();
  void arm_timer();
  std::string cause_of_timeout(const Pending& pending) const;

  NodeContext& context_;
  Quorum& quorum_;
  Mutex rng_mutex_;
  Rng rng_ WEIR_GUARDED_BY(rng_mutex_);
  std::atomic<NodeId> leader_ = kNoNode;
  std::map<std::int64_t, Pending> pending_;
  std::int64_t next_id_ = 0;
  bool is_registered_ = false;
  bool is_timer_armed_ = false;
};

}  // namespace weir::log::control
