#include "log/server/security/sasl_session.h"

#include "log/format/protocol/error_codes.h"
#include "log/format/protocol/requests.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::log {
namespace {

std::string principal_after(const SaslChallenge& challenge) {
  return challenge.user ? fmt::format("User:{}", *challenge.user) : std::string();
}

}  // namespace

SaslSession::Outcome SaslSession::handle(const SharedSlice& frame) {
  Result<Outcome> outcome = dispatch(frame);
  if (!outcome.ok()) {
    outcome = Outcome{.reply = {.frame = {}, .close_reason = outcome.error().message()}};
  }
  if (std::string& reason = outcome->reply.close_reason; !reason.empty()) {
    reason = fmt::format("authentication failed: {}", reason);
  }
  return std::move(*outcome);
}

Result<SaslSession::Outcome> SaslSession::dispatch(const SharedSlice& frame) {
  if (has_bare_tokens_) {
    return authenticate_bare(frame.bytes);
  }
  WEIR_TRY_ASSIGN(const protocol::RequestFrame request, protocol::parse_request(frame));
  if (request.api_key == protocol::ApiVersionsRequest::kInfo.key) {
    return Outcome{.reply = reply_api_versions(request)};
  }
  if (request.api != nullptr && request.api_key == protocol::SaslHandshakeRequest::kInfo.key) {
    return handshake(request);
  }
  if (request.api != nullptr && request.api_key == protocol::SaslAuthenticateRequest::kInfo.key) {
    return authenticate(request);
  }
  return Error(Errc::kUnauthorized,
               fmt::format("request with API key {} before SASL; check the client's "
                           "security.protocol",
                           request.api_key));
}

Result<SaslSession::Outcome> SaslSession::handshake(const protocol::RequestFrame& request) {
  WEIR_TRY_ASSIGN(const auto body,
                  protocol::decode<protocol::SaslHandshakeRequest>(request.body, request.version));
  protocol::SaslHandshakeResponse response{.mechanisms = mechanisms_};
  Outcome outcome;
  if (mechanism_ != nullptr) {
    response.error_code = protocol::error::kIllegalSaslState;
    outcome.reply.close_reason = "second SaslHandshake";
  } else if (std::ranges::find(mechanisms_, body.mechanism) == mechanisms_.end()) {
    response.error_code = protocol::error::kUnsupportedSaslMechanism;
    outcome.reply.close_reason = fmt::format("mechanism {} is not in sasl.enabled.mechanisms",
                                             json_string(body.mechanism.substr(0, 32)));
  } else {
    mechanism_ = SaslMechanism::create(body.mechanism, users_, hex_text(secure_random_bytes(16)));
    has_bare_tokens_ = request.version == 0;
  }
  outcome.reply.frame =
      protocol::encode_response(response, request.version, request.correlation_id);
  return outcome;
}

Result<SaslSession::Outcome> SaslSession::authenticate(const protocol::RequestFrame& request) {
  WEIR_TRY_ASSIGN(const auto body, protocol::decode<protocol::SaslAuthenticateRequest>(
                                       request.body, request.version));
  protocol::SaslAuthenticateResponse response;
  Outcome outcome;
  if (mechanism_ == nullptr) {
    response.error_code = protocol::error::kIllegalSaslState;
    outcome.reply.close_reason = "SaslAuthenticate before SaslHandshake";
    response.error_message = outcome.reply.close_reason;
  } else if (const auto challenge = mechanism_->respond(body.auth_bytes.data); challenge.ok()) {
    response.auth_bytes.data = challenge->token;
    outcome.principal = principal_after(*challenge);
  } else {
    response.error_code = protocol::error::kSaslAuthenticationFailed;
    response.error_message = "Authentication failed: invalid user name or password";
    outcome.reply.close_reason = challenge.error().message();
  }
  outcome.reply.frame =
      protocol::encode_response(response, request.version, request.correlation_id);
  return outcome;
}

Result<SaslSession::Outcome> SaslSession::authenticate_bare(ByteView token) {
  WEIR_TRY_ASSIGN(const SaslChallenge challenge, mechanism_->respond(token));
  protocol::WireWriter out(0, false);
  out.write(protocol::Bytes{challenge.token});
  return Outcome{.reply = {.frame = out.slices(), .close_reason = {}},
                 .principal = principal_after(challenge)};
}

}  // namespace weir::log
