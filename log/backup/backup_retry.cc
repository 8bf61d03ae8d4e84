#include "log/backup/backup_retry.h"

#include "log/storage/partition/notifier.h"

#include <algorithm>

namespace weir::log::backup {

Status check_not_cancelled(const BackupTransferOptions& options) {
  if (options.is_cancelled && options.is_cancelled()) {
    return Error(Errc::kClosed, "interrupted before it was complete; run it again");
  }
  return {};
}

Status Backoff::wait(const Error& failure) {
  WEIR_TRY(check_not_cancelled(options_));
  const MonotonicTime now = clock_of(options_).monotonic();
  if (!is_outage(failure) || (deadline_ && now >= *deadline_)) {
    return failure;
  }
  if (!deadline_) {
    deadline_ = now + options_.timeout;
    pause_ = std::chrono::milliseconds(1);
  }
  if (options_.pause) {
    options_.pause(pause_);
  } else {
    Notifier().wait(0, pause_);
  }
  pause_ = std::min<Duration>(2 * pause_, std::chrono::seconds(1));
  return {};
}

}  // namespace weir::log::backup
