#pragma once

#include <bit>
#include <cstring>
#include <string_view>

#ifdef __SSE2__
#include <emmintrin.h>
#endif

namespace weir::cli {

// The first byte of `text` from `at` on that `matches`, or the end of `text`. The function gets a
// signed char or a vector of them, so it must join its comparisons by `|`.
template <class Matches>
[[gnu::always_inline]] inline const char* find_byte(std::string_view text, const char* at,
                                                    Matches matches) {
  const char* const end = text.data() + text.size();
#ifdef __SSE2__
  using Block [[gnu::vector_size(16)]] = signed char;
  const auto bits_at = [matches](const char* first) {
    Block block{};
    std::memcpy(&block, first, sizeof(block));
    // NOLINTNEXTLINE(portability-simd-intrinsics): the loop at the end is the portable form
    return static_cast<unsigned>(_mm_movemask_epi8(std::bit_cast<__m128i>(matches(block))));
  };
  for (; end - at >= 16; at += 16) {
    if (const unsigned bits = bits_at(at); bits != 0) {
      return at + std::countr_zero(bits);
    }
  }
  if (text.size() >= 16) {
    return at + std::countr_zero((bits_at(end - 16) | (1U << 16U)) >> (16 - (end - at)));
  }
#endif
  while (at != end && matches(static_cast<signed char>(*at)) == 0) {
    ++at;
  }
  return at;
}

}  // namespace weir::cli
