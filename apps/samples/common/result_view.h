#pragma once

#include "apps/lib/cli/output.h"
#include "apps/lib/cli/sorted_rows.h"
#include "apps/lib/cli/topic_reader.h"

#include <weir/operators/store_reader.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace weir::cli {

// A program's results by key.
// Bounds:    with a maximum number of rows, it keeps about that many; otherwise those of SortedRows.
// Threading: confined to its owner.
class ResultTable {
 public:
  virtual ~ResultTable() = default;
  // Call it before adding rows. `top`: the maximum number of rows.
  void select(std::optional<std::size_t> top, Format format);
  void clear();
  // Adds an entry of the store. Entries arrive in key order.
  virtual Status load(const std::string& key, ByteView stored) = 0;
  // Applies a record of the output topic. Requires: a maximum number of rows, or outlives_store().
  virtual Status update(const std::string& key, ByteView output) = 0;
  // The selected rows. Requires: a maximum number of rows.
  virtual std::string top_text() const = 0;
  // Prints the selected rows, once.
  Status print(Output& out);
  // Whether the store deletes rows that the table still shows.
  virtual bool outlives_store() const { return false; }

 protected:
  const std::optional<std::size_t>& top() const { return top_; }
  Format format() const { return format_; }
  // Without top(), every row goes here. It replaces an earlier one of the same rank.
  Status add_line(ByteView rank, ByteView line) { return lines_.add(rank, line); }

 private:
  virtual void clear_top() = 0;

  std::optional<std::size_t> top_;
  Format format_ = Format::kText;
  SortedRows lines_;
};

// Keeps a ResultTable equal to an application's store. The output topic only supplies live changes:
// its older records outlive an application reset, and it can be deleted or shared. They are read
// only for a table that outlives its store.
// Threading: confined to its owner. Ownership: the log and the table outlive it.
class ResultView {
 public:
  // The end of a window by its start. Needed for calendar windows, whose store has no fixed size.
  using WindowEnd = std::function<Timestamp(Timestamp start)>;

  ResultView(Backend& log, StoreReader::Options store, std::string output_topic, ResultTable& table,
             WindowEnd window_end)
      : log_(log),
        store_(std::move(store)),
        output_topic_(std::move(output_topic)),
        table_(table),
        window_end_(std::move(window_end)) {}

  // Replaces the table with the committed contents of the store.
  Status load();
  // Prepares update(). Requires: the application has not started.
  Status follow();
  // Applies newly committed output. Returns whether the table needs to be redrawn.
  Result<bool> update();

 private:
  Status apply(const RecordView& output);

  Backend& log_;
  const StoreReader::Options store_;
  const std::string output_topic_;
  ResultTable& table_;
  const WindowEnd window_end_;
  std::unique_ptr<TopicReader> output_;
  bool is_drawn_ = false;
};

}  // namespace weir::cli
