#pragma once

#include <weir/main/file_format.h>
#include <weir/runtime/result.h>

#include <vector>

namespace CLI {
class App;
class Option;
}  // namespace CLI

namespace weir::cli {

// Adds the options for all members except input_format, null_markers, columns and records, whose
// meaning depends on the command, and returns them.
std::vector<CLI::Option*> add_format_options(CLI::App& command, FileFormat& format);

inline constexpr const char* kColumnsHelp =
    "Names of the columns of CSV without a header, or of arrays under --records";
inline constexpr const char* kRecordsHelp =
    "Array of records in a JSON document, such as /features; / is the document itself";
// Splits the value of --columns.
std::vector<std::string> column_names(const std::string& list);

// Errors: kInvalidArgument names the option.
Status check_format(const FileFormat& format);

}  // namespace weir::cli
