#include "operators/task/byte_fields.h"

#include <weir/operators/internal/row_number.h>

#include <string>
#include <string_view>

namespace weir::internal {
namespace {

// The length of the name, the name, and the length of the value.
constexpr std::string_view kRowHeaderStart = "\x06_wl\x08";

}  // namespace

void add_row_number(std::uint32_t number, Headers& headers) {
  std::string value;
  append_number(number, value);
  headers.add(kRowHeaderStart.substr(1, 3), ByteView(value));
}

std::uint32_t take_row_number(HeadersView& headers) {
  const ByteView all = headers.encoded();
  if (!all.starts_with(kRowHeaderStart)) {
    return 0;
  }
  const auto number = load_be<std::uint32_t>(all.data() + kRowHeaderStart.size());
  headers = {all.substr(kRowHeaderStart.size() + sizeof(number)), headers.count() - 1};
  return number;
}

}  // namespace weir::internal
