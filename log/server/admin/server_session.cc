#include "log/server/admin/server_session.h"

#include "log/format/protocol/error_codes.h"

#include <weir/runtime/internal/text.h>

#include <algorithm>

namespace weir::log::admin {
namespace {

namespace error = protocol::error;

struct CodeMeaning {
  std::int16_t code;
  Errc errc;
  const char* text;
};
constexpr CodeMeaning kCodeMeanings[] = {
    {error::kUnknownTopicOrPartition, Errc::kUnknownTopic, "no such topic or partition"},
    {error::kLeaderNotAvailable, Errc::kUnavailable,
     "the node has not caught up with the cluster yet"},
    {error::kNotLeaderOrFollower, Errc::kUnavailable, "the cluster has no controller"},
    {error::kRequestTimedOut, Errc::kTimedOut, "the controller did not respond in time"},
    {error::kInvalidTopic, Errc::kInvalidTopic, "the topic name is not valid"},
    {error::kTopicAuthorizationFailed, Errc::kUnauthorized, "the topic's ACLs do not allow it"},
    {error::kClusterAuthorizationFailed, Errc::kUnauthorized, "the cluster's ACLs do not allow it"},
    {error::kUnsupportedSaslMechanism, Errc::kUnauthorized, "the server lacks this sasl.mechanism"},
    {error::kIllegalSaslState, Errc::kUnauthorized,
     "the listener has no SASL; check security.protocol"},
    {error::kUnsupportedVersion, Errc::kUnsupported, "the server does not support it"},
    {error::kInvalidReplicationFactor, Errc::kInvalidArgument,
     "the replication factor is not valid"},
    {error::kInvalidReplicaAssignment, Errc::kInvalidArgument, "the replicas are not valid"},
    {error::kNotController, Errc::kUnavailable, "the cluster has no controller"},
    {error::kInvalidRequest, Errc::kInvalidArgument, "the request is not valid"},
    {error::kPolicyViolation, Errc::kInvalidArgument, "the server's policy forbids it"},
    {error::kSaslAuthenticationFailed, Errc::kUnauthorized,
     "check sasl.username and sasl.password"},
    {error::kReassignmentInProgress, Errc::kUnavailable, "a reassignment is in progress"},
    {error::kPreferredLeaderNotAvailable, Errc::kUnavailable,
     "the preferred leader is not in sync"},
    {error::kEligibleLeadersNotAvailable, Errc::kUnavailable, "no replica is running"},
    {error::kNoReassignmentInProgress, Errc::kNotFound, "no reassignment is in progress"},
    {error::kBrokerIdNotRegistered, Errc::kNotFound, "the node is not registered"},
};

Result<std::unique_ptr<TlsContext>> client_tls(const kafka::ClientConfig& config) {
  for (const char* name :
       {"ssl.ca.pem", "ssl.certificate.pem", "ssl.key.pem", "ssl.keystore.location"}) {
    if (!config.property(name).empty()) {
      return Error(Errc::kInvalidConfig,
                   fmt::format("cluster administration does not support {}; use PEM files with "
                               "ssl.ca.location, ssl.certificate.location and ssl.key.location",
                               name));
    }
  }
  return TlsContext::load_client(
      {.trust_file = config.property("ssl.ca.location"),
       .certificate_file = config.property("ssl.certificate.location"),
       .key_file = config.property("ssl.key.location"),
       .key_password = config.property("ssl.key.password"),
       .verifies_host = config.property("ssl.endpoint.identification.algorithm") != "none"});
}

}  // namespace

Result<ClientSecurity> ClientSecurity::of(const kafka::ClientConfig& config) {
  const std::string name = weir::internal::upper_case(config.property("security.protocol"));
  if (!name.empty() && name != "PLAINTEXT" && name != "SSL" && name != "SASL_PLAINTEXT" &&
      name != "SASL_SSL") {
    return Error(Errc::kInvalidConfig,
                 "security.protocol must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL");
  }
  ClientSecurity security;
  if (name.ends_with("SSL")) {
    WEIR_TRY_ASSIGN(security.tls, client_tls(config));
  }
  if (name.starts_with("SASL")) {
    security.sasl = {config.property("sasl.mechanism"), config.property("sasl.username"),
                     config.property("sasl.password")};
    WEIR_TRY(SaslClient::create(*security.sasl).status());
  }
  return security;
}

Status check_code(std::int16_t code, const std::optional<std::string>& message,
                  std::string_view action) {
  if (code == error::kNone) {
    return {};
  }
  const auto* meaning = std::ranges::find(kCodeMeanings, code, &CodeMeaning::code);
  const bool is_known = meaning != std::end(kCodeMeanings);
  std::string cause = message.value_or("");
  if (cause.empty()) {
    cause = is_known ? meaning->text : fmt::format("Kafka error code {}", code);
  }
  return Error(is_known ? meaning->errc : Errc::kInternal,
               fmt::format("cannot {}: {}", action, cause));
}

Result<std::unique_ptr<ServerSession>> ServerSession::open(const std::string& address,
                                                           const ClientSecurity& security,
                                                           Duration timeout) {
  const Deadline deadline(timeout);
  WEIR_TRY_ASSIGN(auto channel, Channel::connect(address, security.tls.get(), deadline));
  std::unique_ptr<ServerSession> session(new ServerSession(std::move(channel), deadline));
  WEIR_TRY_ASSIGN(auto versions, session->call(protocol::ApiVersionsRequest()));
  WEIR_TRY(check_code(versions.error_code, {}, "read the API versions"));
  session->versions_ = std::move(versions.api_keys);
  if (security.sasl) {
    WEIR_TRY(session->authenticate(*security.sasl));
  }
  return session;
}

Status ServerSession::authenticate(const SaslCredentials& credentials) {
  WEIR_TRY_ASSIGN(const auto client, SaslClient::create(credentials));
  WEIR_TRY_ASSIGN(const auto agreed, call(protocol::SaslHandshakeRequest{credentials.mechanism}));
  WEIR_TRY(check_code(agreed.error_code, {}, "authenticate"));
  for (std::optional<std::string> token = client->first_token(); token;) {
    WEIR_TRY_ASSIGN(const auto reply, call(protocol::SaslAuthenticateRequest{{*token}}));
    WEIR_TRY(check_code(reply.error_code, {}, "authenticate"));
    WEIR_TRY_ASSIGN(token, client->respond(reply.auth_bytes.data));
  }
  return {};
}

std::int32_t ServerSession::server_timeout_ms() const {
  const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(deadline_.left());
  return static_cast<std::int32_t>(left.count() * 3 / 4 + 1);
}

std::int16_t ServerSession::version_of(const protocol::MessageInfo& api) const {
  const auto found =
      std::ranges::find(versions_, api.key, &protocol::ApiVersionsResponse::ApiKey::api_key);
  if (found == versions_.end() || found->min_version > api.version_max ||
      found->max_version < api.version_min) {
    return -1;
  }
  return std::min(found->max_version, api.version_max);
}

Error ServerSession::malformed() {
  is_usable_ = false;
  return {Errc::kUnavailable, "the response is malformed; check the port and security.protocol"};
}

Result<SharedSlice> ServerSession::exchange(const protocol::MessageInfo& api, std::int16_t version,
                                            const std::string& body) {
  constexpr std::uint32_t kResponseBytesMax = 100U << 20U;
  if (version < 0) {
    return Error(Errc::kUnsupported,
                 fmt::format("the server does not serve {}; upgrade it", api.name));
  }
  protocol::WireWriter header(0, false);
  header.write(std::int32_t{0});
  header.write(api.key);
  header.write(version);
  header.write(++correlation_id_);
  header.write(std::string("weir-admin"));
  std::string frame = header.to_string();
  frame.append(api.is_flexible(version) ? 1 : 0, '\0').append(body);
  store_be(frame.data(), static_cast<std::uint32_t>(frame.size() - 4));

  is_usable_ = false;
  WEIR_TRY(channel_->write(frame, deadline_));
  WEIR_TRY(channel_->read({frame.data(), 4}, deadline_));
  const auto size = load_be<std::uint32_t>(frame.data());
  if (size > kResponseBytesMax) {
    return malformed();
  }
  frame.resize(size);
  WEIR_TRY(channel_->read(frame, deadline_));
  const SharedBytes bytes = SharedBytes::copy_of(frame);
  const bool has_tags =
      api.is_flexible(version) && api.key != protocol::ApiVersionsRequest::kInfo.key;
  protocol::WireReader in({bytes, bytes.view()}, 0, has_tags);
  std::int32_t answered = 0;
  in.read(answered);
  for (protocol::TaggedFields tags(in); tags.next();) {
  }
  if (!in.status().ok() || answered != correlation_id_) {
    return malformed();
  }
  is_usable_ = true;
  return SharedSlice{bytes, in.rest()};
}

}  // namespace weir::log::admin
