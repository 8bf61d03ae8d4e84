#include "tests/export/source_topic.h"
#include "tests/support/captured_log.h"
#include "tests/support/size_of_run.h"

#include <weir/export/export.h>
#include <weir/export/file_destination.h>
#include <weir/runtime/testing/memory_file_system.h>

#include <fmt/format.h>
#include <gmock/gmock.h>

#include <algorithm>
#include <map>

namespace weir::file_destination_test {
namespace {

using ::testing::HasSubstr;
using testing::MemoryFileSystem;
using testing::succeeds;
using Files = std::map<std::string, std::string>;

constexpr Timestamp kHour = 3'600'000;

// What a reader sees.
void collect(FileSystem& disk, const std::string& folder, Files& files) {
  const Result<std::vector<DirectoryEntry>> entries = disk.list(folder);
  for (const DirectoryEntry& entry : entries.ok() ? *entries : std::vector<DirectoryEntry>()) {
    const std::string path = join_path(folder, entry.name);
    if (entry.kind == FileKind::kFile) {
      files[path] = read_file(disk, path).value();
    } else if (!entry.name.starts_with('.')) {
      collect(disk, path, files);
    }
  }
}

Files visible_files(FileSystem& disk) {
  Files files;
  collect(disk, "/out", files);
  return files;
}

std::vector<std::string> sorted_lines(const Files& files) {
  std::vector<std::string> lines;
  for (const auto& [path, text] : files) {
    for (std::size_t at = 0; at < text.size();) {
      const std::size_t end = std::min(text.find('\n', at), text.size() - 1) + 1;
      lines.push_back(parent_path(path) + " " + text.substr(at, end - at));
      at = end;
    }
  }
  std::ranges::sort(lines);
  return lines;
}

class FileExport : public ::testing::Test {
 public:
  FileExport() {
    for (int i = 0; i < 8; ++i) {
      const Timestamp time = kHour * 12 * (i % 3);
      topic.send(i % 2, fmt::format(R"({{"n":{}}})", i), time);
      expected.push_back(fmt::format(
          R"(/out/dt=1970-01-0{}/hr={:02} {{"partition":{},"offset":{},"timestamp":{},"key":"k","value":{{"n":{}}}}}{})",
          1 + (i % 3 / 2), i % 3 * 12 % 24, i % 2, i / 2, time, i, '\n'));
    }
    std::ranges::sort(expected);
  }

  Status run(FileSystem& disk) {
    const auto destination = make_file_destination(options, disk);
    return run_export(topic.log, *destination,
                      {.topic = "t", .retry_backoff_max = std::chrono::milliseconds(1)})
        .status();
  }

  // Whatever was visible before a failure must remain as it was.
  void expect_recovery(MemoryFileSystem& disk, const Files& seen) {
    ASSERT_TRUE(succeeds(run(disk)));
    disk.power_cut();
    Files files = visible_files(disk);
    EXPECT_EQ(sorted_lines(files), expected);
    for (const auto& [path, text] : seen) {
      EXPECT_EQ(files[path], text) << path;
    }
  }

  std::uint64_t count_operations() {
    MemoryFileSystem disk;
    EXPECT_TRUE(succeeds(run(disk)));
    return disk.operations();
  }

