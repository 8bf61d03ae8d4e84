#include "operators/session/status_file.h"

#include <weir/operators/session_status.h>
#include <weir/runtime/internal/error_text.h>
#include <weir/runtime/logger.h>

#include <algorithm>
#include <utility>

namespace weir::internal {
namespace {

constexpr Duration kEvery = std::chrono::seconds(5);
constexpr std::size_t kStuckMax = 20;  // of each partition

FileSystem& status_files(const SessionProcessorOptions& options, const SessionHost& host) {
  FileSystem* const files = host.status_dir.empty() ? options.files : host.files;
  return files != nullptr ? *files : posix_file_system();
}

std::string status_folder(const SessionProcessorOptions& options, const SessionHost& host) {
  return host.status_dir.empty() && !options.state_dir.empty()
             ? join_path(options.state_dir, state_folder_of(options.group))
             : host.status_dir;
}

}  // namespace

StatusFile::StatusFile(const SessionProcessorOptions& options, const Clock& clock,
                       const SessionHost& host)
    : files_(status_files(options, host)),
      clock_(clock),
      folder_(status_folder(options, host)),
      checked_(clock.monotonic()) {}

// Commits alone are not enough: a stuck record on a quiet partition is never committed. Counters
// are not enough either: none changes while a handler hangs or a record waits for its retry.
bool StatusFile::is_due(const SessionProcessor& processor) {
  const bool is_first_commit = !has_committed_ && processor.signals().commits > 0;
  const MonotonicTime now = clock_.monotonic();
  if (!is_first_commit && now - checked_ < kEvery) {
    return false;
  }
  checked_ = now;
  const SessionSignals signals = processor.signals();
  has_committed_ = signals.commits > 0;
  const std::array<std::uint64_t, 5> activity{
      signals.commits, signals.accepted, processor.counts().attempts, processor.positions().size(),
      processor.starting_partitions()};
  return std::exchange(activity_, activity) != activity || has_unfinished_;
}

void StatusFile::step(SessionProcessor& processor) {
  if (folder_.empty()) {
    return;
  }
  const SessionQuery query{.stuck_max = kStuckMax, .wait = Duration::zero()};
  if (is_asked_) {
    const SessionStatus status = processor.status(query);
    if (status.report.at != before_) {
      is_asked_ = false;
      write(status);
    }
    return;
  }
  if (is_due(processor)) {
    is_asked_ = true;
    before_ = processor.status(query).report.at;
  }
}

void StatusFile::write(const SessionStatus& status) {
  if (folder_.empty()) {
    return;
  }
  has_unfinished_ = std::ranges::any_of(
      status.report.partitions, [](const PartitionSignals& one) { return one.unfinished > 0; });
  Status written = files_.create_directories(folder_);
  if (written.ok()) {
    written = replace_file_unsynced(files_, join_path(folder_, kSessionStatusFile),
                                    session_status_json(status) + "\n");
  }
  if (!written.ok() && !std::exchange(has_failed_, true)) {
    WEIR_WARN("{} is not written: {}", join_path(folder_, kSessionStatusFile),
              plain_error_text(written.error()));
  }
}

}  // namespace weir::internal
