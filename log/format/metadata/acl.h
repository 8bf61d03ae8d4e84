#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <string>

namespace weir::log {

// One access control entry. The numbers are Kafka's codes: ResourceType, PatternType, AclOperation
// and AclPermissionType.
struct Acl {
  std::int8_t resource_type = 0;
  std::string resource_name;
  std::int8_t pattern_type = 0;
  std::string principal;
  std::string host;
  std::int8_t operation = 0;
  std::int8_t permission_type = 0;

  friend std::strong_ordering operator<=>(const Acl&, const Acl&) = default;
};

inline constexpr std::size_t kAclsMax = 10'000;        // per data directory
inline constexpr std::size_t kAclTextBytesMax = 4096;  // resource name, principal and host together

}  // namespace weir::log
