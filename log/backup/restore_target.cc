#include "log/backup/restore_target.h"

#include "log/directory/directory_layout.h"
#include "log/directory/directory_owner.h"

#include <fmt/format.h>

namespace weir::log::backup {
namespace {

Status check_restorable(FileSystem& files, const std::string& path) {
  const Result<FileInfo> info = files.info(path);
  if (!info.ok()) {
    return info.error().code() == Errc::kNotFound ? Status() : info.status();
  }
  if (info->kind != FileKind::kDirectory) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("{} is a file; choose a new or an empty folder with --data", path));
  }
  const bool was_interrupted = path_exists(files, join_path(path, kUnfinishedRestore));
  WEIR_TRY_ASSIGN(const std::vector<DirectoryEntry> entries, files.list(path));
  for (const DirectoryEntry& entry : entries) {
    if (entry.name != "state" && entry.name != "lost+found" && entry.name != kUnfinishedRestore &&
        (entry.name != "wal" || !was_interrupted)) {
      return Error(Errc::kInvalidArgument,
                   fmt::format("{} already holds '{}', and a restore overwrites nothing; choose a "
                               "new or an empty folder with --data",
                               path, entry.name));
    }
  }
  return {};
}

}  // namespace

Result<RestoreTarget> RestoreTarget::claim(FileSystem& files, const std::string& path) {
  if (path.empty()) {
    return Error(Errc::kInvalidArgument, "the data directory has no name; give one with --data");
  }
  WEIR_TRY(check_restorable(files, path));
  const std::string folder = join_path(path, kUnfinishedRestore);
  WEIR_TRY(create_directories_durably(files, folder));
  // A killed restore may have created both folders without a sync.
  WEIR_TRY(files.sync_directory(path));
  files.sync_directory(parent_path(path)).ignore("the parent may belong to somebody else");
  WEIR_TRY_ASSIGN(std::unique_ptr<FileLock> lock,
                  files.lock(join_path(folder, "lock"), lock_holder()));
  WEIR_TRY(check_restorable(files, path));  // another restore may have finished meanwhile
  RestoreTarget target(files, path, std::move(lock));
  WEIR_TRY(remove_tree(files, target.staging()));
  WEIR_TRY(remove_tree(files, DirectoryLayout(path).wal));
  WEIR_TRY(create_directories_durably(files, target.staging()));
  return target;
}

std::string RestoreTarget::staging() const {
  return join_path(join_path(path_, kUnfinishedRestore), "data");
}

Result<std::string> RestoreTarget::keep_cluster_id(const std::string& backup,
                                                   const std::string& fresh) const {
  const std::string file = join_path(join_path(path_, kUnfinishedRestore), "cluster-id");
  const std::string heading = backup + "\n";
  if (const Result<std::string> kept = read_file(*files_, file);
      kept.ok() && kept->starts_with(heading)) {
    return kept->substr(heading.size());
  }
  WEIR_TRY(replace_file(*files_, file, heading + fresh));
  return fresh;
}

Status RestoreTarget::publish() {
  const DirectoryLayout staged(staging());
  const DirectoryLayout published(path_);
  for (const std::string DirectoryLayout::* part : {&DirectoryLayout::wal, &DirectoryLayout::log}) {
    WEIR_TRY(files_->rename(staged.*part, published.*part));
    WEIR_TRY(files_->sync_directory(staged.root));
    WEIR_TRY(files_->sync_directory(path_));
  }
  WEIR_TRY(remove_tree(*files_, join_path(path_, kUnfinishedRestore)));
  return files_->sync_directory(path_);
}

}  // namespace weir::log::backup
