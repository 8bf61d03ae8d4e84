#include <weir/runtime/assert.h>
#include <weir/runtime/endian.h>
#include <weir/state/headers_value.h>

namespace weir::state {

void HeadersValue::append_to(std::string& out) const {
  char sizes[8];
  store_be(sizes, headers.count());
  store_be(sizes + 4, static_cast<std::uint32_t>(headers.encoded().size()));
  out.append(sizes, sizeof(sizes)).append(headers.encoded()).append(value);
}

HeadersValue HeadersValue::parse(ByteView stored) {
  WEIR_ASSERT(stored.size() >= 8);
  const ByteView encoded = stored.substr(8, load_be<std::uint32_t>(stored.data() + 4));
  return {HeadersView(encoded, load_be<std::uint32_t>(stored.data())),
          stored.substr(8 + encoded.size())};
}

}  // namespace weir::state
