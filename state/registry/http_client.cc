#include "state/registry/http_client.h"

#include <fmt/format.h>

namespace weir::registry_client {
namespace {

http_client::PoolOptions pool_options(const Settings& settings) {
  return {
      .proxy = settings.proxy_host,
      .proxy_port = settings.proxy_port,
      .ca_file = settings.truststore,
      .verifies_host_name = !settings.identification.empty() && settings.identification != "none",
      .certificate_file = settings.keystore,
      .key_file = settings.key,
      .key_password = settings.key_password,
      .connect_timeout = std::chrono::milliseconds(settings.connect_timeout_ms),
      .body_bytes_max = static_cast<std::size_t>(settings.response_bytes_max)};
}

std::map<std::string, std::string> request_headers(const Settings& settings,
                                                   const Request& request) {
  std::map<std::string, std::string> headers{
      {"Accept", "application/vnd.schemaregistry.v1+json, application/json"},
      {"Content-Type", request.body.empty() ? "" : "application/vnd.schemaregistry.v1+json"},
      {"Authorization", settings.token.empty() ? "" : "Bearer " + settings.token},
      {"target-sr-cluster", settings.logical_cluster},
      {"Confluent-Identity-Pool-Id", settings.identity_pool}};
  std::erase_if(headers, [](const auto& header) { return header.second.empty(); });
  return headers;
}

std::string transfer_problem(const Response& response, const Settings& settings) {
  switch (response.failure) {
    case http_client::Failure::kNoResources:
      return response.cause + "; check the limits on memory and open files";
    case http_client::Failure::kTooLong:
      return fmt::format("the response exceeds {} bytes; raise weir.registry.response.bytes.max",
                         settings.response_bytes_max);
    case http_client::Failure::kUntrustedServer:
      return response.cause + "; check schema.registry.ssl.truststore.location";
    case http_client::Failure::kClientCertificate:
      return response.cause + "; check schema.registry.ssl.keystore.location";
    default:
      return response.cause + "; check that the registry is running";
  }
}

}  // namespace

HttpClient::HttpClient(const ClientConfig& config)
    : config_(config), connections_(pool_options(config.settings)) {}

Result<Response> HttpClient::send(const Address& address, const Request& request,
                                  Duration timeout) {
  Response response = connections_.send(address.url,
                                        {.method = request.body.empty() ? "GET" : "POST",
                                         .target = request.target,
                                         .headers = request_headers(config_.settings, request),
                                         .user_info = address.user_info,
                                         .body = request.body,
                                         .is_idempotent = true},
                                        {.total = timeout});
  if (response.failure != http_client::Failure::kNone) {
    return Error(Errc::kUnavailable,
                 config_.sanitized(transfer_problem(response, config_.settings)));
  }
  return response;
}

}  // namespace weir::registry_client
