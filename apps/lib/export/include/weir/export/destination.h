#pragma once

#include <weir/export/value.h>
#include <weir/runtime/clock.h>
#include <weir/runtime/record.h>
#include <weir/state/schemas/parsed_schema.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

/// @file
/// The interface that a destination of `run_export()` implements.

namespace weir {

/// The progress of a topic's export, which a destination stores atomically with the data.
struct ExportPosition {
  /// The progress of one partition.
  struct Partition {
    Offset next;  ///< The first offset that has not been exported.
    /// Compaction below this offset is known not to have removed a tombstone before its export.
    Offset tombstone_horizon;
    /// The offset of the last record that was exported or rejected, if it is known.
    Offset last = kNoOffset;
    /// That record's checksum, which reveals a log that has used its offset again.
    std::uint32_t last_checksum = 0;
    /// The CRC-32C of that record's key, if it is a change event whose tombstone an append omits.
    std::optional<std::uint32_t> deleted_key = {};
    /// Compares all members.
    friend bool operator==(const Partition&, const Partition&) = default;
  };

  Uuid topic_id;  ///< The id of the topic; zero if the backend has no topic ids.
  std::vector<Partition> partitions;  ///< The progress of each partition.
  /// The topic's `weir.restored.ms` when the position was last checked, if it is known.
  std::optional<std::int64_t> history = {};
  /// Whether release 0.3 began the export, which therefore stops at a key or value whose form has
  /// changed since.
  bool has_legacy_forms = false;
  /// The partition count before the topic grew, while an added partition waits for earlier records
  /// of its keys; otherwise 0.
  std::int32_t grown_from = 0;
  /// The application's recorded types with which `weir export` began; empty if it used none.
  std::string types = {};
  /// The progress in the export's redrive topic, by its name; empty before the first redrive.
  std::map<std::string, std::vector<Partition>> redriven = {};
  /// "MESSAGE NUMBER NAME" for each field of the Protobuf values so far, which reveals a renaming.
  std::set<std::string> protobuf_fields = {};
  /// The columns in the newest of Debezium's events so far, which reveal a change of the table.
  std::vector<std::string> source_columns = {};
  std::int64_t source_columns_ms = 0;  ///< The source's time of an event with those columns.

  /// Returns the stored form (`docs/internals/formats/export.md`).
  std::string to_json() const;
  /// Parses the stored form.
  ///
  /// Errors: `kCorrupt`; `kUnsupported` for a position that a later release wrote.
  static Result<ExportPosition> from_json(std::string_view text);
  /// Compares all members.
  friend bool operator==(const ExportPosition&, const ExportPosition&) = default;
};

/// A record's key or value, converted to JSON.
struct ExportField {
  ExportValue whole;  ///< The whole key or value.
  /// The members of an object, in order. Any other value except null is one member named "value".
  std::span<const ExportMember> members;
  /// The declared types of the members; empty if there is no schema. A string with a `scale` is a
  /// duration in ISO 8601.
  std::span<const SchemaField> schema;
  std::optional<SchemaFormat> schema_format;  ///< The format of the schema, if there is one.
  /// If this field was converted by the `connect.name` attributes of its Avro schema, the same
  /// field without that conversion.
  const ExportField* unconverted = nullptr;
  /// If this field has such attributes but was not converted, the same field with the conversion.
  const ExportField* converted = nullptr;
};

/// The window of a result that `weir export` has decoded by the application's recorded types.
struct ExportWindow {
  ExportValue start;  ///< Its start in ISO 8601.
  ExportValue end;    ///< Its end in ISO 8601; null if it is not known.
  /// The start plus the UTC offset of the window's time zone.
  Timestamp local_start = kNoTimestamp;
};

/// A record to export. Its views are valid for one call of `ExportDestination::write()`.
struct ExportRecord {
  PartitionId partition;               ///< The partition of the record.
  Offset offset;                       ///< Its offset.
  Timestamp timestamp = kNoTimestamp;  ///< Its timestamp.
  bool is_tombstone = false;           ///< Whether its value is null.
  ExportField key;                     ///< Its key.
  ExportField value;                   ///< Its value.
  HeadersView headers;                 ///< Its headers.
  /// The schema id in front of the key, or 0. To the log, keys with different ids are different.
  std::int32_t key_schema_id = 0;
  /// Its window, if any. The start and the end are also among the members of `value`.
  std::optional<ExportWindow> window = {};
};

/// A system that can store records and a position atomically.
///
/// Errors: A retriable error (`is_retriable()`) pauses the export, which then restarts with
/// `open()`. Any other error ends the export, except for `kInvalidRecord` from `write()`.
///
/// Threading: It serves one export at a time, and is called on that export's thread.
class ExportDestination {
 public:
  /// The result of `write()`.
  struct Written {
    std::size_t records = 0;    ///< The number of records that were accepted; at least one.
    bool wants_commit = false;  ///< Whether the destination requests a commit now.
  };

  virtual ~ExportDestination() = default;

  /// Returns a description for messages, such as "table public.orders". It must not contain a
  /// password.
  virtual std::string name() const = 0;
  /// Returns how long written records may wait for their commit.
  virtual Duration commit_interval() const = 0;
  /// Returns whether tombstones delete data, so that it is an error to miss one.
  virtual bool applies_tombstones() const { return false; }

  /// Discards uncommitted records and returns the last committed position for the topic, if any.
  ///
  /// An earlier commit must either be included or be unable to complete afterwards. From now on,
  /// only one of the exports that opened this topic may commit: either fail with `kLocked`, or
  /// fence the others.
  virtual Result<std::optional<ExportPosition>> open(const std::string& topic) = 0;
  /// Writes one or more records from the front of `records`, which is not empty.
  ///
  /// Errors: `kInvalidRecord`, with the name of the column, if the first record does not fit.
  /// Records that were written earlier remain.
  virtual Result<Written> write(std::span<const ExportRecord> records) = 0;
  /// Makes the written records and the position durable atomically. After an error, the outcome may
  /// be unknown until the next `open()`.
  virtual Status commit(const ExportPosition& position) = 0;
  /// Checks that the last commit is still stored. It is called about once a second while the export
  /// has nothing to commit.
  ///
  /// Errors: A retriable error if the destination has lost it, as in a failover.
  virtual Status check_last_commit() { return {}; }
  /// Receives the partition count before each ordered growth of the topic, after `open()` and when
  /// the topic grows. For each such count, a key's records in partition `p % count` are written
  /// before its records in partition `p`, and are older whatever their timestamps.
  virtual void set_earlier_partition_counts(std::span<const std::int32_t> /*counts*/) {}
  /// Returns where `topic` is exported to. Monitoring tells the exports of a topic apart by it, so
  /// it is the same in every run, also before `open()`. It must not contain a password.
  virtual std::string location(const std::string& /*topic*/) const { return name(); }
  /// Returns whether redriven records may be written. They have their original offsets, which are
  /// below the committed ones, and the destination must store all of `ExportPosition::to_json()`.
  virtual bool accepts_redrives() const { return false; }
  /// Returns whether one commit can hold any number of records. A program with imports then commits
  /// only consistent results, and ignores `Written::wants_commit` (`docs/reference/guarantees.md`).
  virtual bool supports_steps() const { return false; }
};

}  // namespace weir
