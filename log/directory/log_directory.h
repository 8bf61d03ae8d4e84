#pragma once

#include "log/coordinator/transaction/transactions.h"
#include "log/directory/checkpointer.h"
#include "log/directory/cleaner_service.h"
#include "log/directory/directory_context.h"
#include "log/directory/directory_groups.h"
#include "log/directory/disk_watch.h"
#include "log/directory/growth_service.h"
#include "log/directory/internal_topics.h"
#include "log/directory/local_controller.h"
#include "log/directory/log_manager.h"
#include "log/directory/metadata_cache.h"
#include "log/directory/metadata_store.h"
#include "log/directory/producer_audit.h"
#include "log/directory/replica_store.h"
#include "log/directory/scrub_service.h"
#include "log/directory/tiering_service.h"
#include "log/directory/topic_folders.h"
#include "log/format/metadata/acl.h"

#include <weir/log/embedded_log.h>
#include <weir/runtime/backend.h>
#include <weir/runtime/file_system.h>
#include <weir/runtime/thread_annotations.h>

#include <atomic>
#include <memory>
#include <string>
#include <vector>

namespace weir::log {

// One data directory: its topics, partitions, ACLs and coordinators. This class builds the parts
// that do the work (docs/internals/architecture.md) and forwards to them.
//
// Threading: thread-safe. Metadata changes are serialized; lookups never wait for them.
// Locks:     checkpoint_or_close_mutex_, LocalController, LogManager::open_mutex(), Checkpointer,
//            LogManager, MetadataCache, in this order.
// Files:     one process holds the directory for writing (log/.lock names it). Any number of others
//            can read it, up to the high watermarks that the writer publishes.
class LogDirectory {
 public:
  // Creates the directory if it is absent or empty, unless read-only. After an unclean shutdown it
  // recovers every partition and logs one line for each that lost data.
  // Errors: kLocked (names the holder), kInvalidArgument (another program's folder), kNotFound
  // (read-only, and nothing is there), kInvalidConfig (`membership` contradicts the directory),
  // kCorrupt, kIo, kNoSpace.
  static Result<std::unique_ptr<LogDirectory>> open(const std::string& path,
                                                    const LogDirectoryOptions& options);
  // Without a prior close(), this leaves the directory as a crash would.
  ~LogDirectory();

  Result<TopicDescription> create_topic(const TopicSpec& spec) {
    WEIR_TRY(tiering_.check_may_enable(spec.name, spec.config));
    return controller_.create_topic(spec);
  }
  std::vector<TopicDescription> list_topics() { return cache_.list_topics(); }
  Result<TopicDescription> describe_topic(const std::string& name);
  Status delete_topic(const std::string& name);
  // An ordered growth is only announced. growth_step() continues it, also after a restart.
  Status grow_topic(const std::string& name, std::int32_t partitions, OrderedGrowth ordered);
  // See GrowthService.
  Duration growth_step() { return growth_.step(); }
  bool is_growing() const { return growth_.is_growing(); }
  Status finish_growth(GrowthService::Topics which) { return growth_.finish(which); }
  // See plan_growth_adoption().
  Status adopt_growth(const std::string& name, std::int32_t partitions, const TopicConfig& config) {
    return controller_.adopt_growth(name, partitions, config);
  }
  Status alter_topic(const std::string& name, const TopicConfig& set,
                     const std::vector<std::string>& remove) {
    WEIR_TRY(tiering_.check_may_enable(name, set));
    return controller_.alter_topic(name, set, remove);
  }
  // The values are not validated; see parse_default_settings().
  Status alter_topic_defaults(const TopicConfig& set, const std::vector<std::string>& remove) {
    return controller_.alter_topic_defaults(set, remove);
  }
  Result<std::vector<TopicSetting>> topic_settings(const std::string& name) const;

