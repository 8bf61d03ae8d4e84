#pragma once

#include <weir/main/file_format.h>
#include <weir/runtime/result.h>

#include <vector>

namespace CLI {
class App;
class Option;
}  // namespace CLI

namespace weir::cli {

// Adds the options for all members except input_format and null_markers, whose meaning depends on
// the command, and returns them.
std::vector<CLI::Option*> add_format_options(CLI::App& command, FileFormat& format);

// Errors: kInvalidArgument names the option.
Status check_format(const FileFormat& format);

}  // namespace weir::cli
