#pragma once

#include "log/client/kafka/client_config.h"
#include "log/format/protocol/requests.h"
#include "log/server/admin/channel.h"
#include "log/server/security/sasl_client.h"

#include <optional>

namespace weir::log::admin {

// How a client connects and authenticates.
struct ClientSecurity {
  std::unique_ptr<TlsContext> tls;
  std::optional<SaslCredentials> sasl;

  // Errors: kInvalidConfig.
  static Result<ClientSecurity> of(const kafka::ClientConfig& config);
};

// The error for a code of the Kafka protocol; ok for none. `action` follows "cannot".
Status check_code(std::int16_t code, const std::optional<std::string>& message,
                  std::string_view action);

// An authenticated connection to one server, which gets one request at a time.
// Threading: confined to one thread at a time.
class ServerSession {
 public:
  // `security` outlives the session. Errors: as Channel; kUnauthorized.
  static Result<std::unique_ptr<ServerSession>> open(const std::string& address,
                                                     const ClientSecurity& security,
                                                     Duration timeout);

  // For the calls that follow.
  void set_timeout(Duration timeout) { deadline_ = Deadline(timeout); }
  // For a request's own timeout, so that the server replies before the client gives up.
  std::int32_t server_timeout_ms() const;
  // False after a request got no valid response.
  bool is_usable() const { return is_usable_; }

  // The highest version that both sides have, or -1.
  std::int16_t version_of(const protocol::MessageInfo& api) const;
  // Errors: as Channel; kUnsupported.
  template <class Request>
  Result<typename Request::Response> call(const Request& request) {
    return call_version<typename Request::Response>(request, version_of(Request::kInfo));
  }
  // Also for a request that ApiVersions does not list.
  template <class Response, class Request>
  Result<Response> call_version(const Request& request, std::int16_t version) {
    WEIR_TRY_ASSIGN(SharedSlice body,
                    exchange(Request::kInfo, version, protocol::encode(request, version)));
    auto response = protocol::decode<Response>(std::move(body), version);
    if (!response.ok()) {
      return malformed();
    }
    return response;
  }

 private:
  ServerSession(std::unique_ptr<Channel> channel, const Deadline& deadline)
      : channel_(std::move(channel)), deadline_(deadline) {}
  Result<SharedSlice> exchange(const protocol::MessageInfo& api, std::int16_t version,
                               const std::string& body);
  Status authenticate(const SaslCredentials& credentials);
  Error malformed();

  const std::unique_ptr<Channel> channel_;
  Deadline deadline_;
  std::vector<protocol::ApiVersionsResponse::ApiKey> versions_ = {
      {protocol::ApiVersionsRequest::kInfo.key, 0, 0}};
  std::int32_t correlation_id_ = 0;
  bool is_usable_ = true;
};

}  // namespace weir::log::admin
