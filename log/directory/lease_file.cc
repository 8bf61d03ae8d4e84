#include "log/directory/lease_file.h"

#include "log/storage/remote/remote_offsets.h"

#include <fmt/format.h>

#include <array>
#include <sstream>
#include <utility>

namespace weir::log {
namespace {

using LeaseLines = std::array<std::string, 5>;

std::string lease_path(const std::string& folder) {
  return join_path(folder, fmt::format("{}.home", kRemoteOffsetsName));
}

Result<LeaseLines> read_lease_lines(FileSystem& files, const std::string& folder) {
  const Result<std::string> text = read_file(files, lease_path(folder));
  if (!text.ok() && text.error().code() != Errc::kNotFound) {
    return text.error();
  }
  LeaseLines lines;
  std::istringstream input(text.ok() ? *text : "");
  for (std::string& line : lines) {
    std::getline(input, line);
  }
  return lines;
}

}  // namespace

LeaseFile::LeaseFile(FileSystem& files, std::string folder, std::string url)
    : files_(files), folder_(std::move(folder)), url_(std::move(url)) {}

Result<std::string> LeaseFile::last_url(FileSystem& files, const std::string& folder) {
  WEIR_TRY_ASSIGN(const LeaseLines lines, read_lease_lines(files, folder));
  return lines[0];
}

Result<LocalLease> LeaseFile::read() const {
  WEIR_TRY_ASSIGN(const LeaseLines lines, read_lease_lines(files_, folder_));
  const auto& [url, inode, previous, next, mode] = lines;
  WEIR_TRY_ASSIGN(const FileInfo folder, files_.info(folder_));
  return LocalLease{previous, next, mode == "take-over",
                    url == url_ && inode != std::to_string(folder.inode)};
}

Status LeaseFile::write(const LocalLease& lease) const {
  WEIR_TRY_ASSIGN(const FileInfo folder, files_.info(folder_));
  return replace_file(files_, lease_path(folder_),
                      fmt::format("{}\n{}\n{}\n{}\n{}", url_, folder.inode, lease.previous,
                                  lease.next, lease.takes_over ? "take-over\n" : ""));
}

}  // namespace weir::log
