#include "log/format/protocol/frame.h"
#include "log/format/protocol/requests.h"
#include "tests/fuzz/fuzz.h"

#include <weir/runtime/assert.h>

#include <cstdint>

// Any bytes as a request frame, and as the body of a request that their size selects. What decodes survives a round trip.

namespace {

namespace protocol = weir::log::protocol;

weir::SharedSlice slice_of(weir::ByteView bytes) {
  const weir::SharedBytes owner = weir::SharedBytes::copy_of(bytes);
  return {owner, owner.view()};
}

template <class Request>
void check_body(const weir::SharedSlice& body, std::int16_t version) {
  const weir::Result<Request> request = protocol::decode<Request>(body, version);
  if (request.ok()) {
    const std::string encoded = protocol::encode(*request, version);
    const weir::Result<Request> again = protocol::decode<Request>(slice_of(encoded), version);
    WEIR_ASSERT(again.ok() && protocol::encode(*again, version) == encoded);
  }
}

template <class... Requests>
void check_request(protocol::MessageList<Requests...> /*list*/, std::int16_t key,
                   std::int16_t version, const weir::SharedSlice& body) {
  ((Requests::kInfo.key == key ? check_body<Requests>(body, version) : void()), ...);
}

}  // namespace

std::size_t weir::fuzz::allocation_max(std::size_t input) {
  return small_allocation_max(input);
}

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer requires this name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const weir::SharedSlice input = slice_of({reinterpret_cast<const char*>(data), size});
  if (const auto frame = protocol::parse_request(input); frame.ok() && frame->api != nullptr) {
    check_request(protocol::Requests(), frame->api_key, frame->version, frame->body);
  }
  const auto apis = protocol::implemented_apis();
  const protocol::MessageInfo& api = apis[size % apis.size()];
  const int versions = api.version_max - api.version_min + 1;
  const int version = api.version_max - static_cast<int>(size / apis.size()) % versions;
  check_request(protocol::Requests(), api.key, static_cast<std::int16_t>(version), input);
  return 0;
}
