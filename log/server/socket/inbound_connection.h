#pragma once

#include "log/server/security/sasl_mechanism.h"
#include "log/server/socket/node_connection.h"

namespace weir::log {

// A connection that another node opened. It authenticates the caller and receives its messages.
// Threading: confined to the loop's thread.
class InboundConnection final : public NodeConnection {
 public:
  class Owner {
   public:
    virtual ~Owner() = default;
    // Decides about an authenticated caller.
    virtual std::optional<NodeRefusal> admit(const NodeHello& caller) = 0;
    virtual void on_message(const Peer& from, std::int16_t type, SharedSlice body) = 0;
    virtual void on_inbound_closed(const InboundConnection& connection) = 0;
    virtual void warn_once(const std::string& message) = 0;
  };

  // `host` is the caller's, for log messages.
  InboundConnection(LinkContext& link, Owner& owner, std::string host)
      : NodeConnection(link), owner_(owner), host_(std::move(host)) {}

 private:
  Status on_open(const TlsSession* tls) override;
  Status on_frame(std::int16_t type, SharedSlice body) override;
  void on_closed(const Error& cause) override;
  void on_sasl(const SaslFrame& frame);
  void on_challenge(const Result<SaslChallenge>& challenge);
  void on_hello(NodeHello caller);
  // `detail` is only logged.
  void refuse(NodeRefusal refusal, std::string_view detail = {});

  Owner& owner_;
  const std::string host_;
  std::string principal_;
  std::shared_ptr<SaslMechanism> mechanism_;  // used on the authenticator
  bool is_authenticating_ = false;            // a token is with the authenticator
};

}  // namespace weir::log
