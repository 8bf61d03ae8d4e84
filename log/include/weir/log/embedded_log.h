#pragma once

#include <weir/runtime/backend.h>
#include <weir/runtime/clock.h>
#include <weir/runtime/executor.h>
#include <weir/runtime/file_system.h>
#include <weir/runtime/result.h>
#include <weir/runtime/types.h>

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

/// @file
/// The log that runs inside the calling process.

namespace weir::log {

/// Options for EmbeddedLog::open().
struct EmbeddedLogOptions {
  /// Opens the directory without writing to it, whether or not another process holds it. Only
  /// records below the high watermark are visible.
  bool read_only = false;
  FileSystem* files = nullptr;  ///< The file system; null selects the real one.
  /// Supplies record and append timestamps; null selects the system clock.
  const Clock* clock = nullptr;
  /// Runs the checkpoints that flush segments and free write-ahead log space; null selects a
  /// private thread. It must outlive the log.
  Executor* executor = nullptr;
  /// Whether periodic work runs. Simulations set it to false; the thread that finds the write-ahead
  /// log full then runs the checkpoint.
  bool background = true;
  std::uint64_t seed = 0;  ///< The seed for topic ids; 0 uses system entropy.
  /// Memory for the newest batches of each partition, from which readers at the tail are served
  /// without file I/O.
  std::size_t tail_cache_bytes = 4U << 20U;
  /// `offsets.topic.num.partitions`: applied at the first offset commit.
  std::int32_t offsets_partitions = 50;
  /// `transaction.state.log.num.partitions`: applied at the first transaction.
  std::int32_t transaction_partitions = 50;
  /// `transaction.max.timeout.ms`: the largest `transaction.timeout.ms` that a producer may
  /// request.
  std::int64_t transaction_max_timeout_ms = 900'000;
  /// `transactional.id.expiration.ms`: a transactional id expires after being unused for this long.
  std::int64_t transactional_id_expiration_ms = 7LL * 24 * 3600 * 1000;
  /// `transaction.abort.timed.out.transaction.cleanup.interval.ms`: how often the log looks for
  /// transactions that have timed out. Requires `background`.
  std::int64_t transaction_abort_interval_ms = 10'000;
  /// The minimum size of a write-ahead log file: a multiple of 4,096, and at least 16,384.
  std::size_t wal_file_bytes_min = 4U << 20U;
  /// The maximum size of a write-ahead log file: a multiple of 4,096.
  std::size_t wal_file_bytes_max = 64U << 20U;
  /// The maximum total size of the write-ahead log: a multiple of 4,096.
  std::size_t wal_bytes_max = 256U << 20U;
  /// The maximum number of open segment files; 0 selects half of the process's file limit.
  std::size_t open_files_max = 0;
  /// Disk space that is reserved at startup and released when the disk is full, so that offset
  /// commits, deletions and checkpoints can continue. 0 reserves none.
  std::uint64_t disk_reserve_bytes = 4U << 20U;
  /// `producer.id.expiration.ms`: a partition drops the state of a producer that has no open
  /// transaction and whose last batch has timestamps older than this.
  std::int64_t producer_id_expiration_ms = 86'400'000;
  /// `weir.scrub.bytes.per.second`: the rate at which the scrubber rereads durable data and
  /// verifies its checksums. 0 disables it. Requires `background`.
  std::int64_t scrub_bytes_per_second = 2 << 20;
  /// `weir.scrub.interval.ms`: the minimum time between the starts of two scrubber passes.
  std::int64_t scrub_interval_ms = 7LL * 24 * 3600 * 1000;
  /// `group.initial.rebalance.delay.ms`: how long a new group waits for more members.
  std::int64_t group_initial_rebalance_delay_ms = 0;
  /// `group.max.size`: the maximum number of members of a group.
  std::int64_t group_max_size = 10'000;
  /// `group.min.session.timeout.ms`: the shortest session timeout that a member may request.
  std::int64_t group_min_session_timeout_ms = 6'000;
  /// `group.max.session.timeout.ms`: the longest session timeout that a member may request.
  std::int64_t group_max_session_timeout_ms = 1'800'000;
  /// `offsets.retention.minutes`: how long unused committed offsets are kept.
  std::int64_t offsets_retention_minutes = 10'080;
  /// `offsets.retention.check.interval.ms`: how often expired offsets are deleted.
  std::int64_t offsets_check_interval_ms = 600'000;

