#include "operators/window/standings.h"

#include <weir/state/serde.h>

#include <algorithm>
#include <cstdint>

namespace weir::internal {
namespace {

ByteView standings_in(ByteView list) {
  return list.substr(std::min(list.size(), sizeof(std::uint32_t)));
}

}  // namespace

Result<ByteView> take_bytes(ByteView& rest) {
  WEIR_TRY_ASSIGN(const NullableBytes element, take_element(rest));
  if (element.is_null()) {
    return unexpected_null("element");
  }
  return element.view();
}

Result<ByteView> worst_standing(ByteView list) {
  ByteView rest = standings_in(list);
  return take_bytes(rest);
}

Result<Admission> offer_standing(ByteView list, std::size_t size_max, ByteView standing,
                                 std::string& out) {
  ByteView kept = standings_in(list);
  std::uint32_t count = kept.empty() ? 0 : load_be<std::uint32_t>(list.data());
  if (count < size_max) {
    ++count;
  } else {
    WEIR_TRY_ASSIGN(const ByteView worst, take_bytes(kept));
    if (const int order = standing.compare(worst); order >= 0) {
      return order == 0 ? Admission::kTied : Admission::kRejected;
    }
  }
  ByteView better = kept;
  for (ByteView rest = kept; !rest.empty(); better = rest) {
    WEIR_TRY_ASSIGN(const ByteView next, take_bytes(rest));
    if (next <= standing) {
      break;
    }
  }
  Serde<std::uint32_t>::write(count, out);
  out.append(kept.substr(0, kept.size() - better.size()));
  append_element(standing, out);
  out.append(better);
  return Admission::kEntered;
}

}  // namespace weir::internal
