#pragma once

#include <weir/runtime/bytes.h>
#include <weir/runtime/endian.h>

#include <array>
#include <cstdint>
#include <string>
#include <utility>

// The fields of the keys and rows that are sorted in a run on files. They are not stored.

namespace weir::main_program {

inline constexpr std::uint64_t kSignBit = std::uint64_t{1} << 63U;

inline void append_unsigned(std::string& bytes, std::uint64_t number) {
  std::array<char, sizeof(number)> encoded{};
  store_be(encoded.data(), number);
  bytes.append(encoded.data(), encoded.size());
}

inline void append_signed_rank(std::string& rank, std::int64_t number) {
  append_unsigned(rank, static_cast<std::uint64_t>(number) ^ kSignBit);
}

// The size plus one, or 0 for null, and then the bytes.
inline void append_nullable_field(std::string& row, const NullableBytes& field) {
  append_unsigned(row, field.is_null() ? 0 : field.size() + 1);
  row.append(field.view_or_empty());
}

inline std::uint64_t take_unsigned(ByteView& row) {
  const auto number = load_be<std::uint64_t>(row.data());
  row.remove_prefix(sizeof(number));
  return number;
}

inline NullableBytes take_nullable_field(ByteView& row) {
  const std::uint64_t size = take_unsigned(row);
  return size == 0 ? NullableBytes()
                   : NullableBytes(std::exchange(row, row.substr(size - 1)).substr(0, size - 1));
}

}  // namespace weir::main_program
