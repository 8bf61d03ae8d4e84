#pragma once

#include <bit>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <cstring>

// Writes numbers. Each function needs room for kJsonNumberBytesMax bytes, may overwrite all of it,
// and returns the end of the number.

namespace weir::internal {

inline constexpr std::size_t kJsonNumberBytesMax = 64;

// The eight decimal digits of a number below 10^8, one in each byte, the first in the lowest.
inline std::uint64_t decimal_digits(std::uint32_t number) {
  const std::uint64_t fours = (number / 10'000) | (std::uint64_t{number % 10'000} << 32U);
  const std::uint64_t hundreds = (fours * 10'486 >> 20U) & 0x0000'007f'0000'007fU;
  const std::uint64_t twos = hundreds | ((fours - (100 * hundreds)) << 16U);
  const std::uint64_t tens = (twos * 103 >> 10U) & 0x000f'000f'000f'000fU;
  return tens | ((twos - (10 * tens)) << 8U);
}

inline char* put_digits(std::uint64_t digits, std::size_t count, char* text) {
  digits += 0x3030'3030'3030'3030U;
  std::memcpy(text, &digits, sizeof(digits));
  return text + count;
}

[[gnu::always_inline]] inline char* put_unsigned(std::uint64_t number, char* text) {
  constexpr std::uint64_t kGroup = 100'000'000;
  constexpr std::uint64_t kLastDigit = std::uint64_t{1} << 56U;
  if (std::endian::native != std::endian::little || number >= kGroup * kGroup) [[unlikely]] {
    return std::to_chars(text, text + 20, number).ptr;
  }
  const auto put_first = [text](std::uint64_t group) {
    const std::uint64_t digits = decimal_digits(static_cast<std::uint32_t>(group));
    const auto zeros = static_cast<unsigned>(std::countr_zero(digits | kLastDigit)) / 8;
    return put_digits(digits >> (8 * zeros), 8 - zeros, text);
  };
  if (number < kGroup) {
    return put_first(number);
  }
  return put_digits(decimal_digits(static_cast<std::uint32_t>(number % kGroup)), 8,
                    put_first(number / kGroup));
}

[[gnu::always_inline]] inline char* put_signed(std::int64_t number, char* text) {
  const auto bits = static_cast<std::uint64_t>(number);
  *text = '-';
  return put_unsigned(number < 0 ? 0 - bits : bits, text + (number < 0 ? 1 : 0));
}

// The bytes that nlohmann::json writes. Requires: a finite number.
char* put_double(double number, char* text);

}  // namespace weir::internal
