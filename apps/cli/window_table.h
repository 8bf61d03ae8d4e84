#pragma once

#include "apps/cli/result_view.h"

#include <weir/operators/windows.h>

#include <chrono>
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

  // `windows` identify this application's records in a shared output topic. With a limited `grace`,
  // closed windows are only in that topic.
  WindowTable(Layout layout, TimeWindows windows, std::chrono::milliseconds grace)
      : layout_(std::move(layout)), windows_(std::move(windows)), grace_(grace) {}

  void clear() override { rows_.clear(); }
  Status load(const std::string& key, ByteView stored) override;
  Status update(const std::string& key, ByteView output) override;
  // `top` selects the latest windows.
  std::string text(std::optional<std::size_t> top, Format format) const override;
  bool outlives_store() const override;

 private:
  using Rows = std::map<std::tuple<std::string, std::string, std::string>, Numbers>;

  bool is_of_other_size(const std::string& key) const;
  Status put(const std::string& key, Result<Numbers> numbers);
  std::string line(const Rows::value_type& row, Format format) const;

  Layout layout_;
  TimeWindows windows_;
  std::chrono::milliseconds grace_;
  Rows rows_;  // by start, name and end
};

}  // namespace weir::cli
