#pragma once

#include "log/storage/partition/checkpoint_file.h"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace weir::log {

// How Weir starts meta.properties. Kafka writes comments first (java.util.Properties.store).
inline constexpr std::string_view kOwnPropertiesPrefix = "version=1\ncluster.id=";

// Whether no Kafka broker has ever run on the log directory. Weir's compaction keeps the last
// offset of every segment, so any gap between two of its files is a loss; Kafka's does not.
bool is_written_only_by_weir(FileSystem& files, const std::string& directory);

std::optional<Offset> checkpointed(const OffsetCheckpoint& offsets, const TopicPartition& name);

// What the checkpoint files of a log directory say its partitions must hold. Read-only logs, replay
// and verify compare the segments with it.
struct LogCheckpoints {
  struct Unreadable {
    std::string file;
    std::string what;
  };

  // A file that is absent or unreadable counts as empty.
  static LogCheckpoints read(FileSystem& files, const std::string& path);

  // All offsets from the log start up to this one were synced to segment files.
  Offset durable_end(const TopicPartition& name) const;
  // The log start, if the offsets from it up to the first segment, `first_stored`, are lost.
  std::optional<Offset> lost_start(FileSystem& files, const TopicPartition& name,
                                   Offset first_stored) const;

  std::string directory;
  bool clean = false;
  bool written_only_by_weir = false;
  OffsetCheckpoint recovery_points;
  OffsetCheckpoint high_watermarks;
  OffsetCheckpoint log_starts;
  OffsetCheckpoint cleaned;  // partitions that were compacted
  std::vector<Unreadable> unreadable;
};

}  // namespace weir::log
