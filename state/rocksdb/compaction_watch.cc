#include "state/rocksdb/compaction_watch.h"

#include <weir/runtime/clock.h>

#include <rocksdb/metadata.h>

#include <algorithm>
#include <chrono>

namespace weir::state {
namespace {

constexpr Duration kCompactionWaitMax = std::chrono::seconds(10);
// The files of a compaction count as busy until shortly after its notice.
constexpr Duration kCompactionPoll = std::chrono::milliseconds(20);
// A lookup may have to search each of them.
constexpr std::size_t kNewFilesFree = 24;

bool is_behind(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family,
               const CompactionPolicy& policy) {
  rocksdb::ColumnFamilyMetaData files;
  db.GetColumnFamilyMetaData(family, &files);
  const std::uint64_t last_bytes = files.levels.back().size;
  // RocksDB 7.8 keeps the levels that a short disk has made it use.
  const auto newer_levels =
      static_cast<std::uint64_t>(std::count_if(files.levels.begin(), files.levels.end() - 1,
                                               [](const auto& level) { return level.size > 0; }));
  const std::uint64_t free_bytes =
      policy.level_bytes_min * (policy.newer_part == 1 ? newer_levels : 1);
  if (files.size - last_bytes <= std::max(free_bytes, last_bytes / policy.newer_part) &&
      files.levels.front().files.size() <= kNewFilesFree) {
    return false;
  }
  std::uint64_t is_pending = 0;
  db.GetIntProperty(family, rocksdb::DB::Properties::kCompactionPending, &is_pending);
  return is_pending != 0 || std::ranges::any_of(files.levels, [](const auto& level) {
           return std::ranges::any_of(level.files, &rocksdb::SstFileMetaData::being_compacted);
         });
}

}  // namespace

rocksdb::Status CompactionWatch::await(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family,
                                       const CompactionPolicy& policy) {
  const MonotonicTime deadline = system_clock().monotonic() + kCompactionWaitMax;
  std::uint64_t seen = ended();
  while (is_behind(db, family, policy) && system_clock().monotonic() < deadline) {
    const MutexLock lock(mutex_);
    if (ended_ == seen) {
      changed_.wait_for(mutex_, kCompactionPoll);
    }
    if (ended_ != seen && last_.IsIOError()) {
      return last_;
    }
    seen = ended_;
  }
  return rocksdb::Status::OK();
}

std::uint64_t CompactionWatch::ended() {
  const MutexLock lock(mutex_);
  return ended_;
}

void CompactionWatch::OnCompactionCompleted(rocksdb::DB* /*db*/,
                                            const rocksdb::CompactionJobInfo& info) {
  const MutexLock lock(mutex_);
  ++ended_;
  last_ = info.status;
  changed_.notify_all();
}

}  // namespace weir::state
