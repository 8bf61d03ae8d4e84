#pragma once

#include "apps/lib/input/json_documents.h"
#include "apps/lib/input/json_lines.h"
#include "apps/lib/input/notices.h"
#include "apps/lib/input/raw_rows.h"

#include <weir/main/file_format.h>

#include <optional>
#include <string>
#include <vector>

namespace weir::cli {

// Reads the records of a file other than CSV: its lines, or the elements of a JSON array.
//
// Bounds: those of LineReader and JsonDocuments. Threading: confined to its owner.
class LineInput {
 public:
  enum class Content {
    kBytes,    // any lines
    kText,     // the same, with a warning about another encoding
    kJson,     // JSON Lines
    kObjects,  // the same, or arrays of objects, or objects of several lines
  };
  struct Options {
    Content content = Content::kText;
    std::size_t line_bytes_max = 0;
    std::vector<std::string> members = {};      // those that a record is known to have
    std::optional<std::string> null_line = {};  // a record, even if it is blank
  };

  // The references outlive it.
  LineInput(InputFile& input, const FileFormat& format, Options options, Notices& notices);
  LineInput(const LineInput&) = delete;
  LineInput& operator=(const LineInput&) = delete;

  // Call it before next(). Errors: the LineReader's.
  Status open();
  // Returns nullopt at the end. Errors: the LineReader's; kInvalidRecord, with the line, if the
  // rest of the file cannot be trusted.
  Result<std::optional<LineReader::Line>> next();
  // Adds the next lines until there is no room or no more.
  Status fill(RawRows& rows);

 private:
  Result<std::optional<LineReader::Line>> next_element();
  Status name_cells(LineReader::Line& row);
  void check_text(const LineReader::Line& line);

  InputFile& input_;
  const FileFormat& format_;
  const Options options_;
  Notices& notices_;
  LineReader lines_;
  JsonLines json_lines_;
  std::optional<JsonDocuments> documents_;
  std::string named_row_;
  bool checks_encoding_;
};

}  // namespace weir::cli
