#include "log/cluster/raft/quorum_disk.h"

#include "log/cluster/raft/formation.h"
#include "log/cluster/raft/quorum_state_file.h"
#include "log/format/metadata/metadata_batch.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::log {

QuorumDisk::QuorumDisk(FileSystem& files, MetadataStore& store)
    : files_(files),
      store_(store),
      state_path_(join_path(store.log().options().path, "quorum-state")) {}

Result<RaftLog> QuorumDisk::load_log() const {
  constexpr std::size_t kReadBytes = 1U << 20U;
  RaftLog log(store_.snapshot(), store_.snapshot_voters());
  while (log.end() < store_.log().offsets().log_end) {
    WEIR_TRY_ASSIGN(const std::vector<SharedSlice> batches, store_.read(log.end(), kReadBytes));
    WEIR_TRY_ASSIGN(const std::vector<RaftEntry> entries, parse_raft_entries(batches, log.end()));
    for (const RaftEntry& entry : entries) {
      log.add(entry);
    }
  }
  return log;
}

Result<ElectionState> QuorumDisk::load_election(const RaftLog& log) {
  const Result<std::string> text = read_file(files_, state_path_);
  if (!text.ok() && text.error().code() != Errc::kNotFound) {
    return text.error();
  }
  if (!text.ok() && log.voters().empty()) {
    return ElectionState();
  }
  Result<ElectionState> state = text.ok() ? parse_quorum_state(*text) : text.error();
  const Result<Uuid> formation = text.ok() ? parse_formation(*text) : text.error();
  if (!state.ok() || !formation.ok()) {
    return Error(
        Errc::kCorrupt,
        fmt::format("{} is missing or damaged, so this node could vote twice; start it with "
                    "an empty directory, and it copies everything from the other nodes",
                    state_path_));
  }
  // A process that was killed may have renamed the file without syncing its folder.
  WEIR_TRY(files_.sync_directory(parent_path(state_path_)));
  election_ = *state;
  formation_ = *formation;
  return state;
}

Status QuorumDisk::save(const ElectionState& state) {
  WEIR_TRY(replace_file(files_, state_path_, encode_quorum_state(state, formation_)));
  election_ = state;
  return {};
}

Status QuorumDisk::join(const Uuid& formation) {
  WEIR_TRY(replace_file(files_, state_path_, encode_quorum_state(election_, formation)));
  formation_ = formation;
  is_first_write_ = false;
  return {};
}

Status QuorumDisk::append(const SharedSlice& batch) {
  if (is_first_write_ && offered_) {
    WEIR_TRY(join(*offered_));
  } else if (is_first_write_) {
    WEIR_TRY_ASSIGN(const MetadataBatch first, decode_metadata_batch(batch.bytes));
    WEIR_TRY(join(formation_of(first.voters)));
  }
  return store_.append(batch);
}

Result<RaftStorage::Chunk> QuorumDisk::read_snapshot(std::int64_t position, std::size_t bytes_max) {
  if (verified_ != store_.snapshot()) {  // a follower would refuse a damaged one forever
    WEIR_TRY(log::read_snapshot(files_, store_.snapshot_path()).status());
    verified_ = store_.snapshot();
  }
  WEIR_TRY_ASSIGN(const std::shared_ptr<File> file,
                  files_.open(store_.snapshot_path(), OpenMode::kRead));
  WEIR_TRY_ASSIGN(const std::uint64_t size, file->size());
  Chunk chunk{store_.snapshot(), static_cast<std::int64_t>(size), std::string(bytes_max, '\0')};
  WEIR_TRY_ASSIGN(const std::size_t count,
                  file->read_at(std::min(size, static_cast<std::uint64_t>(position)), chunk.bytes));
  chunk.bytes.resize(count);
  return chunk;
}

Result<VoterSet> QuorumDisk::install_snapshot(const SnapshotId& id, ByteView bytes) {
  if (is_first_write_ && offered_) {
    WEIR_TRY(join(*offered_));
  }
  Result<MetadataDelta> delta = store_.install_snapshot(id, bytes);
  if (!delta.ok()) {
    WEIR_WARN("metadata snapshot not installed error=\"{}\"", delta.error().message());
    return std::move(delta).error();
  }
  WEIR_INFO("installed the leader's metadata snapshot end={} bytes={}", id.end.value(),
            bytes.size());
  installed_ = *std::move(delta);
  return store_.snapshot_voters();
}

}  // namespace weir::log
