#pragma once

#include "apps/lib/cli/output.h"
#include "apps/lib/cli/sorted_rows.h"
#include "apps/lib/export/core/cell_text.h"
#include "apps/lib/input/json/json_splitter.h"
#include "apps/lib/main/result_form.h"

#include <weir/runtime/record.h>

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace weir::main_program {

// The results of a run on files as one CSV table. The header is known only after the last record,
// because any value can have a new member.
// Bounds: 1,000 columns, beyond which add() fails; those of cli::SortedRows.
class CsvResults {
 public:
  // With several topics, the first column names the topic. The `leading` ones precede the key.
  CsvResults(ResultForms forms, exporting::CsvText text_form,
             std::vector<std::string> leading = {});

  // Requires: the topic has a form. Errors: kInvalidRecord; those of cli::SortedRows.
  Status add(const std::string& topic, const RecordView& record,
             std::span<const std::string> leading = {});
  Status print(cli::Output& out);

 private:
  Status set_key(const ResultForm& form, ByteView bytes);
  Status set_value(const ResultForm& form, ByteView bytes);
  Status set_field(const std::string& name, std::string_view layout, std::string_view json);
  Status set_cell(const std::string& name, std::string_view text);
  Status set_cell(std::size_t column, const std::string& name, std::string_view text,
                  exporting::CsvText form);
  std::size_t column_of(const std::string& name);

  ResultForms topics_;
  std::vector<std::string> leading_;
  std::unordered_map<std::string, std::size_t> columns_;
  std::size_t fixed_columns_ = 0;  // those before the values
  std::string header_;
  exporting::CsvText text_form_;
  std::vector<std::string> cells_;   // of the current row
  std::vector<ExportMember> parts_;  // of the current field
  exporting::TextArena arena_;
  std::string row_;
  cli::SortedRows rows_;
  std::uint64_t row_count_ = 0;
};

}  // namespace weir::main_program
