#include "log/server/socket/listener_config.h"

#include "log/server/security/text_split.h"

#include <weir/runtime/internal/text.h>

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <map>
#include <optional>

namespace weir::log {
namespace {

using ProtocolMap = std::map<std::string, std::string>;

// Listener names are not case-sensitive.
std::string listener_name(std::string_view text) {
  return weir::internal::upper_case(text);
}

// "[HOST:]PORT", where an IPv6 host is in brackets.
std::optional<Endpoint> parse_endpoint(std::string_view name, std::string_view text) {
  const std::size_t colon = text.rfind(':');
  std::string_view host = colon == std::string_view::npos ? "" : text.substr(0, colon);
  const std::string_view port = colon == std::string_view::npos ? text : text.substr(colon + 1);
  if (host.starts_with('[') && host.ends_with(']')) {
    host = host.substr(1, host.size() - 2);
  } else if (host.find_first_of(":/") != std::string_view::npos) {
    return std::nullopt;
  }
  Endpoint endpoint{.name = listener_name(name), .host = std::string(host)};
  const auto [end, failed] = std::from_chars(port.data(), port.data() + port.size(), endpoint.port);
  if (failed != std::errc() || end != port.data() + port.size()) {
    return std::nullopt;
  }
  return endpoint;
}

Result<std::vector<Endpoint>> parse_endpoints(std::string_view setting, std::string_view text) {
  std::vector<Endpoint> endpoints;
  for (const std::string_view item : list_items(text, ',')) {
    const std::size_t mark = item.find("://");
    std::optional<Endpoint> endpoint;
    if (mark != std::string_view::npos && item.rfind(':') != mark) {
      endpoint = parse_endpoint(item.substr(0, mark), item.substr(mark + 3));
    }
    if (!endpoint) {
      return Error(
          Errc::kInvalidConfig,
          fmt::format("{}: \"{}\" is not a listener; write NAME://HOST:PORT", setting, item));
    }
    if (std::ranges::find(endpoints, endpoint->name, &Endpoint::name) != endpoints.end()) {
      return Error(Errc::kInvalidConfig, fmt::format("{}: {} occurs twice; give each listener its "
                                                     "own name",
                                                     setting, endpoint->name));
    }
    endpoints.push_back(std::move(*endpoint));
  }
  return endpoints;
}

Result<std::vector<Endpoint>> endpoints_to_bind(const ListenerSettings& settings) {
  if (settings.listen.empty()) {
    return parse_endpoints("listeners", settings.listeners);
  }
  if (!settings.listeners.empty()) {
    return Error(Errc::kInvalidConfig, "both --listen and listeners are set; remove one of them");
  }
  std::optional<Endpoint> endpoint = parse_endpoint("PLAINTEXT", settings.listen);
  if (!endpoint) {
    return Error(
        Errc::kInvalidConfig,
        fmt::format("cannot listen on \"{}\"; write [HOST:]PORT, such as 9092 or [::1]:9092",
                    settings.listen));
  }
  if (endpoint->host.empty()) {
    endpoint->host = "127.0.0.1";
  }
  return std::vector<Endpoint>{*endpoint};
}

Result<ProtocolMap> parse_protocol_map(std::string_view text) {
  ProtocolMap standard;
  for (const char* const name : {"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"}) {
    standard[name] = name;
  }
  ProtocolMap protocols = standard;
  for (const std::string_view item : list_items(text, ',')) {
    const std::vector<std::string_view> parts = list_items(item, ':');
    if (parts.size() != 2 || !standard.contains(listener_name(parts[1]))) {
      return Error(Errc::kInvalidConfig,
                   fmt::format("listener.security.protocol.map: \"{}\" is not valid; write "
                               "NAME:PROTOCOL with PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL",
                               item));
    }
    protocols[listener_name(parts[0])] = listener_name(parts[1]);
  }
  return protocols;
}

Result<ListenerConfig> make_listener(const Endpoint& endpoint, const ProtocolMap& protocols) {
  const auto found = protocols.find(endpoint.name);
  if (found == protocols.end()) {
    return Error(Errc::kInvalidConfig, fmt::format("listener {} has no security protocol; add it "
                                                   "to listener.security.protocol.map",
                                                   endpoint.name));
  }
  WEIR_TRY_ASSIGN(
      const SocketAddress address,
      SocketAddress::resolve(endpoint.host.empty() ? "0.0.0.0" : endpoint.host, endpoint.port));
  return ListenerConfig{.name = endpoint.name,
                        .address = address,
                        .uses_tls = found->second.ends_with("SSL"),
                        .uses_sasl = found->second.starts_with("SASL"),
                        .advertised_host = address.is_wildcard() ? "" : endpoint.host};
}

}  // namespace

std::optional<Endpoint> parse_node_address(std::string_view text) {
  const auto is_visible = [](char c) { return c > ' ' && c <= '~'; };
  std::optional<Endpoint> endpoint = parse_endpoint(kNodeListenerName, text);
  const bool is_valid = endpoint && endpoint->port != 0 && !endpoint->host.empty() &&
                        endpoint->host.size() <= 255 && endpoint->host != "0.0.0.0" &&
                        endpoint->host != "::" && std::ranges::all_of(text, is_visible);
  return is_valid ? endpoint : std::nullopt;
}

Result<std::vector<ListenerConfig>> parse_listeners(const ListenerSettings& settings) {
  WEIR_TRY_ASSIGN(const ProtocolMap protocols, parse_protocol_map(settings.protocol_map));
  WEIR_TRY_ASSIGN(const std::vector<Endpoint> endpoints, endpoints_to_bind(settings));
  WEIR_TRY_ASSIGN(const std::vector<Endpoint> advertised,
                  parse_endpoints("advertised.listeners", settings.advertised));
  std::vector<ListenerConfig> listeners;
  for (const Endpoint& endpoint : endpoints) {
    WEIR_TRY_ASSIGN(ListenerConfig listener, make_listener(endpoint, protocols));
    listeners.push_back(std::move(listener));
  }
  for (const Endpoint& endpoint : advertised) {
    const auto found = std::ranges::find(listeners, endpoint.name, &ListenerConfig::name);
    if (found == listeners.end() || endpoint.host == "0.0.0.0" || endpoint.host == "::") {
      return Error(Errc::kInvalidConfig,
                   fmt::format("advertised.listeners: {} is not valid; use a name from listeners "
                               "and a host that clients can reach",
                               endpoint.name));
    }
    found->advertised_host = endpoint.host;
    found->advertised_port = endpoint.port;
  }
  return listeners;
}

}  // namespace weir::log
