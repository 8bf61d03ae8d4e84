#pragma once

#include <weir/import/source.h>
#include <weir/runtime/metrics.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <stop_token>
#include <string>

/// @file
/// Exactly-once import from another system into topics (`docs/reference/import.md`). Link
/// `weir::import`.

namespace weir {

/// The progress of one call of `run_import()`.
struct ImportProgress {
  std::uint64_t imported = 0;  ///< Records that were committed.
  /// Whether the source has been read from, so that its topics exist, or another import reads it.
  bool has_started = false;
  bool is_paused = false;    ///< Whether an outage has paused the import.
  bool is_complete = false;  ///< Whether the end was reached. It is never true when following.
  std::optional<std::uint64_t> retained_bytes = {};  ///< See `ImportSource::retained_bytes()`.
};

/// The options of `run_import()`.
struct ImportOptions {
  /// Identifies the import. Its position is in the topic `NAME.imported`.
  std::string name;
  /// Whether to wait for new data until a stop is requested, instead of ending at the current end.
  bool follow = false;
  /// A stop request ends the import without an error, at its last position.
  std::stop_token stop = {};
  std::int32_t partitions = 1;  ///< The number of partitions of new topics.
  /// Whether to release the stored position and read the source from its beginning.
  bool resync = false;
  /// `transaction.timeout.ms`: the longest time between a record and the next position.
  Duration transaction_timeout = std::chrono::minutes(15);
  /// The longest outage that is not an error. The default is 5 minutes, or no limit when following.
  std::optional<Duration> outage_max = {};
  /// Called on the import's thread after each read and each failed attempt.
  std::function<void(const ImportProgress&)> on_progress = {};
};

/// Writes each record of the source to the log exactly once. It blocks until the import ends.
///
/// Errors: Those of the source; `kOffsetOutOfRange` if the log was restored or a topic was deleted
/// (see `ImportOptions::resync`); `kFenced` if another import has taken over; the last error of an
/// outage that exceeded `ImportOptions::outage_max`.
Result<ImportProgress> run_import(Backend& log, ImportSource& source, const ImportOptions& options);

/// Appends the metrics of the import with this name.
void add_import_metrics(const std::string& name, const ImportProgress& progress,
                        std::vector<MetricSample>& samples);

/// Retires an import: calls `ImportSource::release()` and ends its monitoring. The topics remain.
///
/// Errors: `kNotFound` if it has no position; `kLocked` while it is running.
Status drop_import(Backend& log, ImportSource& source, const std::string& name);

}  // namespace weir
