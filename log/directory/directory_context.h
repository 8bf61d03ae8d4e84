#pragma once

#include "log/directory/directory_layout.h"
#include "log/directory/log_directory_options.h"
#include "log/directory/start_state.h"
#include "log/format/metadata/metadata_image.h"

#include <string>
#include <string_view>
#include <vector>

namespace weir::log {

// What all parts of a LogDirectory share. Only DirectoryRecovery writes to it.
struct DirectoryContext {
  DirectoryContext(const std::string& path, const LogDirectoryOptions& settings)
      : layout(path), options(settings), files(*settings.files), clock(*settings.clock) {}

  // Errors: kReadOnly, "cannot <action>: ...".
  Status check_writable(std::string_view action) const;
  // The same for what only the quorum or a replica may do in a cluster. Also: kUnsupported.
  Status check_standalone(std::string_view action) const;
  bool is_clustered() const {
    return start.role != ClusterRole::kNone || (options.membership && !options.read_only);
  }
  bool hosts(const PartitionImage& partition) const {
    return !is_clustered() || has_node(partition.replicas, start.node_id);
  }
  std::vector<TopicPartition> hosted_partitions(const MetadataImage& image,
                                                const TopicImage& topic) const;
  std::string partition_folder(const TopicPartition& name) const {
    return join_path(layout.log, name.to_string());
  }

  const DirectoryLayout layout;
  const LogDirectoryOptions options;
  FileSystem& files;
  const Clock& clock;
  StartState start;
};

}  // namespace weir::log
