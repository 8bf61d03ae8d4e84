#pragma once

#include <bit>
#include <cstdint>
#include <cstring>
#include <type_traits>

/// @file
/// Reads and writes big-endian integers, as used in all Kafka formats.

namespace weir {

/// Reads a big-endian integer from `in`, which need not be aligned.
template <class T>
inline T load_be(const char* in) {
  std::make_unsigned_t<T> raw;
  std::memcpy(&raw, in, sizeof(raw));
  return static_cast<T>(std::byteswap(raw));
}

/// Writes `value` in big-endian order and returns the position after it.
template <class T>
inline char* store_be(char* out, T value) {
  const auto raw = std::byteswap(static_cast<std::make_unsigned_t<T>>(value));
  std::memcpy(out, &raw, sizeof(raw));
  return out + sizeof(raw);
}

}  // namespace weir
