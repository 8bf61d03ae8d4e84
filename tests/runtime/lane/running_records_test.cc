#include "runtime/lane/running_records.h"

#include "tests/support/captured_log.h"

#include <weir/runtime/testing/manual_clock.h>
#include <weir/runtime/testing/memory_file_system.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <string>

namespace weir::internal::running_records_test {
namespace {

using ::testing::HasSubstr;
using Crashes = std::map<Offset, std::uint8_t>;

const std::string kPath = "/state/running";
const std::uint64_t kChat = RunningRecords::partition_id({"chat", PartitionId(0)});
const std::uint64_t kOther = RunningRecords::partition_id({"chat", PartitionId(1)});

struct Disk {
  testing::MemoryFileSystem files;
  testing::ManualClock clock;

  std::unique_ptr<RunningRecords> open(std::uint32_t slots = RunningRecords::kSlotsOfWorker) {
    auto records = RunningRecords::open(files, kPath, clock, slots);
    EXPECT_TRUE(records.ok()) << records.error().to_string();
    return std::move(records).value();
  }
  void write(const std::string& bytes) {
    ASSERT_TRUE(files.create_directories("/state").ok());
    ASSERT_TRUE(replace_file(files, kPath, ByteView(bytes)).ok());
  }
};

TEST(RunningRecords, NamesWhatRanWhenTheProcessEnded) {
  Disk disk;
  auto records = disk.open();
  const std::uint32_t ended = records->running().begin(kChat, Offset(7), 0, {});
  records->running().begin(kChat, Offset(0), 0, {});
  records->running().end(ended);
  records->running().begin(kOther, Offset(9), 2, {});
  disk.files.process_crash();

  // Another number of slots reads the same file.
  const auto next = disk.open(5);
  EXPECT_EQ(next->suspects(kChat), (Crashes{{Offset(0), 1}}));
  EXPECT_EQ(next->suspects(kOther), (Crashes{{Offset(9), 3}}));
}

TEST(RunningRecords, AProcessThatEndsInOrderSuspectsNobody) {
  Disk disk;
  {
    const auto records = disk.open();
    records->running().begin(kChat, Offset(7), 0, {});
  }
  EXPECT_FALSE(disk.open()->has_suspects());
}

// A process that ends before it could commit them changes nothing, however often.
TEST(RunningRecords, KeepsSuspectsUntilTheyAreForgotten) {
  Disk disk;
  disk.open()->running().begin(kChat, Offset(7), 0, {});
  auto records = disk.open();
  records->running().begin(kChat, Offset(7), 0, {});
  disk.files.process_crash();
  for (int process = 0; process < 3; ++process) {
    records = disk.open();
    EXPECT_EQ(records->suspects(kChat), (Crashes{{Offset(7), 1}}));
    disk.files.process_crash();
  }
  records = disk.open();
  records->forget_suspects(kChat, Offset(8), {});
  EXPECT_FALSE(records->has_suspects());
  disk.files.process_crash();
  EXPECT_FALSE(disk.open()->has_suspects());
}

TEST(RunningRecords, ForgetsWhatACommitHasNamedOrFinished) {
  Disk disk;
  auto records = disk.open();
  for (const std::int64_t offset : {3, 5, 7, 9}) {
    records->running().begin(kChat, Offset(offset), 0, {});
  }
  records->running().begin(kOther, Offset(3), 0, {});
  disk.files.process_crash();
  records = disk.open();
  records->forget_suspects(kChat, Offset(5), {{Offset(7), 1}});
  disk.files.process_crash();

  const auto next = disk.open();
  EXPECT_EQ(next->suspects(kChat), (Crashes{{Offset(5), 1}, {Offset(9), 1}}));
  EXPECT_EQ(next->suspects(kOther), (Crashes{{Offset(3), 1}}));
}

TEST(RunningRecords, ATopicThatIsMadeAgainIsAnotherOne) {
  Uuid first;
  Uuid second;
  first.bytes[0] = 1;
  second.bytes[0] = 2;
  const TopicPartition chat{"chat", PartitionId(0)};
  EXPECT_EQ(RunningRecords::partition_id(chat, first), RunningRecords::partition_id(chat, first));
  EXPECT_NE(RunningRecords::partition_id(chat, first), RunningRecords::partition_id(chat, second));
}

// A power cut took them, and their offsets go to other records.
TEST(RunningRecords, ForgetsForGoodWhatTheLogHasLost) {
  Disk disk;
  auto records = disk.open();
  for (const std::int64_t offset : {3, 5, 7}) {
    records->running().begin(kChat, Offset(offset), 0, {});
  }
  disk.files.process_crash();
  records = disk.open();
  EXPECT_EQ(records->suspects(kChat, Offset(5)), (Crashes{{Offset(3), 1}}));
  disk.files.process_crash();
  EXPECT_EQ(disk.open()->suspects(kChat, Offset(100)), (Crashes{{Offset(3), 1}}));
}

TEST(RunningRecords, GoesWithoutASlotWhenAllAreTaken) {
  Disk disk;
  const auto records = disk.open();
  RunningSlots& slots = records->running();
  for (std::uint32_t i = 0; i < RunningRecords::kSlotsOfWorker; ++i) {
    EXPECT_NE(slots.begin(kChat, Offset(i), 0, {}), RunningSlots::kNoSlot);
  }
  const std::uint32_t none = slots.begin(kChat, Offset(5'000), 0, {});
  EXPECT_EQ(none, RunningSlots::kNoSlot);
  slots.end(none);
}

TEST(RunningRecords, ReplacesWhatItCannotReadAndSaysSo) {
  Disk disk;
  disk.open().reset();
  const std::string good = *read_file(disk.files, kPath);
  std::string bad_slot = good;
  bad_slot[64 + 23] = '\x80';  // the highest byte of the first offset
  std::string later = good;
  later[7] = '2';
  const std::map<std::string, std::string> damaged = {
      {"", "header is invalid"},
      {std::string(100, 'x'), "header is invalid"},
      {good.substr(0, 500), "does not match 1024"},
      {bad_slot, "invalid offset"},
      {later, "version"},
  };
  for (const auto& [bytes, reason] : damaged) {
    disk.write(bytes);
    const testing::CapturedLog log;
    EXPECT_FALSE(disk.open()->has_suspects());
    EXPECT_THAT(log.text(), HasSubstr(reason));
    EXPECT_THAT(log.text(), HasSubstr(kPath));
  }
}

TEST(RunningRecords, RefusesASecondWriterAndAFullDisk) {
  Disk disk;
  const auto first = disk.open();
  EXPECT_EQ(RunningRecords::open(disk.files, kPath, disk.clock).error().code(), Errc::kLocked);
  disk.files.set_fault([](testing::MemoryFileSystem::Operation, const std::string& path) {
    return path.starts_with("/state/full") ? Status(Error(Errc::kNoSpace, "full")) : Status();
  });
  EXPECT_EQ(RunningRecords::open(disk.files, "/state/full", disk.clock).error().code(),
            Errc::kNoSpace);
}

}  // namespace
}  // namespace weir::internal::running_records_test
