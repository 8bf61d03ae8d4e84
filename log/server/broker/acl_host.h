#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace weir::log::broker {

// The address of a client, for comparison with the host of an ACL.
class AclHost {
 public:
  explicit AclHost(std::string_view client_host) : text_(client_host), address_(parse(text_)) {}

  // True for "*" and for every spelling of the address. An IPv4 address equals its mapping into
  // IPv6. A host without a zone matches the address in every zone.
  bool matches(std::string_view acl_host) const;

 private:
  struct Address {
    std::array<std::uint8_t, 16> bytes{};
    std::string zone = {};
  };
  static std::optional<Address> parse(std::string_view text);

  const std::string text_;
  const std::optional<Address> address_;
};

}  // namespace weir::log::broker
