#pragma once

#include "state/rocksdb/compaction_policy.h"

#include <weir/runtime/thread_annotations.h>

#include <rocksdb/db.h>
#include <rocksdb/listener.h>

#include <cstdint>

namespace weir::state {

// Keeps checkpoints from outrunning the compactions that remove the rows which they replace.
// RocksDB itself delays only writes, not the ingestion of files.
//
// Threading: thread-safe.
class CompactionWatch final : public rocksdb::EventListener {
 public:
  // Waits while `family` is being compacted and its newer levels are large beside the last one.
  // After 10 seconds it returns anyway, so that a backlog costs space instead of stopping a task.
  // Errors: that of a compaction of any family that fails meanwhile.
  rocksdb::Status await(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family,
                        const CompactionPolicy& policy);

  void OnCompactionCompleted(rocksdb::DB* db, const rocksdb::CompactionJobInfo& info) override;

 private:
  std::uint64_t ended();

  Mutex mutex_;
  CondVar changed_;
  std::uint64_t ended_ WEIR_GUARDED_BY(mutex_) = 0;
  rocksdb::Status last_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::state
