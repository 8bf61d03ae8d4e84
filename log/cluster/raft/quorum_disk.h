#pragma once

#include "log/cluster/raft/raft_log.h"
#include "log/directory/metadata_store.h"

#include <optional>
#include <string>
#include <utility>

namespace weir::log {

// The RaftStorage of a data directory.
//
// Threading: confined to the quorum's task queue.
class QuorumDisk final : public RaftStorage {
 public:
  QuorumDisk(FileSystem& files, MetadataStore& store);

  // Errors: kCorrupt, kIo.
  Result<RaftLog> load_log() const;
  Result<ElectionState> load_election(const RaftLog& log);
  // The formation that the log belongs to. It means nothing while the log has no cluster's entries.
  const Uuid& formation() const { return formation_; }
  // For a log without entries of a cluster: the next write first records `leaders` durably, or
  // without it, the formation of the voters that this node writes as the first leader.
  void expect_first_write(const std::optional<Uuid>& leaders) {
    is_first_write_ = true;
    offered_ = leaders;
  }
  // The effect of the snapshot that was installed since the last call.
  std::optional<MetadataDelta> take_installed() { return std::exchange(installed_, std::nullopt); }

  // Durably makes the log one of this formation.
  Status join(const Uuid& formation);

  Status save(const ElectionState& state) override;
  Status append(const SharedSlice& batch) override;
  Status truncate(Offset end) override { return store_.truncate(end); }
  Offset durable_end() const override { return store_.durable_end(); }
  Result<std::vector<SharedSlice>> read(Offset from, std::size_t bytes_max) override {
    return store_.read(from, bytes_max);
  }
  Result<Chunk> read_snapshot(std::int64_t position, std::size_t bytes_max) override;
  Result<VoterSet> install_snapshot(const SnapshotId& id, ByteView bytes) override;

 private:
  FileSystem& files_;
  MetadataStore& store_;
  const std::string state_path_;
  std::optional<MetadataDelta> installed_;
  SnapshotId verified_;
  ElectionState election_;
  Uuid formation_;
  std::optional<Uuid> offered_;
  bool is_first_write_ = false;
};

}  // namespace weir::log
