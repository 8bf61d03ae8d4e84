#include "operators/aggregate/quantile_sketch.h"

#include <weir/state/serde.h>

#include <algorithm>
#include <bit>
#include <cmath>
#include <limits>

namespace weir::internal {
namespace {

constexpr std::size_t kSketchWord = sizeof(std::uint64_t);
constexpr std::size_t kSketchHeader = 3 * kSketchWord;
constexpr std::size_t kBucketBytes = 2 * kSketchWord;
constexpr std::size_t kCoarseBucketsWanted = 512;
constexpr std::uint64_t kSignOfDouble = std::uint64_t{1} << 63U;
constexpr int kMantissaBits = 52;
// The bits of a mantissa after the first six. Release 0.5 has a bucket's count in their place.
constexpr std::uint64_t kFineBits = (std::uint64_t{1} << 46U) - 1;
// The first word has this mark, the level and the count.
constexpr std::uint64_t kSketchFormatMark = std::uint64_t{1} << 63U;
constexpr unsigned kLevelShift = 48;
// The buckets of this level are at most 1 wide, and each further level doubles that.
constexpr int kLevelOfUnitWidth = 1075;

double double_at(const char* bytes) {
  return std::bit_cast<double>(load_be<std::uint64_t>(bytes));
}

// The nearest number with seven significant bits.
double anchor_of(double value) {
  return std::bit_cast<double>((std::bit_cast<std::uint64_t>(value) + (kFineBits / 2) + 1) &
                               ~kFineBits);
}

// The anchor limits the relative error, and the level the absolute one.
bool share_bucket(double a, double b, int level) {
  const auto exponent =
      static_cast<int>(std::bit_cast<std::uint64_t>(std::abs(a)) >> kMantissaBits);
  const int dropped = std::clamp(level - std::max(exponent, 1), 0, kMantissaBits);
  return (std::bit_cast<std::uint64_t>(a) ^ std::bit_cast<std::uint64_t>(b)) >> dropped == 0 &&
         anchor_of(a) == anchor_of(b);
}

// Appends a sketch, whose buckets arrive in ascending order.
class SketchWriter {
 public:
  SketchWriter(int level, std::uint64_t count, double least, double greatest, std::string& out)
      : out_(out), level_(level), first_(out.size() + kSketchHeader) {
    append_word(kSketchFormatMark | (static_cast<std::uint64_t>(level) << kLevelShift) | count);
    append_word(std::bit_cast<std::uint64_t>(least));
    append_word(std::bit_cast<std::uint64_t>(greatest));
  }

  // A value only moves toward its anchor, so the errors of repeated merges do not add up.
  void add(double value, std::uint64_t count) {
    char* const last = out_.data() + out_.size() - kBucketBytes;
    if (out_.size() == first_ || !share_bucket(double_at(last), value, level_)) {
      append_word(std::bit_cast<std::uint64_t>(value));
      append_word(count);
      return;
    }
    const double shared = std::min(std::max(double_at(last), anchor_of(value)), value);
    store_be(last, std::bit_cast<std::uint64_t>(shared));
    store_be(last + kSketchWord, load_be<std::uint64_t>(last + kSketchWord) + count);
  }
  // Requires: the buckets are of this level.
  void add_all(ByteView buckets) {
    if (!buckets.empty()) {
      add(double_at(buckets.data()), load_be<std::uint64_t>(buckets.data() + kSketchWord));
      out_.append(buckets.substr(kBucketBytes));
    }
  }

 private:
  void append_word(std::uint64_t word) {
    FixedSerde<std::uint64_t, std::uint64_t>::write(word, out_);
  }

