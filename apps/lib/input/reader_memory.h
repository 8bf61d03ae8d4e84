#pragma once

#include "apps/lib/input/time_column.h"

#include <cstddef>
#include <utility>
#include <variant>
#include <vector>

namespace weir::cli {

// All that the earlier rows of a file contribute to the values and warnings of the next. Converters
// with equal memories give equal results, so another thread can convert a later part of the file.
class ReaderMemory {
 public:
  // A converter's exchange() passes each of its parts to swap(), always in the same order.
  template <class Converter>
  void swap_with(Converter& converter) {
    converter.exchange(*this);
    next_ = 0;
  }
  // An empty memory takes a copy.
  template <class Part>
  void swap(Part& part) {
    if (next_ == parts_.size()) {
      parts_.emplace_back(part);
    }
    std::swap(part, std::get<Part>(parts_[next_++]));
  }
  bool operator==(const ReaderMemory&) const = default;

 private:
  std::vector<std::variant<bool, unsigned, TimeColumn::Memory>> parts_;
  std::size_t next_ = 0;
};

}  // namespace weir::cli
