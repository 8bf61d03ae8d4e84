#include "log/format/protocol/frame.h"

#include "log/format/protocol/backup_messages.h"
#include "log/format/protocol/requests.h"

#include <algorithm>
#include <array>

namespace weir::log::protocol {
namespace {

template <class... Messages>
constexpr auto infos_of(MessageList<Messages...> /*list*/) {
  return std::array{Messages::kInfo...};
}
constexpr auto kApis = infos_of(Requests());

}  // namespace

std::span<const MessageInfo> implemented_apis() {
  return kApis;
}

Result<RequestFrame> parse_request(const SharedSlice& frame) {
  RequestFrame request;
  std::optional<std::string> client_id;  // never compact
  WireReader header(frame, 0, false);
  header.read(request.api_key);
  header.read(request.version);
  header.read(request.correlation_id);
  header.read(client_id);
  WEIR_TRY(header.status());
  request.client_id = std::move(client_id).value_or("");

  const MessageInfo* api = request.api_key == BackupRequest::kInfo.key
                               ? &BackupRequest::kInfo
                               : std::ranges::find(kApis, request.api_key, &MessageInfo::key);
  if (api == kApis.end() || !api->has(request.version)) {
    return request;
  }
  WireReader rest({frame.owner, header.rest()}, 0, api->is_flexible(request.version));
  for (TaggedFields tags(rest); tags.next();) {
  }
  WEIR_TRY(rest.status());
  request.api = api;
  request.body = {frame.owner, rest.rest()};
  return request;
}

std::vector<SharedSlice> frame_response(const MessageInfo& api, std::int32_t correlation_id,
                                        const WireWriter& body) {
  // A client reads ApiVersions before it knows the versions, so that header never has tags.
  const bool has_tags = api.is_flexible(body.version()) && api.key != ApiVersionsRequest::kInfo.key;
  WireWriter header(0, has_tags);
  header.write(static_cast<std::int32_t>(body.size_bytes() + (has_tags ? 5 : 4)));
  header.write(correlation_id);
  TaggedFieldWriter(header).finish();
  std::vector<SharedSlice> pieces = body.slices();
  pieces.insert(pieces.begin(), std::move(header.slices().front()));
  return pieces;
}

}  // namespace weir::log::protocol
