#pragma once

#include <weir/runtime/bytes.h>

#include <cstddef>
#include <cstdint>
#include <string>

namespace weir::internal {

// A view of the counts of values that are rounded to seven significant bits, which changes them by
// at most 0.79%. The bytes depend only on the values, not on the order of the merges
// (docs/internals/formats/top.md).
//
// Bounds: 8 bytes for each rounded value that occurs, which is at most 213 for each power of ten.
class QuantileSketch {
 public:
  static constexpr std::size_t kBucketsMax = 8192;

  static bool is_valid(ByteView bytes);
  // Appends the sketch of one finite value.
  static void append(double value, std::string& out);

  // Requires: is_valid(bytes).
  explicit QuantileSketch(ByteView bytes) : bytes_(bytes) {}

  std::size_t buckets() const;
  // Appends the sketch of the values of both. It is fastest if `other` is the smaller one.
  void merge(QuantileSketch other, std::string& out) const;
  // The value of the nearest rank. Requires: 0 <= fraction <= 1.
  double quantile(double fraction) const;

 private:
  std::uint64_t count() const;
  double least() const;
  double greatest() const;
  std::uint64_t bucket(std::size_t index) const;
  std::size_t first_not_below(std::size_t from, std::uint64_t key) const;
  template <bool FromTop>
  std::size_t place_of_rank(std::uint64_t rank) const;
  void append_buckets(std::size_t from, std::size_t to, std::string& out) const;

  ByteView bytes_;
};

}  // namespace weir::internal
