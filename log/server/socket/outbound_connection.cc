#include "log/server/socket/outbound_connection.h"

#include <utility>

namespace weir::log {

Status OutboundConnection::on_open(const TlsSession* /*tls*/) {
  const std::optional<SaslCredentials>& credentials = context().security.options().sasl;
  if (!credentials) {
    send_hello();
    return {};
  }
  WEIR_TRY_ASSIGN(sasl_, SaslClient::create(*credentials));
  awaited_ = node_frame::kSasl;
  send(node_frame::kSasl, SaslFrame{credentials->mechanism, sasl_->first_token()}.encode());
  return {};
}

Status OutboundConnection::on_frame(std::int16_t type, SharedSlice body) {
  if (type == node_frame::kRefusal && awaited_) {
    WEIR_TRY_ASSIGN(refusal_, NodeRefusal::decode(std::move(body)));
    if (awaited_ != node_frame::kWelcome) {
      refusal_->kind = NodeRefusal::kOther;  // a peer that has proved nothing cannot stop this node
    }
    return Error(Errc::kUnauthorized, refusal_->cause);
  }
  if (std::exchange(awaited_, std::nullopt) != type) {
    return Error(Errc::kCorrupt, "unexpected frame; check that the address is a node address");
  }
  if (type == node_frame::kSasl) {
    WEIR_TRY_ASSIGN(const SaslFrame frame, SaslFrame::decode(std::move(body)));
    authenticate([sasl = sasl_, token = frame.token] { return sasl->respond(token); },
                 [this](const Result<std::optional<std::string>>& next) { on_token(next); });
    return {};
  }
  WEIR_TRY_ASSIGN(NodeHello welcome, NodeHello::decode(body));
  if (welcome.peer.id != to_ || welcome.cluster_id != context().self.cluster_id) {
    return Error(Errc::kCorrupt, "another node answered; check --voters");
  }
  set_remote(std::move(welcome));
  owner_.on_welcome();
  return {};
}

void OutboundConnection::on_token(const Result<std::optional<std::string>>& token) {
  if (!token.ok()) {
    close(token.error());
  } else if (token->has_value()) {
    awaited_ = node_frame::kSasl;
    send(node_frame::kSasl, SaslFrame{.token = **token}.encode());
  } else {
    send_hello();
  }
}

void OutboundConnection::send_hello() {
  NodeHello hello = context().self;
  hello.expected_id = to_;
  awaited_ = node_frame::kWelcome;
  send(node_frame::kHello, hello.encode());
}

}  // namespace weir::log
