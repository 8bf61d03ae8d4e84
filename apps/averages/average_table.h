#pragma once

#include "apps/averages/pipeline.h"
#include "apps/cli/result_view.h"

#include <map>
#include <optional>
#include <string>

namespace weir::averages {

// The latest average of each symbol.
class AverageTable : public cli::ResultTable {
 public:
  void clear() override { rows_.clear(); }
  Status load(const std::string& key, ByteView stored) override;
  Status update(const std::string& key, ByteView output) override;

  // Symbol, tab, average, tab, number of quotes; in the order of the symbols' bytes.
  std::string text(std::optional<std::size_t> top, cli::Format format) const override;

 private:
  std::map<std::string, Average> rows_;
  Mean last_loaded_;
  bool has_warned_ = false;
};

}  // namespace weir::averages
