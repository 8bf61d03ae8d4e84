#include "log/storage/partition/log_checkpoints.h"

#include "log/storage/partition/leader_epoch_cache.h"

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

constexpr const char* kLogStartFile = "log-start-offset-checkpoint";

}  // namespace

bool is_written_only_by_weir(FileSystem& files, const std::string& directory) {
  const Result<std::string> properties = read_file(files, join_path(directory, "meta.properties"));
  if (!properties.ok() || !properties->starts_with(kOwnPropertiesPrefix)) {
    return false;
  }
  if (properties->ends_with("\nweir.cluster.role=member\n")) {
    return true;
  }
  // Outside a cluster, Weir's metadata log stays in epoch 1, while Kafka holds an election at every start.
  const std::string metadata = join_path(directory, "__cluster_metadata-0");
  const Result<std::string> text =
      read_file(files, join_path(metadata, LeaderEpochCache::kFileName));
  const Result<LeaderEpochCache> epochs = LeaderEpochCache::parse(text.ok() ? *text : "");
  return !epochs.ok() || epochs->latest() <= LeaderEpoch(1);
}

std::optional<Offset> checkpointed(const OffsetCheckpoint& offsets, const TopicPartition& name) {
  const auto found = offsets.find(name);
  return found == offsets.end() ? std::nullopt : std::optional(found->second);
}

LogCheckpoints LogCheckpoints::read(FileSystem& files, const std::string& path) {
  LogCheckpoints all;
  all.directory = path;
  all.clean = path_exists(files, join_path(path, ".kafka_cleanshutdown"));
  all.written_only_by_weir = is_written_only_by_weir(files, path);
  for (const auto& [name, offsets] :
       {std::pair("recovery-point-offset-checkpoint", &all.recovery_points),
        std::pair("replication-offset-checkpoint", &all.high_watermarks),
        std::pair(kLogStartFile, &all.log_starts),
        std::pair("cleaner-offset-checkpoint", &all.cleaned)}) {
    const std::string file = join_path(path, name);
    Result<OffsetCheckpoint> parsed = read_offset_checkpoint(files, file);
    if (parsed.ok()) {
      *offsets = *std::move(parsed);
    } else {
      all.unreadable.push_back({file, parsed.error().message()});
    }
  }
  return all;
}

Offset LogCheckpoints::durable_end(const TopicPartition& name) const {
  const Offset flushed = checkpointed(recovery_points, name).value_or(Offset(0));
  return clean ? std::max(flushed, checkpointed(high_watermarks, name).value_or(flushed)) : flushed;
}

std::optional<Offset> LogCheckpoints::lost_start(FileSystem& files, const TopicPartition& name,
                                                 Offset first_stored) const {
  const std::optional<Offset> start = checkpointed(log_starts, name);
  if (!start || *start >= first_stored ||
      !(clean || (written_only_by_weir && *start < durable_end(name)))) {
    return std::nullopt;
  }
  // A running writer may have deleted segments since; it moves the log start first.
  const Result<OffsetCheckpoint> now =
      read_offset_checkpoint(files, join_path(directory, kLogStartFile));
  return now.ok() && checkpointed(*now, name) == start ? start : std::nullopt;
}

}  // namespace weir::log
