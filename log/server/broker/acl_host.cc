#include "log/server/broker/acl_host.h"

#include <algorithm>
#include <arpa/inet.h>
#include <net/if.h>

namespace weir::log::broker {
namespace {

// A zone is the name or the index of a network interface.
std::string zone_index(const std::string& zone) {
  const unsigned index = ::if_nametoindex(zone.c_str());
  return index == 0 ? zone : std::to_string(index);
}

}  // namespace

std::optional<AclHost::Address> AclHost::parse(std::string_view text) {
  if (text.starts_with('[') && text.ends_with(']')) {
    text = text.substr(1, text.size() - 2);
  }
  const std::size_t percent = std::min(text.find('%'), text.size());
  Address address{.zone = std::string(text.substr(std::min(percent + 1, text.size())))};
  std::string numbers(text.find(':') == std::string_view::npos ? "::ffff:" : "");
  numbers += text.substr(0, percent);
  if (numbers.find('\0') != std::string::npos ||
      ::inet_pton(AF_INET6, numbers.c_str(), address.bytes.data()) != 1) {
    return std::nullopt;
  }
  return address;
}

bool AclHost::matches(std::string_view acl_host) const {
  if (acl_host == "*" || acl_host == text_) {
    return true;
  }
  const std::optional<Address> named = parse(acl_host);
  return named && address_ && named->bytes == address_->bytes &&
         (named->zone.empty() || zone_index(named->zone) == zone_index(address_->zone));
}

}  // namespace weir::log::broker
