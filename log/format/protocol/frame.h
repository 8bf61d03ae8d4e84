#pragma once

#include "log/format/protocol/wire.h"

#include <cstdint>
#include <span>
#include <string>
#include <vector>

// Request and response headers. On the wire, a 32-bit size precedes each frame.

namespace weir::log::protocol {

struct RequestFrame {
  std::int16_t api_key = 0;
  std::int16_t version = 0;
  std::int32_t correlation_id = 0;
  std::string client_id;
  // Null if the API or its version is not implemented; the body is then empty.
  const MessageInfo* api = nullptr;
  SharedSlice body;
  // From the client's quotas: the time that a Produce response reports, and the limit of a fetch.
  std::int32_t throttle_time_ms = 0;
  std::size_t fetch_bytes_max = SIZE_MAX;
};

// Every request in requests.schema, by API key.
std::span<const MessageInfo> implemented_apis();

// `frame` excludes the size. Errors: kCorrupt.
Result<RequestFrame> parse_request(const SharedSlice& frame);

// Adds the size and the response header.
std::vector<SharedSlice> frame_response(const MessageInfo& api, std::int32_t correlation_id,
                                        const WireWriter& body);

template <class Response>
std::vector<SharedSlice> encode_response(const Response& response, std::int16_t version,
                                         std::int32_t correlation_id) {
  WireWriter body(version, Response::kInfo.is_flexible(version));
  body.write(response);
  return frame_response(Response::kInfo, correlation_id, body);
}

}  // namespace weir::log::protocol
