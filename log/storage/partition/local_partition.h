#pragma once

#include "log/format/record/append_validation.h"
#include "log/storage/partition/leader_epoch_cache.h"
#include "log/storage/partition/log_offsets.h"
#include "log/storage/partition/marker_search.h"
#include "log/storage/partition/partition_loader.h"
#include "log/storage/partition/reader_gate.h"
#include "log/storage/partition/replica_log.h"
#include "log/storage/partition/segment_set.h"
#include "log/storage/partition/tail_cache.h"
#include "log/storage/partition/truncation_file.h"

#include <weir/runtime/thread_annotations.h>

#include <atomic>
#include <deque>
#include <map>

namespace weir::log {

// Partition over segments in a folder.
//
// Locks: names_mutex_ serialises what removes or renames files of sealed segments; append_mutex_
//        appends, rolls, epochs and close; both are held while they write. mutex_ guards what
//        readers and checkpoints see and is never held during I/O. Order: files_gate_, names_mutex_,
//        append_mutex_, checksum_mutex_, mutex_, then a Segment's own. Callbacks (Durability,
//        waiters) run outside both.
class LocalPartition final : public ReplicaLog {
 public:
  LocalPartition(const Environment& environment, OpenOptions options, LoadedLog log,
                 const Truncation& truncation);

  Result<Appended> append(SharedBytes batch, AppendOptions options = {}) override;
  Result<std::optional<std::uint64_t>> start_verification(ProducerId id, ProducerEpoch epoch,
                                                          std::int32_t base_sequence) override;
  bool has_open_transaction(ProducerId id, ProducerEpoch epoch) const override;
  ProducerState producers() const override;
  std::optional<ProducersAt> flushed_producers() const override;
  Result<FetchResult> read(Offset from, std::size_t bytes_max,
                           FetchIsolation isolation = FetchIsolation::kHighWatermark) override;
  Result<std::optional<Offset>> offset_for_time(Timestamp time) override;
  std::optional<Offset> epoch_end_offset(LeaderEpoch epoch) const override;
  PartitionOffsets offsets() const override;
  Offset durable_end() const override;
  void add_waiter(std::shared_ptr<Notifier> waiter) override;
  void remove_waiter(const std::shared_ptr<Notifier>& waiter) override;
  Status health() const override;
  const RecoveryReport& recovery() const override { return report_; }
  const OpenOptions& options() const override { return options_; }
  Status set_leader_epoch(LeaderEpoch epoch) override;
  PartitionSettings settings() const override;
  Status set_settings(const PartitionSettings& settings) override;
  Status refresh(Offset log_start, Offset high_watermark,
                 std::optional<Offset> last_stable = std::nullopt) override;
  Status advance_log_start(Offset before) override;
  Status remove_old_segments() override;
  Status roll_active() override;
  Status replace_segments(const std::vector<std::shared_ptr<Segment>>& old,
                          const CleanedSegment& cleaned) override;
  Status flush() override;
  void start_deferred_sync() override;
  Offset recovery_point() const override;
  void release_idle() override;
  using Partition::close;
  Status close(FlushMode mode) override;
  std::vector<SegmentDamage> damage() const override;
  std::vector<std::shared_ptr<Segment>> segments() const override;
  PartitionTraffic& traffic() const override { return traffic_; }
  void abandon() override;

  Status extend_leadership(LeaderEpoch epoch) override;
  void resign() override;
  std::optional<LeaderEpoch> leading_epoch() const override;
  void advance_high_watermark(Offset offset) override;
  Status append_replicated(const SharedSlice& batches) override;
  bool is_installing_repair() const override { return is_installing_repair_; }
  LeaderEpoch last_epoch() const override;
  std::optional<EpochEnd> find_epoch_end(LeaderEpoch epoch) const override;
  LeaderEpoch epoch_at(Offset offset) const;
  // The offsets at which reads of a replicated log have failed since the last call.
  std::vector<Offset> take_suspects();
  bool has_suspects() const;
  // Whether a repair has added batches that the transaction indexes and the producers lack.
  bool awaits_rebuild() const { return awaits_rebuild_; }
  // False if an ABORT marker at or after `from` may be missing from the transaction indexes.
  bool has_complete_transaction_indexes(Offset from = Offset(0)) WEIR_EXCLUDES(mutex_);

