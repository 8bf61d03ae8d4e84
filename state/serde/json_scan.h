#pragma once

#include <weir/runtime/bytes.h>
#include <weir/runtime/iso_8601.h>
#include <weir/state/json_shape.h>

#include <bit>
#include <cstdint>
#include <cstring>
#include <utility>

#ifdef __SSE2__
#include <emmintrin.h>
#endif

namespace weir::internal {

#ifdef __SSE2__
// NOLINTBEGIN(portability-simd-intrinsics): each caller has a portable form
// A bit for each quote, backslash, control character and byte above 0x7f among 16 bytes.
[[gnu::always_inline]] inline unsigned json_special_bits(const char* at) {
  const __m128i bytes = _mm_loadu_si128(reinterpret_cast<const __m128i*>(at));
  // Flipping this bit puts the quote directly above the control characters.
  const __m128i flipped = _mm_xor_si128(bytes, _mm_set1_epi8(2));
  return static_cast<unsigned>(
      _mm_movemask_epi8(_mm_or_si128(_mm_cmpgt_epi8(_mm_set1_epi8(' ' + 1), flipped),
                                     _mm_cmpeq_epi8(bytes, _mm_set1_epi8('\\')))));
}
// NOLINTEND(portability-simd-intrinsics)
#endif

// The first quote, backslash, control character or byte above 0x7f from `at`; `end` if there is
// none. It may read all bytes from `begin`.
[[gnu::always_inline]] inline const char* find_json_special([[maybe_unused]] const char* begin,
                                                            const char* at, const char* end) {
#ifdef __SSE2__
  const auto bits_at = [](const char* first) {
    return json_special_bits(first) | (json_special_bits(first + 16) << 16U);
  };
  for (; end - at >= 32; at += 32) {
    if (const unsigned bits = bits_at(at); bits != 0) {
      return at + std::countr_zero(bits);
    }
  }
  if (end - begin >= 32) {
    const std::uint64_t bits = bits_at(end - 32) | (std::uint64_t{1} << 32U);
    return at + std::countr_zero(bits >> (32 - (end - at)));
  }
#endif
  while (at != end && static_cast<signed char>(*at) >= ' ' && *at != '"' && *at != '\\') {
    ++at;
  }
  return at;
}

// Whether the value consists of one signed 64-bit number, which needs neither load() nor store().
inline bool is_json_int64(const JsonShape& shape) {
  return shape.size == sizeof(std::int64_t) && shape.is_signed;
}
inline std::uint64_t largest_json_integer(const JsonShape& shape) {
  return UINT64_MAX >> (64 - (8 * shape.size) + (shape.is_signed ? 1 : 0));
}
inline std::int64_t smallest_json_integer(const JsonShape& shape) {
  return shape.is_signed ? -static_cast<std::int64_t>(largest_json_integer(shape)) - 1 : 0;
}
// False if the number is out of the type's range.
[[gnu::always_inline]] inline bool store_json_integer(std::int64_t number, const JsonShape& shape,
                                                      void* value) {
  if (is_json_int64(shape)) [[likely]] {
    std::memcpy(value, &number, sizeof(number));
    return true;
  }
  const bool fits = number >= smallest_json_integer(shape) &&
                    std::cmp_less_equal(number, largest_json_integer(shape));
  if (fits) {
    shape.store(value, static_cast<std::uint64_t>(number));
  }
  return fits;
}

// As parse_iso_8601(). The first time of day without an offset in this process logs a warning.
std::optional<Iso8601Time> parse_json_time(std::string_view text);

// Rounds down to the unit of the time point. False if the time is out of its range.
bool store_json_time(const Iso8601Time& time, const JsonShape& shape, void* value);

// Stores the text of a number or string in a kDecimal or kEpoch. False if it does not fit.
bool store_json_scaled(std::string_view text, const JsonShape& shape, void* value);

// Reads a document with simdjson, and explains every error.
Status parse_shaped_json(ByteView bytes, const JsonShape& shape, void* value);

// Reads a document in one pass; only the text of a converted member is parsed again. It gives up at
// any error and at rare forms, such as 2.0 for an integer, escapes in a member's name, 64 members or
// 32 levels. Then it returns false, and `value` is partly overwritten.
bool scan_shaped_json(ByteView bytes, const JsonShape& shape, void* value);

}  // namespace weir::internal
