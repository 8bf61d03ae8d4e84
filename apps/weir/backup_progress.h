#pragma once

#include "apps/lib/cli/progress.h"

#include <weir/log/backup.h>

#include <atomic>
#include <string>

namespace weir::cli {

// "512 B", "1.5 MiB".
std::string size_text(std::uint64_t bytes);

// Shows the progress of a transfer on stderr: in the status line of a terminal, and otherwise as a
// line every ten seconds.
//
// Threading: update() is confined to the owner.
class TransferProgress {
 public:
  // `verb` is "copied", for example.
  TransferProgress(const CommonOptions& common, std::string verb);

  void update(const log::BackupProgress& progress);

 private:
  std::string text() const;

  const std::string verb_;
  const bool prints_lines_;
  const MonotonicTime start_;
  MonotonicTime last_line_;
  std::atomic<std::uint64_t> bytes_ = 0;
  std::atomic<double> fraction_ = 0;
  Progress status_;  // after what its thread reads
};

}  // namespace weir::cli