  Identity identity() const override { return {options_.topic_id, options_.name.partition}; }
  std::size_t unflushed_count() const override;
  Result<Unflushed> prepare_flush(FlushMode mode) override;
  bool on_flushed(Offset end) override;
  void on_durable(Offset end, std::uint32_t generation) override;
  void wake_waiters() override { notify_waiters(); }
  void on_durability_lost(const Error& error) override;

 private:
  friend class GroupAppender;     // log/storage/partition/append_group.h
  friend class FollowerAppender;  // log/storage/partition/follower_appender.h
  friend class LogEditor;         // log/storage/partition/log_editor.h

  // --- Appending; local_partition.cc. Flushing and closing; local_partition_flush.cc
  struct Pending {
    bool added = false;  // to what makes it durable
    bool moved = false;  // the durable end
    // Takes what would be added; null: it is added at once.
    std::vector<Durability::Entry>* group = nullptr;
  };
  Status admit() const;
  Result<Appended> append_or_use_reserve(SharedBytes& batch, const AppendOptions& options,
                                         Pending& pending) WEIR_REQUIRES(append_mutex_);
  Result<Appended> append_locked(SharedBytes& batch, const AppendOptions& options, Pending& pending)
      WEIR_REQUIRES(append_mutex_);
  Status check_open() const WEIR_EXCLUDES(mutex_);
  Status check_leader(LeaderEpoch epoch) const WEIR_REQUIRES(mutex_);
  Status check_follower() const WEIR_REQUIRES(mutex_);
  Status begin_epoch(LeaderEpoch epoch) WEIR_REQUIRES(append_mutex_);
  // Validates `batch`. A duplicate has its former offsets; other batches have none yet.
  Result<Appended> check_batch(SharedBytes& batch, const AppendOptions& options,
                               const PartitionSettings& settings) WEIR_REQUIRES(append_mutex_);
  // Validates `batch` and puts it into the form in which it is stored, save offset and epoch.
  // Returns the time that was stamped; kNoTimestamp with CreateTime.
  Result<Timestamp> prepare_batch(SharedBytes& batch, const AppendOptions& options,
                                  const PartitionSettings& settings, KeyCheck& keys) const;
  Status check_size(const SharedBytes& batch, const PartitionSettings& settings) const;
  Result<BatchHeader> check_header(const SharedBytes& batch, AppendOrigin origin) const;
  AppendRules append_rules(AppendOrigin origin, const PartitionSettings& settings) const;
  Status prepare_folder() WEIR_REQUIRES(append_mutex_);
  Status write_metadata(bool durable) WEIR_REQUIRES(append_mutex_);
  Status write_epochs(bool durable) WEIR_REQUIRES(append_mutex_);
  // A file's name or a side file changed without a sync: the next flush has it to do.
  void note_side_change() WEIR_EXCLUDES(mutex_);
  Status end_active(Offset base) WEIR_REQUIRES(append_mutex_);
  Status roll(const PartitionSettings& settings, Offset base) WEIR_REQUIRES(append_mutex_);
  SegmentSettings segment_rules(const PartitionSettings& settings) const;
  void publish(SharedBytes batch, const BatchHeader& header, const PartitionSettings& settings,
               Pending& pending) WEIR_REQUIRES(append_mutex_);
  // Refuses appends from now on. Returns `error`.
  Error poison(const Error& error) WEIR_EXCLUDES(mutex_);
  Status poison_unless_shortage(Status status) WEIR_EXCLUDES(mutex_);
  // The segments that hold unflushed bytes, and their end.
  Segments unflushed_segments(bool with_active, Offset* end) const WEIR_REQUIRES(mutex_);
  Result<Unflushed> prepare(FlushMode mode, bool with_active) WEIR_REQUIRES(append_mutex_);
  // Brings the side-cars up to `end`, below which everything is durable.
  Status write_checksums(Offset end) WEIR_EXCLUDES(mutex_);
  Status add_index_files(const Segments& segments, Unflushed& result) const;
  Status add_transaction_indexes(const Segments& segments, Unflushed& result) const;
  Status add_side_files(Unflushed& result) WEIR_REQUIRES(append_mutex_);
  // Makes durable whatever was appended so far, in its files (kByDisk: as soon as the caller has
  // synced the disk).
  // --- Producers; local_partition_producers.cc
  static bool has_producer(const SharedBytes& batch);
  void expire_producers(Timestamp now) WEIR_REQUIRES(append_mutex_);
  // The answer to a batch that is not to be appended; nullopt: it is.
  Result<std::optional<Appended>> check_producer(const SharedBytes& batch,
                                                 const AppendOptions& options)
      WEIR_REQUIRES(append_mutex_);
  // Returns `verdict`, or kOutOfOrderSequence if the producer's first batch has been refused and this
  // one was sent behind it. Any sequence is accepted from a producer that the log does not know.
  Status keep_sequence(const SharedBytes& batch, Status verdict) WEIR_REQUIRES(append_mutex_);
  // The batch stands in the active segment and is not published.
  void note_producer(const BatchHeader& header, ByteView batch) WEIR_REQUIRES(append_mutex_);
  void write_snapshot(Offset at, bool durable) WEIR_REQUIRES(append_mutex_);
  // For wal/producers, once everything below `at`, the log's end, is flushed.
  void capture_producers(Offset at) WEIR_REQUIRES(append_mutex_);
  // Writes the manifest of the transaction indexes if the sealed segments have changed.
  void update_transaction_manifest() WEIR_EXCLUDES(mutex_, checksum_mutex_);
  Status collect_aborted(FetchResult& result) WEIR_EXCLUDES(mutex_);
  bool trusts_transaction_indexes(Offset from) const WEIR_EXCLUDES(mutex_);
  Status collect_indexed(FetchResult& result) const WEIR_EXCLUDES(mutex_);
  Status find_last_stable(Offset high_watermark, const Segments& segments, Offset* last_stable)
      WEIR_REQUIRES(append_mutex_);

