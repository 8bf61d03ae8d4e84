#pragma once

#include "apps/cli/result_view.h"

#include <functional>
#include <map>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

namespace weir::cli {

// The rows of a window store, ordered by name and window. The output topic is keyed by window_key().
class WindowTable final : public ResultTable {
 public:
  using Numbers = std::vector<std::string>;
  struct Layout {
    std::string name_column;
    std::vector<std::string> number_columns;
    std::function<Result<Numbers>(ByteView)> read_stored;
    std::function<Result<Numbers>(ByteView)> read_output;
  };

  explicit WindowTable(Layout layout) : layout_(std::move(layout)) {}

  void clear() override { rows_.clear(); }
  Status load(const std::string& key, ByteView stored) override;
  Status update(const std::string& key, ByteView output) override;
  // `top` selects the latest windows.
  std::string text(std::optional<std::size_t> top, Format format) const override;

 private:
  using Rows = std::map<std::tuple<std::string, std::string, std::string>, Numbers>;

  Status put(const std::string& key, Result<Numbers> numbers);
  std::string line(const Rows::value_type& row, Format format) const;

  Layout layout_;
  Rows rows_;  // by start, name and end
};

}  // namespace weir::cli