  // Each call is one atomic change, durable on return. ACLs that exist (create) or do not exist
  // (delete) are skipped. Errors: kInvalidArgument (above kAclsMax or kAclTextBytesMax), kReadOnly,
  // kClosed, kTimedOut, kIo, kNoSpace.
  Status create_acls(const std::vector<Acl>& acls) { return controller_.create_acls(acls); }
  Status delete_acls(const std::vector<Acl>& acls) { return controller_.delete_acls(acls); }
  // Feature levels, group settings, quotas and credentials; see plan_setting_changes().
  Status change_settings(const std::vector<MetadataRecord>& wanted) {
    return controller_.change_settings(wanted);
  }
  // A sorted, immutable snapshot; never null. The pointer is the same until the ACLs change.
  std::shared_ptr<const std::vector<Acl>> acls() const { return cache_.acls(); }
  // The cluster.id of meta.properties.
  std::string cluster_id() const { return context_.start.cluster_id; }

  // The partition as clients see it, with its tiered records. Errors: as partition().
  Result<std::shared_ptr<PartitionView>> view(const TopicPartition& name) {
    WEIR_TRY_ASSIGN(std::shared_ptr<Partition> log, partition(name));
    return tiering_.view(std::move(log));
  }
  // The local log, opened on demand. Errors: kUnknownTopic, or the partition's recovery error.
  Result<std::shared_ptr<Partition>> partition(const TopicPartition& name) {
    return logs_.partition(name);
  }
  // Those that are open, or whose recovery has failed.
  LogManager::OpenedMap opened_partitions() const { return logs_.copy_opened(); }
  // The same as partition() for a writer. After an unclean shutdown, the first call for a partition with records
  // raises its leader epoch, first in the metadata log and then in the partition.
  // Additional errors: that of TieringService::check_may_append().
  Result<std::shared_ptr<Partition>> partition_for_append(const TopicPartition& name);
  // Takes effect at the next start.
  Status raise_epoch_above(const TopicPartition& name, LeaderEpoch epoch) {
    return controller_.raise_epoch_above(name, epoch);
  }

  // As Admin::delete_records. Additional errors: kIo, kNoSpace.
  Status delete_records(const TopicPartition& name, Offset before);

  // An id that this directory has never issued, even before a crash. Ids are allocated from the
  // metadata log in blocks of 1,000. Errors: kReadOnly; when a block is needed, also kClosed, kIo,
  // kNoSpace and kTimedOut.
  Result<ProducerId> next_producer_id() { return controller_.next_producer_id(); }

  const MetadataCache& metadata() const { return cache_; }
  const LogDirectoryOptions& options() const { return context_.options; }
  NodeId node_id() const { return context_.start.node_id; }
  Uuid directory_id() const { return context_.start.directory_id; }
  // These two require LogDirectoryOptions::membership. In a cluster, only the quorum changes
  // metadata and only replicas write, so the corresponding methods of this class fail.
  MetadataStore& metadata_store() { return metadata_store_; }
  ReplicaStore& replica_store() { return replica_store_; }
  TieringService& tiering() { return tiering_; }
  const TieringService& tiering() const { return tiering_; }

  // What recovery found at startup.
  RecoveryResult recovery() const;

  // Requires: not read-only.
  Transactions& transactions() { return transactions_; }
  // These two are for a standalone directory.
  DirectoryGroups& groups() { return groups_; }
  DirectoryCoordinators& coordinators() { return *coordinators_; }
  const DirectoryLayout& layout() const { return context_.layout; }
  // Requires: not read-only.
  WriteAheadLog::Metrics wal_metrics() const { return logs_.wal().metrics(); }
  // Not ok while the disk is full or after it has failed. Requires: open and not read-only.
  Status write_status() const { return disk_watch_.status(); }
  // See DiskWatch::note_refusal.
  void note_no_space() { disk_watch_.note_refusal(); }
  ProducerAudit& producer_audit() { return producer_audit_; }
  // The partitions that this process has added to existing topics as the controller.
  std::uint64_t partitions_added() const { return partitions_added_; }
  void count_added_partitions(std::int32_t count) {
    partitions_added_ += static_cast<std::uint64_t>(count);
  }
  bool read_only() const { return context_.options.read_only; }
  const Clock& clock() const { return context_.clock; }

