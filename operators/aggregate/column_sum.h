#pragma once

#include <weir/runtime/bytes.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace weir::internal {

// A sum of doubles without rounding, as parts whose bits do not overlap (J. R. Shewchuk, "Adaptive
// Precision Floating-Point Arithmetic and Fast Robust Geometric Predicates", 1997).
//
// Bounds: 41 parts cover all doubles. After an overflow, rounded() is not finite.
// NOLINTNEXTLINE(cppcoreguidelines-pro-type-member-init): only size_ parts are ever read
class BinarySum {
 public:
  void add(double value);
  void add_product(double a, double b);
  // The nearest double.
  double rounded() const;
  // Requires: the divisor is not zero.
  double divided_by(const BinarySum& divisor) const;
  std::size_t size() const { return size_; }
  double operator[](std::size_t index) const { return parts_[index]; }
  // Reduces it to the fewest parts.
  void compress();

 private:
  static constexpr std::size_t kPartsMax = 48;

  void insert(double value);

  std::array<double, kPartsMax> parts_;  // the smallest first, and none is zero
  std::size_t size_ = 0;
};

// The state of a sum (docs/internals/formats/top.md). It adds the numbers twice: as they are, and as
// the decimals that they were read from. The second sum is the result for as long as each number is
// such a decimal, so that 0.1 + 0.2 is 0.3. Neither depends on the order of the additions.
class ColumnSum {
 public:
  // These require finite numbers. A decimal has at most 15 digits, or 6 for a float.
  void add(double value);
  void add(float value);
  void add(long double value);
  void add_product(double a, double b);
  // Adds a sum that write() has written, and removes it from `bytes`. False if they are invalid.
  [[nodiscard]] bool add_stored(ByteView& bytes);
  void write(std::string& out);

  // The nearest number; not finite after an overflow.
  template <class T>
  T rounded() const;
  // Empty if the divisor is zero.
  std::optional<double> divided_by(const ColumnSum& divisor) const;
  // Whether it is a whole number that is the same when it is rounded to T and added again.
  template <class T>
  bool is_whole() const;

 private:
  __extension__ using Units = __int128;
  static constexpr std::uint8_t kNoDecimal = 255;

  // units / 10^places
  struct Scaled {
    Units units = 0;
    std::uint8_t places = 0;
  };

  template <class T>
  static Scaled decimal_of(T value);
  static bool align(Scaled& a, Scaled& b);
  static BinarySum binary_of(Units units);
  static double quotient(Units a, Units b);
  bool is_decimal() const { return decimal_.places != kNoDecimal; }
  void add_decimal(Scaled added);

  BinarySum binary_;
  Scaled decimal_;
};

}  // namespace weir::internal
