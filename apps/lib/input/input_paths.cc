#include "apps/lib/input/input_paths.h"

#include "apps/lib/input/ascii.h"
#include "apps/lib/input/text/escape.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

namespace weir::cli {

Result<std::vector<std::string>> input_paths(const std::string& path, const Notices& notices) {
  std::error_code error;
  if (path == "-" || !std::filesystem::is_directory(path, error)) {
    return std::vector{path};
  }
  std::vector<std::string> files;
  for (std::filesystem::recursive_directory_iterator
           entry(path, std::filesystem::directory_options::follow_directory_symlink, error),
       end;
       !error && entry != end; entry.increment(error)) {
    const char first = entry->path().filename().native().front();
    std::error_code ignored;  // opening the file reports it
    if (first == '.' || first == '_') {
      entry.disable_recursion_pending();
      if (first == '_' && entry->file_size(ignored) != 0) {
        notices.warn(
            fmt::format("{} is skipped, because its name starts with '_'; name it to read it",
                        escaped(entry->path().native())));
      }
    } else if (!entry->is_directory(ignored)) {
      files.push_back(entry->path());
    }
  }
  if (error) {
    return Error(Errc::kIo, fmt::format("cannot list the folder {}: {}; name its files instead",
                                        escaped(path), error.message()));
  }
  if (files.empty()) {
    return Error(Errc::kNotFound,
                 fmt::format("the folder {} has no files; check its path", escaped(path)));
  }
  std::ranges::sort(files);
  return files;
}

std::string content_extension(const std::string& path) {
  const std::filesystem::path name = lower_case(path);
  for (const char* const compression : {".gz", ".zst", ".xz", ".bz2"}) {
    if (name.extension() == compression) {
      return name.stem().extension();
    }
  }
  return name.extension();
}

}  // namespace weir::cli
