#include <weir/runtime/internal/cgroup_limits.h>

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

// A group without a limit has "max" (v2) or a huge number (v1).
std::uint64_t read_memory_limit(FileSystem& files, const std::string& path) {
  std::uint64_t limit = 0;
  std::istringstream(read_kernel_file(files, path)) >> limit;
  return limit > 0 ? limit : UINT64_MAX;
}

// The smallest limit of a v1 group and its ancestors, including those outside the container.
std::uint64_t read_inherited_memory_limit(FileSystem& files, const std::string& path) {
  std::istringstream lines(read_kernel_file(files, path));
  std::string name;
  std::uint64_t value = 0;
  while (lines >> name >> value) {
    if (name == "hierarchical_memory_limit" && value > 0) {
      return value;
    }
  }
  return UINT64_MAX;
}

// Every ancestor's limits apply too, and a container sees its own group as the root.
template <class Visit>
void for_each_cgroup(FileSystem& files, Visit visit) {
  std::istringstream lines(read_kernel_file(files, "/proc/self/cgroup"));
  std::string id;
  std::string controllers;
  std::string group;
  while (std::getline(lines, id, ':') && std::getline(lines, controllers, ':') &&
         std::getline(lines, group)) {
    group += group.ends_with('/') ? "" : "/";
    while (group.starts_with('/')) {
      group.resize(group.rfind('/'));
      visit(controllers, group);
    }
  }
}

}  // namespace

double processors_within_quota(FileSystem& files, double available) {
  for_each_cgroup(files, [&](const std::string& controllers, const std::string& group) {
    available = std::min(available, parse_cpu_quota(read_cpu_quota(files, controllers, group)));
  });
  return available;
}

std::uint64_t memory_within_limit(FileSystem& files, std::uint64_t available) {
  const auto lower_to = [&](const std::string& path) {
    available = std::min(available, read_memory_limit(files, path));
  };
  for_each_cgroup(files, [&](const std::string& controllers, const std::string& group) {
    if (controllers.empty()) {  // v2, which throttles a group above memory.high
      lower_to("/sys/fs/cgroup" + group + "/memory.max");
      lower_to("/sys/fs/cgroup" + group + "/memory.high");
    } else if (("," + controllers + ",").find(",memory,") != std::string::npos) {
      const std::string prefix = "/sys/fs/cgroup/memory" + group + "/memory.";
      lower_to(prefix + "limit_in_bytes");
      available = std::min(available, read_inherited_memory_limit(files, prefix + "stat"));
    }
  });
  return available;
}

}  // namespace weir::internal