  // Increases, and waiters are notified, whenever a topic is created, grown, altered or deleted.
  std::uint64_t topic_generation() const { return cache_.generation(); }
  void add_topic_waiter(std::shared_ptr<Notifier> waiter) { cache_.add_waiter(std::move(waiter)); }
  void remove_topic_waiter(const std::shared_ptr<Notifier>& waiter) {
    cache_.remove_waiter(waiter);
  }

  // In a read-only process, these catch up with the writer's metadata and with one partition. In a
  // writer they do nothing.
  Status refresh() { return read_only() ? controller_.catch_up() : Status(); }
  Status refresh_partition(Partition& partition) {
    return read_only() ? tiering_.refresh(partition) : Status();
  }

  // Flushes the segments that the write-ahead log covers and writes the checkpoint files, which
  // shortens recovery. Errors: kNoSpace (try again), kIo (the directory accepts no more appends).
  Status checkpoint();
  // Verifies a small part of the durable data. Returns the time to wait before the next call.
  Duration scrub_step() {
    const ReaderGate::Reading admitted = replica_store_.admit_background_step();
    return scrubbing_.step();
  }
  ScrubProgress scrub_progress() const { return scrubbing_.progress(); }
  std::vector<QuarantinedRange> quarantined_ranges() const {
    return scrubbing_.quarantined_ranges();
  }
  // Does a small amount of retention and compaction. Returns the time to wait before the next call.
  Duration cleaner_step() {
    const ReaderGate::Reading admitted = replica_store_.admit_background_step();
    return cleaning_.step();
  }
  // Does all retention and compaction that is due; for tools and tests. Errors: kReadOnly, kClosed,
  // or the error of the first partition that failed.
  Status clean_now();
  // Compacts the durable records of a topic, even if it is not due. Additional errors:
  // kUnknownTopic, kInvalidConfig (the topic is not compacted).
  Status compact_topic(const std::string& name);
  CleanerProgress cleaner_progress() const { return cleaning_.progress(); }
  // Tombstones below this offset may have been removed; nullopt if unknown.
  std::optional<Offset> tombstone_horizon(const Partition& partition) const {
    return cleaning_.tombstone_horizon(partition);
  }
  // Requires: not read-only.
  CompactionState compaction_state(const PartitionKey& key) {
    return cleaning_.cleaner().state_of(key);
  }
  // See Partition::Environment::append_gate. It has no effect in a cluster.
  ReaderGate& append_gate() { return logs_.append_gate(); }
  // Syncs, writes checkpoints and the clean-shutdown marker, and releases the lock. Idempotent.
  Status close();

 private:
  LogDirectory(const std::string& path, const LogDirectoryOptions& options);
  Status start();
  Status close_files();

  DirectoryContext context_;
  std::unique_ptr<FileLock> lock_;
  Mutex checkpoint_or_close_mutex_;
  Mutex background_step_mutex_;  // held during a scrub or compaction step; before partition locks
  MetadataCache cache_;
  LogManager logs_;
  mutable DiskWatch disk_watch_{context_, logs_};
  Checkpointer checkpointer_;
  ScrubService scrubbing_;
  CleanerService cleaning_;
  TopicFolders folders_;
  LocalController controller_;
  GrowthService growth_{context_, cache_, logs_, controller_};
  ReplicaStore replica_store_;
  MetadataStore metadata_store_;
  TieringService tiering_{context_, cache_, logs_, checkpointer_, cleaning_, replica_store_};
  InternalTopics internal_topics_;
  Transactions transactions_;
  const std::unique_ptr<DirectoryCoordinators> coordinators_;
  DirectoryGroups groups_{*coordinators_};
  ProducerAudit producer_audit_{context_.clock};
  std::atomic<std::uint64_t> partitions_added_ = 0;
};

}  // namespace weir::log
