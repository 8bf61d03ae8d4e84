#include "log/format/metadata/features.h"
#include "log/format/protocol/client_software.h"
#include "log/format/protocol/error_codes.h"
#include "log/format/protocol/requests.h"
#include "log/server/broker/broker.h"

#include <fmt/format.h>

#include <algorithm>

namespace weir::log {
namespace {

// KIP-511: letters and digits, with '.' and '-' between them.
bool is_software_label(std::string_view text) {
  const auto is_alphanumeric = [](char c) {
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
  };
  return !text.empty() && is_alphanumeric(text.front()) && is_alphanumeric(text.back()) &&
         std::ranges::all_of(text,
                             [&](char c) { return is_alphanumeric(c) || c == '.' || c == '-'; });
}

// The versions that librdkafka 2.0.2 uses. The later ones without topic ids have leader epochs, and
// a client that cannot see the new id takes the lower epoch of a recreated topic for an outdated one.
std::int16_t version_max_without_topic_ids(const protocol::MessageInfo& api) {
  if (api.key == protocol::MetadataRequest::kInfo.key) {
    return 4;
  }
  if (api.key == protocol::ProduceRequest::kInfo.key) {
    return 7;
  }
  return api.key == protocol::FetchRequest::kInfo.key ? std::int16_t{11} : api.version_max;
}

void add_features(const Features* finalized, std::int16_t version,
                  protocol::ApiVersionsResponse& response) {
  for (const AdvertisedFeature& feature :
       advertised_features(finalized != nullptr ? *finalized : Features())) {
    const std::string name(feature.name);
    // Java clients before 3.9 refuse a minimum of 0 (KAFKA-17011).
    if (feature.supported_min > 0 || version >= 4) {
      response.supported_features.push_back({name, feature.supported_min, feature.supported_max});
    }
    if (finalized != nullptr && feature.level > 0) {
      response.finalized_features.push_back({name, feature.level, feature.level});
    }
  }
  if (finalized != nullptr) {
    response.finalized_features_epoch = finalized->epoch;
  }
}

}  // namespace

Reply reply_api_versions(const protocol::RequestFrame& request, const Features* finalized) {
  constexpr protocol::MessageInfo kSelf = protocol::ApiVersionsRequest::kInfo;
  protocol::ApiVersionsResponse response;
  if (!kSelf.has(request.version)) {
    response.error_code = protocol::error::kUnsupportedVersion;
    response.api_keys.push_back({kSelf.key, kSelf.version_min, kSelf.version_max});
    return {protocol::encode_response(response, 0, request.correlation_id), {}};
  }
  const auto body = protocol::decode<protocol::ApiVersionsRequest>(request.body, request.version);
  if (!body.ok()) {
    return {{}, fmt::format("malformed ApiVersionsRequest: {}", body.error().message())};
  }
  if (request.version >= 3 && (!is_software_label(body->client_software_name) ||
                               !is_software_label(body->client_software_version))) {
    response.error_code = protocol::error::kInvalidRequest;
  } else {
    const bool hides_topic_ids = body->client_software_name == protocol::kSoftwareWithoutTopicIds;
    for (const protocol::MessageInfo& api : protocol::implemented_apis()) {
      // Older librdkafka compresses only if Produce version 0 is listed (KAFKA-18659).
      const bool is_produce = api.key == protocol::ProduceRequest::kInfo.key;
      response.api_keys.push_back(
          {api.key, is_produce ? std::int16_t{0} : api.version_min,
           hides_topic_ids ? version_max_without_topic_ids(api) : api.version_max});
    }
    add_features(finalized, request.version, response);
  }
  return {protocol::encode_response(response, request.version, request.correlation_id), {}};
}

}  // namespace weir::log
