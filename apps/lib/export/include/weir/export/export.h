#pragma once

#include <weir/export/destination.h>
#include <weir/runtime/backend.h>
#include <weir/state/schemas/schema_registry.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

/// @file
/// Exactly-once export of a topic to files or a database (`docs/reference/export.md`).

namespace weir {

// g++ 16 reports a scoped enumerator as hiding weir::kSkip.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wshadow"
/// What happens to a record that cannot be decoded or does not fit the destination.
enum class ExportErrorPolicy : std::uint8_t {
  kFail,        ///< Commit the records before it and return an error.
  kSkip,        ///< Log a warning and skip it.
  kDeadLetter,  ///< Log a warning and copy it to a topic, at least once.
};
#pragma GCC diagnostic pop

/// The progress of one call of `run_export()`.
struct ExportProgress {
  std::uint64_t read = 0;  ///< Records read, including those that were read again after an outage.
  std::uint64_t exported = 0;  ///< Records committed in the destination.
  /// Records that were skipped or dead-lettered, and whose position is committed.
  std::uint64_t rejected = 0;
  bool is_paused = false;    ///< Whether an outage has paused the export.
  bool is_complete = false;  ///< Whether the end was reached. It is never true when following.
};

/// @cond INTERNAL
// How to decode the output of an application. The weir tool derives it from the recorded plan.
struct ExportTypes {
  struct WindowedKey {
    ByteView key;
    std::string start;
    std::string end;  // empty if it is not known
    Timestamp local_start = kNoTimestamp;
  };

  std::string name = {};  // differs between types that give different results
  // A type layout, or "auto". That of the key does not include a window.
  std::string key_format = "auto";
  std::string value_format = "auto";
  // Set if the keys have windows. Returns nullopt for other bytes.
  std::function<std::optional<WindowedKey>(ByteView)> split_key = {};
  bool has_sessions = false;
  std::string column_prefix = {};  // of window_start and window_end
};
/// @endcond

/// The options of `run_export()`.
struct ExportOptions {
  std::string topic;  ///< The topic to export.
  /// Whether to wait for new records until a stop is requested, instead of ending at the current
  /// end.
  bool follow = false;
  /// A stop request commits the records that were written and ends the export without an error.
  std::stop_token stop = {};

  ///@{
  /// One of `export_formats()`. "auto" reads data that has a schema id as "schema", other keys as
  /// "string", and other values as "json". The value format "debezium" exports the rows of change
  /// events, and their deletions as tombstones (`docs/reference/change_events.md`).
  std::string key_format = "auto";
  std::string value_format = "auto";
  ///@}
  /// The schema registry, which is required for Avro, Protobuf and JSON Schema records.
  std::shared_ptr<SchemaRegistry> schema_registry = {};

  /// What happens to a record that cannot be exported.
  ExportErrorPolicy on_error = ExportErrorPolicy::kFail;
  /// The dead-letter topic, which is created if necessary. Empty means `TOPIC.export.dlq`.
  std::string dead_letter_topic = {};

  /// Whether to continue with a warning if records or tombstones were removed before their export,
  /// or if it is unknown whether the position has survived a restore or an unclean election.
  bool accept_loss = false;
  /// Whether to export the topic from its start if the stored position belongs to another topic
  /// with the same name, or to records that the log has lost.
  bool accept_new_topic = false;
  /// Whether a Protobuf field may get another name, under which its later values are exported.
  bool allow_renamed_fields = false;

  /// The longest pause after a retriable error. The pause starts at 50 ms and doubles.
  Duration retry_backoff_max = std::chrono::seconds(10);
  /// The longest outage that is not an error. The default is 5 minutes, or no limit when following.
  std::optional<Duration> outage_max = {};

  /// Called on the export's thread after each batch, commit and failed attempt.
  std::function<void(const ExportProgress&)> on_progress = {};

  /// Whether to publish the position and the state for monitoring, as the offsets of a group
  /// (`docs/reference/export.md`). The export never resumes from them, and continues if it cannot
  /// publish them.
  bool publishes_position = true;
  /// If set, it opens the log for publishing, on another thread. This serves an export that reads
  /// a directory without writing to it. After an error, it is called again later.
  std::function<Result<std::unique_ptr<Backend>>()> open_publishing_log = {};

  /// @cond INTERNAL
  // Called before reading if both formats are "auto", unless the export began without types. An
  // error matters only to an export that began with them.
  std::function<Result<std::optional<ExportTypes>>()> find_types = {};
  /// @endcond
};

/// Returns the values of `ExportOptions::key_format` and `ExportOptions::value_format`.
std::vector<std::string> export_formats();

/// Delivers each committed record of all partitions of a topic to the destination exactly once,
/// starting at the position stored there. It blocks until the export ends.
///
/// Errors: `kInvalidRecord` (see ExportErrorPolicy); `kOffsetOutOfRange` (see
/// `ExportOptions::accept_loss` and `ExportOptions::accept_new_topic`); `kLocked` or `kFenced` if
/// another export uses the destination; `kUnknownTopic`; `kInvalidConfig`; the last error of an
/// outage that exceeded `ExportOptions::outage_max`.
Result<ExportProgress> run_export(Backend& log, ExportDestination& destination,
                                  const ExportOptions& options);

}  // namespace weir
