#include "runtime/io/cpu_quota.h"

#include <algorithm>
#include <limits>
#include <sstream>
#include <string>

namespace weir::internal {
namespace {

// Empty on error. read_file() does not fit: the kernel reports a size of 0 for these files.
std::string read_kernel_file(FileSystem& files, const std::string& path) {
  constexpr std::size_t kBytesMax = 16U << 10U;
  const auto file = files.open(path, OpenMode::kRead);
  if (!file.ok()) {
    return {};
  }
  std::string text(kBytesMax, '\0');
  const Result<std::size_t> size = (*file)->read_at(0, text);
  text.resize(size.ok() ? *size : 0);
  return text;
}

// Parses "QUOTA PERIOD". A group without a quota has "max" (v2) or -1 (v1).
double parse_cpu_quota(const std::string& text) {
  double quota = 0;
  double period = 0;
  std::istringstream(text) >> quota >> period;
  return quota > 0 && period > 0 ? quota / period : std::numeric_limits<double>::infinity();
}

std::string read_cpu_quota(FileSystem& files, const std::string& controllers,
                           const std::string& group) {
  if (controllers.empty()) {  // v2
    return read_kernel_file(files, "/sys/fs/cgroup" + group + "/cpu.max");
  }
  if (("," + controllers + ",").find(",cpu,") == std::string::npos) {
    return {};
  }
  const std::string prefix = "/sys/fs/cgroup/cpu" + group + "/cpu.cfs_";
  return read_kernel_file(files, prefix + "quota_us") +
         read_kernel_file(files, prefix + "period_us");
}

}  // namespace

double processors_within_quota(FileSystem& files, double available) {
  std::istringstream lines(read_kernel_file(files, "/proc/self/cgroup"));
  std::string id;
  std::string controllers;
  std::string group;
  while (std::getline(lines, id, ':') && std::getline(lines, controllers, ':') &&
         std::getline(lines, group)) {
    // Every ancestor's quota applies too, and a container sees its own group as the root.
    group += group.ends_with('/') ? "" : "/";
    while (group.starts_with('/')) {
      group.resize(group.rfind('/'));
      available = std::min(available, parse_cpu_quota(read_cpu_quota(files, controllers, group)));
    }
  }
  return available;
}

}  // namespace weir::internal
