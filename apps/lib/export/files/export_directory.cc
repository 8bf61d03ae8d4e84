#include "apps/lib/export/files/export_directory.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <set>
#include <unistd.h>

namespace weir::exporting {
namespace {

constexpr std::string_view kStagedSuffix = ".staged";
constexpr std::size_t kFileNumberDigits = 10;

// Unlike path_exists(), it does not take a failure for absence.
Result<bool> is_present(FileSystem& files, const std::string& path) {
  const Result<FileInfo> info = files.info(path);
  if (!info.ok() && info.error().code() != Errc::kNotFound) {
    return info.error();
  }
  return info.ok();
}

bool is_file_of_topic(std::string_view name, const std::string& topic) {
  if (!name.starts_with(topic + "-")) {
    return false;
  }
  name.remove_prefix(topic.size() + 1);
  return name.find_first_not_of("0123456789") == kFileNumberDigits &&
         name[kFileNumberDigits] == '.' &&
         std::ranges::count(kFileExtensions, name.substr(kFileNumberDigits + 1)) > 0;
}

}  // namespace

ExportDirectory::ExportDirectory(FileSystem& files, std::string directory, std::string topic,
                                 std::string extension)
    : files_(files),
      directory_(std::move(directory)),
      topic_(std::move(topic)),
      extension_(std::move(extension)),
      state_folder_(join_path(directory_, ".weir-export/" + topic_)),
      commit_path_(join_path(state_folder_, "commit.json")) {}

Result<std::unique_ptr<ExportDirectory>> ExportDirectory::open(FileSystem& files,
                                                               std::string directory,
                                                               std::string topic,
                                                               std::string extension) {
  std::unique_ptr<ExportDirectory> self(
      new ExportDirectory(files, std::move(directory), std::move(topic), std::move(extension)));
  WEIR_TRY(create_directories_durably(files, self->state_folder_));
  auto lock = files.lock(join_path(self->state_folder_, "lock"), fmt::format("pid {}", ::getpid()));
  if (!lock.ok() && lock.error().code() == Errc::kLocked) {
    return std::move(lock).error().with_context(
        fmt::format("another export of topic {} is writing to {}", self->topic_, self->directory_));
  }
  WEIR_TRY_ASSIGN(self->lock_, std::move(lock));
  return self;
}

Result<std::optional<FileCommit>> ExportDirectory::recover() {
  // A killed process may have left names, such as that of its commit, that are not durable yet.
  files_.sync_directory(parent_path(directory_)).ignore("the parent may be unreadable");
  for (const std::string& folder : {directory_, parent_path(state_folder_), state_folder_}) {
    WEIR_TRY(files_.sync_directory(folder));
  }
  std::optional<FileCommit> last;
  WEIR_TRY_ASSIGN(const bool has_commit, is_present(files_, commit_path_));
  if (has_commit) {
    WEIR_TRY_ASSIGN(const std::string text, read_file(files_, commit_path_));
    Result<FileCommit> parsed = parse_commit(text);
    if (!parsed.ok()) {
      return std::move(parsed).error().with_context(commit_path_);
    }
    last = *std::move(parsed);
    WEIR_TRY(publish(*last));
  } else {
    WEIR_TRY(check_has_no_files(directory_, 0));
  }
  WEIR_TRY_ASSIGN(const std::vector<DirectoryEntry> entries, files_.list(state_folder_));
  for (const DirectoryEntry& entry : entries) {
    if (entry.name.ends_with(kStagedSuffix)) {
      WEIR_TRY(files_.remove_file(join_path(state_folder_, entry.name)));
    }
  }
  return last;
}

Result<FileCommit> ExportDirectory::parse_commit(const std::string& text) const {
  WEIR_TRY_ASSIGN(ExportPosition position, ExportPosition::from_json(text));
  try {
    const nlohmann::json stored = nlohmann::json::parse(text);
    if (const auto format = stored.at("format").get<std::string>(); format != extension_) {
      return Error(Errc::kInvalidConfig,
                   fmt::format("topic {} was exported to this directory as {}; keep that format, "
                               "or use another directory",
                               topic_, format));
    }
    return FileCommit{std::move(position), stored.at("next_file").get<std::uint64_t>(),
                      stored.at("members").get<std::vector<std::string>>(),
                      stored.at("files").get<std::vector<std::string>>()};
  } catch (const nlohmann::json::exception& error) {
    return Error(Errc::kCorrupt,
                 fmt::format("the file is damaged ({}); restore it from a backup", error.what()));
  }
}

Result<std::string> ExportDirectory::new_file(const std::string& folder,
                                              std::uint64_t number) const {
  std::string file =
      fmt::format("{}{}-{:0{}}.{}", folder, topic_, number, kFileNumberDigits, extension_);
  if (const std::string path = join_path(directory_, file); path_exists(files_, path)) {
    return unknown_file(path);
  }
  return file;
}

// The name has no format's extension, so that no reader's pattern matches it.
std::string ExportDirectory::staged_path(const std::string& file) const {
  const std::size_t start = file.rfind('-') + 1;
  return join_path(state_folder_,
                   file.substr(start, file.rfind('.') - start).append(kStagedSuffix));
}

Status ExportDirectory::commit(const FileCommit& commit) {
  nlohmann::json stored = nlohmann::json::parse(commit.position.to_json());
  stored["format"] = extension_;
  stored["next_file"] = commit.next_file;
  stored["members"] = commit.members;
  stored["files"] = commit.files;
  WEIR_TRY(files_.sync_directory(state_folder_));
  WEIR_TRY(replace_file(files_, commit_path_, stored.dump() + "\n"));
  return publish(commit);
}

// A file that is no longer staged was published before, and its reader may have removed it since.
Status ExportDirectory::publish(const FileCommit& commit) {
  std::set<std::string> folders;
  std::set<std::string> parents;
  std::vector<std::string> staged;
  for (const std::string& file : commit.files) {
    WEIR_TRY_ASSIGN(const bool is_staged, is_present(files_, staged_path(file)));
    const std::string folder = parent_path(join_path(directory_, file));
    if (is_staged) {
      staged.push_back(file);
      WEIR_TRY(files_.create_directories(folder));
      for (std::string at = parent_path(file); at != "."; at = parent_path(at)) {
        parents.insert(parent_path(join_path(directory_, at)));
      }
    }
    if (is_staged || path_exists(files_, folder)) {
      folders.insert(folder);
    }
  }
  // A file must not move into a folder that a power failure can still remove.
  for (const std::string& parent : parents) {
    WEIR_TRY(files_.sync_directory(parent));
  }
  for (const std::string& file : staged) {
    WEIR_TRY(files_.rename(staged_path(file), join_path(directory_, file)));
  }
  for (const std::string& folder : folders) {
    WEIR_TRY(files_.sync_directory(folder));
  }
  return files_.sync_directory(state_folder_);
}

Status ExportDirectory::check_has_no_files(const std::string& folder, int depth) const {
  WEIR_TRY_ASSIGN(const std::vector<DirectoryEntry> entries, files_.list(folder));
  for (const DirectoryEntry& entry : entries) {
    const std::string path = join_path(folder, entry.name);
    if (is_file_of_topic(entry.name, topic_)) {
      return unknown_file(path);
    }
    if (depth < 2 && entry.name.starts_with(depth == 0 ? "dt=" : "hr=") &&
        is_folder(files_, folder, entry)) {
      WEIR_TRY(check_has_no_files(path, depth + 1));
    }
  }
  return {};
}

Error ExportDirectory::unknown_file(const std::string& path) const {
  return Error(Errc::kExists,
               fmt::format("{} exists, but {} is missing or older, so records would be repeated; "
                           "restore that file, remove the exported files or use another directory",
                           path, commit_path_));
}

}  // namespace weir::exporting
