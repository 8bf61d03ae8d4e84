#include <weir/runtime/internal/cgroup_limits.h>
#include <weir/runtime/testing/memory_file_system.h>

#include <gtest/gtest.h>

#include <map>
#include <string>

namespace weir::cgroup_limits_test {
namespace {

using Groups = std::map<std::string, std::string>;  // paths relative to /sys/fs/cgroup

void describe(testing::MemoryFileSystem& files, const std::string& membership,
              const Groups& groups) {
  const auto write = [&](const std::string& path, const std::string& text) {
    EXPECT_TRUE(files.create_directories(parent_path(path)).ok());
    EXPECT_TRUE(replace_file(files, path, text).ok());
  };
  write("/proc/self/cgroup", membership);
  for (const auto& [path, text] : groups) {
    write("/sys/fs/cgroup/" + path, text);
  }
}

// On a machine with 32 processors.
double processors(const std::string& membership, const Groups& groups) {
  testing::MemoryFileSystem files;
  describe(files, membership, groups);
  return internal::processors_within_quota(files, 32);
}

// On a machine with 8,000 bytes.
std::uint64_t memory(const std::string& membership, const Groups& groups) {
  testing::MemoryFileSystem files;
  describe(files, membership, groups);
  return internal::memory_within_limit(files, 8000);
}

TEST(MemoryLimit, ReadsTheLimitOfAContainer) {
  EXPECT_EQ(memory("0::/\n", {{"memory.max", "4096\n"}, {"memory.high", "max\n"}}), 4096U);
  EXPECT_EQ(memory("0::/a/b\n", {{"a/memory.high", "1024\n"}, {"a/b/memory.max", "4096\n"}}),
            1024U);
  EXPECT_EQ(memory("7:memory:/docker/1f\n0::/\n", {{"memory/memory.limit_in_bytes", "2048\n"}}),
            2048U);
}

// The layout on Amazon ECS, when only the task has a memory size.
TEST(MemoryLimit, ReadsALimitThatAContainerInherits) {
  const auto inherited = [](const std::string& limit) {
    return memory("7:memory:/ecs/task/1f\n",
                  {{"memory/memory.limit_in_bytes", "9223372036854771712\n"},
                   {"memory/memory.stat", "cache 12\nrss 34\nhierarchical_memory_limit " + limit +
                                              "\nhierarchical_memsw_limit 56\n"}});
  };
  EXPECT_EQ(inherited("1024"), 1024U);
  EXPECT_EQ(inherited("9223372036854771712"), 8000U);
}

TEST(MemoryLimit, FallsBackToTheMemoryOfTheMachine) {
  EXPECT_EQ(memory("", {}), 8000U);
  EXPECT_EQ(memory("0::/\n", {{"memory.max", "max\n"}}), 8000U);
  EXPECT_EQ(memory("7:memory:/\n", {{"memory/memory.limit_in_bytes", "9223372036854771712\n"}}),
            8000U);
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
}  // namespace weir::cgroup_limits_test
