#include "log/directory/directory_context.h"

#include <fmt/format.h>

namespace weir::log {

Status DirectoryContext::check_writable(std::string_view action) const {
  if (options.read_only) {
    return Error(Errc::kReadOnly,
                 fmt::format("cannot {}: {} was opened for reading", action, layout.root));
  }
  return {};
}

Status DirectoryContext::check_standalone(std::string_view action) const {
  WEIR_TRY(check_writable(action));
  if (is_clustered()) {
    return Error(Errc::kUnsupported,
                 fmt::format("cannot {} directly: {} is a node of a cluster; send the request to "
                             "the cluster with --bootstrap-server",
                             action, layout.root));
  }
  return {};
}

std::vector<TopicPartition> DirectoryContext::hosted_partitions(const MetadataImage& image,
                                                                const TopicImage& topic) const {
  std::vector<TopicPartition> hosted;
  PartitionId index(0);
  for (const PartitionImage& partition : image.partitions(topic.id)) {
    if (hosts(partition)) {
      hosted.push_back({topic.name, index});
    }
    index = index.next();
  }
  return hosted;
}

}  // namespace weir::log
