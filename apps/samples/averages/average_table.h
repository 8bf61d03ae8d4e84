#pragma once

#include "apps/samples/averages/pipeline.h"
#include "apps/samples/common/result_view.h"

#include <map>
#include <optional>
#include <string>

namespace weir::averages {

// The latest average of each symbol: symbol, tab, average, tab, number of quotes; in the order of
// the symbols' bytes.
class AverageTable : public cli::ResultTable {
 public:
  Status load(const std::string& key, ByteView stored) override;
  Status update(const std::string& key, ByteView output) override;
  std::string top_text() const override;

 private:
  void clear_top() override;
  Status put(const std::string& symbol, const Average& average);
  std::string line(const std::string& symbol, const Average& average) const;

  std::map<std::string, Average> rows_;  // the top rows
  std::optional<std::string> last_symbol_;
  Mean last_loaded_;
  bool has_warned_ = false;
};

}  // namespace weir::averages
