#pragma once

#include "operators/task/precision_warnings.h"

#include <weir/operators/internal/flow.h>

#include <cstdint>
#include <deque>
#include <string>
#include <utility>

namespace weir::internal {

// Appends the encoded header that carries a fraction through a repartition topic. It must be the
// record's first (docs/internals/formats/repartition.md).
void append_fraction_header(std::int32_t nanos, std::string& headers);

// The fractions of a millisecond that the records of one input partition have beside their
// timestamps. They come from the timestamp function, or from that header.
//
// Threading: confined to the task. Bounds: at most one entry per queued record.
class InputFractions {
 public:
  enum class Origin : std::uint8_t { kFunction, kHeader };

  InputFractions(Origin origin, PrecisionWarnings warnings)
      : origin_(origin), warnings_(std::move(warnings)) {}

  // Call for each record of the timestamp function. An offset that does not increase starts again.
  void add(Offset offset, ExactTime time) {
    if (!extracted_.empty() && extracted_.back().first >= offset) [[unlikely]] {
      extracted_.clear();
    }
    if (time.nanos != 0) {
      extracted_.emplace_back(offset, time);
    }
  }

  // Whether restore() can have an effect.
  bool is_needed() const { return origin_ == Origin::kHeader || !extracted_.empty(); }
  // Call in the order of the offsets. The last record may come again.
  void restore(Flow& flow);
  // Of a queued record whose time the timestamp function has given.
  std::int32_t nanos_of(const RecordView& record) const {
    return extracted_.empty() ? 0 : find_nanos(record);
  }

 private:
  using Entry = std::pair<Offset, ExactTime>;

  std::int32_t find_nanos(const RecordView& record) const;
  ExactTime extracted_at(Offset offset);

  Origin origin_;
  PrecisionWarnings warnings_;
  std::deque<Entry> extracted_;
};

}  // namespace weir::internal
