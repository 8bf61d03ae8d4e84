#include "apps/lib/cli/sorted_rows.h"
#include "apps/lib/input/text/escape.h"
#include "apps/lib/main/row_fields.h"
#include "apps/lib/main/table_format.h"

#include <vector>

namespace weir::main_program {
namespace {

class CsvFormat final : public TableFormat {
 public:
  explicit CsvFormat(exporting::CsvText text_form) : text_form_(text_form) {}

  void add_column(const std::string& name, const exporting::DeclaredType& /*type*/) override {
    header_ += header_.empty() ? "" : ",";
    exporting::append_csv_text(name, header_);
    columns_.push_back({name});
  }

  void begin_row() override {
    for (Column& column : columns_) {
      column.cell.clear();
    }
  }

  Status set(std::size_t index, const ExportValue& value) override {
    Column& column = columns_[index];
    if (value.kind == ExportValue::Kind::kNull) {
      return {};
    }
    if (value.text.contains('\0')) {
      return exporting::column_error(column.name, "CSV cannot hold a NUL character; use -o json");
    }
    const bool is_users_text = value.kind == ExportValue::Kind::kString && !value.json.empty();
    column.cell.clear();
    exporting::append_csv_text(value.text, column.cell,
                               is_users_text ? text_form_ : exporting::CsvText::kGuarded);
    return {};
  }

  Status end_row() override {
    std::string rank;
    append_unsigned(rank, row_count_++);
    row_.clear();
    append_unsigned(row_, columns_.size());
    for (const Column& column : columns_) {
      (row_ += column.cell) += ',';
    }
    return rows_.add(rank, ByteView(row_).substr(0, row_.size() - (columns_.empty() ? 0 : 1)));
  }

  Status print(cli::Output& out) override {
    const bool escapes = cli::stdout_is_terminal();
    out.line(escapes ? cli::escaped(header_) : header_);
    return rows_.drain([&](ByteView row) {
      const std::uint64_t missing = columns_.size() - take_unsigned(row);
      escapes ? out.write(cli::escaped(row)) : out.write(row);
      out.line(std::string(missing, ','));
      return !out.broken();
    });
  }

 private:
  struct Column {
    std::string name;
    std::string cell = {};  // of the current row
  };

  exporting::CsvText text_form_;
  std::string header_;
  std::vector<Column> columns_;
  std::string row_;
  cli::SortedRows rows_;
  std::uint64_t row_count_ = 0;
};

}  // namespace

std::unique_ptr<TableFormat> make_csv_format(exporting::CsvText text_form) {
  return std::make_unique<CsvFormat>(text_form);
}

}  // namespace weir::main_program
