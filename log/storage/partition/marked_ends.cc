#include "log/storage/partition/marked_ends.h"

#include "log/storage/partition/partition_folder.h"
#include "log/storage/partition/partition_metadata.h"
#include "log/storage/partition/truncation_file.h"
#include "log/storage/wal/flush_marks.h"
#include "log/storage/wal/wal_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

namespace weir::log {
namespace {

using MarkedEnds = std::map<std::pair<Uuid, PartitionId>, Offset>;

MarkedEnds read_marked_ends(FileSystem& files, const std::string& wal_folder) {
  MarkedEnds ends;
  Result<WalContents> wal = read_wal(files, wal_folder);
  if (!wal.ok()) {
    return ends;
  }
  for (auto& [id, tail] : wal->tails) {
    const std::uint32_t logged = tail.batches.empty() ? 0 : tail.batches.back().generation;
    const Offset end = take_flush_marks(tail);
    if (end == Offset(0)) {
      continue;
    }
    const Result<std::uint32_t> current = read_truncation_generation(
        files, join_path(wal_folder, fmt::format("truncations/{}-{}", id.first.to_string(),
                                                 id.second.value())));
    if (current.ok() && logged >= *current) {  // a later truncation voids the marks
      ends[id] = end;
    }
  }
  return ends;
}

}  // namespace

void apply_flush_marks(FileSystem& files, LogCheckpoints& checkpoints) {
  if (checkpoints.clean) {
    return;
  }
  const MarkedEnds ends =
      read_marked_ends(files, join_path(parent_path(checkpoints.directory), "wal"));
  if (ends.empty()) {
    return;
  }
  const Result<std::vector<DirectoryEntry>> entries = files.list(checkpoints.directory);
  if (!entries.ok()) {
    return;
  }
  for (const DirectoryEntry& entry : *entries) {
    const std::optional<TopicPartition> name = parse_partition_folder(entry.name);
    if (!name) {
      continue;
    }
    const Result<std::string> metadata = read_file(
        files, join_path(join_path(checkpoints.directory, entry.name), kPartitionMetadataName));
    const Result<Uuid> id = parse_partition_metadata(metadata.ok() ? *metadata : std::string());
    const auto found = id.ok() ? ends.find({*id, name->partition}) : ends.end();
    if (found != ends.end()) {
      Offset& point = checkpoints.recovery_points.try_emplace(*name, found->second).first->second;
      point = std::max(point, found->second);
    }
  }
}

}  // namespace weir::log
