#pragma once

#include "apps/cli/result_view.h"

#include <cstdint>
#include <optional>
#include <string>
#include <unordered_map>

namespace weir::word_count {

// The latest count of each word.
class WordTable : public cli::ResultTable {
 public:
  void clear() override { rows_.clear(); }
  Status load(const std::string& key, ByteView stored) override { return update(key, stored); }
  Status update(const std::string& key, ByteView output) override;

  // Count, tab, word; by count descending, then bytes ascending.
  std::string text(std::optional<std::size_t> top, cli::Format format) const override;

 private:
  std::unordered_map<std::string, std::int64_t> rows_;
};

}  // namespace weir::word_count
