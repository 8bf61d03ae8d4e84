#include <weir/state/list_serde.h>

#include <fmt/format.h>

#include <algorithm>

// Fixed size:    0 | int32 nulls | int32 index of each null | int32 count | the other elements
// Variable size: 1 | int32 count | for each element: int32 size (-1: null) | bytes

namespace weir::internal {
namespace {

constexpr std::uint32_t kNullListElement = UINT32_MAX;

void append_list_number(std::size_t number, std::string& out) {
  Serde<std::uint32_t>::write(static_cast<std::uint32_t>(number), out);
}

Result<ByteView> take_list_bytes(ByteView& rest, std::size_t size) {
  if (size > rest.size()) {
    return wrong_size("part of a list", size, rest.size());
  }
  return std::exchange(rest, rest.substr(size)).substr(0, size);
}

Result<std::uint32_t> take_list_number(ByteView& rest) {
  WEIR_TRY_ASSIGN(const ByteView bytes, take_list_bytes(rest, sizeof(std::uint32_t)));
  return load_be<std::uint32_t>(bytes.data());
}

}  // namespace

void write_kafka_list(const std::vector<std::optional<std::string>>& elements,
                      std::size_t element_bytes, std::string& out) {
  out.push_back(element_bytes == 0 ? '\1' : '\0');
  if (element_bytes != 0) {
    append_list_number(
        static_cast<std::size_t>(std::count(elements.begin(), elements.end(), std::nullopt)), out);
    for (std::size_t i = 0; i < elements.size(); ++i) {
      if (!elements[i].has_value()) {
        append_list_number(i, out);
      }
    }
  }
  append_list_number(elements.size(), out);
  for (const std::optional<std::string>& element : elements) {
    if (element_bytes == 0) {
      append_list_number(element.has_value() ? element->size() : kNullListElement, out);
    } else if (element.has_value() && element->size() != element_bytes) {
      throw_serde_error(fmt::format("an element of a KafkaList has {} bytes instead of {}",
                                    element->size(), element_bytes));
    }
    out.append(element.value_or(""));
  }
}

Result<std::vector<NullableBytes>> split_kafka_list(ByteView bytes, std::size_t element_bytes) {
  if (!bytes.starts_with(element_bytes == 0 ? '\1' : '\0')) {
    return malformed_value("list", bytes);
  }
  ByteView rest = bytes.substr(1);
  ByteView nulls;
  if (element_bytes != 0) {
    WEIR_TRY_ASSIGN(const std::uint32_t null_count, take_list_number(rest));
    WEIR_TRY_ASSIGN(nulls, take_list_bytes(rest, null_count * sizeof(std::uint32_t)));
  }
  WEIR_TRY_ASSIGN(const std::uint32_t count, take_list_number(rest));
  std::vector<NullableBytes> elements;
  for (std::uint32_t i = 0; i < count; ++i) {
    std::size_t size = element_bytes;
    if (element_bytes == 0) {
      WEIR_TRY_ASSIGN(size, take_list_number(rest));
    } else if (!nulls.empty() && load_be<std::uint32_t>(nulls.data()) == i) {
      nulls.remove_prefix(sizeof(std::uint32_t));
      size = kNullListElement;
    }
    elements.emplace_back();
    if (size != kNullListElement) {
      WEIR_TRY_ASSIGN(elements.back(), take_list_bytes(rest, size));
    }
  }
  if (!rest.empty() || !nulls.empty()) {
    return malformed_value("list", bytes);
  }
  return elements;
}

}  // namespace weir::internal