  Status sync_all(FlushMode mode) WEIR_REQUIRES(append_mutex_);
  Status close_files(FlushMode mode) WEIR_REQUIRES(append_mutex_);
  Status check_disk() const;
  // The sum of all tail caches knows of the change of this one.
  void count_tail() WEIR_REQUIRES(mutex_);
  void notify_waiters() WEIR_EXCLUDES(mutex_);
  void mark_flushed(Offset end) WEIR_REQUIRES(mutex_);
  // What may be taken for flushed: of a transaction nothing before the write-ahead log has it.
  Offset flushed_end(Offset end) const WEIR_REQUIRES(mutex_);
  void mark_durable(Offset end) WEIR_REQUIRES(mutex_);

  // --- Compaction; local_partition_clean.cc
  Status check_replaceable(const Segments& old) const WEIR_REQUIRES(names_mutex_);
  // Commits the swap of the ".cleaned" files of `base`, or drops them.
  Status commit_cleaned(Offset base);
  void take_place(const Segments& old, const CleanedSegment& cleaned) WEIR_REQUIRES(names_mutex_);

  // --- Reading; local_partition_read.cc
  void suspect(Offset offset) WEIR_EXCLUDES(mutex_);
  // Keeps a LogEditor out. Does nothing unless the log is replicated.
  ReaderGate::Reading hold_files() {
    return ReaderGate::Reading(options_.replicated ? &files_gate_ : nullptr);
  }
  Result<std::optional<Offset>> find_time(Timestamp time, std::uint64_t& seen);
  // After a look-up failed: whether its segments were replaced meanwhile, so that it may be tried
  // again.
  bool segments_changed(const Error& error, std::uint64_t seen) WEIR_EXCLUDES(mutex_);
  bool has_changed(std::uint64_t seen) const WEIR_EXCLUDES(mutex_);
  using Place = SegmentSet::Place;
  std::optional<Place> place_after(const Segment& segment) const WEIR_EXCLUDES(mutex_);
  // `seen`: counts removals and replacements of segments up to the look.
  Result<FetchResult> read_batches_from(Offset from, std::size_t bytes_max,
                                        FetchIsolation isolation, std::uint64_t& seen);
  // The same; a failure is noted for take_suspects().
  Result<FetchResult> read_or_suspect(Offset from, std::size_t bytes_max, FetchIsolation isolation,
                                      std::uint64_t& seen);
  Result<FetchResult> read_files(FetchResult result, Place place, Offset limit,
                                 std::size_t bytes_max);
  void remember(const std::shared_ptr<Segment>& segment, Offset next, std::uint64_t position);
  void touch(const std::shared_ptr<Segment>& segment);
  // `anew`: what is known of them does not count.
  Result<Segments> list_segments(Offset high_watermark, bool anew) WEIR_REQUIRES(append_mutex_);

  const Environment environment_;
  const OpenOptions options_;
  const RecoveryReport report_;
  mutable PartitionTraffic traffic_;
  std::atomic<bool> is_installing_repair_ = false;
  std::atomic<bool> awaits_rebuild_ = options_.awaits_rebuild;

