#include "apps/weir/state_erasure.h"

#include <weir/log/embedded_log.h>
#include <weir/operators/internal/kept_rows.h>
#include <weir/operators/session_status.h>
#include <weir/state/checkpoint_store.h>
#include <weir/state/checkpoint_validity.h>

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

namespace weir::cli {
namespace {

// A checkpoint whose changelog is gone is the only copy of its rows.
Status check_rebuildable(FileSystem& files, const std::string& path,
                         const std::vector<TopicDescription>& changelogs) {
  WEIR_TRY_ASSIGN(const auto database,
                  state::open_rocksdb_checkpoints(files, path, {.read_only = true}));
  WEIR_TRY_ASSIGN(const std::vector<std::string> names, database->list_stores());
  for (const std::string& name : names) {
    WEIR_TRY_ASSIGN(const auto store, database->open_store(name));
    WEIR_TRY_ASSIGN(const std::optional<state::StorePosition> position, store->position());
    const std::string suffix = fmt::format("-{}-changelog", name.substr(0, name.rfind('-')));
    // A remote client does not learn topic ids. One of the folders is named after the owner.
    const auto is_named_by = [&](const std::string& topic) {
      return topic.ends_with(suffix) &&
             std::ranges::any_of(std::filesystem::path(path), [&](const auto& folder) {
               return topic.starts_with(folder.string() + "-");
             });
    };
    const auto is_changelog = [&](const TopicDescription& topic) {
      const Uuid& id = position->changelog_topic_id;
      return id.is_zero() ? is_named_by(topic.name) : topic.id == id;
    };
    if (position && (position->next_offset == state::kRewritingChangelog ||
                     std::ranges::none_of(changelogs, is_changelog))) {
      return Error(Errc::kNotFound, fmt::format("this log has no changelog of store {}", name));
    }
  }
  return {};
}

Status erase_state_folder(FileSystem& files, const std::string& folder,
                          log::ErasureResult& result) {
  std::unique_ptr<FileLock> lock;
  if (const std::string path = join_path(folder, "lock"); path_exists(files, path)) {
    WEIR_TRY_ASSIGN(lock, files.lock(path, "weir log seal"));
  }
  // Renamed first, because a database that lacks some of its files does not open.
  const std::string erased = join_path(folder, "rocksdb.erased");
  WEIR_TRY(remove_tree(files, erased));
  if (const std::string path = join_path(folder, "rocksdb"); path_exists(files, path)) {
    const Status checked = files.link_target(path)
                               ? Error(Errc::kUnsupported, "it is a symbolic link")
                               : check_rebuildable(files, path, result.compacted_topics);
    if (checked.ok()) {
      WEIR_TRY(files.rename(path, erased));
      WEIR_TRY(files.sync_directory(folder));
      WEIR_TRY(remove_tree(files, erased));
    } else {
      result.remnants.push_back(
          {path, checked.error().message() +
                     "; delete its files if its stores can be rebuilt or are not needed"});
    }
  }
  for (const char* suffix : {"", ".tmp"}) {
    const std::string path = join_path(folder, kSessionStatusFile) + suffix;
    WEIR_TRY(path_exists(files, path) ? files.remove_file(path) : Status());
  }
  return files.sync_directory(folder);
}

Status erase_state_below(FileSystem& files, const std::string& parent, int levels,
                         log::ErasureResult& result) {
  WEIR_TRY_ASSIGN(const std::vector<DirectoryEntry> entries, files.list(parent));
  for (const DirectoryEntry& entry : entries) {
    if (is_folder(files, parent, entry)) {
      const std::string folder = join_path(parent, entry.name);
      WEIR_TRY(erase_state_folder(files, folder, result));
      WEIR_TRY(levels > 1 ? erase_state_below(files, folder, levels - 1, result) : Status());
    }
  }
  return {};
}

Status add_kept_rows(const std::string& data, log::ErasureResult& result) {
  WEIR_TRY_ASSIGN(const auto directory, log::EmbeddedLog::open(data, {.read_only = true}));
  WEIR_TRY_ASSIGN(const auto plans, read_application_plans(*directory, posix_file_system(),
                                                           join_path(data, "state")));
  for (const auto& [id, plan] : plans) {
    WEIR_TRY(plan.status());
    WEIR_TRY_ASSIGN(const auto kept, internal::find_kept_rows(*directory, *plan));
    for (const internal::KeptRows& rows : kept) {
      result.remnants.push_back(
          {join_path(join_path(data, "log"), rows.changelog.to_string()), rows.what});
    }
  }
  return {};
}

}  // namespace

void note_kept_rows(const std::string& data, log::ErasureResult& result) {
  const auto is_changelog = [](const TopicDescription& topic) {
    return topic.name.ends_with("-changelog");
  };
  if (std::ranges::none_of(result.compacted_topics, is_changelog)) {
    return;
  }
  if (const Status added = add_kept_rows(data, result); !added.ok()) {
    result.remnants.push_back(
        {join_path(data, "log"),
         fmt::format(
             "its changelogs may have rows that tombstones do not reach, which could not be "
             "checked ({}); search them with `weir log dump`",
             added.error().message())});
  }
}

Status erase_local_state(FileSystem& files, const std::string& state_dir,
                         log::ErasureResult& result) {
  // An application or a group, and below it lanes or processors.
  return erase_state_below(files, state_dir, 2, result);
}

}  // namespace weir::cli
