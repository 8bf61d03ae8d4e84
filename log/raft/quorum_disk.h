#pragma once

#include "log/raft/raft_log.h"
#include "log/storage/metadata_store.h"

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
  Result<ElectionState> load_election(const RaftLog& log) const;
  // The effect of the snapshot that was installed since the last call.
  std::optional<MetadataDelta> take_installed() { return std::exchange(installed_, std::nullopt); }

  Status save(const ElectionState& state) override;
  Status append(const SharedSlice& batch) override { return store_.append(batch); }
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
};

}  // namespace weir::log
