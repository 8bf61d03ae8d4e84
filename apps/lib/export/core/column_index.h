#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace weir::exporting {

// Maps member names to column numbers. Consecutive records mostly have the same members in the same
// order, so a look-up first tries the name that was last found at the member's place.
class ColumnIndex {
 public:
  ColumnIndex() = default;
  ColumnIndex(const ColumnIndex&) = delete;
  ColumnIndex& operator=(const ColumnIndex&) = delete;

  std::optional<std::size_t> find(std::size_t place, std::string_view name) {
    if (place < recent_.size() && recent_[place] != nullptr && recent_[place]->first == name) {
      return recent_[place]->second;
    }
    const auto found = columns_.find(name);
    if (found == columns_.end()) {
      return std::nullopt;
    }
    if (place >= recent_.size()) {
      recent_.resize(place + 1);
    }
    recent_[place] = &*found;
    return found->second;
  }
  void add(std::string_view name, std::size_t column) { columns_.emplace(name, column); }
  void clear() {
    columns_.clear();
    recent_.clear();
  }

 private:
  using Columns = std::map<std::string, std::size_t, std::less<>>;
  Columns columns_;
  std::vector<const Columns::value_type*> recent_;
};

}  // namespace weir::exporting
