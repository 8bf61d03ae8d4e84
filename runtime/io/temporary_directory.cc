#include <weir/runtime/internal/temporary_directory.h>

#include <fmt/core.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <system_error>

namespace weir::internal {

TemporaryDirectory::~TemporaryDirectory() {
  if (!path_.empty()) {
    std::error_code ignored;
    std::filesystem::remove_all(path_, ignored);
  }
}

Result<std::string> TemporaryDirectory::create(std::string_view prefix) {
  std::error_code error;
  std::string path = std::filesystem::temp_directory_path(error) / fmt::format("{}-XXXXXX", prefix);
  if (!error && ::mkdtemp(path.data()) == nullptr) {
    error.assign(errno, std::generic_category());
  }
  if (error) {
    return Error(Errc::kIo, fmt::format("cannot create a temporary directory: {}; set TMPDIR",
                                        error.message()));
  }
  path_ = path;
  return path;
}

}  // namespace weir::internal