  testing::CapturedLog warnings;
  testing::SourceTopic topic{2};
  std::vector<std::string> expected;
  FileDestinationOptions options{.directory = "/out",
                                 .folders = FileDestinationOptions::Folders::kHour,
                                 .roll_bytes = 100,
                                 .roll_interval = std::chrono::hours(1)};
};

TEST_F(FileExport, SurvivesAPowerCutAtEveryStep) {
  const std::uint64_t steps = count_operations();
  ASSERT_GT(steps, 40U);
  for (std::uint64_t step = 0; step < steps; ++step) {
    for (std::uint64_t image = 0; image < testing::rounds(3U, 50U); ++image) {
      const std::uint64_t seed = testing::seed_of_run() + (step * 100) + image;
      SCOPED_TRACE(fmt::format("step {}, seed {}", step, seed));
      MemoryFileSystem disk({.seed = seed, .block_bytes = 4096});
      disk.cut_power_at(step);
      ASSERT_FALSE(run(disk).ok());
      disk.power_cut();
      expect_recovery(disk, visible_files(disk));
    }
  }
}

TEST_F(FileExport, SurvivesAKillAtEveryStepAndThenAPowerCut) {
  const std::uint64_t steps = count_operations();
  Rng rng(testing::seed_of_run());
  for (std::uint64_t step = 0; step < steps; ++step) {
    for (std::uint64_t image = 0; image < testing::rounds(2U, 50U); ++image) {
      SCOPED_TRACE(fmt::format("step {}, image {}", step, image));
      MemoryFileSystem disk({.seed = rng.next(), .block_bytes = 4096});
      disk.cut_power_at(step);
      ASSERT_FALSE(run(disk).ok());
      disk.process_crash();
      const Files seen = visible_files(disk);
      disk.cut_power_at(rng.below(30));
      run(disk).ignore("the power may last until the end");
      disk.power_cut();
      expect_recovery(disk, seen);
    }
  }
}

TEST_F(FileExport, WaitsOutAFullDiskAtEveryStep) {
  const std::uint64_t steps = count_operations();
  for (std::uint64_t step = 0; step < steps; ++step) {
    SCOPED_TRACE(fmt::format("step {}", step));
    MemoryFileSystem disk;
    std::uint64_t seen = 0;
    disk.set_fault([&](MemoryFileSystem::Operation operation, const std::string&) {
      const bool fails = operation != MemoryFileSystem::Operation::kRead && seen++ == step;
      return fails ? Error(Errc::kNoSpace, "the disk is full") : Status();
    });
    ASSERT_TRUE(succeeds(run(disk)));
    disk.power_cut();
    EXPECT_EQ(sorted_lines(visible_files(disk)), expected);
  }
}

TEST_F(FileExport, DoesNotRepeatFilesThatAReaderHasRemoved) {
  MemoryFileSystem disk;
  ASSERT_TRUE(succeeds(run(disk)));
  ASSERT_TRUE(succeeds(remove_tree(disk, "/out/dt=1970-01-01")));
  ASSERT_TRUE(succeeds(remove_tree(disk, "/out/dt=1970-01-02")));
  ASSERT_TRUE(succeeds(run(disk)));
  EXPECT_EQ(visible_files(disk), Files());
}

TEST_F(FileExport, RefusesASecondExportALostPositionAndAnotherFormat) {
  MemoryFileSystem disk;
  auto first = make_file_destination(options, disk);
  ASSERT_TRUE(first->open("t").ok());
  EXPECT_EQ(run(disk).error().code(), Errc::kLocked);
  first.reset();
  ASSERT_TRUE(succeeds(run(disk)));

  options.format = FileDestinationOptions::Format::kCsv;
  EXPECT_THAT(run(disk).error().message(), HasSubstr("exported to this directory as jsonl"));
  ASSERT_TRUE(succeeds(remove_tree(disk, "/out/.weir-export")));
  EXPECT_THAT(run(disk).error().message(), HasSubstr("records would be repeated"));
}

TEST_F(FileExport, StoresTheDocumentedCommit) {
  MemoryFileSystem disk;
  options = {.directory = "/out/",
             .format = FileDestinationOptions::Format::kCsv,
             .folders = FileDestinationOptions::Folders::kNone,
             .roll_interval = std::chrono::hours(1)};
  ASSERT_TRUE(succeeds(run(disk)));
  EXPECT_EQ(read_file(disk, "/out/.weir-export/t/commit.json").value(),
            R"({"files":["t-0000000000.csv"],"format":"csv","history":-1,)"
            R"("last_records":[[3,3375596109],[3,3754243565]],"members":["n"],"next_file":1,)"
            R"("offsets":[4,4],"tombstone_horizons":[0,0],"topic_id":")" +
                topic.log.admin().describe_topic("t")->id.to_string() + "\",\"version\":1}\n");
}

}  // namespace
}  // namespace weir::file_destination_test
