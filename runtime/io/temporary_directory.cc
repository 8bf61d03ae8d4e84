#include <weir/runtime/internal/temporary_directory.h>

#include <fmt/format.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <linux/magic.h>
#include <sys/vfs.h>
#include <system_error>
#include <unistd.h>

namespace weir::internal {
namespace {

bool is_on_disk(const char* path) {
  struct statfs status{};
  return ::access(path, W_OK | X_OK) == 0 && ::statfs(path, &status) == 0 &&
         status.f_type != TMPFS_MAGIC && status.f_type != RAMFS_MAGIC;
}

// Temporary data is what does not fit in memory, but many systems keep /tmp there.
std::filesystem::path temporary_root(std::error_code& error) {
  std::filesystem::path root = std::filesystem::temp_directory_path(error);
  // NOLINTNEXTLINE(concurrency-mt-unsafe): the line above reads the environment too
  const bool is_default = root == "/tmp" && std::getenv("TMPDIR") == nullptr;
  return is_default && !is_on_disk("/tmp") && is_on_disk("/var/tmp") ? "/var/tmp" : root;
}

}  // namespace

TemporaryDirectory::~TemporaryDirectory() {
  if (!path_.empty()) {
    std::error_code ignored;
    std::filesystem::remove_all(path_, ignored);
  }
}

Result<std::string> TemporaryDirectory::create(std::string_view prefix) {
  std::error_code error;
  std::string path = temporary_root(error) / fmt::format("{}-XXXXXX", prefix);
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
