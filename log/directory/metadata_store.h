#pragma once

#include "log/directory/hosted_logs.h"
#include "log/directory/metadata_log.h"
#include "log/directory/replica_store.h"
#include "log/format/metadata/metadata_batch.h"
#include "log/format/metadata/metadata_delta.h"

#include <atomic>
#include <deque>
#include <memory>
#include <optional>
#include <vector>

namespace weir::log {

// The metadata log of a cluster node: applies committed records to the image and to the partitions
// on disk, and keeps the snapshots. After kNoSpace, any call can be repeated.
//
// Threading: confined to the quorum's task queue.
class MetadataStore {
 public:
  MetadataStore(const DirectoryContext& context, MetadataCache& cache, LogManager& logs,
                Checkpointer& checkpointer, CleanerService& cleaning, ReplicaStore& replicas);

  // --- Startup
  // Builds the image of what is known to be committed.
  Status load();
  // Completes an installation of a snapshot that a crash interrupted. Requires: the partitions are
  // recovered.
  Status recover();

  // A delta that creates the whole current image.
  MetadataDelta everything() const;
  // This node's broker epoch when it last shut down cleanly; -1 after a crash.
  std::int64_t clean_shutdown_epoch() const { return context_.start.clean_broker_epoch; }
  // Sets the broker epoch for the next clean-shutdown marker. Until then it is the previous one.
  void set_broker_epoch(std::int64_t epoch) { broker_epoch_ = epoch; }
  std::int64_t broker_epoch() const { return broker_epoch_; }  // thread-safe
  // The broker epoch of this node that apply() has last seen unfenced; -1 if there is none.
  std::int64_t unfenced_epoch() const { return unfenced_epoch_; }
  // Durably gives the directory another id, so that its next start is that of a new replica.
  Status renew_directory_id(const Uuid& id) const;
  // The directory was used without a cluster before.
  bool is_founder() const { return context_.start.role != ClusterRole::kMember; }

  // --- The log. Change it only through this class.
  ReplicaLog& log() const { return *log_; }
  // The first append makes a directory that was used without a cluster a member.
  Status append(const SharedSlice& batch);
  Status truncate(Offset end) { return replicas_.truncate_to(*log_, end); }
  Offset durable_end() const { return must_restart_ ? snapshot().end : log_->durable_end(); }
  // At least one batch, committed or not. Errors: kCorrupt unless one starts at `from`; kIo.
  Result<std::vector<SharedSlice>> read(Offset from, std::size_t bytes_max) const;

  // --- The image
  Offset applied_offset() const { return metadata_.next_offset(); }
  // Applies at least one batch. Requires: `end` is above applied_offset(), committed and durable.
  Result<MetadataDelta> apply(Offset end);
  // Writes a snapshot if one is due.
  void maintain();
  // Deletes a file or folder of a removed replica; false if none is left. Thread-safe.
  bool delete_next_leftover() { return hosted_.delete_next_leftover(); }

  // --- Snapshots
  // The newest one; it ends at 0 if there is none.
  const SnapshotId& snapshot() const { return metadata_.snapshot(); }
  const VoterSet& snapshot_voters() const { return metadata_.snapshot_voters(); }
  std::string snapshot_path() const { return metadata_.snapshot_path(snapshot()); }
  // Replaces the log and the image. Requires: the log does not have the snapshot's last record.
  // Errors: kInvalidRecord (`bytes` is no snapshot), kNoSpace, kIo.
  Result<MetadataDelta> install_snapshot(const SnapshotId& id, ByteView bytes);

 private:
  Status prepare_append();
  void note_unfencing(const std::vector<MetadataRecord>& records);
  Status read_committed(Offset end);
  Result<bool> continues_snapshot() const;

  const DirectoryContext& context_;
  MetadataCache& cache_;
  LogManager& logs_;
  ReplicaStore& replicas_;
  MetadataLog metadata_;
  HostedLogs hosted_;
  std::shared_ptr<ReplicaLog> log_;
  std::deque<MetadataBatch> committed_;  // read, but not applied yet
  bool is_member_ = false;
  bool must_restart_ = false;  // the log still has what an installed snapshot replaced
  std::atomic<std::int64_t> broker_epoch_ = -1;
  std::int64_t unfenced_epoch_ = -1;
};

}  // namespace weir::log
