#pragma once

#include <weir/runtime/bytes.h>

#include <cstddef>
#include <cstdint>
#include <cstring>

/// @file
/// Internal: the hash function of state stores.

namespace weir::state::internal {

inline std::uint64_t load64(const char* bytes) {
  std::uint64_t word = 0;
  std::memcpy(&word, bytes, sizeof(word));
  return word;
}
inline std::uint64_t load32(const char* bytes) {
  std::uint32_t word = 0;
  std::memcpy(&word, bytes, sizeof(word));
  return word;
}
// Product of 64 x 64 bits, folded.
inline std::uint64_t fold_multiply(std::uint64_t a, std::uint64_t b) {
  __extension__ using Wide = unsigned __int128;
  const Wide product = static_cast<Wide>(a) * b;
  return static_cast<std::uint64_t>(product) ^ static_cast<std::uint64_t>(product >> 64U);
}

// Based on wyhash (Wang Yi, public domain): overlapping loads and folded multiplications.
inline std::uint64_t hash_key(ByteView key) {
  constexpr std::uint64_t kA = 0xa0761d6478bd642fULL;
  constexpr std::uint64_t kB = 0xe7037ed1a0b428dbULL;
  const char* bytes = key.data();
  std::size_t size = key.size();
  std::uint64_t seed = kA ^ size;
  std::uint64_t a = 0;
  std::uint64_t b = 0;
  while (size > 16) {
    seed = fold_multiply(load64(bytes) ^ kB, load64(bytes + 8) ^ seed);
    bytes += 16;
    size -= 16;
  }
  if (size >= 8) {
    a = load64(bytes);
    b = load64(bytes + size - 8);
  } else if (size >= 4) {
    a = load32(bytes);
    b = load32(bytes + size - 4);
  } else if (size > 0) {
    a = static_cast<unsigned char>(bytes[0]) |
        static_cast<std::uint64_t>(static_cast<unsigned char>(bytes[size / 2])) << 8U |
        static_cast<std::uint64_t>(static_cast<unsigned char>(bytes[size - 1])) << 16U;
  }
  return fold_multiply(fold_multiply(a ^ kB, b ^ seed), kA);
}

}  // namespace weir::state::internal
