#include "log/directory/membership.h"

#include "log/storage/partition/log_checkpoints.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

Status write_identity(const DirectoryContext& context, const MetaProperties& identity) {
  return replace_file(context.files, context.layout.meta_properties, identity.encode());
}

Status check_membership(const Membership& membership) {
  const auto is_control = [](unsigned char c) { return c < 0x20 || c == 0x7f; };
  if (membership.cluster_id.empty() || std::ranges::any_of(membership.cluster_id, is_control) ||
      membership.node_id < 0) {
    return Error(Errc::kInvalidConfig,
                 "a node needs a cluster id of printable characters and a node id of 0 or more");
  }
  return {};
}

Status check_identity(const DirectoryContext& context, const MetaProperties& stored) {
  const std::optional<Membership>& given = context.options.membership;
  const std::string& root = context.layout.root;
  if (stored.role == ClusterRole::kNone) {
    if (given && given->node_id != kNodeId) {
      return Error(Errc::kInvalidConfig,
                   fmt::format("{} was used without a cluster, and its partitions are on node {}; "
                               "start it with --node-id {}, or give node {} an empty directory",
                               root, kNodeId, kNodeId, given->node_id));
    }
  } else if (!given && !context.options.read_only) {
    return Error(
        Errc::kInvalidConfig,
        fmt::format("{0} is node {1} of the cluster {2:?}, and only that node can write to "
                    "it; start it with: weir serve --data {0} --cluster-id {2:?} --node-id "
                    "{1} --voters ID@HOST:PORT,...",
                    root, stored.node_id, stored.cluster_id));
  } else if (given && given->cluster_id != stored.cluster_id) {
    return Error(
        Errc::kInvalidConfig,
        fmt::format("{} belongs to the cluster {:?}, not to {:?}; correct --cluster-id, or "
                    "use an empty directory",
                    root, stored.cluster_id, given->cluster_id));
  } else if (given && given->node_id != stored.node_id) {
    return Error(Errc::kInvalidConfig,
                 fmt::format("{} belongs to node {}, not to node {}; correct --node-id, or use an "
                             "empty directory",
                             root, stored.node_id, given->node_id));
  }
  return {};
}

Result<MetaProperties> create_identity(DirectoryContext& context, Rng& ids) {
  const DirectoryLayout& layout = context.layout;
  const std::optional<Membership>& given = context.options.membership;
  context.start.first_start =
      !path_exists(context.files, context.partition_folder(metadata_partition()));
  const bool was_member = path_exists(context.files, layout.metadata_applied);
  if (was_member && !given) {
    return Error(Errc::kCorrupt,
                 fmt::format("{} is missing, and {} is a node of a cluster; start it with its "
                             "--cluster-id, --node-id and --voters",
                             layout.meta_properties, layout.root));
  }
  const Uuid directory = ids.uuid();
  MetaProperties identity{ids.uuid().to_string(), kNodeId, directory};
  if (given && (context.start.first_start || was_member)) {
    identity = {given->cluster_id, given->node_id, directory, ClusterRole::kMember};
  }
  WEIR_TRY(write_identity(context, identity));
  return identity;
}

Result<MetaProperties> read_identity(FileSystem& files, const DirectoryLayout& layout) {
  WEIR_TRY_ASSIGN(const std::string text, read_file(files, layout.meta_properties));
  return MetaProperties::parse(text, layout.meta_properties);
}

// Whether a member has neither voted nor received metadata, as after a failed first start.
bool is_unused(const DirectoryContext& context) {
  const std::string folder = context.partition_folder(metadata_partition());
  const Result<std::optional<Offset>> applied = read_applied_offset(context.files, context.layout);
  const auto entries = context.files.list(folder);
  if (!applied.ok() || applied->value_or(Offset(0)) > Offset(0)) {
    return false;
  }
  if (!entries.ok()) {
    return entries.error().code() == Errc::kNotFound;
  }
  return std::ranges::none_of(*entries, [&](const DirectoryEntry& entry) {
    if (!entry.name.ends_with(".log")) {
      return entry.name == "quorum-state" || entry.name.ends_with(".checkpoint");
    }
    const Result<FileInfo> info = context.files.info(join_path(folder, entry.name));
    return !info.ok() || info->size > 0;
  });
}

}  // namespace

Status establish_identity(DirectoryContext& context, Rng& ids) {
  const std::optional<Membership>& given = context.options.membership;
  if (given) {
    WEIR_TRY(check_membership(*given));
  }
  Result<MetaProperties> identity = read_identity(context.files, context.layout);
  if (!identity.ok() && identity.error().code() == Errc::kNotFound && !context.options.read_only) {
    identity = create_identity(context, ids);
  }
  WEIR_TRY(identity.status());
  if (given && !context.options.read_only && identity->role == ClusterRole::kMember &&
      (given->cluster_id != identity->cluster_id || given->node_id != identity->node_id) &&
      is_unused(context)) {
    *identity = {given->cluster_id, given->node_id, ids.uuid(), ClusterRole::kMember};
    WEIR_TRY(write_identity(context, *identity));
  }
  WEIR_TRY(check_identity(context, *identity));
  StartState& start = context.start;
  start.directory_id = identity->directory_id;
  start.cluster_id = given ? given->cluster_id : identity->cluster_id;
  start.node_id = identity->node_id;
  start.role = identity->role;
  return {};
}

Status renew_directory_id(DirectoryContext& context, Rng& ids) {
  StartState& start = context.start;
  const Uuid old = start.directory_id;
  while (start.directory_id == old) {
    start.directory_id = ids.uuid();
  }
  WEIR_TRY(write_directory_id(context, start.directory_id));
  WEIR_WARN(
      "the write-ahead log is damaged, so this node rejoins its cluster as a new replica "
      "directory={} old_id={} new_id={}",
      context.layout.root, old.to_string(), start.directory_id.to_string());
  return {};
}

Status write_directory_id(const DirectoryContext& context, const Uuid& id) {
  WEIR_TRY_ASSIGN(MetaProperties identity, read_identity(context.files, context.layout));
  identity.directory_id = id;
  return write_identity(context, identity);
}

Result<std::optional<Membership>> read_membership(FileSystem& files,
                                                  const DirectoryLayout& layout) {
  WEIR_TRY_ASSIGN(const MetaProperties identity, read_identity(files, layout));
  if (identity.role == ClusterRole::kNone) {
    return std::optional<Membership>();
  }
  return std::optional(Membership{identity.cluster_id, identity.node_id});
}

Status found_cluster(const DirectoryContext& context, Offset end) {
  const StartState& start = context.start;
  WEIR_TRY(write_applied_offset(context, end));
  return write_identity(
      context, {start.cluster_id, start.node_id, start.directory_id, ClusterRole::kFounder});
}

Result<std::optional<Offset>> read_applied_offset(FileSystem& files,
                                                  const DirectoryLayout& layout) {
  WEIR_TRY_ASSIGN(const OffsetCheckpoint offsets,
                  read_offset_checkpoint(files, layout.metadata_applied));
  return checkpointed(offsets, metadata_partition());
}

Status write_applied_offset(const DirectoryContext& context, Offset applied) {
  return write_offset_checkpoint(context.files, context.layout.metadata_applied,
                                 {{metadata_partition(), applied}});
}

}  // namespace weir::log
