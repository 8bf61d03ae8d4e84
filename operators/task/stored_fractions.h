#pragma once

#include "operators/task/byte_fields.h"

#include <weir/operators/internal/exact_time.h>

#include <algorithm>
#include <cstdint>
#include <string>

// The fractions of a millisecond in the rows of joins (docs/internals/formats/joins.md).

namespace weir::internal {

// The fraction of a row of release 0.7 or earlier. Such a row is compared by milliseconds.
inline constexpr std::int32_t kUnknownNanos = -1;
inline constexpr ByteView kFractionMark = "\xff\xff\xff\xff\xff\xff\xff\xff\xffnanos";

// A stored value, and what precedes it if its record's time has a fraction.
struct FractionalValue {
  std::int32_t nanos = 0;
  ByteView value;

  static FractionalValue parse(ByteView stored) {
    constexpr std::size_t kPrefixBytes = kFractionMark.size() + sizeof(std::int32_t);
    if (stored.size() < kPrefixBytes || !stored.starts_with(kFractionMark)) [[likely]] {
      return {0, stored};
    }
    return {load_be<std::int32_t>(stored.data() + kFractionMark.size()),
            stored.substr(kPrefixBytes)};
  }
  // The result is `value` itself, or is in `scratch`.
  ByteView stored(std::string& scratch) const {
    if (nanos == 0 && !value.starts_with(kFractionMark)) [[likely]] {
      return value;
    }
    append_number(nanos, scratch.assign(kFractionMark));
    return scratch.append(value);
  }
};

// Tells the rows in whole milliseconds from those that an earlier release stored without a fraction.
class StoredTimes {
 public:
  // Borrows an operator time, which gets the first timestamp after those of such rows.
  explicit StoredTimes(Timestamp& exact_from) : exact_from_(exact_from) {}

  // Call it with the join's restored time, before the first record.
  void init(Timestamp time) {
    if (exact_from_ == kNoTimestamp) {
      exact_from_ = std::min(time, INT64_MAX - 1) + 1;
    }
  }
  ExactTime of(Timestamp timestamp, std::int32_t nanos) const {
    return {timestamp, nanos == 0 && timestamp < exact_from_ ? kUnknownNanos : nanos};
  }

 private:
  Timestamp& exact_from_;
};

inline bool is_not_after(ExactTime a, ExactTime b) {
  return a <= b || (a.timestamp == b.timestamp && b.nanos == kUnknownNanos);
}

}  // namespace weir::internal
