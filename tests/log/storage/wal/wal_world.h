#pragma once

#include "log/storage/wal/write_ahead_log.h"
#include "tests/log/storage/wal/fake_log.h"

#include <fmt/format.h>

#include <functional>
#include <map>

namespace weir::log::write_ahead_log_test {

using test::batch_at;
using test::FakeLog;
using weir::testing::MemoryFileSystem;

inline constexpr std::size_t kFile = 64U << 10U;

// A write-ahead log on a disk in memory, with logs that append to it.
class World {
 public:
  explicit World(MemoryFileSystem& disk) : disk_(disk) {
    EXPECT_TRUE(disk.create_directories("wal").ok());
    EXPECT_TRUE(disk.create_directories("log").ok());
    EXPECT_TRUE(disk.sync_directory(".").ok());
    options.file_bytes_min = kFile;
    options.file_bytes_max = kFile;
    options.total_bytes_max = 8 * kFile;
  }

  WalOptions options;
  int recovery_points_written = 0;
  Status recovery_point_status;
  std::function<void()> on_recovery_points = [] {};

  Result<WalContents> contents() { return read_wal(disk_, "wal"); }

  Status try_open(bool fresh = false) {
    wal_.reset();
    logs_.clear();
    Result<WalContents> contents = fresh ? read_wal_files(disk_, "wal") : read_wal(disk_, "wal");
    WEIR_TRY(contents.status());
    WEIR_TRY_ASSIGN(wal_,
                    WriteAheadLog::open(disk_, "wal", options, *std::move(contents), fresh, 7));
    wal_->attach({[this] {
                    ++recovery_points_written;
                    on_recovery_points();
                    return recovery_point_status;
                  },
                  nullptr, nullptr, "log"});
    return Status();
  }
  void open(bool fresh = false) {
    const Status status = try_open(fresh);
    ASSERT_TRUE(status.ok()) << status.error().to_string();
  }
  WriteAheadLog& wal() { return *wal_; }
  void close() { wal_.reset(); }

  const std::shared_ptr<FakeLog>& log(int number) {
    std::shared_ptr<FakeLog>& log = logs_[number];
    if (log == nullptr) {
      DurableLog::Identity name;
      name.topic_id.bytes[15] = static_cast<std::uint8_t>(number);
      name.partition = PartitionId(number);
      log = std::make_shared<FakeLog>(disk_, fmt::format("log/{}", number), name);
    }
    return log;
  }
  WriteAheadLog::Entry entry(int number, std::int64_t base, std::size_t bytes, char fill = 'v') {
    log(number)->write(Offset(base + 1));
    return {log(number), batch_at(Offset(base), bytes, fill), Offset(base + 1)};
  }
  void append(int number, std::int64_t base, std::size_t bytes = 100, char fill = 'v') {
    WriteAheadLog::Entry one = entry(number, base, bytes, fill);
    wal_->add({one.log, one.batch, one.end});
    wal_->start();
  }

 private:
  MemoryFileSystem& disk_;
  std::unique_ptr<WriteAheadLog> wal_;
  std::map<int, std::shared_ptr<FakeLog>> logs_;
};

}  // namespace weir::log::write_ahead_log_test
