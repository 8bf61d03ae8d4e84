#include "apps/lib/console/endpoint_options.h"

#include "apps/lib/console/answers.h"

#include <fmt/format.h>

#include <sstream>

namespace weir::console {
namespace {

constexpr std::size_t kConsoleBodyBytesMax = 2U << 20U;

constexpr const char* kContentSecurityPolicy =
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self'; "
    "frame-ancestors 'none'; base-uri 'none'; form-action 'none'; "
    "require-trusted-types-for 'script'";

Result<std::vector<std::string>> parse_allowed_hosts(const std::string& list) {
  std::vector<std::string> hosts;
  std::istringstream items(list);
  for (std::string host; std::getline(items >> std::ws, host, ',');) {
    host.erase(host.find_last_not_of(' ') + 1);
    if (host.empty() || host.find_first_of(":/* ") != std::string::npos) {
      return Error(Errc::kInvalidConfig,
                   fmt::format("the allowed host \"{}\" must be a name without a scheme, a port or "
                               "a wildcard, such as weir.example.com",
                               host));
    }
    hosts.push_back(host);
  }
  return hosts;
}

Result<HttpEndpointOptions> address_and_tls(const ConsoleOptions& options,
                                            const log::HttpAccess* access) {
  if (options.certificate_file.empty() && !options.key_file.empty()) {
    return Error(Errc::kInvalidConfig, "the key file needs a certificate file; set both");
  }
  if (options.certificate_file.empty() && access != nullptr) {
    // The console authenticates every client, also if the server does not.
    return access->endpoint_options(options.listen, /*allow_unauthenticated=*/true);
  }
  WEIR_TRY_ASSIGN(HttpEndpointOptions http, HttpEndpointOptions::parse(options.listen));
  if (!options.certificate_file.empty()) {
    WEIR_TRY(log::use_tls(http, options.certificate_file, options.key_file));
  }
  return http;
}

}  // namespace

// The endpoint accepts only numeric addresses.
bool is_loopback(const HttpEndpointOptions& http) {
  return http.host.starts_with("127.") || http.host == "::1";
}

Result<HttpEndpointOptions> make_endpoint_options(const ConsoleOptions& options,
                                                  const log::HttpAccess* access) {
  WEIR_TRY_ASSIGN(HttpEndpointOptions http, address_and_tls(options, access));
  if (!is_loopback(http) && !http.start_tls && !options.allow_plaintext) {
    return Error(Errc::kInvalidConfig,
                 fmt::format("credentials and records would cross the network unencrypted on {}; "
                             "use a loopback address, set a certificate file, or allow plaintext "
                             "behind a TLS proxy (see --help, or weir.console.allow.plaintext)",
                             options.listen));
  }
  WEIR_TRY_ASSIGN(http.allowed_hosts, parse_allowed_hosts(options.allowed_hosts));
  http.allows_same_origin_writes = true;
  http.body_bytes_max = kConsoleBodyBytesMax;
  http.format_error = refusal_answer;
  http.answer_headers = {{"Content-Security-Policy", kContentSecurityPolicy},
                         {"Cross-Origin-Resource-Policy", "same-origin"},
                         {"Referrer-Policy", "same-origin"},
                         {"X-Frame-Options", "DENY"}};
  return http;
}

}  // namespace weir::console
