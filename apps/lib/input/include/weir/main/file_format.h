#pragma once

#include <string>
#include <vector>

/// @file
/// How a file spells its records (`docs/reference/files.md`).

namespace weir {

/// What cannot be detected in a file. Each member has the values of the option with its name, and
/// an empty one is detected or has its default.
struct FileFormat {
  std::string input_format = {};  ///< `csv`, `jsonl` or `text`.
  std::string encoding = {};      ///< A name that iconv knows, or `binary` for unchanged bytes.
  std::string delimiter = {};     ///< The character between the fields of CSV.
  std::string decimal_mark = {};  ///< `point` or `comma`.
  std::string date_format = {};   ///< `mdy`, `dmy`, `ymd` or a `strptime` pattern.
  std::string time_zone = {};     ///< The zone of times without an offset, such as `Europe/Berlin`.
  std::string time_unit = {};     ///< Of times in digits: `s`, `ms`, `us`, `ns` or `spreadsheet`.
  std::vector<std::string> null_markers = {};  ///< Texts that stand for a missing value.
};

}  // namespace weir
