#pragma once

#include <weir/export/destination.h>
#include <weir/runtime/file_system.h>

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace weir::exporting {

// In the order of FileDestinationOptions::Format.
inline constexpr std::array<std::string_view, 3> kFileExtensions{"jsonl", "csv", "parquet"};

// The content of commit.json (docs/internals/formats/export.md).
struct FileCommit {
  ExportPosition position;
  std::uint64_t next_file = 0;
  std::vector<std::string> members;
  // The files of this commit, relative to the directory.
  std::vector<std::string> files;
};

// One topic's files in an export directory, and the protocol that commits them. Replacing
// commit.json is the commit; the staged files that it lists are renamed then, or after a crash.
class ExportDirectory {
 public:
  // Locks the topic's part of the directory. Errors: kLocked.
  static Result<std::unique_ptr<ExportDirectory>> open(FileSystem& files, std::string directory,
                                                       std::string topic, std::string extension);

  const std::string& topic() const { return topic_; }
  // Completes the last commit and removes uncommitted files. Errors: kExists if there are exported
  // files but no commit; kInvalidConfig if they have another format; kCorrupt.
  Result<std::optional<FileCommit>> recover();
  // The relative path of a new file. `folder` is empty or ends in a slash. Errors: kExists.
  Result<std::string> new_file(const std::string& folder, std::uint64_t number) const;
  // Where that file is written until its commit.
  std::string staged_path(const std::string& file) const;
  // Requires: the contents of the staged files are durable.
  Status commit(const FileCommit& commit);

 private:
  ExportDirectory(FileSystem& files, std::string directory, std::string topic,
                  std::string extension);
  Result<FileCommit> parse_commit(const std::string& text) const;
  Status publish(const FileCommit& commit);
  Status check_has_no_files(const std::string& folder, int depth) const;
  Error unknown_file(const std::string& path) const;

  FileSystem& files_;
  std::string directory_;
  std::string topic_;
  std::string extension_;
  std::string state_folder_;
  std::string commit_path_;
  std::unique_ptr<FileLock> lock_;
};

}  // namespace weir::exporting
