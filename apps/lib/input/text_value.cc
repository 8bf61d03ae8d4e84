#include "apps/lib/input/text_value.h"

#include "apps/lib/input/notices.h"

#include <weir/state/serde_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace weir::cli {

bool has_text_form(std::string_view layout) {
  constexpr std::array<std::string_view, 12> kLayouts{"string", "bytes",  "short",  "integer",
                                                      "long",   "float",  "double", "bool",
                                                      "uint16", "uint32", "uint64", "uint8"};
  return std::ranges::count(kLayouts, layout) > 0 || layout.starts_with("decimal<");
}

Result<std::string> bytes_of_text(std::string_view layout, std::string_view text) {
  std::string exact(text);
  // value_bytes() reads hexadecimal digits as the bytes of a floating-point number.
  if (layout == "float" || layout == "double") {
    const bool is_digits =
        text.find_first_not_of("0123456789abcdefABCDEF") == std::string_view::npos;
    exact.insert(is_digits ? std::min(text.find_first_of("eE"), text.size()) : 0,
                 is_digits && !text.empty() ? "." : "");
  }
  Result<std::string> bytes = state::value_bytes(layout, exact);
  if (!bytes.ok()) {
    return Error(Errc::kInvalidRecord,
                 fmt::format("'{}' is not a {} of type {}; correct it or the type",
                             shown_cell(text), has_text_form(layout) ? "number" : "value", layout));
  }
  return bytes;
}

}  // namespace weir::cli
