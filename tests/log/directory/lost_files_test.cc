#include "log/directory/meta_properties.h"
#include "tests/log/directory/directory_on_disk.h"
#include "tests/log/storage/partition/producer_support.h"
#include "tests/support/captured_log.h"

#include <weir/log/log_verify.h>

#include <gtest/gtest.h>

#include <functional>
#include <map>

// Files of a log that somebody removed between two starts.

namespace weir::log::test::lost_files_test {
namespace {

using weir::testing::CapturedLog;
using Files = std::map<std::string, std::string>;

constexpr int kBatches = 20;
const std::string kMetadataFolder = "data/log/__cluster_metadata-0";

std::vector<std::string> segments_of_lines(FileSystem& disk) {
  std::vector<std::string> paths;
  const std::vector<DirectoryEntry> entries = disk.list(kFolderOfLines).value();
  for (const DirectoryEntry& entry : entries) {
    if (entry.name.ends_with(".log")) {
      paths.push_back(join_path(kFolderOfLines, entry.name));
    }
  }
  return paths;
}

void add_files(FileSystem& disk, const std::string& folder, Files& files) {
  const std::vector<DirectoryEntry> entries = disk.list(folder).value();
  for (const DirectoryEntry& entry : entries) {
    const std::string path = join_path(folder, entry.name);
    if (entry.kind == FileKind::kDirectory) {
      files[path] = "";
      add_files(disk, path, files);
    } else if (entry.name != ".lock") {
      files[path] = file_text(disk, path);
    }
  }
}

Files all_files(FileSystem& disk) {
  Files files;
  add_files(disk, "data", files);
  return files;
}

std::vector<std::string> findings(FileSystem& disk) {
  std::vector<std::string> texts;
  const auto totals = verify_log(disk, "data", [&texts](const VerifyFinding& finding) {
    if (finding.severity == VerifySeverity::kDamage) {
      texts.push_back(finding.file + ": " + finding.what);
    }
  });
  EXPECT_TRUE(totals.ok());
  return texts;
}

struct Loss {
  const char* name;
  const char* segment_bytes;
  std::function<void(FileSystem&)> lose;
};

const std::vector<Loss>& losses() {
  static const std::vector<Loss> all = {
      {"the last of many segments", "500",
       [](FileSystem& disk) {
         ASSERT_TRUE(disk.remove_file(segments_of_lines(disk).back()).ok());
       }},
      {"the only segment", "100000",
       [](FileSystem& disk) {
         ASSERT_EQ(segments_of_lines(disk).size(), 1U);
         ASSERT_TRUE(disk.remove_file(segments_of_lines(disk).back()).ok());
       }},
      {"the bytes of the only segment", "100000",
       [](FileSystem& disk) { write_text(disk, segments_of_lines(disk).back(), ""); }},
      {"the folder", "100000",
       [](FileSystem& disk) { ASSERT_TRUE(remove_tree(disk, kFolderOfLines).ok()); }},
  };
  return all;
}

enum class End { kClose, kKill, kPowerCut };

// A directory with 20 batches of a record whose process has ended.
void write_and_end(Directory& directory, const Loss& loss, End end) {
  directory.open();
  directory.create({{"segment.bytes", loss.segment_bytes}});
  directory.send(kBatches);
  if (end == End::kClose) {
    directory.close();
    return;
  }
  ASSERT_TRUE(directory.log->checkpoint().ok());
  end == End::kKill ? directory.kill() : directory.cut_power();
}

TEST(LostFiles, NoOffsetIsGivenTwiceAndTheLossIsTold) {
  for (const Loss& loss : losses()) {
    for (const End end : {End::kClose, End::kKill, End::kPowerCut}) {
      SCOPED_TRACE(::testing::Message() << loss.name << " end " << static_cast<int>(end));
      Directory directory;
      write_and_end(directory, loss, end);
      loss.lose(directory.disk);
      CapturedLog captured;

      directory.open();
      const auto appended = directory.append(1);

      ASSERT_TRUE(appended.ok()) << appended.error().to_string();
      EXPECT_EQ(appended->base_offset, Offset(kBatches));
      // The write-ahead log may still have had all of it.
      const Ranges ranges = read_all(directory.partition()).ranges;
      EXPECT_EQ(ranges.back().second, kBatches);
      if (ranges != Ranges{{0, kBatches}}) {
        EXPECT_NE(captured.text().find("were durable and are gone"), std::string::npos)
            << captured.text();
      }
      directory.close();
      directory.open();
      EXPECT_EQ(read_all(directory.partition()).ranges, ranges);
      directory.send(1);
      EXPECT_EQ(read_all(directory.partition()).ranges.back().second, kBatches + 1);
    }
  }
}

TEST(LostFiles, TheWriteAheadLogGivesBackWhatItStillHas) {
  Directory directory;
  write_and_end(directory, losses().front(), End::kClose);
  ASSERT_TRUE(directory.disk.remove_file("data/log/.kafka_cleanshutdown").ok());
  ASSERT_TRUE(remove_tree(directory.disk, kFolderOfLines).ok());

  directory.open();

  EXPECT_TRUE(directory.recovered_without_damage());
  EXPECT_EQ(directory.ranges(), (Ranges{{0, kBatches - 1}}));
}

// A power cut may keep the names of later files and not those of the first ones.
TEST(LostFiles, TheWriteAheadLogGivesBackTheFirstSegments) {
  for (const bool has_checkpoint : {false, true}) {
    SCOPED_TRACE(has_checkpoint);
    Directory directory;
    directory.open();
    directory.create({{"segment.bytes", "500"}});
    directory.send(kBatches);
    if (has_checkpoint) {
      ASSERT_TRUE(directory.log->checkpoint().ok());
    }
    directory.kill();
    const std::vector<std::string> segments = segments_of_lines(directory.disk);
    ASSERT_GT(segments.size(), 3U);
    for (std::size_t i = 0; i < 2; ++i) {
      ASSERT_TRUE(directory.disk.remove_file(segments[i]).ok());
    }

    directory.open();

    EXPECT_TRUE(directory.recovered_without_damage());
    EXPECT_EQ(directory.ranges(), (Ranges{{0, kBatches - 1}}));
    directory.send(1);
    ASSERT_TRUE(directory.log->checkpoint().ok());
    directory.cut_power();
    directory.open();
    EXPECT_TRUE(directory.recovered_without_damage());
    EXPECT_EQ(directory.ranges(), (Ranges{{0, kBatches}}));
  }
}

TEST(LostFiles, AStartAfterACrashListsThemInItsResult) {
  Directory directory;
  write_and_end(directory, losses().front(), End::kClose);
  ASSERT_TRUE(directory.disk.remove_file("data/log/.kafka_cleanshutdown").ok());
  for (const char* folder : {kFolderOfLines, "data/wal"}) {
    ASSERT_TRUE(remove_tree(directory.disk, folder).ok());
  }

  directory.open();

  EXPECT_FALSE(directory.recovered_without_damage());
}

TEST(LostFiles, ReadersReportTheLostEnd) {
  Directory directory;
  write_and_end(directory, losses().front(), End::kClose);
  ASSERT_TRUE(directory.disk.remove_file(segments_of_lines(directory.disk).back()).ok());
  directory.open();
  const Partition& partition = *directory.log->partition(kLines).value();
  const Offset lost = partition.recovery().lost_from;
  ASSERT_GT(lost, Offset(0));
  ASSERT_LT(lost, Offset(kBatches));

  const auto read = directory.log->partition(kLines).value()->read(lost, 1000);

  ASSERT_FALSE(read.ok());
  EXPECT_EQ(read.error().code(), Errc::kCorrupt);
  EXPECT_TRUE(read.error().message().ends_with("resume at offset 20"));
}

std::unique_ptr<LogDirectory> open_reader(Directory& directory) {
  LogDirectoryOptions options = directory.options();
  options.read_only = true;
  auto opened = LogDirectory::open("data", options);
  EXPECT_TRUE(opened.ok()) << (opened.ok() ? "" : opened.error().to_string());
  return opened.ok() ? *std::move(opened) : nullptr;
}

TEST(LostFiles, AnotherProcessReportsTheLostEndToo) {
  for (const bool has_holder : {false, true}) {
    SCOPED_TRACE(has_holder);
    Directory directory;
    write_and_end(directory, losses().front(), End::kClose);
    ASSERT_TRUE(directory.disk.remove_file(segments_of_lines(directory.disk).back()).ok());
    directory.open();
    const Ranges left = read_all(directory.partition()).ranges;
    ASSERT_LT(left.back().second, kBatches - 1);
    if (!has_holder) {
      directory.close();
    }

    const std::unique_ptr<LogDirectory> reader = open_reader(directory);
    const ReadBack read = read_all(*reader->partition(kLines).value());

    EXPECT_EQ(std::ssize(read.errors), kBatches - 1 - left.back().second);
    EXPECT_EQ(read.ranges, left);
    EXPECT_EQ(reader->partition(kLines).value()->offsets().high_watermark, Offset(kBatches));
  }
}

TEST(LostFiles, AnotherProcessPassesOverNoDamage) {
  Directory directory;
  write_and_end(directory, losses().front(), End::kClose);
  const std::string last = segments_of_lines(directory.disk).back();
  std::string bytes = file_text(directory.disk, last);
  bytes.pop_back();
  write_text(directory.disk, last, bytes);

  const std::unique_ptr<LogDirectory> reader = open_reader(directory);

  EXPECT_FALSE(read_all(*reader->partition(kLines).value()).errors.empty());
}

TEST(LostFiles, ALostFirstSegmentIsToldByTheCheckAndByTheStart) {
  Directory directory;
  write_and_end(directory, losses().front(), End::kClose);
  EXPECT_EQ(findings(directory.disk), std::vector<std::string>());
  ASSERT_TRUE(directory.disk.remove_file(segments_of_lines(directory.disk).front()).ok());

  EXPECT_EQ(findings(directory.disk).size(), 1U);
  CapturedLog captured;
  directory.open();
  const Ranges ranges = read_all(directory.partition()).ranges;

  EXPECT_GT(ranges.front().first, 0);
  EXPECT_NE(captured.text().find("offsets 0 to " + std::to_string(ranges.front().first - 1) +
                                 " are gone"),
            std::string::npos)
      << captured.text();
}

TEST(LostFiles, SegmentsThatWereGivenUpAreNotCalledLost) {
  Directory directory;
  write_and_end(directory, losses().front(), End::kClose);
  directory.open();
  ASSERT_TRUE(directory.log->delete_records(kLines, Offset(15)).ok());
  directory.close();
  CapturedLog captured;

  directory.open();
  EXPECT_EQ(directory.ranges(), (Ranges{{15, kBatches - 1}}));
  directory.close();

  EXPECT_EQ(captured.text().find("gone"), std::string::npos) << captured.text();
  EXPECT_EQ(findings(directory.disk), std::vector<std::string>());
}

// A topic that is made again begins at 0, whatever the former one had.
TEST(LostFiles, ATopicThatIsMadeAgainBeginsAnew) {
  for (const End end : {End::kClose, End::kKill, End::kPowerCut}) {
    SCOPED_TRACE(static_cast<int>(end));
    Directory directory;
    write_and_end(directory, losses().front(), End::kClose);
    directory.open();
    ASSERT_TRUE(directory.log->delete_topic(kLines.topic).ok());
    directory.create();
    if (end == End::kClose) {
      directory.close();
    } else {
      end == End::kKill ? directory.kill() : directory.cut_power();
    }

    directory.open();
    directory.send(1);

    EXPECT_EQ(directory.ranges(), (Ranges{{0, 0}}));
    EXPECT_TRUE(directory.recovered_without_damage());
  }
}

TEST(LostFiles, APartitionWithoutItsFolderTakesAProducersNextBatch) {
  Directory directory;
  directory.open();
  directory.create();
  ASSERT_TRUE(directory.partition().append(producer_batch({}, 3)).ok());
  ASSERT_TRUE(directory.partition().flush().ok());
  ASSERT_TRUE(directory.log->checkpoint().ok());
  directory.close();
  ASSERT_TRUE(directory.disk.remove_file("data/log/.kafka_cleanshutdown").ok());
  ASSERT_TRUE(remove_tree(directory.disk, kFolderOfLines).ok());
  // Its producers are known, its batches are not.
  const std::vector<DirectoryEntry> entries = directory.disk.list("data/wal").value();
  for (const DirectoryEntry& entry : entries) {
    if (entry.name.ends_with(kWalSuffix)) {
      ASSERT_TRUE(directory.disk.remove_file(join_path("data/wal", entry.name)).ok());
    }
  }

  directory.open();
  const auto appended = directory.partition().append(producer_batch({.sequence = 3}, 1));

  ASSERT_TRUE(appended.ok()) << appended.error().to_string();
  EXPECT_EQ(appended->base_offset, Offset(3));
}

// --- The metadata log

TEST(LostFiles, ADirectoryWithoutItsMetadataLogIsNotBegunAnew) {
  for (const End end : {End::kClose, End::kKill}) {
    SCOPED_TRACE(static_cast<int>(end));
    Directory directory;
    write_and_end(directory, losses().front(), end);
    ASSERT_TRUE(remove_tree(directory.disk, kMetadataFolder).ok());
    const Files before = all_files(directory.disk);

    const Status opened = directory.try_open();

    ASSERT_FALSE(opened.ok());
    EXPECT_EQ(opened.error().code(), Errc::kCorrupt);
    EXPECT_NE(opened.error().message().find(kMetadataFolder), std::string::npos);
    EXPECT_EQ(all_files(directory.disk), before);
  }
}

TEST(LostFiles, AMetadataLogWithoutItsEndIsNotGoneOnWithUntilItIsBack) {
  Directory directory;
  write_and_end(directory, losses().front(), End::kClose);
  const std::string file = join_path(kMetadataFolder, "00000000000000000000.log");
  const std::string bytes = file_text(directory.disk, file);
  ASSERT_TRUE(directory.disk.remove_file(file).ok());

  for (int start = 0; start < 2; ++start) {
    const Status opened = directory.try_open();

    ASSERT_FALSE(opened.ok());
    EXPECT_EQ(opened.error().code(), Errc::kCorrupt);
    EXPECT_NE(opened.error().message().find("has lost its offsets 0 to"), std::string::npos)
        << opened.error().message();
    EXPECT_NE(opened.error().message().find("restore the folder"), std::string::npos);
  }
  write_text(directory.disk, file, bytes);
  const std::unique_ptr<LogDirectory> reader = open_reader(directory);
  ASSERT_NE(reader, nullptr);
  EXPECT_TRUE(reader->describe_topic(kLines.topic).ok());
}

// --- Whose folder it is

TEST(FolderOwner, ALogDirectoryOfKafkaIsNotTakenOver) {
  Directory directory;
  for (const char* folder : {"data/log/orders-0", "data/log/__cluster_metadata-0"}) {
    ASSERT_TRUE(directory.disk.create_directories(folder).ok());
  }
  write_text(directory.disk, "data/log/meta.properties",
             "#\n#Thu Jan 15 10:00:00 UTC 2026\nnode.id=1\ndirectory.id=_3ynWs4ySVOuK0xNBFpzzA\n"
             "version=1\ncluster.id=MkU3OEVBNTcwNTJENDM2Qk\n");
  write_text(directory.disk, "data/log/recovery-point-offset-checkpoint", "0\n1\norders 0 7\n");
  write_text(directory.disk, "data/log/.kafka_cleanshutdown", "{\"version\":0,\"brokerEpoch\":5}");
  const Files before = all_files(directory.disk);

  const Status opened = directory.try_open();

  ASSERT_FALSE(opened.ok());
  EXPECT_EQ(opened.error().code(), Errc::kInvalidArgument);
  EXPECT_NE(opened.error().message().find("replay --from-dir data/log"), std::string::npos);
  EXPECT_EQ(all_files(directory.disk), before);
}

TEST(FolderOwner, AFolderWithAnotherProgramsLogsIsNotTakenOver) {
  for (const char* file : {"data/log/app.log", "data/state/session.db", "data/wal/0001"}) {
    Directory directory;
    ASSERT_TRUE(directory.disk.create_directories(parent_path(file)).ok());
    write_text(directory.disk, file, "text");
    const Files before = all_files(directory.disk);

    const Status opened = directory.try_open();

    ASSERT_FALSE(opened.ok()) << file;
    EXPECT_EQ(opened.error().code(), Errc::kInvalidArgument);
    EXPECT_NE(opened.error().message().find(std::string(file).substr(5)), std::string::npos);
    EXPECT_EQ(all_files(directory.disk), before);
  }
}

TEST(FolderOwner, ASealedLogIsOursWithoutItsWriteAheadLog) {
  Directory directory;
  write_and_end(directory, losses().front(), End::kClose);
  ASSERT_TRUE(remove_tree(directory.disk, "data/wal").ok());

  directory.open();

  EXPECT_EQ(directory.ranges(), (Ranges{{0, kBatches - 1}}));
}

TEST(FolderOwner, ALogIsOursWithoutItsMetaProperties) {
  for (const End end : {End::kClose, End::kKill, End::kPowerCut}) {
    SCOPED_TRACE(static_cast<int>(end));
    Directory directory;
    write_and_end(directory, losses().front(), end);
    ASSERT_TRUE(directory.disk.remove_file("data/log/meta.properties").ok());

    directory.open();

    EXPECT_TRUE(path_exists(directory.disk, "data/log/meta.properties"));
    EXPECT_TRUE(directory.recovered_without_damage());
    EXPECT_EQ(directory.ranges(), (Ranges{{0, kBatches - 1}}));
  }
}

// The power goes at each operation of the start that finds no log/ any more.
TEST(FolderOwner, ADirectoryWhoseLogWasRemovedBeginsAnewWhereverItsStartIsCutShort) {
  bool is_cut_short = true;
  for (std::uint64_t operation = 0; is_cut_short; ++operation) {
    SCOPED_TRACE(operation);
    ASSERT_LT(operation, 500U);
    const CapturedLog quiet;
    Directory directory(operation);
    directory.open();
    directory.create();
    directory.send(3);
    directory.kill();
    ASSERT_TRUE(remove_tree(directory.disk, "data/log").ok());
    ASSERT_TRUE(directory.disk.sync_directory("data").ok());
    directory.disk.cut_power_at(operation);
    directory.try_open().ignore("it may end on the way");
    is_cut_short = directory.disk.power_is_off();
    directory.cut_power();

    directory.open();

    EXPECT_TRUE(directory.recovered_without_damage());
    EXPECT_FALSE(directory.log->describe_topic(kLines.topic).ok());
    directory.create();
    directory.send(1);
    EXPECT_EQ(directory.ranges(), (Ranges{{0, 0}}));
  }
}

// Another process begins the directory between two looks of this one.
class BegunMeanwhile : public weir::testing::MemoryFileSystem {
 public:
  Result<std::vector<DirectoryEntry>> list(const std::string& path) override {
    if (path == "data/log" && lock_ == nullptr) {
      lock_ = lock("data/log/.lock", "pid 1 (other)").value();
      write_text(*this, "data/log/meta.properties", MetaProperties{Uuid().to_string()}.encode());
    }
    return MemoryFileSystem::list(path);
  }

 private:
  std::unique_ptr<FileLock> lock_;
};

TEST(FolderOwner, ADirectoryThatAnotherProcessBeginsMeanwhileIsLocked) {
  Directory directory;
  BegunMeanwhile files;
  ASSERT_TRUE(files.create_directories("data/log").ok());
  LogDirectoryOptions options = directory.options();
  options.files = &files;

  const auto opened = LogDirectory::open("data", options);

  ASSERT_FALSE(opened.ok());
  EXPECT_EQ(opened.error().code(), Errc::kLocked) << opened.error().to_string();
  EXPECT_NE(opened.error().message().find("pid 1 (other)"), std::string::npos);
}

TEST(FolderOwner, AFolderWithoutNameIsRefused) {
  Directory directory;
  const auto opened = LogDirectory::open("", directory.options());

  ASSERT_FALSE(opened.ok());
  EXPECT_EQ(opened.error().code(), Errc::kInvalidArgument);
}

}  // namespace
}  // namespace weir::log::test::lost_files_test
