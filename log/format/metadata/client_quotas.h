#pragma once

#include "log/format/metadata/metadata_image.h"

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace weir::log {

inline constexpr std::string_view kUserEntity = "user";
inline constexpr std::string_view kClientIdEntity = "client-id";
inline constexpr std::string_view kProducerByteRate = "producer_byte_rate";
inline constexpr std::string_view kConsumerByteRate = "consumer_byte_rate";
// Longer user names and client ids cannot have quotas of their own.
inline constexpr std::size_t kQuotaNameBytesMax = 1024;

struct ClientQuota {
  double bytes_per_second = 0;
  // Identifies the clients that share this rate.
  std::string group = {};
  // Identifies the stored quota. For a default, it covers many groups.
  std::string origin = {};
};

// The most specific quota of this kind that applies to a client, in Kafka's order of precedence.
std::optional<ClientQuota> find_client_quota(const ClientQuotas& quotas, std::string_view key,
                                             const std::string& user, const std::string& client_id);

}  // namespace weir::log
