#pragma once

#include "log/format/record/batch_header.h"
#include "log/format/record/key_placement.h"
#include "log/storage/partition/append_options.h"
#include "log/storage/partition/cleanup_settings.h"
#include "log/storage/partition/notifier.h"
#include "log/storage/partition/partition_traffic.h"
#include "log/storage/partition/producer_state.h"
#include "log/storage/segment/aborted_transactions.h"
#include "log/storage/segment/segment_scan.h"
#include "log/storage/wal/wal_reader.h"

#include <weir/runtime/backend.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace weir::log {

class Segment;         // log/storage/segment/segment.h
struct WatermarkSlot;  // log/storage/partition/watermarks.h

enum class DurabilityMode { kFsync, kMemory };  // weir.durability

// The settings of a topic that its partitions act on. Names, defaults and ranges:
// log/storage/partition/topic_settings.h.
struct PartitionSettings {
  std::int64_t segment_bytes = 1LL << 30;
  std::int64_t segment_ms = 7LL * 24 * 3600 * 1000;
  std::int64_t segment_index_bytes = 10LL << 20;
  std::int64_t index_interval_bytes = 4096;
  std::int64_t max_message_bytes = 1048588;
  TimestampType timestamp_type = TimestampType::kCreateTime;
  std::int64_t timestamp_before_max_ms = INT64_MAX;
  std::int64_t timestamp_after_max_ms = 3600LL * 1000;
  DurabilityMode durability = DurabilityMode::kFsync;
  std::optional<Compression> compression;  // of stored batches; nullopt: as they came
  std::int64_t segment_jitter_ms = 0;
  CleanupSettings cleanup;
  KeyPlacement placement = {};

  // Largest batch that the partition takes.
  std::int64_t batch_bytes_max() const { return std::min(max_message_bytes, segment_bytes); }
  // The setting that decides it.
  const char* batch_limit_name() const {
    return segment_bytes < max_message_bytes ? "segment.bytes" : "max.message.bytes";
  }
  // Whether a batch must get another codec before it is stored. Control batches keep theirs: none.
  bool must_convert(const BatchHeader& header) const {
    return compression && !header.is_control() &&
           header.codec_bits() != static_cast<std::uint8_t>(compression->codec);
  }
  friend bool operator==(const PartitionSettings&, const PartitionSettings&) = default;
};

// One batch as it stands in the log.
struct FetchedBatch {
  SharedSlice bytes;
  BatchHeader header;
  bool verified = false;  // the CRC is known to be right (it came from this process's memory)
};

// A damaged range of a partition, and the base of the segment that has it.
struct SegmentDamage {
  Offset segment;
  Damage range;
  friend bool operator==(const SegmentDamage&, const SegmentDamage&) = default;
};

// Up to where a reader sees a log (org.apache.kafka.server.storage.log.FetchIsolation).
enum class FetchIsolation {
  kHighWatermark,
  kLogEnd,     // also what is not durable yet: for internal readers
  kCommitted,  // up to the last stable offset, with what was aborted
};

struct FetchResult {
  std::vector<FetchedBatch> batches;
  AbortedTransactions aborted;  // kCommitted: those that overlap the batches, in marker order
  Offset next_offset;           // behind the last batch; without one `from`
  Offset log_start;
  Offset high_watermark;
  Offset last_stable_offset;
  LeaderEpoch leader_epoch;
};

// The offsets of tiered storage, as ListOffsets reports them.
struct TierOffsets {
  Offset local_start;                // the log start if nothing is only in the bucket
  Offset last_tiered = kNoOffset;    // kNoOffset: no record of the log is in the bucket
  Offset first_pending = kNoOffset;  // kNoOffset: no closed segment waits for its upload
};

// Whether a read or a time lookup failed only because its download has not finished.
inline bool is_download_pending(const Error& error) {
  return error.code() == Errc::kTimedOut;
}

// What requests and coordinators use of a partition. Maintenance is in Partition.
//
// Threading: thread-safe.
class PartitionView {
 public:
  struct OpenOptions {
    TopicPartition name;
    Uuid topic_id;
    std::string path;  // the partition folder; made at the first append if absent
    PartitionSettings settings;
    Offset log_start;              // from log-start-offset-checkpoint; 0 if unknown
    bool log_start_known = false;  // that file names it: whoever gave up records said so there
    Offset recovery_point;  // everything below was synced; from recovery-point-offset-checkpoint
    bool clean = false;     // trust sizes and indexes: no scan
    // After an unclean end with a write-ahead log: what it holds of this partition. Bytes above the
    // recovery point are then kept as far as they are whole, and the write-ahead log decides where
    // they differ or end. Without it the files alone are recovered, and synced.
    std::optional<WalTail> wal_tail;
    // The recovery point is what the last checkpoint wrote: whatever stands above it and was ever
    // acknowledged is in the write-ahead log.
    bool recovery_point_known = false;
    LeaderEpoch leader_epoch;  // of the controller's metadata
    bool read_only = false;    // writes nothing; high watermark comes from refresh()
    bool internal = false;     // the log's own topic: on a full disk it may use the reserve
    // Where the side-cars of its segments are (log/storage/segment/checksum_file.h); empty: it has none.
    std::string checksum_folder;
    // What an earlier scrub found.
    std::vector<SegmentDamage> damage;
    // What wal/producers says of its producers (docs/internals/formats/producers.md).
    std::optional<ProducersAt> producers;
    // Published on every move of log start, high watermark or last stable offset; null: nowhere.
    WatermarkSlot* watermark = nullptr;
    // Each segment ends where the next one starts, so a gap between files is a loss.
    bool contiguous_segments = false;
    // Rebuilds the transaction indexes from the batches and removes damaged producer snapshots.
    bool rebuild_producer_files = false;
    // They lack repaired batches, and are rebuilt when no damage remains.
    bool awaits_rebuild = false;
    // The log is one replica in a cluster (see ReplicaLog). It opens as a follower, and
    // `leader_epoch` is ignored.
    bool replicated = false;
    Offset high_watermark = Offset(0);  // of a replicated log, as last checkpointed
    // Where its truncations are recorded (log/storage/partition/truncation_file.h), if it is replicated.
    std::string truncation_file;
  };

