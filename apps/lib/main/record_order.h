#pragma once

#include "apps/lib/cli/sorted_rows.h"
#include "apps/lib/main/selection.h"
#include "apps/lib/main/spool.h"

#include <weir/main.h>
#include <weir/operators/internal/user_topics.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

// The order in which the results of a run on files are shown.

namespace weir::main_program {

// The elements of a JSON array of strings, or a single string, without their quotation marks. Empty
// for other JSON, and if a string has an escape sequence.
std::vector<std::string_view> plain_strings(std::string_view json);

// The elements of any JSON array, with the digits of their numbers, and strings without quotation
// marks and escapes. Other JSON is its own element.
std::vector<std::string> element_texts(std::string_view json);

// Bytes that compare in the order of FileRun::outputs. Different keys can have the same.
std::string result_rank(const internal::UserTopic& topic, const RecordView& record);
// A record as a row of cli::SortedRows. Further bytes may follow it.
std::string encode_result(const RecordView& record);
FileRun::Output decode_result(ByteView row);
FileRun::Output owned_result(const RecordView& record);

// Puts the records of an output topic into the order of FileRun::outputs.
// Bounds and errors: those of cli::SortedRows.
class OrderedOutput {
 public:
  // Only the key, the value and the timestamp have a meaning.
  using Visitor = std::function<bool(const RecordView&)>;

  // It leaves out the records, or the last rows of a table, whose timestamps are not in `times`.
  explicit OrderedOutput(internal::UserTopic topic, TimeRange times = {})
      : topic_(std::move(topic)), times_(times) {}

  const internal::UserTopic& topic() const { return topic_; }
  // Records arrive in the order of each partition.
  Status add(const RecordView& record);
  // Instead of add(): takes the partitions of a stream if each is in the order of its timestamps.
  // They then need only be merged. Returns whether it has taken them.
  bool adopt(std::vector<Spool> partitions);
  // Visits the records until `visit` returns false, and forgets them.
  Status drain(const Visitor& visit);
  bool has_visited() const { return has_visited_; }

 private:
  Status add_row(const RecordView& record);
  Status merge_partitions(const Visitor& visit);

  internal::UserTopic topic_;
  TimeRange times_;
  std::vector<Spool> partitions_;
  cli::SortedRows rows_;
  std::string rank_;  // of the record that is added, like its row
  std::string row_;
  std::uint64_t added_ = 0;
  bool has_visited_ = false;
};

}  // namespace weir::main_program
