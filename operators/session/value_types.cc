#include "operators/session/value_types.h"

#include <weir/runtime/endian.h>
#include <weir/state/layout_compatibility.h>
#include <weir/state/serde.h>

namespace weir::internal {
namespace {

constexpr std::size_t kValueTypeHeadBytes = 1 + sizeof(std::uint64_t);

void append_value_type(char role, std::uint64_t name, const std::string& layout, std::string& out) {
  std::string row(kValueTypeHeadBytes, role);
  store_be(&row[1], name);
  append_element(ByteView(row.append(layout)), out);
}

}  // namespace

std::string ValueType::obstacle(const std::string& layout) const {
  if (current.contains(layout)) {
    return {};
  }
  for (const auto* layouts : {&current, &earlier}) {
    for (const std::string& stored : *layouts) {
      if (!is_readable_layout(stored, layout)) {
        return stored;
      }
    }
  }
  return {};
}

void ValueType::replace(const std::string& layout) {
  earlier.merge(current);
  std::erase_if(earlier, [&](const std::string& stored) {
    return stored == layout || !has_avro(stored) || !is_readable_layout(stored, layout);
  });
  current = {layout};
}

std::string encode_value_types(const ValueTypes& types) {
  std::string bytes;
  for (const auto& [name, type] : types) {
    for (const std::string& layout : type.current) {
      append_value_type('c', name, layout, bytes);
    }
    for (const std::string& layout : type.earlier) {
      append_value_type('e', name, layout, bytes);
    }
    if (!type.converting_to.empty()) {
      append_value_type('u', name, type.converting_to, bytes);
    }
  }
  return bytes;
}

Result<ValueTypes> decode_value_types(ByteView bytes) {
  ValueTypes types;
  while (!bytes.empty()) {
    WEIR_TRY_ASSIGN(const NullableBytes element, take_element(bytes));
    const ByteView row = element.view_or_empty();
    if (row.size() < kValueTypeHeadBytes) {
      return Error(Errc::kCorrupt, "an entry is too short");
    }
    ValueType& type = types[load_be<std::uint64_t>(row.data() + 1)];
    const ByteView layout = row.substr(kValueTypeHeadBytes);
    if (row.front() == 'u') {
      type.converting_to = layout;
    } else {
      (row.front() == 'c' ? type.current : type.earlier).emplace(layout);
    }
  }
  return types;
}

}  // namespace weir::internal
