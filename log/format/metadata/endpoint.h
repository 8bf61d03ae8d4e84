#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace weir::log {

// The listener for traffic between nodes. Clients are never told about it.
inline constexpr std::string_view kNodeListenerName = "WEIR_NODES";

// An advertised listener.
struct Endpoint {
  std::string name;
  std::string host;
  std::uint16_t port = 0;
  std::int16_t security_protocol = 0;  // PLAINTEXT, SSL, SASL_PLAINTEXT, SASL_SSL

  // "HOST:PORT", with an IPv6 host in brackets.
  std::string address() const;
  friend bool operator==(const Endpoint&, const Endpoint&) = default;
};

}  // namespace weir::log
