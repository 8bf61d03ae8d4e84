#include "operators/window/distinct_value.h"

#include <weir/operators/internal/columns_fold.h>

namespace weir::internal {

FoldSpace PartialValues::add(ByteView values, std::size_t number, std::string& partial) {
  while (!values.empty()) {
    const ByteView before = values;
    const DistinctValue value = DistinctValue::take(values).value();
    const std::size_t found =
        values_.find(value.column_and_value, static_cast<std::int64_t>(number));
    if (found < offsets_.size()) {
      char* const bits = partial.data() + offsets_[found];
      store_be(bits, load_be<std::uint64_t>(bits) | value.bits);
    } else {
      values_.add(value.column_and_value);
      offsets_.push_back(static_cast<std::uint32_t>(partial.size()));
      partial.append(before.substr(0, before.size() - values.size()));
    }
  }
  if (values_.key_bytes() + (offsets_.size() * sizeof(std::uint64_t)) >= kBytesMax) {
    return FoldSpace::kAllFull;
  }
  return partial.size() >= kPartialBytesMax ? FoldSpace::kPartialFull : FoldSpace::kLeft;
}

void PartialValues::clear() {
  values_.clear();
  offsets_.clear();
}

}  // namespace weir::internal
