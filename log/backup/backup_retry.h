#pragma once

#include <weir/log/backup.h>

namespace weir::log::backup {

inline const Clock& clock_of(const BackupTransferOptions& options) {
  return options.clock != nullptr ? *options.clock : system_clock();
}

inline bool is_outage(const Error& error) {
  return error.code() == Errc::kUnavailable || error.code() == Errc::kTimedOut;
}

// Errors: kClosed if the transfer was cancelled.
Status check_not_cancelled(const BackupTransferOptions& options);

// The pauses between the attempts of one operation. They double, up to a second, and end
// BackupTransferOptions::timeout after the first.
//
// Threading: confined to its owner. `options` outlives it.
class Backoff {
 public:
  explicit Backoff(const BackupTransferOptions& options) : options_(options) {}

  // Pauses if another attempt should follow. Errors: `failure` if it is no outage or the time is
  // up; kClosed if the transfer was cancelled.
  Status wait(const Error& failure);
  // After progress.
  void reset() { deadline_.reset(); }

 private:
  const BackupTransferOptions& options_;
  std::optional<MonotonicTime> deadline_;
  Duration pause_{};
};

// Repeats `attempt`, which returns a Status or a Result, during an outage.
template <class Attempt>
auto with_backoff(const BackupTransferOptions& options, const Attempt& attempt) {
  for (Backoff backoff(options);;) {
    auto result = attempt();
    if (result.ok()) {
      return result;
    }
    if (Status waited = backoff.wait(result.error()); !waited.ok()) {
      return decltype(result)(std::move(waited).error());
    }
  }
}

}  // namespace weir::log::backup
