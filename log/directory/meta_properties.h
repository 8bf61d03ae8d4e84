#pragma once

#include "log/directory/directory_layout.h"
#include "log/format/metadata/partition_image.h"

#include <string>
#include <string_view>

namespace weir::log {

enum class ClusterRole {
  kNone,
  kMember,
  kFounder,  // a member that was used without a cluster before
};

// `log/meta.properties`: the identity of a data directory.
struct MetaProperties {
  std::string cluster_id;
  NodeId node_id = kNodeId;
  Uuid directory_id = {};
  ClusterRole role = ClusterRole::kNone;

  std::string encode() const;
  // `path` is for messages. Errors: kCorrupt.
  static Result<MetaProperties> parse(std::string_view text, const std::string& path);
};

}  // namespace weir::log
