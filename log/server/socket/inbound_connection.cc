#include "log/server/socket/inbound_connection.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

constexpr Duration kFailedNodeAuthenticationDelay = std::chrono::milliseconds(100);

}  // namespace

Status InboundConnection::on_open(const TlsSession* tls) {
  if (tls == nullptr) {
    return {};
  }
  WEIR_TRY_ASSIGN(const std::optional<TlsPrincipal> peer, tls->peer_principal());
  if (peer) {
    const auto known = std::ranges::find_if(peer->aliases, [this](const std::string& alias) {
      return context().security.is_node(alias);
    });
    principal_ = known != peer->aliases.end() ? *known : peer->name;
  }
  return {};
}

Status InboundConnection::on_frame(std::int16_t type, SharedSlice body) {
  if (remote() != nullptr && type >= 0) {
    owner_.on_message(remote()->peer, type, std::move(body));
    return {};
  }
  const bool is_expected = remote() == nullptr && !is_authenticating_;
  if (is_expected && type == node_frame::kSasl && principal_.empty()) {
    WEIR_TRY_ASSIGN(const SaslFrame frame, SaslFrame::decode(std::move(body)));
    on_sasl(frame);
    return {};
  }
  if (is_expected && type == node_frame::kHello) {
    WEIR_TRY_ASSIGN(NodeHello caller, NodeHello::decode(body));
    on_hello(std::move(caller));
    return {};
  }
  return Error(Errc::kCorrupt,
               "unexpected frame; this port is for other nodes, and Kafka clients need the address "
               "of a client listener");
}

void InboundConnection::on_sasl(const SaslFrame& frame) {
  NodeSecurity& security = context().security;
  if (mechanism_ == nullptr) {
    const std::vector<std::string>& enabled = security.options().sasl_mechanisms;
    if (!security.options().sasl || std::ranges::find(enabled, frame.mechanism) == enabled.end()) {
      refuse({.cause = fmt::format("SASL mechanism {} is not enabled; check "
                                   "security.inter.broker.protocol and sasl.enabled.mechanisms",
                                   json_string(frame.mechanism.substr(0, 32)))});
      return;
    }
    mechanism_ =
        SaslMechanism::create(frame.mechanism, security.users(), hex_text(secure_random_bytes(16)));
  }
  is_authenticating_ = true;
  authenticate([mechanism = mechanism_, token = frame.token] { return mechanism->respond(token); },
               [this](const Result<SaslChallenge>& challenge) { on_challenge(challenge); });
}

void InboundConnection::on_challenge(const Result<SaslChallenge>& challenge) {
  if (challenge.ok()) {
    is_authenticating_ = false;
    principal_ = challenge->user ? fmt::format("User:{}", *challenge->user) : std::string();
    send(node_frame::kSasl, SaslFrame{.token = challenge->token}.encode());
    return;
  }
  context().loop.post_after(
      kFailedNodeAuthenticationDelay, [this, weak = weak_from_this(), cause = challenge.error()] {
        if (const std::shared_ptr<NodeConnection> self = weak.lock()) {
          refuse({.cause = "authentication failed; check weir.inter.broker.username, "
                           "weir.inter.broker.password and weir.sasl.users.file"},
                 cause.message());
        }
      });
}

void InboundConnection::on_hello(NodeHello caller) {
  const NodeSecurity& security = context().security;
  if (principal_.empty() && !security.principal().empty()) {
    refuse({.cause = "nodes must authenticate; check security.inter.broker.protocol"});
  } else if (!security.is_node(principal_)) {
    refuse({.cause = fmt::format("{} may not connect as a node; add it to super.users if it is one",
                                 json_string(principal_.substr(0, 255)))});
  } else if (std::optional<NodeRefusal> refusal = owner_.admit(caller)) {
    refuse(std::move(*refusal));
  } else {
    set_remote(std::move(caller));
    accept_messages();
    send(node_frame::kWelcome, context().self.encode());
  }
}

void InboundConnection::refuse(NodeRefusal refusal, std::string_view detail) {
  owner_.warn_once(fmt::format("refused a node connection from {}: {}", host_,
                               detail.empty() ? std::string_view(refusal.cause) : detail));
  refusal.is_established = context().self.is_established;
  send(node_frame::kRefusal, refusal.encode());
  finish();
}

void InboundConnection::on_closed(const Error& cause) {
  if (cause.code() != Errc::kClosed && (remote() == nullptr || cause.code() != Errc::kTimedOut)) {
    owner_.warn_once(fmt::format("closed a node connection from {}: {}", host_, cause.message()));
  }
  owner_.on_inbound_closed(*this);
}

}  // namespace weir::log
