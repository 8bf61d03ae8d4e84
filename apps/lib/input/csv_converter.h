#pragma once

#include "apps/lib/input/csv_column.h"
#include "apps/lib/input/csv_head.h"
#include "apps/lib/input/narrow_numbers.h"
#include "apps/lib/input/notices.h"
#include "apps/lib/input/schema_layout.h"
#include "apps/lib/input/text_buffer.h"

#include <optional>
#include <string>
#include <vector>

namespace weir::cli {

// A row of CSV, as JSON objects. The texts are valid until the next row is read.
struct CsvRow {
  std::uint64_t line = 0;
  std::string_view problem;  // why the row cannot be written; empty if it can
  std::string_view value;
  std::string_view fields;  // the columns of --key-field, then that of --timestamp-field
};

// Converts the records of one CSV file to JSON. It reads no input, and a copy that is made after
// learn() can convert any part of the file, given the memory of the rows before it.
//
// Threading: confined to its owner, like its Notices.
class CsvConverter {
 public:
  struct Options {
    FileFormat format;
    TimeSpelling times;
    SchemaLayout values;  // without fields, the types of the columns are inferred
    std::size_t row_bytes_max = 0;
    SchemaLayout keys = {};
    std::vector<std::string> key_fields = {};
    std::optional<std::string> timestamp_field = {};
  };

  // The arguments outlive it.
  CsvConverter(const Options& options, Notices& notices) : options_(options), notices_(&notices) {}

  // Whether a schema or an option has this name for a column.
  bool is_known_name(const std::string& name) const;
  // Chooses the columns and their types. Requires: there is a header. Errors: kInvalidArgument, with
  // the line, if a column is missing, or if the head is ambiguous or in another encoding.
  Status learn(const CsvHead& head);
  // Whether it is neither a header nor a title. Requires: learn() has succeeded.
  bool is_data(const CsvRecordView& record) const;
  // Returns nullopt if the record is no data, such as a header. Requires: learn() has succeeded.
  std::optional<CsvRow> row_of(const CsvRecordView& record);
  void report_to(Notices& notices) { notices_ = &notices; }
  void exchange(ReaderMemory& memory);

 private:
  enum class Empty { kNull, kOmitted, kText, kRefused };
  struct Member {
    std::size_t index = 0;  // of its column
    std::string name;       // in JSON
    CsvColumn column;
    Empty empty = Empty::kNull;
    std::string label = {};  // for messages
    bool takes_null_word = false;
    unsigned notes = 0;             // those that `notices_` has had
    std::optional<int> scale = {};  // of a decimal
    bool is_char = false;
  };

  Member member_for(std::size_t index, std::string_view name, const SchemaLayout& layout) const;
  Error header_error(const std::string& text) const;
  std::vector<std::string> named_fields() const;
  Status read_header(const CsvHead& head);
  const SchemaField* field_of_column(std::size_t index) const;
  Status choose_values();
  Status check_members() const;
  Status choose_fields();
  void learn_types(const CsvHead& head);
  bool is_null(std::string_view cell) const;
  void warn_of_quotes(const CsvRecordView& record);
  void warn_of_shape(const CsvRecordView& record);
  bool may_have_quoted_rows(const CsvRecordView& record) const;
  bool is_plausible_row(const std::vector<std::string_view>& cells, std::size_t cells_min) const;
  bool joins_rows(const CsvRecordView& record, std::size_t index) const;
  Status check_cells(const CsvRecordView& record) const;
  Result<CellValue> convert_value(Member& member, const std::string& cell) const;
  Result<CellValue> convert_cell(Member& member, const std::string& cell);
  Status append_unusual(Member& member, const CsvRecordView& record, TextBuffer& json);
  Status to_json(const CsvRecordView& record, std::vector<Member>& members, TextBuffer& json);
  Status convert(const CsvRecordView& record);

  const Options& options_;
  Notices* notices_;
  char separator_ = ',';
  std::size_t first_column_ = 0;  // 1 after the name of a row
  std::size_t fields_min_ = 0;    // of a row
  CsvRecord header_;
  std::vector<std::string> names_;  // of the columns, without unnamed ones at the end
  bool is_open_ = false;
  bool has_short_rows_ = false;
  bool has_needless_quotes_ = false;
  bool has_empty_quotes_ = false;
  bool has_marked_text_ = false;
  std::vector<Member> value_members_;
  std::vector<Member> field_members_;
  // The texts of the last row.
  std::string problem_;
  TextBuffer value_;
  TextBuffer fields_;
};

}  // namespace weir::cli
