#pragma once

#include <weir/state/serde.h>

#include <cstdint>

namespace weir::internal {

// One of the values of a PartialRow (column_list.h).
struct DistinctValue {
  std::uint64_t bits = 0;
  ByteView column_and_value;

  // Removes it from the front of `rest`. Errors: kCorrupt.
  static Result<DistinctValue> take(ByteView& rest) {
    if (rest.size() < sizeof(std::uint64_t)) {
      return malformed_value("distinct value", rest);
    }
    const auto bits = load_be<std::uint64_t>(rest.data());
    rest.remove_prefix(sizeof(bits));
    WEIR_TRY_ASSIGN(const NullableBytes bytes, take_element(rest));
    if (bytes.is_null()) {
      return unexpected_null("distinct value");
    }
    return DistinctValue{bits, bytes.view()};
  }
};

}  // namespace weir::internal
