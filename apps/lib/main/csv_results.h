#pragma once

#include "apps/cli/output.h"
#include "apps/cli/sorted_rows.h"
#include "apps/lib/export/core/cell_text.h"

#include <weir/main.h>
#include <weir/operators/internal/output_types.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace weir::main_program {

// The results of a run on files as one CSV table. The header is known only after the last record,
// because any value can have a new member.
// Bounds: 1,000 columns, beyond which add() fails; those of cli::SortedRows.
class CsvResults {
 public:
  // With several topics, the first column names the topic.
  explicit CsvResults(const internal::OutputTypes& types);

  // Requires: the topic has a type. Errors: kInvalidRecord; those of cli::SortedRows.
  Status add(const std::string& topic, const FileRun::Output& record);
  // Call it before add().
  void set_text_form(exporting::CsvText form) { text_form_ = form; }
  Status print(cli::Output& out);

 private:
  struct TopicForm {
    internal::OutputKeys keys;
    std::string value_layout;
  };

  Status set_key(const internal::OutputKeys& keys, ByteView bytes);
  Status set_field(const std::string& name, std::string_view layout, ByteView bytes);
  Status set_cell(const std::string& name, std::string_view text,
                  exporting::CsvText form = exporting::CsvText::kGuarded);
  std::size_t column_of(const std::string& name);

  std::map<std::string, TopicForm> topics_;
  std::map<std::string, std::size_t> columns_;
  std::size_t fixed_columns_ = 0;  // those before the values
  std::string header_;
  exporting::CsvText text_form_ = exporting::CsvText::kGuarded;
  std::vector<std::string> cells_;  // of the current row
  cli::SortedRows rows_;
  std::uint64_t row_count_ = 0;
};

}  // namespace weir::main_program
