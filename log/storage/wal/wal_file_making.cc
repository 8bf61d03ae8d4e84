#include "log/storage/wal/wal_file_making.h"

#include "log/storage/wal/handover.h"

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

constexpr std::uint64_t kPieceBytes = 256U << 10U;

}  // namespace

std::shared_ptr<WalFileMaking> WalFileMaking::start(FileSystem& files, const std::string& folder,
                                                    const std::string& path, std::uint64_t bytes) {
  const std::shared_ptr<WalFileMaking> making(new WalFileMaking(files, folder, path, bytes));
  Result<std::shared_ptr<File>> file =
      files.open(unfinished_path(folder), OpenMode::kCreateTruncate);
  if (!file.ok()) {
    making->finish(std::move(file).error());
    return making;
  }
  making->file_ = *std::move(file);
  making->zeros_.assign(static_cast<std::size_t>(std::min(bytes, kPieceBytes)), '\0');
  making->run();
  return making;
}

IoRequest WalFileMaking::next_request() {
  IoRequest request;
  request.file = file_;
  if (written_ > synced_) {
    synced_ = written_;
    return request;  // a sync
  }
  request.kind = IoRequest::Kind::kWrite;
  request.position = written_;
  request.bytes.bytes = ByteView(zeros_).substr(
      0, static_cast<std::size_t>(std::min<std::uint64_t>(zeros_.size(), bytes_ - written_)));
  written_ += request.bytes.bytes.size();
  return request;
}

void WalFileMaking::run() {
  while (true) {
    bool is_given_up = false;
    {
      const MutexLock lock(mutex_);
      is_given_up = is_given_up_;
    }
    if (!failure_.ok() || is_given_up || synced_ == bytes_) {
      file_.reset();
      Status status = is_given_up ? Status(Error(Errc::kClosed, path_ + " is not needed any more"))
                                  : std::move(failure_);
      if (status.ok()) {
        status = files_.rename(unfinished_path(folder_), path_);
      }
      finish(status.ok() ? files_.sync_directory(folder_) : std::move(status));
      return;
    }
    const Handover handover;
    files_.submit(next_request(), [self = shared_from_this(), handover](Status status) {
      self->failure_ = std::move(status);
      if (handover.arrive()) {
        self->run();
      }
    });
    if (!handover.arrive()) {
      return;
    }
  }
}

void WalFileMaking::finish(Status status) {
  if (!status.ok()) {
    files_.remove_file(unfinished_path(folder_)).ignore("the next attempt truncates it");
    files_.remove_file(path_).ignore("the failure is told; the name is not used again");
  }
  std::function<void()> next;
  {
    const MutexLock lock(mutex_);
    status_ = std::move(status);
    is_done_ = true;
    next = std::move(next_);
    changed_.notify_all();
  }
  if (next) {
    next();
  }
}

bool WalFileMaking::is_done() const {
  const MutexLock lock(mutex_);
  return is_done_;
}

Status WalFileMaking::status() const {
  const MutexLock lock(mutex_);
  return status_;
}

void WalFileMaking::then(std::function<void()> next) {
  {
    const MutexLock lock(mutex_);
    if (!is_done_) {
      next_ = std::move(next);
      return;
    }
  }
  next();
}

void WalFileMaking::wait(bool gives_up) {
  const MutexLock lock(mutex_);
  is_given_up_ = is_given_up_ || gives_up;
  while (!is_done_) {
    changed_.wait(mutex_);
  }
}

}  // namespace weir::log
