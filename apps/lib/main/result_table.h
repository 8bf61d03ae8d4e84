#pragma once

#include "apps/lib/input/json/json_splitter.h"
#include "apps/lib/main/result_form.h"
#include "apps/lib/main/table_format.h"

#include <weir/runtime/record.h>

#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace weir::main_program {

// Results as one table, with a column for each part of their keys and values. The columns are known
// only after the last record, because any value can have a new member.
// Bounds: 1,000 columns, beyond which add() fails; those of the format.
class ResultTable {
 public:
  // With several topics, the first column names the topic. The `leading` ones precede the key.
  ResultTable(ResultForms forms, std::unique_ptr<TableFormat> format,
              std::vector<std::string> leading = {});

  // Requires: the topic has a form. Errors: kInvalidRecord; those of the format.
  Status add(const std::string& topic, const RecordView& record,
             std::span<const std::string> leading = {});
  Status print(cli::Output& out);

 private:
  void add_key_columns(const ResultForm& form);
  Status set_key(const ResultForm& form, ByteView bytes);
  Status set_value(const ResultForm& form, ByteView bytes);
  Status set_field(const std::string& name, std::string_view layout, std::string_view json);
  Status set_text(const std::string& name, std::string_view text);
  std::size_t column_of(const std::string& name, const exporting::DeclaredType& type = {});
  exporting::DeclaredType type_of(std::string_view layout, std::size_t element,
                                  std::string_view member) const;

  ResultForms topics_;
  std::unique_ptr<TableFormat> format_;
  std::vector<std::string> leading_;
  std::unordered_map<std::string, std::size_t> columns_;
  std::size_t fixed_columns_ = 0;    // those before the values
  std::vector<ExportMember> parts_;  // of the current field
  exporting::TextArena arena_;
};

}  // namespace weir::main_program
