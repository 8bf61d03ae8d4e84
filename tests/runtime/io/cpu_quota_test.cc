#include "runtime/io/cpu_quota.h"

#include <weir/runtime/testing/memory_file_system.h>

#include <gtest/gtest.h>

#include <map>
#include <string>

namespace weir::cpu_quota_test {
namespace {

// On a machine with 32 processors. The paths of `groups` are relative to /sys/fs/cgroup.
double processors(const std::string& membership, const std::map<std::string, std::string>& groups) {
  testing::MemoryFileSystem files;
  const auto write = [&](const std::string& path, const std::string& text) {
    EXPECT_TRUE(files.create_directories(parent_path(path)).ok());
    EXPECT_TRUE(replace_file(files, path, text).ok());
  };
  write("/proc/self/cgroup", membership);
  for (const auto& [path, text] : groups) {
    write("/sys/fs/cgroup/" + path, text);
  }
  return internal::processors_within_quota(files, 32);
}

TEST(CpuQuota, ReadsTheQuotaOfAContainer) {
  EXPECT_EQ(processors("0::/\n", {{"cpu.max", "200000 100000\n"}}), 2);
  EXPECT_EQ(
      processors("5:cpuset:/\n4:cpu,cpuacct:/docker/1f\n0::/\n",
                 {{"cpu/cpu.cfs_quota_us", "50000\n"}, {"cpu/cpu.cfs_period_us", "100000\n"}}),
      0.5);
}

TEST(CpuQuota, TakesTheSmallestQuotaOfTheGroupAndItsAncestors) {
  EXPECT_EQ(processors("0::/a/b/c\n", {{"a/cpu.max", "400000 100000\n"},
                                       {"a/b/cpu.max", "150000 100000\n"},
                                       {"a/b/c/cpu.max", "max 100000\n"},
                                       {"other/cpu.max", "1000 100000\n"}}),
            1.5);
}

TEST(CpuQuota, FallsBackToTheAvailableProcessors) {
  EXPECT_EQ(processors("", {}), 32);
  for (const char* text : {"max 100000\n", "-1 100000\n", "6400000 100000\n", "100 0\n", ""}) {
    EXPECT_EQ(processors("0::/\n", {{"cpu.max", text}}), 32) << text;
  }
}

}  // namespace
}  // namespace weir::cpu_quota_test
