#include "apps/lib/input/input_paths.h"

#include "apps/lib/input/ascii.h"
#include "apps/lib/input/text/escape.h"
#include "apps/lib/input/text/text_decoder.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <set>
#include <sys/stat.h>

namespace weir::cli {
namespace {

Result<bool> have_same_content(const std::string& one, const std::string& other,
                               const FileFormat& format) {
  WEIR_TRY_ASSIGN(const auto first, open_input(one, format));
  WEIR_TRY_ASSIGN(const auto second, open_input(other, format));
  for (std::string_view a, b;;) {
    WEIR_TRY_ASSIGN(a, a.empty() ? first->read() : a);
    WEIR_TRY_ASSIGN(b, b.empty() ? second->read() : b);
    const std::size_t size = std::min(a.size(), b.size());
    if (size == 0 || a.substr(0, size) != b.substr(0, size)) {
      return a.empty() && b.empty();
    }
    a.remove_prefix(size);
    b.remove_prefix(size);
  }
}

}  // namespace

Result<std::vector<std::string>> InputPaths::entries_of(const std::string& folder) const {
  std::vector<std::string> entries;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(folder, error), end; !error && entry != end;
       entry.increment(error)) {
    const char first = entry->path().filename().native().front();
    if (first != '.' && first != '_') {
      entries.push_back(entry->path());
    } else if (std::error_code ignored; first == '_' && entry->file_size(ignored) != 0) {
      notices_.warn_of_file(
          fmt::format("{} is skipped, because its name starts with '_'; name it to read it",
                      escaped(entry->path().native())));
    }
  }
  if (error) {
    return Error(Errc::kIo, fmt::format("cannot list the folder {}: {}; name its files instead",
                                        escaped(folder), error.message()));
  }
  return entries;
}

bool InputPaths::is_repeated(const std::string& path, const FileFormat& format) {
  struct stat status{};
  if (::stat(path.c_str(), &status) != 0 ||
      (!S_ISREG(status.st_mode) && !S_ISDIR(status.st_mode))) {
    return false;
  }
  const auto [first, is_new] = paths_.try_emplace({status.st_dev, status.st_ino}, path);
  if (!is_new) {
    notices_.warn_of_file(fmt::format("{} is skipped, because it is already read as {}",
                                      escaped(path), escaped(first->second)));
  }
  return !is_new || (S_ISREG(status.st_mode) && is_copy(path, format));
}

bool InputPaths::is_copy(const std::string& path, const FileFormat& format) {
  const auto [first, is_new] = originals_.emplace(without_compression_extension(path), path);
  if (is_new) {
    return false;
  }
  const Result<bool> compared =
      have_same_content(first->second, path, format);  // the reader reports errors
  const bool is_same = compared.ok() && *compared;
  notices_.warn_of_file(
      is_same ? fmt::format("{} is skipped, because it has the same content as {}", escaped(path),
                            escaped(first->second))
              : fmt::format(
                    "both {} and {} are read; if one is an earlier copy of the other, remove it",
                    escaped(first->second), escaped(path)));
  return is_same;
}

Result<std::vector<std::string>> InputPaths::add(const std::string& path,
                                                 const FileFormat& format) {
  if (path == "-") {
    return std::vector{path};
  }
  std::vector<std::string> files;
  bool has_repeats = false;
  std::error_code ignored;  // opening the file reports it
  // Links come last, so that a file is read under its own name.
  for (std::set<std::pair<bool, std::string>> pending{{false, path}}; !pending.empty();) {
    const std::string next = pending.extract(pending.begin()).value().second;
    if (is_repeated(next, format)) {
      has_repeats = true;
    } else if (std::filesystem::is_directory(next, ignored)) {
      WEIR_TRY_ASSIGN(const std::vector<std::string> entries, entries_of(next));
      for (const std::string& entry : entries) {
        pending.emplace(std::filesystem::is_symlink(entry, ignored), entry);
      }
    } else {
      files.push_back(next);
    }
  }
  if (files.empty() && (!has_repeats || originals_.empty())) {
    return Error(Errc::kNotFound,
                 fmt::format("the folder {} has no files; check its path", escaped(path)));
  }
  std::ranges::sort(files);
  return files;
}

void choose_decompression(InputFile& file, const FileFormat& format) {
  if (format.encoding == kBinaryEncoding) {
    file.keep_compression();
  }
  if (format.decompression_mib > 0) {
    file.limit_window(format.decompression_mib);
  }
}

Result<std::unique_ptr<InputFile>> open_input(const std::string& path, const FileFormat& format) {
  WEIR_TRY_ASSIGN(std::unique_ptr<InputFile> file, InputFile::open(path, "input"));
  choose_decompression(*file, format);
  return file;
}

std::string content_extension(const std::string& path) {
  return std::filesystem::path(lower_case(without_compression_extension(path))).extension();
}

}  // namespace weir::cli
