#include "log/server/security/file_watch.h"

#include <weir/runtime/file_system.h>

#include <filesystem>
#include <utility>

namespace weir::log {

FileWatch::FileWatch(std::vector<std::string> paths)
    : paths_(std::move(paths)), contents_(read_all()) {}

void FileWatch::start(Duration interval, std::function<void()> on_change) {
  interval_ = interval;
  on_change_ = std::move(on_change);
  thread_ = make_asio_executor(1);
  timers_ = thread_.get();
  timers_->post_after(interval_, [this] { check(); });
}

// A file that cannot be read counts as empty.
std::vector<std::string> FileWatch::read_all() const {
  constexpr std::size_t kFileBytesMax = 16U << 20U;
  std::vector<std::string> contents;
  contents.reserve(paths_.size());
  for (const std::string& path : paths_) {
    if (std::error_code failed; !std::filesystem::is_regular_file(path, failed)) {
      contents.emplace_back();  // reading a pipe would take its content from the real reader
      continue;
    }
    Result<std::string> text = read_file(posix_file_system(), path, kFileBytesMax);
    contents.push_back(text.ok() ? *std::move(text) : std::string());
  }
  return contents;
}

void FileWatch::check() {
  if (std::vector<std::string> now = read_all(); now != contents_) {
    contents_ = std::move(now);
    on_change_();
  }
  timers_->post_after(interval_, [this] { check(); });
}

}  // namespace weir::log
