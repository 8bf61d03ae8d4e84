#pragma once

#include "log/server/socket/dialer.h"
#include "log/server/socket/outbound_connection.h"

#include <string>
#include <utility>
#include <vector>

namespace weir::log {

// Sends messages to one node over one connection at a time. It connects when it has a message, and
// drops the waiting messages if that fails.
// Threading: confined to the loop's thread. Destroy it only in or after the loop's last task.
// Bounds: a message is dropped if `queue_bytes_max` are waiting.
class NodeLink final : private OutboundConnection::Owner {
 public:
  class Owner {
   public:
    virtual ~Owner() = default;
    virtual std::optional<Endpoint> address_of(NodeId node) const = 0;
    // `problem` is empty if the node was reached.
    virtual void on_attempt(NodeId node, const std::string& problem) = 0;
    // An established node will not accept this node's cluster id or node id.
    virtual void on_rejected(const Error& cause) = 0;
    virtual void warn_once(const std::string& message) = 0;
  };

  NodeLink(LinkContext& link, Owner& owner, NodeId to, std::size_t queue_bytes_max)
      : context_(link), owner_(owner), to_(to), queue_bytes_max_(queue_bytes_max) {}

  void send(std::int16_t type, std::vector<SharedSlice> body);
  void tick(MonotonicTime now);
  // The node has connected to this one, so it is worth trying at once.
  void on_contact(const Peer& peer);
  // Null unless its handshake has succeeded.
  const NodeConnection* connection() const;

 private:
  void dial();
  void on_dialed(Result<std::unique_ptr<WatchedSocket>> socket);
  void on_welcome() override;
  void on_outbound_closed(const Error& cause, const std::optional<NodeRefusal>& refusal) override;
  void on_refusal(const NodeRefusal& refusal, const std::string& problem);
  void back_off(Duration longest);

  LinkContext& context_;
  Owner& owner_;
  const NodeId to_;
  const std::size_t queue_bytes_max_;
  Endpoint target_;  // of the last attempt
  std::shared_ptr<Dialer> dialer_;
  std::shared_ptr<OutboundConnection> connection_;
  std::vector<std::pair<std::int16_t, std::vector<SharedSlice>>> waiting_;  // for the handshake
  std::size_t waiting_bytes_ = 0;
  Duration backoff_{};
  std::uint64_t pauses_ = 0;  // identifies the current pause
  bool is_paused_ = false;
  MonotonicTime dialed_{};
  std::optional<MonotonicTime> duplicate_since_;
};

}  // namespace weir::log
