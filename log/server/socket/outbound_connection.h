#pragma once

#include "log/server/socket/node_connection.h"

namespace weir::log {

// A connection that this node opened. It authenticates this node and then sends its messages.
// Threading: confined to the loop's thread.
class OutboundConnection final : public NodeConnection {
 public:
  class Owner {
   public:
    virtual ~Owner() = default;
    virtual void on_welcome() = 0;
    // `refusal` is set if the other node gave one.
    virtual void on_outbound_closed(const Error& cause,
                                    const std::optional<NodeRefusal>& refusal) = 0;
  };

  OutboundConnection(LinkContext& link, Owner& owner, NodeId to)
      : NodeConnection(link), owner_(owner), to_(to) {}

 private:
  Status on_open(const TlsSession* tls) override;
  Status on_frame(std::int16_t type, SharedSlice body) override;
  void on_closed(const Error& cause) override { owner_.on_outbound_closed(cause, refusal_); }
  void on_token(const Result<std::optional<std::string>>& token);
  void send_hello();

  Owner& owner_;
  const NodeId to_;
  std::shared_ptr<SaslClient> sasl_;     // used on the authenticator
  std::optional<std::int16_t> awaited_;  // the type of the next handshake frame
  std::optional<NodeRefusal> refusal_;
};

}  // namespace weir::log
