#pragma once

#include <weir/runtime/result.h>

#include <map>
#include <string>

namespace weir::cli {

// Reads a UTF-8 file or pipe of at most 1 MiB in the format of java.util.Properties. Messages never
// quote its contents, which may be secret. Errors: kNotFound, kInvalidConfig, kIo.
Result<std::map<std::string, std::string>> read_properties_file(const std::string& path);

}  // namespace weir::cli
