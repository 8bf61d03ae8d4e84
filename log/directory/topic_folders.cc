#include "log/directory/topic_folders.h"

#include "log/directory/deleted_folders.h"
#include "log/directory/kafka_files.h"
#include "log/storage/partition/partition_folder.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

// Kafka's own files in a log directory.
bool is_known_file(const std::string& name) {
  static constexpr std::string_view kKnown[] = {".lock",
                                                ".kafka_cleanshutdown",
                                                "meta.properties",
                                                "bootstrap.checkpoint",
                                                "recovery-point-offset-checkpoint",
                                                "replication-offset-checkpoint",
                                                "log-start-offset-checkpoint",
                                                "cleaner-offset-checkpoint",
                                                kRemoteIndexCache};
  return std::any_of(std::begin(kKnown), std::end(kKnown), [&name](std::string_view known) {
    return name == known || name == std::string(known) + ".tmp";
  });
}

Result<Uuid> topic_id_of_folder(FileSystem& files, const std::string& folder) {
  WEIR_TRY_ASSIGN(const std::string text,
                  read_file(files, join_path(folder, "partition.metadata")));
  constexpr std::string_view kKey = "topic_id: ";
  const std::size_t at = text.find(kKey);
  if (at == std::string::npos) {
    return Error(Errc::kCorrupt, fmt::format("{}/partition.metadata has no topic_id", folder));
  }
  return Uuid::parse(text.substr(at + kKey.size(), 22));
}

}  // namespace

Result<std::vector<std::string>> TopicFolders::rename_deleted(const TopicDescription& removed) {
  const bool had_leftovers = std::exchange(has_leftovers_, true);
  logs_.abandon(removed);
  cleaning_.cleaner().forget(removed.id);
  std::vector<std::string> paths;
  Status first;
  for (std::int32_t i = 0; i < removed.partitions; ++i) {
    const Result<std::string> renamed = mark_folder_deleted(
        context_.files, context_.layout.log, {removed.name, PartitionId(i)}, removed.id);
    if (renamed.ok()) {
      paths.push_back(*renamed);
    } else if (first.ok()) {
      first = renamed.status();
    }
  }
  if (!paths.empty()) {
    WEIR_TRY(context_.files.sync_directory(context_.layout.log));
  }
  if (!first.ok()) {
    return first.error();
  }
  has_leftovers_ = had_leftovers;
  return paths;
}

void TopicFolders::remove_renamed(const TopicDescription& removed,
                                  const std::vector<std::string>& folders) const {
  for (const std::string& folder : folders) {
    remove_deleted_folder(context_.files, folder);
  }
  for (std::int32_t i = 0; i < removed.partitions; ++i) {
    remove_tree(context_.files, context_.layout.checksum_folder(removed.id, PartitionId(i)))
        .ignore("the next start removes it");
  }
}

Status TopicFolders::remove_leftovers(const TopicSpec& spec) {
  const std::optional<Uuid> former = cache_.removed_id(spec.name);
  if (!has_leftovers_ || !former) {
    return {};
  }
  for (std::int32_t i = 0; i < spec.partitions; ++i) {
    WEIR_TRY(delete_partition_folder(context_.files, context_.layout.log,
                                     {spec.name, PartitionId(i)}, *former));
  }
  return {};
}

Status TopicFolders::sweep() {
  WEIR_TRY_ASSIGN(const std::vector<DirectoryEntry> entries,
                  context_.files.list(context_.layout.log));
  std::string foreign;
  for (const DirectoryEntry& entry : entries) {
    bool is_ours = is_known_file(entry.name);
    if (entry.kind == FileKind::kDirectory ||
        (entry.kind == FileKind::kOther &&
         context_.files.link_target(join_path(context_.layout.log, entry.name)))) {
      is_ours = sweep_folder(entry.name);
    }
    if (!is_ours) {
      foreign += (foreign.empty() ? "" : ", ") + entry.name;
    }
  }
  if (!foreign.empty()) {
    WEIR_WARN("ignoring unknown entries of {}: {}", context_.layout.log, foreign);
  }
  sweep_by_topic_id(context_.layout.checksums);
  sweep_by_topic_id(context_.layout.truncations);
  return {};
}

bool TopicFolders::sweep_folder(const std::string& folder) {
  if (is_deleted_folder_name(folder)) {
    remove_deleted_folder(context_.files, join_path(context_.layout.log, folder));
    return true;
  }
  const std::optional<TopicPartition> name = parse_partition_folder(folder);
  if (!name) {
    return is_known_file(folder);
  }
  if (name->topic == kMetadataTopic) {
    return true;
  }
  // After a clean shutdown the name is sufficient, unless a deleted topic had it too.
  if (context_.start.clean && cache_.read([&name](const MetadataImage& image) {
        return image.find(name->topic) != nullptr && !image.was_removed(name->topic);
      })) {
    return true;
  }
  Result<Uuid> id = topic_id_of_folder(context_.files, join_path(context_.layout.log, folder));
  bool removed = false;
  bool known = false;
  cache_.read([&](const MetadataImage& image) {
    if (!id.ok() && id.error().code() != Errc::kIo) {
      // A power cut can leave a folder without its id. Use that of the deleted topic of this name.
      if (const std::optional<Uuid> removed_id = image.removed_id(name->topic)) {
        id = *removed_id;
      }
    }
    const TopicImage* topic = image.find(name->topic);
    removed = id.ok() && image.was_removed(*id);
    known = topic != nullptr && (!id.ok() || topic->id == *id);
  });
  if (!removed) {
    return known;
  }
  // A folder that cannot be renamed, such as a mount point, must not block the other topics.
  if (const Status deleted =
          delete_partition_folder(context_.files, context_.layout.log, *name, *id);
      deleted.ok()) {
    WEIR_INFO("finished the deletion of a partition folder={} topic_id={}", folder,
              id->to_string());
  } else {
    WEIR_WARN("cannot remove the folder of a deleted partition error=\"{}\"",
              deleted.error().message());
    has_leftovers_ = true;
  }
  return true;
}

void TopicFolders::sweep_by_topic_id(const std::string& folder) {
  constexpr std::size_t kIdLength = 22;
  const Result<std::vector<DirectoryEntry>> entries = context_.files.list(folder);
  if (!entries.ok()) {
    return;  // there are none yet
  }
  for (const DirectoryEntry& entry : *entries) {
    const Result<Uuid> id = Uuid::parse(std::string_view(entry.name).substr(0, kIdLength));
    const bool is_known =
        !id.ok() || *id == logs_.metadata()->options().topic_id ||
        cache_.read([&id](const MetadataImage& image) { return image.find(*id) != nullptr; });
    if (!is_known) {
      const std::string path = join_path(folder, entry.name);
      (entry.kind == FileKind::kFile ? context_.files.remove_file(path)
                                     : remove_tree(context_.files, path))
          .ignore("unused files are harmless");
    }
  }
}

}  // namespace weir::log
