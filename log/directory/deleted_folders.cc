#include "log/directory/deleted_folders.h"

#include "log/storage/partition/partition_folder.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

namespace weir::log {

std::string deleted_folder_name(const TopicPartition& name, const Uuid& topic_id) {
  constexpr std::size_t kFileNameBytesMax = 255;
  const std::string suffix =
      fmt::format("-{}.{}-delete", name.partition.value(), topic_id.to_string());
  return name.topic.substr(0, kFileNameBytesMax - suffix.size()) + suffix;
}

bool is_deleted_folder_name(std::string_view folder) {
  return folder.ends_with("-delete") &&
         parse_partition_folder(folder.substr(0, folder.rfind('.'))).has_value();
}

Result<std::string> mark_folder_deleted(FileSystem& files, const std::string& log_folder,
                                        const TopicPartition& name, const Uuid& topic_id) {
  const std::string path = join_path(log_folder, name.to_string());
  std::string renamed = join_path(log_folder, deleted_folder_name(name, topic_id));
  if (path_exists(files, path) || files.link_target(path)) {
    WEIR_TRY(files.rename(path, renamed));
  }
  return renamed;
}

void remove_deleted_folder(FileSystem& files, const std::string& path) {
  const std::optional<std::string> target = files.link_target(path);
  if (const Status removed = remove_tree(files, path); !removed.ok()) {
    WEIR_WARN("files of a deleted partition remain until the next start folder={} error=\"{}\"",
              path, removed.error().message());
  } else if (target) {
    WEIR_WARN(
        "a deleted partition was a symbolic link: the link was removed, but all files in its "
        "target remain; delete them to free the space target={}",
        *target);
  }
}

Status delete_partition_folder(FileSystem& files, const std::string& log_folder,
                               const TopicPartition& name, const Uuid& topic_id) {
  WEIR_TRY_ASSIGN(const std::string renamed,
                  mark_folder_deleted(files, log_folder, name, topic_id));
  WEIR_TRY(files.sync_directory(log_folder));
  remove_deleted_folder(files, renamed);
  return {};
}

}  // namespace weir::log
