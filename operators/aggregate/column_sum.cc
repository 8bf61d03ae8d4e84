#include "operators/aggregate/column_sum.h"

#include "operators/task/byte_fields.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <limits>
#include <type_traits>

namespace weir::internal {
namespace {

constexpr std::array kExactPowersOfTen{1e0,  1e1,  1e2,  1e3,  1e4,  1e5,  1e6,  1e7,
                                       1e8,  1e9,  1e10, 1e11, 1e12, 1e13, 1e14, 1e15,
                                       1e16, 1e17, 1e18, 1e19, 1e20, 1e21, 1e22};
constexpr std::int64_t kWholeDoubleMax = std::int64_t{1} << 53U;

}  // namespace

void BinarySum::insert(double value) {
  std::size_t kept = 0;
  for (std::size_t i = 0; i < size_ && std::isfinite(value); ++i) {
    const bool is_larger = std::abs(value) > std::abs(parts_[i]);
    const double larger = is_larger ? value : parts_[i];
    const double smaller = is_larger ? parts_[i] : value;
    value = larger + smaller;
    parts_[kept] = smaller - (value - larger);
    kept += parts_[kept] == 0 ? 0U : 1U;
  }
  kept = std::isfinite(value) ? kept : 0;
  parts_[kept] = value;
  size_ = kept + (value == 0 ? 0U : 1U);
}

void BinarySum::add(double value) {
  if (size_ + 2 >= kPartsMax) [[unlikely]] {
    compress();
  }
  insert(value);
}

void BinarySum::add_product(double a, double b) {
  const double product = a * b;
  add(product);
  add(std::fma(a, b, -product));
}

// The parts below the first rounding error only decide a tie.
double BinarySum::rounded() const {
  double sum = 0;
  double error = 0;
  std::size_t left = size_;
  while (left > 0 && error == 0) {
    const double before = sum;
    sum += parts_[--left];
    error = parts_[left] - (sum - before);
  }
  if (left > 0 && (error < 0) == (parts_[left - 1] < 0)) {
    const double beyond = sum + (2 * error);
    return beyond - sum == 2 * error ? beyond : sum;
  }
  return sum;
}

// The exact remainder of the first quotient corrects it.
double BinarySum::divided_by(const BinarySum& divisor) const {
  const double by = divisor.rounded();
  const double first = rounded() / by;
  if (size_ <= 1 && divisor.size_ == 1) {
    return first;
  }
  BinarySum rest = *this;
  for (std::size_t i = divisor.size_; i-- > 0;) {
    rest.add_product(-first, divisor.parts_[i]);
  }
  const double correction = rest.rounded() / by;
  return std::isfinite(correction) ? first + correction : first;
}

// Each round takes at least 53 bits.
void BinarySum::compress() {
  BinarySum rest = *this;
  for (size_ = 0; rest.size_ > 0;) {
    const double largest = rest.rounded();
    if (!std::isfinite(largest)) {
      parts_[0] = largest;
      size_ = 1;
      return;
    }
    parts_[size_++] = largest;
    rest.insert(-largest);
  }
  std::reverse(parts_.begin(), parts_.begin() + static_cast<std::ptrdiff_t>(size_));
}

template <class T>
ColumnSum::Scaled ColumnSum::decimal_of(T value) {
  constexpr double kLimit = kExactPowersOfTen[std::numeric_limits<T>::digits10];
  const auto wide = static_cast<double>(value);
  if (std::abs(wide) >= 0x1p63) {
    return {0, kNoDecimal};
  }
  for (std::size_t places = 0; places < kExactPowersOfTen.size(); ++places) {
    const double scaled = wide * kExactPowersOfTen[places];
    if (places > 0 && std::abs(scaled) >= kLimit) {
      break;
    }
    const auto units =
        static_cast<std::int64_t>(places == 0 ? scaled : scaled + std::copysign(0.5, scaled));
    const auto whole = static_cast<double>(units);
    const bool is_close =
        std::abs(whole - scaled) <=
        std::abs(scaled) * 2 * static_cast<double>(std::numeric_limits<T>::epsilon());
    if (is_close && static_cast<T>(whole / kExactPowersOfTen[places]) == value) {
      return {units, static_cast<std::uint8_t>(places)};
    }
  }
  return {0, kNoDecimal};
}

// Gives both the same places. False if one is no decimal, or would exceed 2^125.
bool ColumnSum::align(Scaled& a, Scaled& b) {
  constexpr Units kLimit = (Units{1} << 125U) / 10;
  if (a.places == kNoDecimal || b.places == kNoDecimal) {
    return false;
  }
  const auto fits = [](const Scaled& one) { return one.units < kLimit && one.units > -kLimit; };
  const std::uint8_t places = std::max(a.places, b.places);
  Scaled& coarser = a.places < b.places ? a : b;
  for (; coarser.places < places && fits(coarser); ++coarser.places) {
    coarser.units *= 10;
  }
  return fits(a) && fits(b);
}

BinarySum ColumnSum::binary_of(Units units) {
  BinarySum sum;
  while (units != 0) {
    const auto part = static_cast<double>(units);
    sum.add(part);
    units -= static_cast<Units>(part);
  }
  return sum;
}

double ColumnSum::quotient(Units a, Units b) {
  if (std::max(a, b) <= kWholeDoubleMax && std::min(a, b) >= -kWholeDoubleMax) {
    return static_cast<double>(static_cast<std::int64_t>(a)) /
           static_cast<double>(static_cast<std::int64_t>(b));
  }
  return binary_of(a).divided_by(binary_of(b));
}

void ColumnSum::add_decimal(Scaled added) {
  decimal_ = align(decimal_, added) ? Scaled{decimal_.units + added.units, added.places}
                                    : Scaled{0, kNoDecimal};
}

void ColumnSum::add(double value) {
  binary_.add(value);
  if (is_decimal()) {
    add_decimal(decimal_of(value));
  }
}

void ColumnSum::add(float value) {
  binary_.add(static_cast<double>(value));
  if (is_decimal()) {
    add_decimal(decimal_of(value));
  }
}

void ColumnSum::add(long double value) {
  decimal_ = {0, kNoDecimal};
  for (int part = 0; part < 3; ++part) {  // a long double has up to 113 bits
    const auto largest = static_cast<double>(value);
    binary_.add(largest);
    value -= static_cast<long double>(largest);
  }
}

void ColumnSum::add_product(double a, double b) {
  binary_.add_product(a, b);
  const Scaled first = decimal_of(a);
  const Scaled second = decimal_of(b);
  add_decimal(first.places == kNoDecimal || second.places == kNoDecimal
                  ? Scaled{0, kNoDecimal}
                  : Scaled{first.units * second.units,
                           static_cast<std::uint8_t>(first.places + second.places)});
}

bool ColumnSum::add_stored(ByteView& bytes) {
  ByteFieldReader fields(bytes);
  Scaled stored{0, fields.number<std::uint8_t>()};
  if (stored.places != kNoDecimal) {
    stored.units = Units{fields.number<std::int64_t>()} * (Units{1} << 64U);
    stored.units += fields.number<std::uint64_t>();
  }
  add_decimal(stored);
  for (auto parts = fields.number<std::uint8_t>(); parts > 0; --parts) {
    binary_.add(std::bit_cast<double>(fields.number<std::uint64_t>()));
  }
  bytes = fields.all_but(0);
  return fields.is_valid();
}

void ColumnSum::write(std::string& out) {
  if (binary_.size() > 3) {
    binary_.compress();
  }
  append_number(decimal_.places, out);
  if (is_decimal()) {
    append_number(static_cast<std::int64_t>(decimal_.units >> 64U), out);
    append_number(static_cast<std::uint64_t>(decimal_.units), out);
  }
  append_number(static_cast<std::uint8_t>(binary_.size()), out);
  for (std::size_t i = 0; i < binary_.size(); ++i) {
    append_number(std::bit_cast<std::uint64_t>(binary_[i]), out);
  }
}

template <class T>
T ColumnSum::rounded() const {
  if constexpr (std::is_same_v<T, long double>) {
    BinarySum parts = binary_;
    parts.compress();
    T sum = 0;
    for (std::size_t i = 0; i < parts.size(); ++i) {
      sum += static_cast<T>(parts[i]);
    }
    return sum;
  } else {
    Scaled sum = decimal_;
    Scaled one{1, 0};
    return static_cast<T>(align(sum, one) ? quotient(sum.units, one.units) : binary_.rounded());
  }
}

std::optional<double> ColumnSum::divided_by(const ColumnSum& divisor) const {
  Scaled a = decimal_;
  Scaled b = divisor.decimal_;
  if (divisor.is_decimal() ? b.units == 0 : divisor.binary_.size() == 0) {
    return std::nullopt;
  }
  return align(a, b) ? quotient(a.units, b.units) : binary_.divided_by(divisor.binary_);
}

template <class T>
bool ColumnSum::is_whole() const {
  constexpr Units kLimit = Units{1} << std::min(std::numeric_limits<T>::digits, 53);
  return decimal_.places == 0 && decimal_.units <= kLimit && decimal_.units >= -kLimit;
}

template float ColumnSum::rounded() const;
template double ColumnSum::rounded() const;
template long double ColumnSum::rounded() const;
template bool ColumnSum::is_whole<float>() const;
template bool ColumnSum::is_whole<double>() const;
template bool ColumnSum::is_whole<long double>() const;

}  // namespace weir::internal
