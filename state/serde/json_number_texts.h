#pragma once

#include <map>
#include <optional>
#include <set>
#include <string_view>

namespace weir::internal {

// Finds the digits of a number in a document, of which simdjson keeps only the nearest double.
class JsonNumberTexts {
 public:
  // Borrows `json`, which must be valid. It is scanned at the first call of find().
  explicit JsonNumberTexts(std::string_view json) : unread_(json) {}

  // Nullopt if several numbers have this double, but differ at this scale.
  std::optional<std::string_view> find(double nearest, int scale);

 private:
  void read_all();

  std::string_view unread_;
  std::map<double, std::set<std::string_view>> texts_;
};

}  // namespace weir::internal
