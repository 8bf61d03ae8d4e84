#pragma once

#include <weir/log/embedded_log.h>
#include <weir/log/log_verify.h>

#include <string>
#include <vector>

namespace weir::log {

struct RepairOptions {
  FileSystem* files = nullptr;  // null: the machine's disk
  // Covers offsets that no file holds with empty batches, so that readers skip them. On a cluster
  // node, only in partitions that have no other replica.
  bool accept_loss = false;
};

struct Repair {
  std::string file;
  std::string what;  // what was done
};

struct RepairResult {
  RecoveryResult recovery;
  std::vector<Repair> repairs;
  std::vector<VerifyFinding> damage;  // what remains; it needs a backup
};

// Recovers a data directory, verifies all of it and leaves it cleanly closed. Rebuilds wrong or
// missing indexes and other files that follow from the segments, and releases quarantined ranges
// whose bytes were restored. An interrupted repair can be run again.
//
// Threading: any thread; blocks. The directory must not be open for writing.
// Errors:    kNotFound (not a data directory), and those of EmbeddedLog::open().
Result<RepairResult> repair_log(const std::string& path, const RepairOptions& options = {});

// Completes any crash recovery and closes the directory cleanly, so that `log/` is self-contained.
// Both functions also accept the directory of a stopped cluster node. Otherwise as repair_log().
Result<RecoveryResult> seal_log(const std::string& path, FileSystem* files = nullptr);

}  // namespace weir::log
