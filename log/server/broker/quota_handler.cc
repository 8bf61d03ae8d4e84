#include "log/server/broker/quota_handler.h"

#include "log/format/metadata/client_quotas.h"
#include "log/server/broker/async_reply.h"
#include "log/server/broker/request_limits.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <set>

namespace weir::log::broker {
namespace {

using protocol::AlterClientQuotasRequest;
using protocol::DescribeClientQuotasRequest;

// A request with more entries is refused.
constexpr std::size_t kQuotaEntriesMax = 1000;
// Kafka's. A directory that it wrote may have such quotas, which can be listed and removed.
constexpr std::string_view kIpEntity = "ip";
constexpr std::size_t kQuotaKeysMax = 8;

enum class QuotaMatch : std::int8_t { kExact, kDefault, kAny };

bool is_quota_entity_type(std::string_view type) {
  return type == kUserEntity || type == kClientIdEntity || type == kIpEntity;
}

Outcome check_quota_filter(const DescribeClientQuotasRequest& request) {
  std::set<std::string_view> seen;
  for (const auto& component : request.components) {
    const auto match = static_cast<QuotaMatch>(component.match_type);
    if (!is_quota_entity_type(component.entity_type)) {
      return {error::kUnsupportedVersion, "the entity type must be user or client-id"};
    }
    if (!seen.insert(component.entity_type).second || match < QuotaMatch::kExact ||
        match > QuotaMatch::kAny || component.match.has_value() != (match == QuotaMatch::kExact)) {
      return {error::kInvalidRequest,
              fmt::format("filter {} once, and give a name only for an exact match",
                          component.entity_type)};
    }
  }
  return {};
}

bool matches_quota_filter(const DescribeClientQuotasRequest& request, const QuotaEntity& entity) {
  const auto matches = [&entity](const auto& component) {
    const auto part = entity.find(component.entity_type);
    return part != entity.end() &&
           (static_cast<QuotaMatch>(component.match_type) == QuotaMatch::kAny ||
            part->second == component.match);
  };
  return std::ranges::all_of(request.components, matches) &&
         (!request.strict || entity.size() == request.components.size());
}

Outcome read_quota_entity(const AlterClientQuotasRequest::Entry& entry, QuotaEntity& entity) {
  for (const auto& part : entry.entity) {
    const std::size_t name_bytes = part.entity_name ? part.entity_name->size() : 1;
    if (!is_quota_entity_type(part.entity_type) || name_bytes == 0 ||
        name_bytes > kQuotaNameBytesMax ||
        !entity.emplace(part.entity_type, part.entity_name).second) {
      entity.clear();
      break;
    }
  }
  if (entity.empty()) {
    return {error::kInvalidRequest,
            fmt::format("a quota belongs to a user, a client-id or both, each with a name of 1 to "
                        "{} bytes or the default",
                        kQuotaNameBytesMax)};
  }
  return {};
}

Outcome check_quota_value(const QuotaEntity& entity, const std::string& key, double value) {
  if ((key != kProducerByteRate && key != kConsumerByteRate) ||
      entity.contains(std::string(kIpEntity))) {
    return {error::kInvalidRequest,
            fmt::format("this server enforces only {} and {} of users and client ids",
                        kProducerByteRate, kConsumerByteRate)};
  }
  if (std::isnan(value) || value < 1 || value > static_cast<double>(INT64_MAX) ||
      value != std::floor(value)) {
    return {error::kInvalidRequest,
            fmt::format("{} cannot be {}; give a whole number of bytes per second, 1 or more", key,
                        value)};
  }
  return {};
}

// Adds to `records` only if the whole entry is valid.
Outcome plan_quotas(const AlterClientQuotasRequest::Entry& entry, std::set<QuotaEntity>& seen,
                    std::vector<MetadataRecord>& records) {
  QuotaEntity entity;
  if (Outcome read = read_quota_entity(entry, entity); !read.ok()) {
    return read;
  }
  if (!seen.insert(entity).second) {
    return repeated_item();
  }
  std::set<std::string_view> keys;
  for (const auto& op : entry.ops) {
    if (!keys.insert(op.key).second || keys.size() > kQuotaKeysMax ||
        op.key.size() > kQuotaNameBytesMax) {
      return {error::kInvalidRequest, "name only known quotas, each once"};
    }
    if (Outcome checked = op.remove ? Outcome() : check_quota_value(entity, op.key, op.value);
        !checked.ok()) {
      return checked;
    }
  }
  for (const auto& op : entry.ops) {
    records.emplace_back(ClientQuotaMetadataRecord{
        entity, op.key, op.remove ? std::nullopt : std::optional(op.value)});
  }
  return {};
}

}  // namespace

protocol::DescribeClientQuotasResponse QuotaHandler::describe(
    const DescribeClientQuotasRequest& request, Call& call) const {
  protocol::DescribeClientQuotasResponse response;
  if (!call.access.allows_cluster(Operation::kDescribeConfigs)) {
    response.error_code = error::kClusterAuthorizationFailed;
    return response;
  }
  (mode_.has_caught_up() ? check_quota_filter(request) : catching_up()).store_in(response);
  if (response.error_code != error::kNone) {
    return response;
  }
  auto& entries = response.entries.emplace();
  mode_.metadata().read([&](const MetadataImage& image) {
    for (const auto& [entity, values] : image.quotas()) {
      if (!matches_quota_filter(request, entity)) {
        continue;
      }
      auto& entry = entries.emplace_back();
      for (const auto& [type, name] : entity) {
        entry.entity.push_back({type, name});
      }
      for (const auto& [key, value] : values) {
        entry.values.push_back({key, value});
      }
    }
  });
  return response;
}

void QuotaHandler::alter(const AlterClientQuotasRequest& request, Call& call) const {
  Outcome whole;
  if (!call.access.allows_cluster(Operation::kAlterConfigs)) {
    whole = {error::kClusterAuthorizationFailed};
  } else if (request.entries.size() > kQuotaEntriesMax) {
    whole = {error::kInvalidRequest,
             fmt::format("change at most {} entities at once", kQuotaEntriesMax)};
  }
  AsyncReply<protocol::AlterClientQuotasResponse> reply(call);
  auto& results = reply.response().entries;
  std::set<QuotaEntity> seen;
  std::vector<MetadataRecord> records;
  for (const auto& entry : request.entries) {
    auto& result = results.emplace_back();
    for (const auto& part : entry.entity) {
      result.entity.push_back({part.entity_type, part.entity_name});
    }
    (whole.ok() ? plan_quotas(entry, seen, records) : whole).store_in(result);
  }
  if (!records.empty()) {
    mode_.change_settings(records, {.validate_only = request.validate_only},
                          reply.store_in_accepted(results));
  }
  reply.send();
}

}  // namespace weir::log::broker
