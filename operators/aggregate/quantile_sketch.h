#pragma once

#include <weir/runtime/bytes.h>

#include <cstddef>
#include <cstdint>
#include <string>

namespace weir::internal {

// A view of sorted values and their counts. Once it is coarsened, close values share a bucket, which
// changes each by at most 0.79% of both itself and the range of all values. The bytes depend only on
// the values, not on the order of the merges (docs/internals/formats/top.md).
//
// Bounds: 16 bytes for each bucket. A coarsened sketch has at most 512, or else 258 and 216 for each
//         power of ten.
class QuantileSketch {
 public:
  static constexpr std::size_t kExactValuesMax = 1000;

  static bool is_valid(ByteView bytes);
  // Converts a sketch of release 0.5 into `converted`. Returns any other bytes as they are.
  static ByteView in_present_format(ByteView bytes, std::string& converted);
  // Appends the sketch of one finite value.
  static void append(double value, std::string& out);
  // Appends the exact sketch of a slice(), or of consecutive ones. Requires: it is not empty.
  static void append_buckets(ByteView buckets, std::string& out);
  // The nearest rank, from 1 to `count`. Requires: 0 <= fraction <= 1.
  static std::uint64_t rank_of(double fraction, std::uint64_t count);
  // Shrinks the sketch from `begin` to the end of `out`, unless it has at most kExactValuesMax
  // different values.
  static void coarsen(std::size_t begin, std::string& out);

  // Requires: is_valid(bytes).
  explicit QuantileSketch(ByteView bytes) : bytes_(bytes) {}

  std::size_t buckets() const;
  // Appends the sketch of the values of both. It is fastest if `other` is the smaller one.
  void merge(QuantileSketch other, std::string& out) const;
  double value_of_rank(std::uint64_t rank) const;
  double quantile(double fraction) const { return value_of_rank(rank_of(fraction, count())); }
  bool is_exact() const { return level() == 0; }
  std::uint64_t count() const;
  double value_at(std::size_t index) const;
  std::uint64_t count_at(std::size_t index) const;
  // The bytes of these buckets.
  ByteView slice(std::size_t from, std::size_t to) const;

 private:
  int level() const;
  double least() const;
  double greatest() const;
  std::size_t buckets_at(int coarser_level) const;
  std::size_t first_not_below(std::size_t from, double value) const;
  template <bool FromTop>
  std::size_t place_of_rank(std::uint64_t rank) const;

  ByteView bytes_;
};

}  // namespace weir::internal
