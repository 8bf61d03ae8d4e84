#pragma once

#include <weir/runtime/result.h>

#include <cstdint>
#include <string>
#include <sys/socket.h>

namespace weir::log {

// An IPv4 or IPv6 address with a port.
struct SocketAddress {
  sockaddr_storage storage{};
  socklen_t size = sizeof(sockaddr_storage);

  // Prefers IPv4. May wait for DNS. Errors: kInvalidConfig.
  static Result<SocketAddress> resolve(const std::string& host, std::uint16_t port);
  static SocketAddress local_of(int socket);

  sockaddr* get() { return reinterpret_cast<sockaddr*>(&storage); }
  const sockaddr* get() const { return reinterpret_cast<const sockaddr*>(&storage); }
  // Numeric. An IPv4 address that is mapped into IPv6 is given as IPv4.
  std::string host() const;
  std::uint16_t port() const;
  bool is_loopback() const;
  bool is_wildcard() const;
  // "127.0.0.1:9092", "[::1]:9092".
  std::string to_string() const;
};

}  // namespace weir::log
