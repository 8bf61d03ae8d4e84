#pragma once

#include <cstdint>
#include <string>
#include <vector>

/// @file
/// How a file spells its records (`docs/reference/files.md`).

namespace weir {

/// What cannot be detected in a file. Each member has the values of the option with its name, and
/// an empty one is detected or has its default.
struct FileFormat {
  std::string input_format = {};  ///< `csv`, `jsonl`, `parquet` or `text`.
  std::string encoding = {};      ///< A name that iconv knows, or `binary` for unchanged bytes.
  std::string delimiter = {};     ///< The character between the fields of CSV.
  std::string decimal_mark = {};  ///< `point` or `comma`.
  std::string date_format = {};   ///< `mdy`, `dmy`, `ymd` or a `strptime` pattern.
  std::string time_zone = {};     ///< The zone of times without an offset, such as `Europe/Berlin`.
  std::string time_unit = {};     ///< Of times in digits: `s`, `ms`, `us`, `ns` or `spreadsheet`.
  std::vector<std::string> null_markers = {};  ///< Texts that stand for a missing value.
  std::vector<std::string> columns = {};  ///< The names of the columns of CSV without a header.
  std::string quote = {};    ///< `none` or `rfc4180`; both keep each field of CSV as it is.
  std::string comment = {};  ///< The start of the lines that are skipped, such as `#`.
  std::string records = {};  ///< A JSON Pointer to the array of records, such as `/features`.
  std::string round = {};  ///< For decimals with too many places: `half-even`, `half-up` or `down`.
  std::uint32_t decompression_mib = 0;  ///< The largest window of zstd and xz; 128 by default.
  std::string totals_row = {};  ///< A last row of CSV with a label like `Total`: `skip` or `data`.
  std::string repeated_hour = {};  ///< For times that the clocks show twice: `earlier` or `later`.
  std::string row_time = {};  ///< `clock` gives rows without an event time that of their reading.
};

}  // namespace weir