  ReaderGate files_gate_;  // shared by readers, exclusive while a LogEditor changes files
  Mutex checksum_mutex_;   // one writer of side-cars; behind append_mutex_, held during I/O
  // segments_.changes() and the base offset of the active segment, as of the last manifest.
  std::pair<std::uint64_t, Offset> manifest_at_ WEIR_GUARDED_BY(checksum_mutex_);
  MarkerCache marker_cache_;
  Mutex names_mutex_;
  mutable Mutex append_mutex_;
  std::shared_ptr<Segment> active_ WEIR_GUARDED_BY(append_mutex_);
  bool folder_exists_ WEIR_GUARDED_BY(append_mutex_);
  bool metadata_exists_ WEIR_GUARDED_BY(append_mutex_);
  bool metadata_synced_ WEIR_GUARDED_BY(append_mutex_);
  bool epochs_dirty_ WEIR_GUARDED_BY(append_mutex_);
  // The files are not as a clean close leaves them.
  bool unclean_ WEIR_GUARDED_BY(append_mutex_);
  ProducerState producers_ WEIR_GUARDED_BY(append_mutex_);
  std::map<ProducerId, BatchHeader> refused_first_batches_ WEIR_GUARDED_BY(append_mutex_);
  bool has_snapshots_ WEIR_GUARDED_BY(append_mutex_);
  Truncation truncation_ WEIR_GUARDED_BY(append_mutex_);            // the last one
  Timestamp producers_expired_ WEIR_GUARDED_BY(append_mutex_) = 0;  // when that was looked for last

  mutable Mutex mutex_;
  PartitionSettings settings_ WEIR_GUARDED_BY(mutex_);
  SegmentSet segments_ WEIR_GUARDED_BY(mutex_);
  std::optional<std::uint64_t> indexes_complete_at_ WEIR_GUARDED_BY(mutex_);  // segments_.changes()
  LeaderEpochCache epochs_ WEIR_GUARDED_BY(mutex_);
  LeaderEpoch leader_epoch_ WEIR_GUARDED_BY(mutex_);
  bool is_leader_ WEIR_GUARDED_BY(mutex_) = false;  // of a replicated log
  LeaderEpoch leading_since_ WEIR_GUARDED_BY(mutex_);
  LogOffsets offsets_ WEIR_GUARDED_BY(mutex_);
  Offset recovery_point_ WEIR_GUARDED_BY(mutex_);
  std::uint32_t generation_ WEIR_GUARDED_BY(mutex_);  // of truncation_, for completions
  bool truncating_ WEIR_GUARDED_BY(mutex_) = false;   // the recovery point must not move
  // The end of what the running checkpoint flushes. A truncation lowers it.
  Offset flush_limit_ WEIR_GUARDED_BY(mutex_) = kOffsetMax;
  std::vector<Offset> suspects_ WEIR_GUARDED_BY(mutex_);
  Offset newest_abort_ WEIR_GUARDED_BY(mutex_);  // marker of the last aborted transaction
  std::optional<ProducersAt> captured_producers_ WEIR_GUARDED_BY(mutex_);
  std::optional<ProducersAt> flushed_producers_ WEIR_GUARDED_BY(mutex_);
  TailCache tail_ WEIR_GUARDED_BY(mutex_);
  std::size_t tail_counted_ WEIR_GUARDED_BY(mutex_) = 0;
  Offset end_when_released_ WEIR_GUARDED_BY(mutex_);
  // Counts changes of names and side files: all, those that the running flush covers, those that
  // were flushed.
  std::uint64_t side_changes_ WEIR_GUARDED_BY(mutex_);
  std::uint64_t side_prepared_ WEIR_GUARDED_BY(mutex_) = 0;
  std::uint64_t side_flushed_ WEIR_GUARDED_BY(mutex_) = 0;
  std::optional<Error> failure_ WEIR_GUARDED_BY(mutex_);
  bool durability_lost_ WEIR_GUARDED_BY(mutex_) = false;
  // Behind the last batch of a transaction or of an atomic group.
  Offset transactional_end_ WEIR_GUARDED_BY(mutex_);
  bool closed_ WEIR_GUARDED_BY(mutex_) = false;
  bool abandoned_ WEIR_GUARDED_BY(mutex_) = false;

  Mutex waiters_mutex_;
  std::vector<std::shared_ptr<Notifier>> waiters_ WEIR_GUARDED_BY(waiters_mutex_);
};

}  // namespace weir::log
