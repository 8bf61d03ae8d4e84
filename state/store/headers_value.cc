#include <weir/runtime/assert.h>
#include <weir/runtime/varint.h>
#include <weir/state/headers_value.h>

namespace weir::state {
namespace {

std::uint32_t take_header_varint(ByteView& bytes) {
  std::int32_t number = 0;
  const char* const end = read_varint(bytes.data(), bytes.data() + bytes.size(), &number);
  WEIR_ASSERT(end != nullptr);
  bytes.remove_prefix(static_cast<std::size_t>(end - bytes.data()));
  return static_cast<std::uint32_t>(number);
}

}  // namespace

// The layout of KIP-1271.
void HeadersValue::append_to(std::string& out) const {
  if (headers.empty()) {
    out += '\0';
  } else {
    const auto count = static_cast<std::int32_t>(headers.count());
    const auto size = static_cast<std::int32_t>(varint_size(count) + headers.encoded().size());
    char prefix[20];
    const char* const end = write_varint(write_varint(prefix, size), count);
    out.append(prefix, static_cast<std::size_t>(end - prefix)).append(headers.encoded());
  }
  out += value;
}

HeadersValue HeadersValue::parse(ByteView stored) {
  const std::uint32_t size = take_header_varint(stored);
  ByteView encoded = stored.substr(0, size);
  const std::uint32_t count = size == 0 ? 0 : take_header_varint(encoded);
  return {HeadersView(encoded, count), stored.substr(size)};
}

}  // namespace weir::state
