#include "log/coordinator/share/share_state.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace weir::log {
namespace {

auto precedence_of(const DeliveryRange& range) {
  return std::tuple(is_finished(range.state), range.deliveries, range.state);
}

// Steps through ascending ranges.
class DeliveryCursor {
 public:
  explicit DeliveryCursor(const std::vector<DeliveryRange>& ranges)
      : next_(ranges.begin()), end_(ranges.end()) {}

  // The first range that ends at or after `offset`, or null.
  const DeliveryRange* seek(Offset offset) {
    while (next_ != end_ && next_->last < offset) {
      ++next_;
    }
    return next_ == end_ ? nullptr : &*next_;
  }

 private:
  std::vector<DeliveryRange>::const_iterator next_;
  const std::vector<DeliveryRange>::const_iterator end_;
};

// The longest range from `from` on in which neither `a` nor `b` begins or ends. `b` may be null.
DeliveryRange next_piece(const DeliveryRange* a, const DeliveryRange* b, Offset from) {
  if (b != nullptr && b->first < a->first) {
    std::swap(a, b);
  }
  DeliveryRange piece = *a;
  piece.first = std::max(from, a->first);
  if (b == nullptr) {
    return piece;
  }
  if (b->first > piece.first) {
    piece.last = std::min(a->last, b->first.plus(-1));
    return piece;
  }
  const DeliveryRange& winner = precedence_of(*a) < precedence_of(*b) ? *b : *a;
  return {piece.first, std::min(a->last, b->last), winner.state, winner.deliveries};
}

}  // namespace

void append_range(std::vector<DeliveryRange>& ranges, const DeliveryRange& next) {
  if (!ranges.empty() && ranges.back().last.next() == next.first &&
      ranges.back().state == next.state && ranges.back().deliveries == next.deliveries) {
    ranges.back().last = next.last;
  } else {
    ranges.push_back(next);
  }
}

void ShareProgress::merge(const ShareProgress& change) {
  start = std::max(start, change.start);
  std::vector<DeliveryRange> merged;
  DeliveryCursor own(ranges);
  DeliveryCursor other(change.ranges);
  for (Offset from = start;; from = merged.back().last.next()) {
    const DeliveryRange* a = own.seek(from);
    const DeliveryRange* b = other.seek(from);
    if (a == nullptr && b == nullptr) {
      break;
    }
    append_range(merged, a == nullptr ? next_piece(b, nullptr, from) : next_piece(a, b, from));
  }
  ranges = std::move(merged);
}

std::int64_t ShareProgress::finished_count() const {
  std::int64_t count = 0;
  for (const DeliveryRange& range : ranges) {
    count += is_finished(range.state) ? range.last.value() - range.first.value() + 1 : 0;
  }
  return count;
}

}  // namespace weir::log
