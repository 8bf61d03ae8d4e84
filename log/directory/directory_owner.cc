#include "log/directory/directory_owner.h"

#include "log/storage/partition/log_checkpoints.h"
#include "log/storage/remote/remote_offsets.h"
#include "log/storage/wal/wal_reader.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <unistd.h>
#include <utility>

namespace weir::log {
namespace {

constexpr std::string_view kLostAndFound = "lost+found";

Result<std::vector<DirectoryEntry>> entries_of(FileSystem& files, const std::string& folder) {
  Result<std::vector<DirectoryEntry>> entries = files.list(folder);
  if (!entries.ok() && entries.error().code() == Errc::kNotFound) {
    return std::vector<DirectoryEntry>();
  }
  return entries;
}

Status check_properties(FileSystem& files, const DirectoryLayout& layout) {
  WEIR_TRY_ASSIGN(const std::vector<DirectoryEntry> wal, entries_of(files, layout.wal));
  if (!wal.empty()) {
    return {};
  }
  WEIR_TRY_ASSIGN(const std::string text, read_file(files, layout.meta_properties));
  if (text.starts_with(kOwnPropertiesPrefix)) {
    return {};
  }
  return Error(Errc::kInvalidArgument,
               fmt::format("{} is a log directory of Apache Kafka; read it with: weir replay "
                           "--from-dir {}, or choose another folder with --data",
                           layout.log, layout.log));
}

Error foreign(const DirectoryLayout& layout, const std::string& entry) {
  return Error(Errc::kInvalidArgument,
               fmt::format("{} is not empty and not a Weir data directory (it holds '{}' and no "
                           "log/meta.properties); choose an empty or a new folder with --data",
                           layout.root, entry));
}

// Somebody has removed the whole log: what is left in wal/ is of topics that are gone. It goes
// before there is a log/ again, else a start after this one would replay it. The write-ahead log's
// own files go last: they say whose folder it is. log/.lock is not there yet.
Status begin_anew(FileSystem& files, const DirectoryLayout& layout) {
  constexpr std::string_view kLock = ".lock";
  WEIR_TRY_ASSIGN(const std::unique_ptr<FileLock> lock,
                  files.lock(join_path(layout.wal, kLock), lock_holder()));
  if (path_exists(files, layout.log)) {
    return {};  // another process has done it
  }
  WEIR_WARN("log/ was removed, starting with an empty log directory={}", layout.root);
  for (const bool is_log : {false, true}) {
    WEIR_TRY_ASSIGN(const std::vector<DirectoryEntry> entries, files.list(layout.wal));
    for (const DirectoryEntry& entry : entries) {
      if (entry.name == kLock || entry.name == kLostAndFound ||
          entry.name.ends_with(kWalSuffix) != is_log) {
        continue;
      }
      const std::string path = join_path(layout.wal, entry.name);
      WEIR_TRY(entry.kind == FileKind::kDirectory ? remove_tree(files, path)
                                                  : files.remove_file(path));
    }
    WEIR_TRY(files.sync_directory(layout.wal));
  }
  WEIR_TRY(files.create_directories(layout.log));
  return files.sync_directory(layout.root);
}

// Whether state/ holds the stores or the plan of an application.
Result<bool> has_application_state(FileSystem& files, const DirectoryLayout& layout) {
  const std::string state = join_path(layout.root, "state");
  WEIR_TRY_ASSIGN(const std::vector<DirectoryEntry> entries, entries_of(files, state));
  return std::ranges::any_of(entries, [&](const DirectoryEntry& entry) {
    const std::string folder = join_path(state, entry.name);
    return path_exists(files, join_path(folder, "lock")) &&
           (path_exists(files, join_path(folder, "rocksdb")) ||
            path_exists(files, join_path(folder, "plan.binpb")));
  });
}

// Only state/ is left. An empty log/ in which no start has begun may be a disk that is not mounted.
Status check_removed_log(FileSystem& files, const DirectoryLayout& layout, bool has_log) {
  if (has_log && !path_exists(files, layout.lock)) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("{} is empty, but {} has the state of applications; mount its disk, "
                             "or remove the empty folder to start with an empty log",
                             layout.log, layout.root));
  }
  WEIR_WARN("log/ was removed, starting with an empty log directory={}", layout.root);
  return {};
}

