#include "apps/averages/followed_file.h"

#include "apps/cli/input_file.h"

#include <weir/runtime/crc32c.h>

#include <fmt/core.h>

#include <algorithm>
#include <cerrno>
#include <fcntl.h>
#include <filesystem>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>
#include <utility>

namespace weir::averages {
namespace {

constexpr std::size_t kMarkBytes = 4096;
// A replacement that keeps growing is read as a new file after this many polls.
constexpr int kReplacementWaitsMax = 10;
// A partial copy of the old content is read as a new file after this many polls without a change.
constexpr int kStalledWaitsMax = 600;

Error read_error() {
  return {Errc::kIo, fmt::format("cannot read the file: {}; fix this and restart to resume",
                                 std::generic_category().message(errno))};
}

std::int64_t modified_ns(const struct stat& status) {
  return status.st_mtim.tv_sec * 1'000'000'000 + status.st_mtim.tv_nsec;
}

}  // namespace

void FileMarker::add(std::string_view bytes) {
  size_ += bytes.size();
  head_ += bytes.substr(0, kMarkBytes - head_.size());
  tail_ += bytes;
  tail_.erase(0, tail_.size() - head_.size());
}

FileMark FileMarker::mark() const {
  return {.size = size_, .checksum = crc32c_extend(crc32c(head_), tail_)};
}

class FollowedFile::Handle {
 public:
  // Returns null and sets errno on failure.
  static std::unique_ptr<Handle> open(const char* path) {
    const int descriptor = ::open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    return descriptor < 0 ? nullptr : std::make_unique<Handle>(descriptor);
  }
  explicit Handle(int descriptor) : descriptor_(descriptor) {}
  ~Handle() { ::close(descriptor_); }
  Handle(const Handle&) = delete;
  Handle& operator=(const Handle&) = delete;

  Result<struct stat> status() const {
    struct stat result{};
    if (::fstat(descriptor_, &result) != 0) {
      return read_error();
    }
    return result;
  }
  Result<std::string> read(std::uint64_t offset, std::size_t size) const {
    std::string bytes(size, '\0');
    const ssize_t got = ::pread(descriptor_, bytes.data(), size, static_cast<off_t>(offset));
    if (got < 0) {
      return read_error();
    }
    bytes.resize(static_cast<std::size_t>(got));
    return bytes;
  }
  Result<bool> matches(const FileMark& mark) const {
    const std::size_t size = std::min<std::uint64_t>(mark.size, kMarkBytes);
    WEIR_TRY_ASSIGN(const std::string head, read(0, size));
    WEIR_TRY_ASSIGN(const std::string tail, read(mark.size - size, size));
    return tail.size() == size && crc32c_extend(crc32c(head), tail) == mark.checksum;
  }

 private:
  const int descriptor_;
};

FollowedFile::FollowedFile(std::string path, const FileMark& mark)
    : path_(std::move(path)), mark_(mark), file_(find_rotated(Rotation::kRenamed)) {}

FollowedFile::~FollowedFile() = default;

std::unique_ptr<FollowedFile::Handle> FollowedFile::find_rotated(Rotation rotation) const {
  std::error_code error;
  const std::filesystem::path path = std::filesystem::absolute(path_, error);
  for (std::filesystem::directory_iterator entry(path.parent_path(), error), end;
       mark_.size > 0 && !error && entry != end; entry.increment(error)) {
    struct stat status{};
    if (::stat(entry->path().c_str(), &status) != 0 || !S_ISREG(status.st_mode)) {
      continue;
    }
    const bool is_candidate =
        rotation == Rotation::kRenamed
            ? status.st_ino == mark_.inode
            : entry->path().filename().string().starts_with(path.filename().string()) &&
                  modified_ns(status) >= mark_.modified_ns;
    if (auto file = is_candidate ? Handle::open(entry->path().c_str()) : nullptr) {
      if (const Result<bool> matches = file->matches(mark_); matches.ok() && *matches) {
        return file;
      }
    }
  }
  return nullptr;
}

Result<FollowedFile::Event> FollowedFile::poll() {
  if (!file_) {
    return check_path();
  }
  WEIR_TRY_ASSIGN(const struct stat status, file_->status());
  WEIR_TRY_ASSIGN(chunk_, file_->read(read_.size(), cli::InputFile::kChunkBytes));
  // Checked after the read, so that a chunk from the middle of a rewritten file is never used.
  WEIR_TRY_ASSIGN(const bool matches, file_->matches(mark_));
  if (!matches) {
    file_.reset();
  }
  if (!matches || chunk_.empty()) {
    return check_path();
  }
  read_.add(chunk_);
  if (read_.size() >= mark_.size) {
    mark_ = read_.mark();
    mark_.inode = status.st_ino;
    mark_.modified_ns = modified_ns(status);
  }
  return Event::kData;
}

// While the new file is empty, the writer may still append to the old one. While it grows, it may
// turn out to be the old content being saved again.
Result<bool> FollowedFile::should_wait_for(const Handle& replacement) {
  WEIR_TRY_ASSIGN(const struct stat status, replacement.status());
  const auto size = static_cast<std::uint64_t>(status.st_size);
  const bool has_changed = std::exchange(replacement_size_, size) != size;
  if (size == 0) {
    return true;
  }
  WEIR_TRY_ASSIGN(const std::string head, replacement.read(0, kMarkBytes));
  if (size < mark_.size && read_.head().starts_with(head)) {
    stalled_waits_ = has_changed ? 0 : stalled_waits_ + 1;
    return stalled_waits_ < kStalledWaitsMax;
  }
  if (waits_ > 0 && !has_changed) {
    return false;
  }
  return waits_++ < kReplacementWaitsMax;
}

// The open file has nothing new. Decides what the file that now has the name means.
Result<FollowedFile::Event> FollowedFile::check_path() {
  std::unique_ptr<Handle> named = Handle::open(path_.c_str());
  if (!named) {
    return errno == ENOENT ? Result<Event>(Event::kIdle) : Result<Event>(read_error());
  }
  WEIR_TRY_ASSIGN(const bool matches, named->matches(mark_));
  if (matches) {
    file_ = std::move(named);
    waits_ = 0;
    stalled_waits_ = 0;
    return Event::kIdle;
  }
  if (!file_) {
    file_ = find_rotated(Rotation::kCopied);
    if (file_) {
      return Event::kIdle;
    }
  }
  WEIR_TRY_ASSIGN(const bool should_wait, should_wait_for(*named));
  if (should_wait) {
    return Event::kIdle;
  }
  file_ = std::move(named);
  mark_ = {};
  read_ = {};
  waits_ = 0;
  return Event::kReplaced;
}

}  // namespace weir::averages
