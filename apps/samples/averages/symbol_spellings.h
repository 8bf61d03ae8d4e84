#pragma once

#include <optional>
#include <string>
#include <unordered_map>
#include <unordered_set>

namespace weir::averages {

// Finds symbols that are probably meant to be the same: they differ only in case, in full-width
// letters, or in trailing periods and control characters. Threading: confined to its owner.
class SymbolSpellings {
 public:
  // Returns an earlier spelling of `symbol`, but only for the first such symbol.
  std::optional<std::string> add(const std::string& symbol);

 private:
  static constexpr std::size_t kSymbolsMax = 100'000;  // further symbols are not compared

  std::unordered_set<std::string> seen_;
  std::unordered_map<std::string, std::string> by_plain_form_;
  bool is_done_ = false;
};

}  // namespace weir::averages