  /// `metadata.log.max.record.bytes.between.snapshots`: the metadata log takes a snapshot after
  /// growing by this much, and deletes what precedes the previous snapshot.
  std::int64_t metadata_snapshot_bytes = 20 << 20;

  /// `log.retention.check.interval.ms`: how often each topic's retention settings are applied.
  /// Retention and compaction require `background`, and use Kafka's setting names and defaults.
  std::int64_t retention_check_interval_ms = 300'000;
  /// `log.initial.task.delay.ms`: the delay before retention, compaction and the scrubber first
  /// run.
  std::int64_t initial_task_delay_ms = 30'000;
  bool cleaner_enable = true;  ///< `log.cleaner.enable`: whether compaction runs in the background.
  /// `log.cleaner.backoff.ms`: how long the cleaner waits when there is nothing to compact.
  std::int64_t cleaner_backoff_ms = 15'000;
  /// `log.cleaner.io.max.bytes.per.second`: the limit on the cleaner's reads and writes combined.
  std::int64_t cleaner_io_bytes_per_second = INT64_MAX;
  /// `log.cleaner.dedupe.buffer.size`: memory for the keys of one compaction pass.
  std::int64_t cleaner_dedupe_buffer_bytes = 128 << 20;

  /// Defaults of topic settings under the names of a Kafka broker, such as `log.retention.hours`.
  /// They are stored in the log and stay in effect until another value is given; the value
  /// "default" restores the built-in one (`docs/reference/topic_settings.md`). Ignored if
  /// `read_only`.
  std::map<std::string, std::string> topic_defaults = {};
  /// Log settings that have no field above, by name. `weir config log` lists them.
  std::map<std::string, std::string> further_settings = {};
  /// `weir.memory.max.bytes`: the `MemoryBudget` of the whole process while the log exists. With 0,
  /// it is half of the memory that the process may use.
  std::int64_t memory_max_bytes = 0;

  /// Applies log settings by name.
  ///
  /// Errors: `kInvalidConfig`, listing every problem.
  Status set(const std::map<std::string, std::string>& settings);
};

/// What recovery found and did in one partition.
struct PartitionRecovery {
  TopicPartition name;              ///< The partition.
  std::uint64_t scanned_bytes = 0;  ///< Bytes that were scanned.
  /// Bytes truncated after the last complete batch. They were not durable.
  std::uint64_t cut_bytes = 0;
  std::uint64_t replayed_bytes = 0;  ///< Bytes rewritten from the write-ahead log.
  Offset cut_from = kNoOffset;  ///< The first truncated offset, or `kNoOffset` if there is none.
  std::uint64_t segments_removed = 0;  ///< Segments that were removed.
  std::uint64_t indexes_rebuilt = 0;   ///< Indexes that were rebuilt.
  std::string reason;                  ///< Why the tail was truncated; empty if it was not.
  /// One message per damaged range of durable bytes, with its file, position and offsets. The
  /// damaged bytes are kept.
  std::vector<std::string> damaged;
  Status failure;  ///< Why the partition is not served; ok if it is served.
};

/// A damaged range of durable bytes. Reading it returns `kCorrupt` with the offset at which reading
/// can continue. The rest of the partition stays readable and accepts appends.
struct QuarantinedRange {
  TopicPartition name;             ///< The partition.
  std::string file;                ///< The path of the damaged file.
  std::uint64_t position = 0;      ///< The position of the first damaged byte.
  std::uint64_t end_position = 0;  ///< The end of the damaged bytes, exclusive.
  Offset first_offset;             ///< The first affected offset.
  Offset next_offset;              ///< The end of the affected offsets, exclusive.
  std::string what;                ///< A description of the damage.
};

/// The scrubber's totals since the log was opened.
struct ScrubProgress {
  std::uint64_t bytes = 0;           ///< Bytes verified.
  std::uint64_t passes = 0;          ///< Completed passes over all partitions.
  std::uint64_t damaged_ranges = 0;  ///< Newly found damaged ranges.
};

/// The totals of retention and compaction since the log was opened.
struct CleanerProgress {
  std::uint64_t passes = 0;         ///< Compaction passes, each over one partition.
  std::uint64_t bytes_read = 0;     ///< Bytes read.
  std::uint64_t bytes_written = 0;  ///< Bytes written.
  /// Records removed by a later value or tombstone for their key.
  std::uint64_t records_compacted = 0;
  std::uint64_t records_expired = 0;  ///< Offsets deleted by retention.
  /// Partitions that are not compacted again until the next start. The cause is logged.
  std::uint64_t partitions_failed = 0;
};

/// What recovery did when the log was opened.
struct RecoveryResult {
  /// Whether the directory was closed cleanly, so that nothing was scanned.
  bool was_clean = false;
  /// After an unclean shutdown, every partition that has a directory: the metadata log first, and
  /// then the others by name.
  std::vector<PartitionRecovery> partitions;
};

/// A Backend that stores Kafka-format partitions in a directory and runs inside this process.
///
///     auto log = weir::log::EmbeddedLog::open("weir-data").value();
///
/// Topics with `weir.durability=fsync`, the default, acknowledge records only when they are on
/// disk, so a crash never loses an acknowledged record (`docs/internals/architecture.md`).
///
/// Ownership: the log must outlive the sources, sinks and groups that it creates.
///
/// Threading: thread-safe.
class EmbeddedLog : public Backend {
 public:
  /// Opens the data directory `path`, creating it if it is absent or empty. After a crash, it runs
  /// recovery and logs what it truncated.
  ///
  /// Errors: `kLocked` (the message names the holder), `kInvalidArgument` (the directory belongs to
  /// another program), `kNotFound` (`read_only` is set and there is no log), `kCorrupt`, `kIo`,
  /// `kNoSpace`.
  static Result<std::unique_ptr<EmbeddedLog>> open(const std::string& path,
                                                   EmbeddedLogOptions options = {});
  ~EmbeddedLog() override;

