#pragma once

#include <algorithm>
#include <bit>
#include <cstring>
#include <string_view>

#ifdef __SSE2__
#include <emmintrin.h>
#endif

namespace weir::cli {

#ifdef __SSE2__
// A bit for each of 16 bytes.
template <class Matches>
[[gnu::always_inline]] inline unsigned matching_bits(const char* first, Matches matches) {
  using Block [[gnu::vector_size(16)]] = signed char;
  Block block{};
  std::memcpy(&block, first, sizeof(block));
  // NOLINTNEXTLINE(portability-simd-intrinsics): each caller ends with the portable form
  return static_cast<unsigned>(_mm_movemask_epi8(std::bit_cast<__m128i>(matches(block))));
}
#endif

// The first byte of `text` from `at` on that `matches`, or the end of `text`. The function gets a
// signed char or a vector of them, so it must join its comparisons by `|`.
template <class Matches>
[[gnu::always_inline]] inline const char* find_byte(std::string_view text, const char* at,
                                                    Matches matches) {
  const char* const end = text.data() + text.size();
#ifdef __SSE2__
  const auto bits_at = [matches](const char* first) { return matching_bits(first, matches); };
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

// Visits the position of each byte that `matches`, until `visit` returns false. Returns whether it
// has reached the end.
template <class Matches, class Visit>
[[gnu::always_inline]] inline bool visit_bytes(std::string_view text, Matches matches,
                                               Visit visit) {
  std::size_t at = 0;
#ifdef __SSE2__
  for (; text.size() >= 16 && at < text.size(); at += 16) {
    const std::size_t first = std::min(at, text.size() - 16);
    for (unsigned bits = matching_bits(text.data() + first, matches) >> (at - first); bits != 0;
         bits &= bits - 1) {
      if (!visit(text.data() + at + std::countr_zero(bits))) {
        return false;
      }
    }
  }
#endif
  for (; at < text.size(); ++at) {
    if (matches(static_cast<signed char>(text[at])) != 0 && !visit(text.data() + at)) {
      return false;
    }
  }
  return true;
}

}  // namespace weir::cli
