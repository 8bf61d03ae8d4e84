#include <weir/runtime/http_settings.h>

#include <fmt/format.h>

#include <array>
#include <chrono>
#include <span>
#include <utility>

namespace weir {
namespace {

// The settings as they are written.
struct HttpSettings {
  std::string listen;
  std::string pages = "all";
  std::int64_t connections = 64;
  std::int64_t request_bytes = 16'384;
  std::int64_t timeout_ms = 10'000;
};

using Member = Property<HttpSettings>;

const std::array kProperties{
    Member{.name = kHttpListen,
           .member = &HttpSettings::listen,
           .one_of = {},
           .doc = "[HOST:]PORT of /metrics and /health, HOST 127.0.0.1 if not given; empty: none."},
    Member{.name = "weir.http.pages",
           .member = &HttpSettings::pages,
           .one_of = "all,probes",
           .doc = "The pages to serve; probes: only /live, /ready, /health and /metrics."},
    Member{.name = "weir.http.connections.max",
           .member = &HttpSettings::connections,
           .min = 1,
           .max = 65'536,
           .one_of = {},
           .doc = "Maximum open connections; a new one replaces the one that has waited longest."},
    Member{.name = "weir.http.request.bytes.max",
           .member = &HttpSettings::request_bytes,
           .min = 1'024,
           .max = 1 << 24,
           .one_of = {},
           .doc = "Maximum size of the request line and headers."},
    Member{.name = "weir.http.timeout.ms",
           .member = &HttpSettings::timeout_ms,
           .min = 1,
           .max = 3'600'000,
           .one_of = {},
           .doc = "Timeout for receiving a request and for sending its response."}};

}  // namespace

Result<std::optional<HttpEndpointOptions>> parse_http_settings(
    const std::map<std::string, std::string>& given) {
  std::vector<std::string> problems;
  HttpEndpointOptions options;
  const auto listen = given.find(kHttpListen);
  const bool is_on = listen != given.end() && !listen->second.empty();
  if (is_on) {
    Result<HttpEndpointOptions> address = HttpEndpointOptions::parse(listen->second);
    if (address.ok()) {
      options = std::move(address).value();
    } else {
      problems.push_back(fmt::format("{}: {}", kHttpListen, address.error().message()));
    }
  }
  WEIR_TRY_ASSIGN(
      const HttpSettings settings,
      parse_settings<HttpSettings>("HTTP endpoint", kProperties, given, {}, std::move(problems)));
  options.connections_max = static_cast<std::size_t>(settings.connections);
  options.request_bytes_max = static_cast<std::uint32_t>(settings.request_bytes);
  options.timeout = std::chrono::milliseconds(settings.timeout_ms);
  options.serves_only_probes = settings.pages == "probes";
  return is_on ? std::optional(std::move(options)) : std::nullopt;
}

std::vector<SettingDescription> describe_http_settings() {
  return describe_settings<HttpSettings>(kProperties);
}

}  // namespace weir
