#pragma once

#include "apps/lib/input/notices.h"

#include <weir/runtime/result.h>

#include <string>
#include <vector>

namespace weir::cli {

// The files of a folder and its subfolders in the order of their paths, or else just `path`. Names
// that start with '.' or '_' are skipped, as Hadoop and Spark do.
// Errors: kNotFound for a folder without files; kIo.
Result<std::vector<std::string>> input_paths(const std::string& path, const Notices& notices);

// The extension of a file in lower case, such as ".csv", without that of its compression.
std::string content_extension(const std::string& path);

}  // namespace weir::cli
