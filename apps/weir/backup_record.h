#pragma once

#include <weir/runtime/backend.h>

#include <string>

namespace weir::cli {

struct BackupAttempt {
  std::string url;
  Timestamp began = 0;
  Timestamp ended = 0;
  std::int64_t every_ms = 0;  // 0 without --every
  Status outcome = {};
};

// Records an attempt in the log, from which the report layer tells when a backup is overdue. A
// failure is recorded only for a location that has a record.
Status record_backup(Backend& log, const BackupAttempt& attempt);

}  // namespace weir::cli
