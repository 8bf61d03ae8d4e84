#include "operators/window/standings.h"

#include <weir/operators/internal/top_nodes.h>

namespace weir::internal {

// The better records came first and share this one's slice. They are therefore in every window that
// it would be in, and have closed every window that it would close.
bool TopFilter::admits(const TopInput& input, Timestamp timestamp) {
  constexpr std::size_t kListBytes = 80;  // with its entries in keys_
  const TimeSlice& slice = slices_.of(timestamp);
  if (slice.from == slice.to) {
    return true;
  }
  if (!share_.allows(bytes_ + keys_.key_bytes() + (lists_.size() * kListBytes))) {
    keys_.clear();
    lists_.clear();
    bytes_ = 0;
  } else if (keys_.size() >= kKeysMax) {
    keys_.clear();
  }
  const std::size_t number = keys_.find(input.key(), slice.from);
  if (number == keys_.size()) {
    keys_.add(input.key());
    (number == lists_.size() ? lists_.emplace_back() : lists_[number]).clear();
  }
  std::string& list = lists_[number];
  scratch_.clear();
  const Admission admission =
      offer_standing(list, input.top().ranks(), input.standing(), scratch_).value();
  if (admission == Admission::kEntered) {
    const std::size_t capacity = list.capacity();
    list.assign(scratch_);
    bytes_ += list.capacity() - capacity;
  }
  return admission != Admission::kRejected;
}

}  // namespace weir::internal