  virtual ~PartitionView() = default;

  struct Appended {
    Offset base_offset;
    Offset next_offset;
    LeaderEpoch leader_epoch;
    Timestamp log_append_time = kNoTimestamp;  // LogAppendTime topics
    // Nothing was appended: the batch is one of the producer's last five and has its offsets, or
    // the transaction of the marker has ended already.
    bool duplicate = false;
    bool has_misplaced_key = false;   // for the partition count of an announced growth
    std::uint32_t keys_past_cut = 0;  // the records that KeyPlacement::sealed places elsewhere
  };
  // Appends one whole batch: validates it, gives it the topic's codec if it has another, assigns
  // offsets, stamps epoch (and time), writes it. The buffer is stamped in place, so the caller must
  // be its only owner; it is shared afterwards. Its size is judged as it came and as it is stored.
  // A batch with a producer id must follow the producer's last one, and a transactional one opens
  // the transaction here; a marker (kCoordinator, build_end_transaction_marker()) ends it. Errors:
  // kRecordTooLarge, kInvalidRecord, kInvalidTimestamp, kCorrupt: nothing was written.
  //         kOutOfOrderSequence, kInvalidProducerEpoch, kInvalidTxnState, kFenced: as
  //         ProducerState::check() and check_marker().
  //         kUnavailable, kInvalidRecord: by PartitionSettings::placement, unless it is a duplicate.
  //         kNoSpace: nothing was kept, retriable. kIo: the log refuses all further appends.
  virtual Result<Appended> append(SharedBytes batch, AppendOptions options = {}) = 0;
  // As ProducerState's.
  virtual Result<std::optional<std::uint64_t>> start_verification(ProducerId id,
                                                                  ProducerEpoch epoch,
                                                                  std::int32_t base_sequence) = 0;
  virtual bool has_open_transaction(ProducerId id, ProducerEpoch epoch) const = 0;
  // A copy, for tools, tests and compaction.
  virtual ProducerState producers() const = 0;

  // Whole batches from the one that holds `from`, as far as the isolation lets one see. At least
  // one batch if there is any, then up to `bytes_max`. Errors: kOffsetOutOfRange (names log start
  // and end), kCorrupt (names file, position, offset), kIo.
  // It never waits for the bucket. Below the local log start it also fails with
  // is_download_pending(), and the waiters are notified when it is worth repeating; or with
  // kUnavailable while the bucket cannot be read. kLogEnd reads only local segments.
  virtual Result<FetchResult> read(Offset from, std::size_t bytes_max,
                                   FetchIsolation isolation = FetchIsolation::kHighWatermark) = 0;

  // First offset at or after `time` by record timestamps; nullopt when there is none.
  // Errors: as read().
  virtual Result<std::optional<Offset>> offset_for_time(Timestamp time) = 0;
  virtual std::optional<Offset> epoch_end_offset(LeaderEpoch epoch) const = 0;
  virtual PartitionOffsets offsets() const = 0;
  // Whether the log start in offsets() is known. It is not if wal/remote-offsets was lost, until
  // the log has compared itself with the bucket. Errors: as read() below the local log start;
  // kInvalidConfig if the bucket is unknown too.
  virtual Status check_log_start() const { return {}; }
  virtual TierOffsets tier_offsets() const { return {offsets().log_start}; }
  // The end of what this copy can acknowledge: what is on disk, or the log end of a `memory` topic.
  // Unless the log is replicated, this is the high watermark.
  virtual Offset durable_end() const = 0;

  // Called by waiters: notified whenever the high watermark moves, and the last stable offset with
  // it, or the partition fails or closes.
  virtual void add_waiter(std::shared_ptr<Notifier> waiter) = 0;
  virtual void remove_waiter(const std::shared_ptr<Notifier>& waiter) = 0;

  // Not ok after an I/O error poisoned the log, or after close.
  virtual Status health() const = 0;
  virtual const OpenOptions& options() const = 0;
  // Settings in force; options().settings are those of the opening.
  virtual PartitionSettings settings() const = 0;
  // Rising; for the scrub and tools.
  virtual std::vector<std::shared_ptr<Segment>> segments() const = 0;
  // append() counts what comes in. What goes out is counted by those who deliver it to a consumer.
  virtual PartitionTraffic& traffic() const = 0;
};

}  // namespace weir::log
