#include "log/server/socket/socket_address.h"

#include <weir/runtime/endian.h>

#include <fmt/format.h>

#include <array>
#include <cstddef>
#include <cstring>
#include <netdb.h>
#include <netinet/in.h>

namespace weir::log {

Result<SocketAddress> SocketAddress::resolve(const std::string& host, std::uint16_t port) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_NUMERICSERV;
  addrinfo* found = nullptr;
  if (const int failure = ::getaddrinfo(host.c_str(), std::to_string(port).c_str(), &hints, &found);
      failure != 0) {
    return Error(Errc::kInvalidConfig,
                 fmt::format("cannot resolve {}: {}; specify an address of this machine", host,
                             ::gai_strerror(failure)));
  }
  const addrinfo* chosen = found;
  while (chosen->ai_family != AF_INET && chosen->ai_next != nullptr) {
    chosen = chosen->ai_next;
  }
  SocketAddress address;
  address.size = chosen->ai_addrlen;
  std::memcpy(&address.storage, chosen->ai_addr, address.size);
  ::freeaddrinfo(found);
  return address;
}

SocketAddress SocketAddress::local_of(int socket) {
  SocketAddress address;
  ::getsockname(socket, address.get(), &address.size);
  return address;
}

std::string SocketAddress::host() const {
  std::array<char, NI_MAXHOST> buffer{};
  ::getnameinfo(get(), size, buffer.data(), NI_MAXHOST, nullptr, 0, NI_NUMERICHOST);
  constexpr std::string_view kMapped = "::ffff:";
  const std::string_view text = buffer.data();
  const bool is_mapped = text.starts_with(kMapped) && text.find('.') != std::string_view::npos;
  return std::string(text.substr(is_mapped ? kMapped.size() : 0));
}

std::uint16_t SocketAddress::port() const {
  static_assert(offsetof(sockaddr_in, sin_port) == offsetof(sockaddr_in6, sin6_port));
  return load_be<std::uint16_t>(reinterpret_cast<const char*>(&storage) +
                                offsetof(sockaddr_in, sin_port));
}

bool SocketAddress::is_loopback() const {
  const std::string text = host();
  return text.starts_with("127.") || text == "::1";
}

bool SocketAddress::is_wildcard() const {
  const std::string text = host();
  return text == "0.0.0.0" || text == "::";
}

std::string SocketAddress::to_string() const {
  const std::string text = host();
  return text.find(':') == std::string::npos ? fmt::format("{}:{}", text, port())
                                             : fmt::format("[{}]:{}", text, port());
}

}  // namespace weir::log