  std::string& out_;
  int level_;
  std::size_t first_;
};

}  // namespace

bool QuantileSketch::is_valid(ByteView bytes) {
  const QuantileSketch sketch(bytes);
  return bytes.size() > kSketchHeader && (bytes.size() - kSketchHeader) % kBucketBytes == 0 &&
         load_be<std::uint64_t>(bytes.data()) > kSketchFormatMark && sketch.count() > 0 &&
         sketch.least() <= sketch.greatest();
}

ByteView QuantileSketch::in_present_format(ByteView bytes, std::string& converted) {
  const QuantileSketch old(bytes);
  if (bytes.size() <= kSketchHeader || bytes.size() % kSketchWord != 0 ||
      load_be<std::uint64_t>(bytes.data()) > kFineBits || old.least() > old.greatest()) {
    return bytes;
  }
  converted.clear();
  SketchWriter writer(0, old.count(), old.least() + 0.0, old.greatest() + 0.0, converted);
  for (std::size_t at = kSketchHeader; at < bytes.size(); at += kSketchWord) {
    const auto bucket = load_be<std::uint64_t>(bytes.data() + at);
    const std::uint64_t key = bucket & ~kFineBits;
    const double anchor = key < kSignOfDouble ? -std::bit_cast<double>(kSignOfDouble - key)
                                              : std::bit_cast<double>(key - kSignOfDouble);
    writer.add(std::clamp(anchor, old.least(), old.greatest()), bucket & kFineBits);
  }
  return converted;
}

void QuantileSketch::append(double value, std::string& out) {
  value += 0.0;  // turns -0 into 0
  SketchWriter(0, 1, value, value, out).add(value, 1);
}

void QuantileSketch::append_buckets(ByteView buckets, std::string& out) {
  std::uint64_t count = 0;
  for (std::size_t at = kSketchWord; at < buckets.size(); at += kBucketBytes) {
    count += load_be<std::uint64_t>(buckets.data() + at);
  }
  SketchWriter(0, count, double_at(buckets.data()),
               double_at(buckets.data() + buckets.size() - kBucketBytes), out)
      .add_all(buckets);
}

// It takes the lowest level that has few enough buckets, or else the highest that the range allows.
// Further values can only raise both, so the order of the merges does not matter.
void QuantileSketch::coarsen(std::size_t begin, std::string& out) {
  const QuantileSketch sketch(ByteView(out).substr(begin));
  if (sketch.buckets() <= (sketch.level() == 0 ? kExactValuesMax : kCoarseBucketsWanted)) {
    return;
  }
  const double range =
      std::fmin(sketch.greatest() - sketch.least(), std::numeric_limits<double>::max());
  int high = kLevelOfUnitWidth - 7 + std::ilogb(range);  // at most 1/128 of the range
  if (high <= sketch.level()) {
    return;
  }
  for (int low = sketch.level() + 1; low < high;) {
    const int middle = (low + high) / 2;
    if (sketch.buckets_at(middle) <= kCoarseBucketsWanted) {
      high = middle;
    } else {
      low = middle + 1;
    }
  }
  std::string coarse;
  SketchWriter writer(high, sketch.count(), sketch.least(), sketch.greatest(), coarse);
  for (std::size_t i = 0; i < sketch.buckets(); ++i) {
    writer.add(sketch.value_at(i), sketch.count_at(i));
  }
  out.resize(begin);
  out.append(coarse);
}

int QuantileSketch::level() const {
  return static_cast<int>((load_be<std::uint64_t>(bytes_.data()) & ~kSketchFormatMark) >>
                          kLevelShift);
}

std::uint64_t QuantileSketch::count() const {
  return load_be<std::uint64_t>(bytes_.data()) & ((std::uint64_t{1} << kLevelShift) - 1);
}

double QuantileSketch::least() const {
  return double_at(bytes_.data() + kSketchWord);
}

double QuantileSketch::greatest() const {
  return double_at(bytes_.data() + (2 * kSketchWord));
}

std::size_t QuantileSketch::buckets() const {
  return (bytes_.size() - kSketchHeader) / kBucketBytes;
}

double QuantileSketch::value_at(std::size_t index) const {
  return double_at(bytes_.data() + kSketchHeader + (index * kBucketBytes));
}

std::uint64_t QuantileSketch::count_at(std::size_t index) const {
  return load_be<std::uint64_t>(bytes_.data() + kSketchHeader + (index * kBucketBytes) +
                                kSketchWord);
}

ByteView QuantileSketch::slice(std::size_t from, std::size_t to) const {
  return bytes_.substr(kSketchHeader + (from * kBucketBytes), (to - from) * kBucketBytes);
}

std::size_t QuantileSketch::buckets_at(int coarser_level) const {
  std::size_t total = 1;
  for (std::size_t i = 1; i < buckets(); ++i) {
    total += share_bucket(value_at(i - 1), value_at(i), coarser_level) ? 0U : 1U;
  }
  return total;
}

// Without branches, because the values of records are unpredictable.
std::size_t QuantileSketch::first_not_below(std::size_t from, double value) const {
  std::size_t size = buckets() - from;
  for (; size > 1; size -= size / 2) {
    from += value_at(from + (size / 2) - 1) < value ? size / 2 : 0;
  }
  return from + (size == 1 && value_at(from) < value ? 1 : 0);
}

void QuantileSketch::merge(QuantileSketch other, std::string& out) const {
  if (other.level() > level()) {
    other.merge(*this, out);
    return;
  }
  SketchWriter writer(level(), count() + other.count(), std::min(least(), other.least()),
                      std::max(greatest(), other.greatest()), out);
  std::size_t copied = 0;
  for (std::size_t i = 0; i < other.buckets(); ++i) {
    const std::size_t place = first_not_below(copied, other.value_at(i));
    writer.add_all(slice(copied, place));
    writer.add(other.value_at(i), other.count_at(i));
    copied = place;
  }
  writer.add_all(slice(copied, buckets()));
}

// It skips whole blocks first.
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
      sum += count_at(place(step + i));
    }
    if (sum >= rank) {
      break;
    }
    seen = sum;
  }
  for (; step < last; ++step) {
    seen += count_at(place(step));
    if (seen >= rank) {
      break;
    }
  }
  return place(step);
}

std::uint64_t QuantileSketch::rank_of(double fraction, std::uint64_t count) {
  // The product can exceed a whole number by rounding, as 0.07 * 100 does.
  const double product = fraction * static_cast<double>(count);
  const auto rank = static_cast<std::uint64_t>(std::ceil(product - (product * 0x1p-50)));
  return std::min(std::max<std::uint64_t>(rank, 1), count);
}

double QuantileSketch::value_of_rank(std::uint64_t rank) const {
  if (rank <= 1 || rank >= count()) {
    return rank <= 1 ? least() : greatest();
  }
  const std::size_t index =
      rank <= count() / 2 ? place_of_rank<false>(rank) : place_of_rank<true>(count() + 1 - rank);
  return value_at(index);
}

}  // namespace weir::internal
