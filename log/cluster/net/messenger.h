#pragma once

#include "log/cluster/net/transport.h"
#include "log/coordinator/runtime/task_queue.h"
#include "log/format/protocol/wire.h"

#include <atomic>
#include <map>
#include <memory>
#include <utility>

namespace weir::log {

// Sends and dispatches the messages that log/format/protocol/*_messages.schema define. A message to this
// node itself is dispatched like any other.
//
// Threading: thread-safe, except that on() must precede the first message.
// Bounds:    a message is dropped if those of its type that wait for their handler exceed
//            kNodeMessageBytesMax.
class Messenger {
 public:
  Messenger(Transport& transport, Peer self) : transport_(transport), self_(std::move(self)) {}

  const Peer& self() const { return self_; }
  void set_address(NodeId node, const std::string& address);
  // The node has left `former`: set_address() uses `current` in its place.
  void redirect(NodeId node, const std::string& former, const std::string& current);
  // Only the quorum gets messages from nodes of another formation, or of none.
  void set_formation(const Uuid& formation);
  Uuid formation() const {
    const MutexLock lock(mutex_);
    return formation_;
  }

  template <class Message>
  void send(NodeId to, const Message& message) {
    protocol::WireWriter out(0, true, protocol::WireMode::kRequest);
    out.write(message);
    send(to, Message::kInfo.key, out.slices());
  }

  // Runs `handler(const Peer& from, Message)` on `queue` for each such message.
  template <class Message, class Handler>
  void on(TaskQueue queue, Handler handler) {
    add_route(Message::kInfo.key, std::move(queue), [handler](const Peer& from, SharedSlice body) {
      protocol::WireReader in(std::move(body), 0, true, protocol::WireMode::kRecord);
      Message message;
      in.read(message);
      if (in.status().ok()) {
        handler(from, std::move(message));
      }
    });
  }

  // For Transport::Receiver. Unknown types are ignored: they may come from a newer version.
  void dispatch(const Peer& from, std::int16_t type, SharedSlice body) const;

  // on() and send() for encoded messages.
  using Decoder = std::function<void(const Peer&, SharedSlice)>;
  void add_route(std::int16_t type, TaskQueue queue, Decoder decoder);
  void send(NodeId to, std::int16_t type, std::vector<SharedSlice> body);

 private:
  struct Route {
    Route(TaskQueue on, Decoder decoder) : queue(std::move(on)), handle(std::move(decoder)) {}
    const TaskQueue queue;
    const Decoder handle;
    std::atomic<std::size_t> waiting_bytes = 0;
  };

  void enqueue(const Peer& from, std::int16_t type, SharedSlice body) const;

  Transport& transport_;
  const Peer self_;
  std::map<std::int16_t, std::unique_ptr<Route>> routes_;
  mutable Mutex mutex_;
  Uuid formation_ WEIR_GUARDED_BY(mutex_);
  std::map<std::pair<NodeId, std::string>, std::string> redirects_ WEIR_GUARDED_BY(mutex_);
};

// The slices in one buffer.
SharedSlice join_slices(const std::vector<SharedSlice>& slices);

}  // namespace weir::log
