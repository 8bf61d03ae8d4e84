#pragma once

#include <cstdint>
#include <forward_list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace weir::cli {

template <class Text>
struct BasicCsvRecord {
  std::uint64_t line = 0;  // first line, from 1
  std::uint64_t last_line = 0;
  std::vector<Text> fields;
  std::string error;  // why the record is malformed; empty if it is not
  bool starts_quoted = false;
  std::vector<std::size_t> texts = {};  // the ascending indexes of fields that were marked as text
  std::vector<std::size_t> empty_quotes = {};  // likewise, of the fields that were ""
  bool has_needless_quotes = false;            // between tabs, where they may be part of the text

  // The same record with another type of fields.
  template <class Other>
  Other as() const {
    return {line,         last_line,          {fields.begin(), fields.end()},
            error,        starts_quoted,      texts,
            empty_quotes, has_needless_quotes};
  }
};
using CsvRecord = BasicCsvRecord<std::string>;
using CsvRecordView = BasicCsvRecord<std::string_view>;

// What follows the text that has been read so far.
enum class TextEnd {
  kOpen,      // more may be appended
  kComplete,  // nothing
  kCut,       // nothing, but the last line may be incomplete
};

// How a file separates and quotes its fields.
struct CsvDialect {
  enum class Quoting {
    kWholeFields,  // a quotation mark in an unquoted field is an error
    kUsual,    // it is text; "'+49" and ="007", which mark text for spreadsheets, are +49 and 007
    kRfc4180,  // it is text, and so are those marks and the blanks around a field
    kNone,     // as kRfc4180, but no field is quoted
  };

  char separator = ',';  // a space stands for a run of spaces and tabs
  Quoting quoting = Quoting::kWholeFields;
  std::string comment = {};  // unless it is empty, lines that start with it are skipped
};

// Splits text into RFC 4180 records. In addition, lines may end in LF or CR, and blanks around a
// field, byte order marks and rows of empty fields are ignored. A malformed record costs only its
// first line, so an unclosed quotation mark does not swallow the rows after it.
//
// Threading: confined to its owner.
// Bounds:    a record longer than `record_bytes_max` is malformed.
class CsvReader {
 public:
  static constexpr std::size_t kRecordBytesMax = 64U << 10U;

  explicit CsvReader(char separator) : CsvReader({separator}, kRecordBytesMax) {}
  CsvReader(CsvDialect dialect, std::size_t record_bytes_max)
      : dialect_(std::move(dialect)), record_bytes_max_(record_bytes_max) {}

  void append(std::string_view text, TextEnd end);
  // Returns nullopt when no complete record is left.
  std::optional<CsvRecord> next();
  // The same without copies, or null. The caller may use and change the record until the next call.
  CsvRecordView* next_view();
  // next_view() in two steps, of which another reader of the dialect can take the second. A line is
  // returned only if it is complete and its quotation marks are simple; otherwise, call next_view().
  struct Line {
    std::string_view text;  // valid until append()
    std::uint64_t number = 0;
  };
  std::optional<Line> next_line();
  // Returns null if the line is no record.
  CsvRecordView* split(const Line& line);
  // Whether the rest of the text so far has no row. It may have comments and Markdown fences.
  bool is_drained() const;
  const CsvDialect& dialect() const { return dialect_; }
  // The line whose open quotation mark holds back later lines. Requires: next() returned nullopt.
  std::optional<std::uint64_t> blocked_line() const;

 private:
  void skip_line_end();
  void begin_record(std::uint64_t line);
  bool read_record();
  bool split_unquoted(std::string_view line);
  bool is_blank() const;

  CsvDialect dialect_;
  std::size_t record_bytes_max_;
  std::string buffer_;
  std::size_t at_ = 0;
  mutable std::size_t blank_until_ = 0;  // is_drained() has found no row before this
  TextEnd end_ = TextEnd::kOpen;
  std::uint64_t line_ = 1;
  bool skips_line_ = false;  // at_ is in a line that has been returned
  bool after_cr_ = false;
  CsvRecordView record_;
  std::forward_list<std::string> unescaped_;  // the fields of record_ that had doubled marks
};

}  // namespace weir::cli
