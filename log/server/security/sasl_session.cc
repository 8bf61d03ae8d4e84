#include "log/server/security/sasl_session.h"

#include "log/format/protocol/error_codes.h"
#include "log/format/protocol/requests.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::log {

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
  } else if (previous_ && previous_->mechanism != body.mechanism) {
    response.error_code = protocol::error::kUnsupportedSaslMechanism;
    response.mechanisms = {previous_->mechanism};
    outcome.reply.close_reason = "the mechanism changed in a re-authentication";
  } else {
    mechanism_name_ = body.mechanism;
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
  } else if (const auto challenge = respond(body.auth_bytes.data, outcome); challenge.ok()) {
    response.auth_bytes.data = challenge->token;
    response.session_lifetime_ms = outcome.identity ? lifetime_ / std::chrono::milliseconds(1) : 0;
  } else if (challenge.error().code() == Errc::kUnavailable) {
    return challenge.error();  // clients retry after a disconnection, but not after an error code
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
  Outcome outcome;
  WEIR_TRY_ASSIGN(const SaslChallenge challenge, respond(token, outcome));
  protocol::WireWriter out(0, false);
  out.write(protocol::Bytes{challenge.token});
  outcome.reply.frame = out.slices();
  return outcome;
}

// Sets the outcome's identity if the exchange is complete.
Result<SaslChallenge> SaslSession::respond(ByteView token, Outcome& outcome) {
  WEIR_TRY_ASSIGN(SaslChallenge challenge, mechanism_->respond(token));
  if (!challenge.user) {
    return challenge;
  }
  const std::string principal = fmt::format("User:{}", *challenge.user);
  if (previous_ && previous_->principal != principal) {
    return Error(Errc::kUnauthorized,
                 fmt::format("{} re-authenticated as {}; open a new connection for another user",
                             previous_->principal, principal));
  }
  outcome.identity = SaslIdentity{principal, mechanism_name_};
  return challenge;
}

}  // namespace weir::log
