#include "operators/window/quantile_sketch.h"

#include <weir/state/serde.h>

#include <algorithm>
#include <bit>
#include <cmath>

namespace weir::internal {
namespace {

constexpr std::size_t kSketchWord = sizeof(std::uint64_t);
constexpr std::size_t kSketchHeader = 3 * kSketchWord;
// The count takes the place of the mantissa bits that are rounded off.
constexpr std::uint64_t kBucketCountMask = (std::uint64_t{1} << 46U) - 1;
constexpr std::uint64_t kSignOfDouble = std::uint64_t{1} << 63U;

// Keys have the order of their values.
std::uint64_t bucket_key_of(double value) {
  const std::uint64_t rounded =
      (std::bit_cast<std::uint64_t>(std::abs(value)) + (kBucketCountMask / 2) + 1) &
      ~kBucketCountMask;
  return value < 0 ? kSignOfDouble - rounded : kSignOfDouble + rounded;
}

double value_of_bucket(std::uint64_t bucket) {
  const std::uint64_t key = bucket & ~kBucketCountMask;
  return key < kSignOfDouble ? -std::bit_cast<double>(kSignOfDouble - key)
                             : std::bit_cast<double>(key - kSignOfDouble);
}

void append_sketch_word(std::uint64_t word, std::string& out) {
  FixedSerde<std::uint64_t, std::uint64_t>::write(word, out);
}

void append_sketch_header(std::uint64_t count, double least, double greatest, std::string& out) {
  append_sketch_word(count, out);
  Serde<double>::write(least, out);
  Serde<double>::write(greatest, out);
}

}  // namespace

bool QuantileSketch::is_valid(ByteView bytes) {
  const QuantileSketch sketch(bytes);
  return bytes.size() > kSketchHeader && bytes.size() % kSketchWord == 0 && sketch.count() > 0 &&
         sketch.count() <= kBucketCountMask && sketch.least() <= sketch.greatest();
}

void QuantileSketch::append(double value, std::string& out) {
  append_sketch_header(1, value, value, out);
  append_sketch_word(bucket_key_of(value) + 1, out);
}

std::uint64_t QuantileSketch::count() const {
  return load_be<std::uint64_t>(bytes_.data());
}

double QuantileSketch::least() const {
  return std::bit_cast<double>(load_be<std::uint64_t>(bytes_.data() + kSketchWord));
}

double QuantileSketch::greatest() const {
  return std::bit_cast<double>(load_be<std::uint64_t>(bytes_.data() + (2 * kSketchWord)));
}

std::size_t QuantileSketch::buckets() const {
  return (bytes_.size() - kSketchHeader) / kSketchWord;
}

std::uint64_t QuantileSketch::bucket(std::size_t index) const {
  return load_be<std::uint64_t>(bytes_.data() + kSketchHeader + (index * kSketchWord));
}

// Without branches, because the values of records are unpredictable.
std::size_t QuantileSketch::first_not_below(std::size_t from, std::uint64_t key) const {
  std::size_t size = buckets() - from;
  for (; size > 1; size -= size / 2) {
    from += bucket(from + (size / 2) - 1) < key ? size / 2 : 0;
  }
  return from + (size == 1 && bucket(from) < key ? 1 : 0);
}

void QuantileSketch::append_buckets(std::size_t from, std::size_t to, std::string& out) const {
  out.append(bytes_.substr(kSketchHeader + (from * kSketchWord), (to - from) * kSketchWord));
}

void QuantileSketch::merge(QuantileSketch other, std::string& out) const {
  append_sketch_header(count() + other.count(), std::min(least(), other.least()),
                       std::max(greatest(), other.greatest()), out);
  std::size_t copied = 0;
  for (std::size_t i = 0; i < other.buckets(); ++i) {
    std::uint64_t merged = other.bucket(i);
    const std::uint64_t key = merged & ~kBucketCountMask;
    const std::size_t place = first_not_below(copied, key);
    append_buckets(copied, place, out);
    copied = place;
    if (place < buckets() && (bucket(place) & ~kBucketCountMask) == key) {
      merged += bucket(copied++) & kBucketCountMask;
    }
    append_sketch_word(merged, out);
  }
  append_buckets(copied, buckets(), out);
}

// It skips whole blocks first. The keys add up above the counts, where the mask removes them.
template <bool FromTop>
std::size_t QuantileSketch::place_of_rank(std::uint64_t rank) const {
  constexpr std::size_t kBlock = 8;
  const std::size_t last = buckets() - 1;
  const auto place = [last](std::size_t step) { return FromTop ? last - step : step; };
  std::size_t step = 0;
  std::uint64_t seen = 0;
  for (; step + kBlock <= last; step += kBlock) {
    std::uint64_t sum = seen;
#pragma GCC unroll 8
    for (std::size_t i = 0; i < kBlock; ++i) {
      sum += bucket(place(step + i));
    }
    if ((sum & kBucketCountMask) >= rank) {
      break;
    }
    seen = sum;
  }
  for (; step < last; ++step) {
    seen += bucket(place(step));
    if ((seen & kBucketCountMask) >= rank) {
      break;
    }
  }
  return place(step);
}

double QuantileSketch::quantile(double fraction) const {
  // The product can exceed a whole number by rounding, as 0.07 * 100 does.
  const double product = fraction * static_cast<double>(count());
  const auto rank = static_cast<std::uint64_t>(std::ceil(product - (product * 0x1p-50)));
  if (rank <= 1 || rank >= count()) {
    return rank <= 1 ? least() : greatest();
  }
  const std::size_t index =
      rank <= count() / 2 ? place_of_rank<false>(rank) : place_of_rank<true>(count() + 1 - rank);
  return std::clamp(value_of_bucket(bucket(index)), least(), greatest());
}

}  // namespace weir::internal
