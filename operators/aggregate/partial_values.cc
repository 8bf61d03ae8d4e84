#include "operators/aggregate/distinct_value.h"

#include <weir/operators/internal/columns_fold.h>

namespace weir::internal {

std::size_t PartialValues::search(ByteView value, ByteView partial) {
  for (ByteView rest = partial; !rest.empty();) {
    const std::size_t offset = partial.size() - rest.size();
    rest.remove_prefix(sizeof(DistinctValue::bits));
    // The last byte tells most numbers apart without a call.
    if (const ByteView other = take_element(rest).value().view();
        other.back() == value.back() && other == value) {
      return offset;
    }
  }
  return partial.size();
}

std::size_t PartialValues::find_or_index(ByteView value, std::size_t number, std::size_t end) {
  const std::size_t found = values_.find(value, static_cast<std::int64_t>(number));
  if (found == offsets_.size()) {
    values_.add(value);
    offsets_.push_back(static_cast<std::uint32_t>(end));
  }
  return offsets_[found];
}

FoldSpace PartialValues::add(ByteView values, std::size_t number, std::string& partial) {
  while (!values.empty()) {
    const ByteView before = values;
    const DistinctValue value = DistinctValue::take(values).value();
    const bool is_indexed = partial.size() > kSearchedBytesMax;
    const std::size_t offset = is_indexed
                                   ? find_or_index(value.column_and_value, number, partial.size())
                                   : search(value.column_and_value, partial);
    if (offset < partial.size()) {
      char* const bits = partial.data() + offset;
      store_be(bits, load_be<std::uint64_t>(bits) | value.bits);
      continue;
    }
    partial.append(before.substr(0, before.size() - values.size()));
    bytes_ += value.column_and_value.size() + sizeof(value.bits);
    if (!is_indexed && partial.size() > kSearchedBytesMax) {
      for (ByteView rest = partial; !rest.empty();) {
        const std::size_t end = partial.size() - rest.size();
        find_or_index(DistinctValue::take(rest).value().column_and_value, number, end);
      }
    }
  }
  constexpr std::size_t kIndexBytesPerValue = 64;
  if (!share_.allows((2 * bytes_) + (offsets_.size() * kIndexBytesPerValue)) ||
      bytes_ >= kBytesMax) {
    return FoldSpace::kAllFull;
  }
  return partial.size() >= kPartialBytesMax ? FoldSpace::kPartialFull : FoldSpace::kLeft;
}

void PartialValues::clear() {
  values_.clear();
  offsets_.clear();
  bytes_ = 0;
}

}  // namespace weir::internal