  Admin& admin() override;
  Result<std::unique_ptr<RecordSource>> make_source(const SourceOptions& options) override;
  Result<std::unique_ptr<RecordSink>> make_sink(const SinkOptions& options) override;
  /// Creates a group handle with the default GroupOptions.
  Result<std::unique_ptr<Group>> make_group(const std::string& group_id) override;

  /// Creates a group member. The group divides its partitions among the members in this process.
  ///
  /// Errors: `kInvalidArgument`, `kInvalidConfig`.
  Result<std::unique_ptr<Group>> make_group_member(const std::string& group_id,
                                                   const GroupOptions& options) override;

  /// Deletes committed offsets older than `offsets.retention.minutes` and returns their number. It
  /// logs one line per group. Background work also does this periodically.
  Result<std::size_t> expire_offsets();

  /// Returns what open() recovered. The result never changes.
  const RecoveryResult& recovery() const;

  /// Returns the known damaged ranges, sorted by partition and offset. They were found by recovery,
  /// by a reader, or by the scrubber of this or an earlier process.
  std::vector<QuarantinedRange> quarantined_ranges() const;

  /// Returns the scrubber's totals.
  ScrubProgress scrub_progress() const;

  /// Returns the totals of retention and compaction.
  CleanerProgress cleaner_progress() const;

  /// Compacts the durable records of a topic, even if compaction is not due. Blocks until it is
  /// done.
  ///
  /// Errors: `kUnknownTopic`, `kInvalidConfig` (its `cleanup.policy` is `delete`), `kReadOnly`,
  /// `kClosed`, `kNoSpace`, `kCorrupt`, `kIo`.
  Status compact_topic(const std::string& name);

  /// Returns the path of the `state/` subdirectory, where applications keep their local state.
  const std::string& state_directory() const;

  /// Syncs all data and marks the directory clean, so that the next open() scans nothing. Sources
  /// and sinks then return `kClosed`. Idempotent. Without this call, the next open() runs crash
  /// recovery.
  Status close();

 private:
  struct State;
  friend class GroupAdmin;
  friend class LogMonitor;
  friend class LogSurvey;
  friend class Producer;
  friend class Server;
  explicit EmbeddedLog(std::unique_ptr<State> state);
  std::unique_ptr<State> state_;
};

}  // namespace weir::log
