#include "state/registry/http_client.h"

#include <weir/runtime/internal/host_process.h>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <curl/curl.h>
#include <sys/socket.h>

namespace weir::registry_client {
namespace {

using CurlLong = long;  // NOLINT(google-runtime-int): libcurl's variadic functions require it
using HeaderList = std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)>;

struct Download {
  std::size_t bytes_max = 0;
  std::string body = {};
};

std::size_t append_download(char* bytes, std::size_t /*one*/, std::size_t count, void* target) {
  Download& download = *static_cast<Download*>(target);
  if (count > download.bytes_max - download.body.size()) {
    return 0;
  }
  download.body.append(bytes, count);
  return count;
}

// A program that a handler starts must not inherit the connection.
curl_socket_t open_private_socket(void* /*context*/, curlsocktype /*purpose*/,
                                  curl_sockaddr* address) {
  return ::socket(address->family, address->socktype | SOCK_CLOEXEC, address->protocol);
}

void set_text_option(CURL* curl, CURLoption option, const std::string& value) {
  if (!value.empty()) {
    curl_easy_setopt(curl, option, value.c_str());
  }
}

HeaderList request_headers(const Settings& settings, const Request& request) {
  curl_slist* list = nullptr;
  const auto add = [&list](const std::string& start, const std::string& value) {
    list = value.empty() ? list : curl_slist_append(list, (start + value).c_str());
  };
  add("Accept: ", "application/vnd.schemaregistry.v1+json, application/json");
  add("Content-Type: ", request.body.empty() ? "" : "application/vnd.schemaregistry.v1+json");
  add("Authorization: Bearer ", settings.token);
  add("target-sr-cluster: ", settings.logical_cluster);
  add("Confluent-Identity-Pool-Id: ", settings.identity_pool);
  return {curl_slist_append(list, "Expect:"), curl_slist_free_all};
}

void set_connection_options(CURL* curl, const Settings& settings) {
  curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http,https");
  curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(curl, CURLOPT_PATH_AS_IS, 1L);
  curl_easy_setopt(curl, CURLOPT_USERAGENT, "weir");
  curl_easy_setopt(curl, CURLOPT_OPENSOCKETFUNCTION, open_private_socket);
  curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, CurlLong{settings.connect_timeout_ms});
  // Otherwise a request that has timed out waits for its name resolution.
  curl_easy_setopt(curl, CURLOPT_QUICK_EXIT, 1L);
  curl_easy_setopt(curl, CURLOPT_PROXY, settings.proxy_host.c_str());
  curl_easy_setopt(curl, CURLOPT_PROXYPORT, CurlLong{settings.proxy_port});
  curl_easy_setopt(curl, CURLOPT_NOPROXY, "");
  curl_easy_setopt(curl, CURLOPT_SSLVERSION, CurlLong{CURL_SSLVERSION_TLSv1_2});
  if (!settings.truststore.empty()) {
    curl_easy_setopt(curl, CURLOPT_CAINFO, settings.truststore.c_str());
    curl_easy_setopt(curl, CURLOPT_CAPATH, nullptr);
  }
  set_text_option(curl, CURLOPT_SSLCERT, settings.keystore);
  set_text_option(curl, CURLOPT_SSLKEY, settings.key);
  // Also if it is empty, or OpenSSL would prompt at the terminal.
  curl_easy_setopt(curl, CURLOPT_KEYPASSWD, settings.key_password.c_str());
  if (settings.identification.empty() || settings.identification == "none") {
    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, 0L);
  }
}

std::string transfer_problem(CURLcode code, const char* details, const Settings& settings) {
  const std::string_view cause = *details != '\0' ? details : curl_easy_strerror(code);
  switch (code) {
    case CURLE_WRITE_ERROR:
      return fmt::format("the response exceeds {} bytes; raise weir.registry.response.bytes.max",
                         settings.response_bytes_max);
    case CURLE_PEER_FAILED_VERIFICATION:
    case CURLE_SSL_CACERT_BADFILE:
      return fmt::format("{}; check schema.registry.ssl.truststore.location", cause);
    case CURLE_SSL_CERTPROBLEM:
      return fmt::format("{}; check schema.registry.ssl.keystore.location", cause);
    default:
      return fmt::format("{}; check that the registry is running", cause);
  }
}

}  // namespace

HttpClient::HttpClient(const ClientConfig& config) : config_(config) {
  [[maybe_unused]] static const CURLcode initialized = curl_global_init(CURL_GLOBAL_DEFAULT);
}

HttpClient::Handle HttpClient::take_handle() {
  weir::internal::keep_standard_descriptors();
  const MutexLock lock(mutex_);
  if (idle_.empty()) {
    return {curl_easy_init(), curl_easy_cleanup};
  }
  Handle handle = std::move(idle_.back());
  idle_.pop_back();
  return handle;
}

void HttpClient::keep_handle(Handle handle) {
  curl_easy_reset(handle.get());  // the connections stay open
  const MutexLock lock(mutex_);
  if (idle_.size() < kIdleHandlesMax) {
    idle_.push_back(std::move(handle));
  }
}

Result<Response> HttpClient::send(const Address& address, const Request& request,
                                  Duration timeout) {
  Handle handle = take_handle();
  CURL* const curl = handle.get();
  if (curl == nullptr) {
    return Error(Errc::kUnavailable, "cannot initialize libcurl; check the available memory");
  }
  const Settings& settings = config_.settings;
  const HeaderList headers = request_headers(settings, request);
  Download download{.bytes_max = static_cast<std::size_t>(settings.response_bytes_max)};
  std::array<char, CURL_ERROR_SIZE> details{};
  const CurlLong timeout_ms = std::chrono::ceil<std::chrono::milliseconds>(timeout).count();
  set_connection_options(curl, settings);
  set_text_option(curl, CURLOPT_URL, address.url + request.target);
  set_text_option(curl, CURLOPT_USERPWD, address.user_info);
  set_text_option(curl, CURLOPT_POSTFIELDS, request.body);
  curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers.get());
  curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, std::max(timeout_ms, 1L));
  curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, append_download);
  curl_easy_setopt(curl, CURLOPT_WRITEDATA, &download);
  curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, details.data());
  const CURLcode code = curl_easy_perform(curl);
  CurlLong status = 0;
  curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
  keep_handle(std::move(handle));
  if (code != CURLE_OK) {
    return Error(Errc::kUnavailable,
                 config_.sanitized(transfer_problem(code, details.data(), settings)));
  }
  return Response{.status = static_cast<int>(status), .body = std::move(download.body)};
}

}  // namespace weir::registry_client