// All that a first start leaves that was cut short is empty folders, the locks and the bucket's URL.
Status check_beginnings(FileSystem& files, const DirectoryLayout& layout) {
  WEIR_TRY_ASSIGN(const std::vector<DirectoryEntry> root, files.list(layout.root));
  bool has_log = false;  // by its name: a link that leads nowhere for now is no removed log
  for (const DirectoryEntry& entry : root) {
    has_log = has_log || entry.name == "log";
    const bool ours = entry.name == "log" || entry.name == "wal" || entry.name == "state";
    if (!ours && entry.name != kLostAndFound) {
      return foreign(layout, entry.name);
    }
  }
  WEIR_TRY_ASSIGN(const std::vector<DirectoryEntry> wal, entries_of(files, layout.wal));
  const bool is_ours = std::any_of(wal.begin(), wal.end(), [](const DirectoryEntry& entry) {
    return entry.name.ends_with(kWalSuffix);
  });
  if (is_ours && !has_log) {
    return begin_anew(files, layout);
  }
  if (is_ours && path_exists(files, join_path(layout.log, fmt::format("{}-0", kMetadataTopic)))) {
    return {};  // its meta.properties is lost
  }
  WEIR_TRY_ASSIGN(const bool has_state, has_application_state(files, layout));
  for (const std::string_view folder : {"log", "wal", "state"}) {
    if (folder == "state" && has_state) {
      return check_removed_log(files, layout, has_log);
    }
    WEIR_TRY_ASSIGN(const std::vector<DirectoryEntry> entries,
                    entries_of(files, join_path(layout.root, folder)));
    for (const DirectoryEntry& entry : entries) {
      if (entry.name != ".lock" && entry.name != "meta.properties.tmp" &&
          entry.name != kLostAndFound && !entry.name.starts_with(kRemoteOffsetsName)) {
        return foreign(layout, join_path(folder, entry.name));
      }
    }
  }
  return {};
}

}  // namespace

std::string lock_holder() {
  return fmt::format("pid {} ({})", ::getpid(), program_invocation_short_name);
}

Status check_same_directory(FileSystem& files, const DirectoryLayout& layout, const Uuid& id) {
  const Result<std::string> text = read_file(files, layout.meta_properties);
  const bool is_gone = text.ok() ? text->find(id.to_string()) == std::string::npos
                                 : text.error().code() == Errc::kNotFound;
  if (!is_gone) {
    return {};
  }
  return Error(
      Errc::kNotFound,
      fmt::format(
          "data directory {} was removed or replaced while it was being read; open it again",
          layout.root));
}

Status check_owner(FileSystem& files, const DirectoryLayout& layout, bool read_only) {
  if (layout.root.empty()) {
    return Error(Errc::kInvalidArgument,
                 "the data directory has no name; name a folder, \".\" for the current one");
  }
  if (path_exists(files, layout.meta_properties)) {
    return check_properties(files, layout);
  }
  if (path_exists(files, join_path(layout.root, kUnfinishedRestore))) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("the restore of {} has not finished; wait for `weir restore`, or run "
                             "it again",
                             layout.root));
  }
  if (read_only) {
    return Error(Errc::kNotFound,
                 fmt::format("{} is not a Weir data directory (it has no log/meta.properties); "
                             "name one with --data, or write to it first",
                             layout.root));
  }
  Result<FileInfo> info = files.info(layout.root);
  if (!info.ok()) {
    if (info.error().code() != Errc::kNotFound) {
      return std::move(info).error();
    }
    return create_directories_durably(files, layout.root);
  }
  if (info->kind != FileKind::kDirectory) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("{} is a file; a data directory is a folder, choose another --data",
                             layout.root));
  }
  if (Status checked = check_beginnings(files, layout); !checked.ok()) {
    // Another process may have begun it since the first look: its lock says so.
    return path_exists(files, layout.meta_properties) ? check_properties(files, layout)
                                                      : std::move(checked);
  }
  // A process that made it may have been killed before it had done this.
  files.sync_directory(parent_path(layout.root))
      .ignore("a folder that somebody else made, in one that we may not open, is theirs to keep");
  return {};
}

}  // namespace weir::log
