#pragma once

#include <weir/runtime/record.h>

#include <string>

namespace weir::state {

// A value of a StoreKind::kKeyValueWithHeaders store. Borrows its bytes.
struct HeadersValue {
  HeadersView headers;
  ByteView value;

  void append_to(std::string& out) const;
  // Requires: append_to() wrote `stored`.
  static HeadersValue parse(ByteView stored);
};

}  // namespace weir::state
