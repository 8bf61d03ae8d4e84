#pragma once

#include "log/storage/partition/log_checkpoints.h"

#include <weir/runtime/backend.h>
#include <weir/runtime/file_system.h>

#include <map>
#include <set>
#include <string>
#include <vector>

namespace weir::log {

struct StoredTopic {
  Uuid id;
  std::int32_t partitions = 0;
  TopicConfig config;
  TopicConfig inherited;                       // the broker-wide defaults that apply
  std::vector<LeaderEpoch> leader_epochs;      // by partition; empty when they are not known
  std::map<PartitionId, std::string> folders;  // paths of those that are there
};

// What a folder holds (StoredLog says which folders there are).
struct StoredFolder {
  std::string path;
  std::map<std::string, StoredTopic> topics;
  // For a single partition folder, those of the log directory around it, if there is one.
  LogCheckpoints checkpoints;
  bool is_single_partition = false;
  std::vector<std::string> notes;
  bool may_be_in_use = false;  // no clean end
};

// Bounds: partition numbers up to 99,999; a folder with a higher one is noted and left out.
// Errors: kNotFound, kInvalidArgument, kIo. Damaged metadata is no error: topics then come from the
// names of the folders, and a note says so.
Result<StoredFolder> read_stored_folder(FileSystem& files, const std::string& path);

}  // namespace weir::log
