#pragma once

#include "apps/lib/input/parquet/cell.h"

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace weir::internal {
struct JsonShape;
}  // namespace weir::internal

namespace weir::cli {

// Stores the cells of a Parquet row in a struct without going through text. It gives up unless
// reading the row's JSON would give the same struct without a message.
//
// Threading: confined to its owner.
class CellMembers {
 public:
  // `names` has the member of each cell, and outlives it.
  explicit CellMembers(const std::vector<std::string>& names) : names_(names) {}

  // From now on, a local time in one of these cells is in UTC.
  void accept_local_times(std::string_view row);
  void forget_local_times() { is_utc_.assign(names_.size(), 0); }
  // Overwrites every described member. If it returns false, `object` is partly overwritten.
  // Requires: the same shape in each call, and forget_local_times() before the first.
  bool store(std::string_view row, const internal::JsonShape& shape, void* object);

 private:
  struct Target {
    const internal::JsonShape* shape = nullptr;
    std::ptrdiff_t offset = 0;
  };

  void bind(const internal::JsonShape& shape, void* object);

  const std::vector<std::string>& names_;
  std::vector<Target> targets_;  // for each cell, and then the members without one
  bool is_bound_ = false;
  std::vector<char> is_utc_;
};

}  // namespace weir::cli
