#pragma once

#include "apps/samples/common/result_view.h"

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

  Status load(const std::string& key, ByteView stored) override;
  Status update(const std::string& key, ByteView output) override;
  // The top rows are the latest windows.
  std::string top_text() const override;
  bool outlives_store() const override;

 private:
  using Rows = std::map<std::tuple<std::string, std::string, std::string>, Numbers>;

  void clear_top() override { rows_.clear(); }
  bool is_of_other_size(const std::string& key) const;
  Status put(const std::string& key, Result<Numbers> numbers);
  std::string line(const Rows::value_type& row) const;

  Layout layout_;
  TimeWindows windows_;
  std::chrono::milliseconds grace_;
  Rows rows_;  // the top rows, by start, name and end
};

}  // namespace weir::cli
