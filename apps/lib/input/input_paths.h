#pragma once

#include "apps/lib/input/notices.h"
#include "apps/lib/input/text/input_file.h"

#include <weir/main/file_format.h>
#include <weir/runtime/result.h>

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace weir::cli {

// Lists the files of one topic, each of them once: a further link to a file, and its compressed copy,
// are skipped with a warning.
//
// Bounds: two entries for each file. Threading: confined to its owner, which keeps `notices` alive.
class InputPaths {
 public:
  explicit InputPaths(const Notices& notices) : notices_(notices) {}

  // The new files of a folder and its subfolders in the order of their paths, or else `path` if it
  // is new. Names that start with '.' or '_' are skipped, as Hadoop and Spark do.
  // Errors: kNotFound for a folder without files; kIo.
  Result<std::vector<std::string>> add(const std::string& path, const FileFormat& format);

 private:
  Result<std::vector<std::string>> entries_of(const std::string& folder) const;
  bool is_repeated(const std::string& path, const FileFormat& format);
  bool is_copy(const std::string& path, const FileFormat& format);

  const Notices& notices_;
  std::map<std::pair<std::uint64_t, std::uint64_t>, std::string> paths_;  // by device and inode
  std::map<std::string, std::string> originals_;  // by the path without its compression
};

// Applies the decompression that `format` asks for. Call it before the first read.
void choose_decompression(InputFile& file, const FileFormat& format);
// Opens a file with that decompression. Errors: as InputFile::open().
Result<std::unique_ptr<InputFile>> open_input(const std::string& path, const FileFormat& format);

// The extension of a file in lower case, such as ".csv", without that of its compression.
std::string content_extension(const std::string& path);

}  // namespace weir::cli
