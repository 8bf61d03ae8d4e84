#include "log/format/metadata/client_quotas.h"

#include <fmt/format.h>

#include <array>
#include <utility>

namespace weir::log {
namespace {

enum class QuotaPart : std::uint8_t { kNamed, kDefault, kAbsent };

// User and client id.
constexpr std::array<std::pair<QuotaPart, QuotaPart>, 8> kQuotaPrecedence{{
    {QuotaPart::kNamed, QuotaPart::kNamed},
    {QuotaPart::kNamed, QuotaPart::kDefault},
    {QuotaPart::kNamed, QuotaPart::kAbsent},
    {QuotaPart::kDefault, QuotaPart::kNamed},
    {QuotaPart::kDefault, QuotaPart::kDefault},
    {QuotaPart::kDefault, QuotaPart::kAbsent},
    {QuotaPart::kAbsent, QuotaPart::kNamed},
    {QuotaPart::kAbsent, QuotaPart::kDefault},
}};

void add_quota_part(QuotaPart part, std::string_view type, const std::string& name,
                    QuotaEntity& entity, ClientQuota& quota) {
  if (part == QuotaPart::kAbsent) {
    return;
  }
  const bool is_named = part == QuotaPart::kNamed;
  entity.emplace(type, is_named ? std::optional(name) : std::nullopt);
  const std::string kept = name.substr(0, kQuotaNameBytesMax);
  const std::string label = fmt::format(" {} {}:{}", type, kept.size(), kept);
  quota.group += label;
  quota.origin += is_named ? label : fmt::format(" {} *", type);
}

}  // namespace

std::optional<ClientQuota> find_client_quota(const ClientQuotas& quotas, std::string_view key,
                                             const std::string& user,
                                             const std::string& client_id) {
  if (quotas.empty()) {
    return std::nullopt;
  }
  for (const auto& [of_user, of_client] : kQuotaPrecedence) {
    QuotaEntity entity;
    ClientQuota quota{.group = std::string(key), .origin = std::string(key)};
    add_quota_part(of_user, kUserEntity, user, entity, quota);
    add_quota_part(of_client, kClientIdEntity, client_id, entity, quota);
    const auto values = quotas.find(entity);
    if (values == quotas.end()) {
      continue;
    }
    if (const auto value = values->second.find(std::string(key));
        value != values->second.end() && value->second > 0) {
      quota.bytes_per_second = value->second;
      return quota;
    }
  }
  return std::nullopt;
}

}  // namespace weir::log
