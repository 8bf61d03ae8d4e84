#pragma once

#include "apps/lib/input/csv_column.h"
#include "apps/lib/input/csv_head.h"
#include "apps/lib/input/notices.h"
#include "apps/lib/input/schema_layout.h"
#include "apps/lib/input/text/input_file.h"
#include "apps/lib/input/text/text_decoder.h"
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

// Reads CSV as people save it.
//
// Bounds: the first kHeadBytes decide the layout and the types, or fewer if a pipe pauses.
class CsvInput {
 public:
  static constexpr std::size_t kHeadBytes = 1U << 20U;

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
  CsvInput(InputFile& input, const Options& options, Notices& notices);

  // Reads the head. Errors: kInvalidArgument if a column is missing, or if the head is ambiguous or
  // in another encoding; the input's. All name the file or the line.
  Status open();
  // Returns nullopt at the end. Errors: the input's.
  Result<std::optional<CsvRow>> next();

 private:
  enum class Empty { kNull, kOmitted, kText, kRefused };
  struct Member {
    std::size_t index = 0;  // of its column
    std::string name;       // in JSON
    CsvColumn column;
    Empty empty = Empty::kNull;
    std::string label = {};  // for messages
    bool takes_null_word = false;
    unsigned notes = 0;  // those that `notices_` has had
  };

  Member member_for(std::size_t index, std::string_view name, const SchemaLayout& layout) const;
  Error header_error(const std::string& text) const;
  std::vector<std::string> named_fields() const;
  Result<CsvHead> read_head(std::string& text);
  Result<std::string_view> read_text();
  Status read_header(const CsvHead& head);
  const SchemaField* field_of_column(std::size_t index) const;
  Status choose_values();
  Status check_members() const;
  Status choose_fields();
  void learn_types(const CsvHead& head, const std::vector<CsvRecordView>& rows);
  bool is_null(std::string_view cell) const;
  bool is_data(const CsvRecordView& record) const;
  void complete(CsvRecordView& record);
  Status check_cells(const CsvRecordView& record) const;
  Status check_text(const std::string& cell) const;
  Result<CellValue> convert_cell(Member& member, const std::string& cell);
  Status append_unusual(Member& member, const CsvRecordView& record, TextBuffer& json);
  Status to_json(const CsvRecordView& record, std::vector<Member>& members, TextBuffer& json);
  Status convert(const CsvRecordView& record);

  InputFile& input_;
  const Options& options_;
  Notices& notices_;
  TextDecoder decoder_;
  TextEnd end_ = TextEnd::kOpen;
  CsvReader reader_{','};
  CsvRecord header_;
  std::vector<std::string> names_;  // of the columns, without unnamed ones at the end
  bool is_open_ = false;
  bool has_short_rows_ = false;
  std::vector<Member> value_members_;
  std::vector<Member> field_members_;
  // The texts of the last row.
  std::string problem_;
  TextBuffer value_;
  TextBuffer fields_;
};

}  // namespace weir::cli
