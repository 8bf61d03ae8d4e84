#pragma once

#include <weir/export/file_destination.h>

#include <memory>
#include <span>
#include <string>
#include <vector>

namespace weir::exporting {

// Turns records into the lines of one file format.
class LineEncoder {
 public:
  virtual ~LineEncoder() = default;
  // Appends the line of the first record. The others only help to choose the columns. Errors:
  // kInvalidRecord; part of the line may have been appended.
  virtual Status encode(std::span<const ExportRecord> records, std::string& out) = 0;
  // The start of a file for the line that was encoded last. It changes only by growing.
  virtual std::string_view header() const { return {}; }
  // The members that have columns, which the next run continues with.
  virtual std::vector<std::string> members() const { return {}; }
  // Turns a finished file of lines into the format, durably and in its place.
  virtual Status convert(FileSystem& /*files*/, const std::string& /*path*/) { return {}; }
};

std::unique_ptr<LineEncoder> make_json_lines_encoder();
std::unique_ptr<LineEncoder> make_csv_encoder(const std::string& metadata_prefix,
                                              const std::vector<std::string>& members);
// Errors: kInvalidConfig without weir-parquet; kCorrupt.
Result<std::unique_ptr<LineEncoder>> make_parquet_encoder(const FileDestinationOptions& options,
                                                          const std::vector<std::string>& members);

}  // namespace weir::exporting
