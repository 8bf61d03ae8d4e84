#pragma once

#include <weir/runtime/file_system.h>
#include <weir/runtime/thread_annotations.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace weir::log {

// A file of the write-ahead log while it is made. Zeros are written, not only reserved: a durable
// write into blocks that were never written has to change the file system's own records, too
// (reference P 2.3: four times as many syncs a second). They are written and synced piece by piece
// on the file system's threads: a frame that is written meanwhile waits for one piece at most.
// Threading: thread-safe.
class WalFileMaking : public std::enable_shared_from_this<WalFileMaking> {
 public:
  // `path` in `folder` must not exist.
  static std::shared_ptr<WalFileMaking> start(FileSystem& files, const std::string& folder,
                                              const std::string& path, std::uint64_t bytes);

  // The file's name until it is complete. A power cut can leave holes in it, and a frame could not
  // be written there on a full disk.
  static std::string unfinished_path(const std::string& folder) {
    return join_path(folder, "unfinished");
  }

  bool is_done() const WEIR_EXCLUDES(mutex_);
  // `next` runs once, when it is done; at once when it is. Requires: one at a time.
  void then(std::function<void()> next) WEIR_EXCLUDES(mutex_);
  // Returns when it is done. `gives_up`: ends it behind the present piece.
  void wait(bool gives_up) WEIR_EXCLUDES(mutex_);
  // The file stands there, durably; after an error it is gone. Requires: is_done().
  Status status() const WEIR_EXCLUDES(mutex_);

  const std::string& path() const { return path_; }
  std::uint64_t bytes() const { return bytes_; }

 private:
  WalFileMaking(FileSystem& files, std::string folder, std::string path, std::uint64_t bytes)
      : files_(files), folder_(std::move(folder)), path_(std::move(path)), bytes_(bytes) {}
  void run();
  IoRequest next_request();
  void finish(Status status) WEIR_EXCLUDES(mutex_);

  FileSystem& files_;
  const std::string folder_;
  const std::string path_;
  const std::uint64_t bytes_;

  // Of whoever completes a request; one is under way at a time.
  std::shared_ptr<File> file_;
  std::string zeros_;
  std::uint64_t written_ = 0;
  std::uint64_t synced_ = 0;
  Status failure_;

  mutable Mutex mutex_;
  CondVar changed_;
  bool is_given_up_ WEIR_GUARDED_BY(mutex_) = false;
  bool is_done_ WEIR_GUARDED_BY(mutex_) = false;
  Status status_ WEIR_GUARDED_BY(mutex_);
  std::function<void()> next_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::log
