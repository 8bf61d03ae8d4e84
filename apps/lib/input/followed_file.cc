#include "apps/lib/input/followed_file.h"

#include "apps/lib/input/text/input_file.h"

#include <weir/runtime/crc32c.h>

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <fcntl.h>
#include <filesystem>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>
#include <utility>

namespace weir::cli {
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

// A regular file in the directory of the followed file.
struct Sibling {
  std::string path;
  std::uint64_t inode = 0;
  std::int64_t modified_ns = 0;
  bool is_empty = false;
  bool has_similar_name = false;

  // Editors keep the previous version of a file that they save under such a name, and NFS and FUSE
  // rename a deleted file that is still open.
  bool is_backup() const {
    const std::string name = std::filesystem::path(path).filename().string();
    return name.ends_with('~') || name.ends_with(".bak") || name.starts_with(".nfs") ||
           name.starts_with(".fuse_hidden");
  }
};

std::vector<Sibling> siblings_of(const std::string& name) {
  std::vector<Sibling> siblings;
  std::error_code error;
  const std::filesystem::path path = std::filesystem::absolute(name, error);
  for (std::filesystem::directory_iterator entry(path.parent_path(), error), end;
       !error && entry != end; entry.increment(error)) {
    struct stat status{};
    if (::stat(entry->path().c_str(), &status) == 0 && S_ISREG(status.st_mode)) {
      siblings.push_back({.path = entry->path().string(),
                          .inode = status.st_ino,
                          .modified_ns = modified_ns(status),
                          .is_empty = status.st_size == 0,
                          .has_similar_name = entry->path().filename().string().starts_with(
                              path.filename().string())});
    }
  }
  return siblings;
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
    : path_(std::move(path)),
      mark_(mark),
      file_(find_rotated(Rotation::kRenamed)),
      current_ns_(mark.modified_ns) {}

FollowedFile::~FollowedFile() = default;

std::unique_ptr<FollowedFile::Handle> FollowedFile::find_rotated(Rotation rotation) const {
  if (mark_.size == 0) {
    return nullptr;
  }
  for (const Sibling& sibling : siblings_of(path_)) {
    const bool is_candidate =
        rotation == Rotation::kRenamed
            ? sibling.inode == mark_.inode
            : sibling.has_similar_name && sibling.modified_ns >= mark_.modified_ns;
    if (auto file = is_candidate ? Handle::open(sibling.path.c_str()) : nullptr) {
      if (const Result<bool> matches = file->matches(mark_); matches.ok() && *matches) {
        return file;
      }
    }
  }
  return nullptr;
}

Result<FollowedFile::Event> FollowedFile::poll() {
  is_at_end_ = false;
  if (!file_) {
    return check_path();
  }
  WEIR_TRY_ASSIGN(const struct stat status, file_->status());
  WEIR_TRY_ASSIGN(chunk_, file_->read(read_.size(), InputFile::kChunkBytes));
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
  struct stat named{};
  is_at_end_ = read_.size() >= static_cast<std::uint64_t>(status.st_size) &&
               ::stat(path_.c_str(), &named) == 0 && named.st_ino == status.st_ino;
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

// Whether the file that was read lives on under another name, other than as an editor's backup.
Result<bool> FollowedFile::was_renamed(std::uint64_t named_inode) const {
  if (!file_ || mark_.size == 0 || named_inode == mark_.inode) {
    return false;
  }
  WEIR_TRY_ASSIGN(const struct stat status, file_->status());
  return status.st_ino == mark_.inode && status.st_nlink > 0 &&
         std::ranges::none_of(siblings_of(path_), [this](const Sibling& sibling) {
           return sibling.inode == mark_.inode && sibling.is_backup();
         });
}

Status FollowedFile::find_skipped(std::uint64_t named_inode) {
  skipped_.clear();
  std::uint64_t old_inode = named_inode;
  if (file_) {
    WEIR_TRY_ASSIGN(const struct stat status, file_->status());
    old_inode = status.st_ino;
  }
  const std::int64_t since_ns = current_ns_ != 0 ? current_ns_ : mark_.modified_ns;
  for (const Sibling& sibling : siblings_of(path_)) {
    if (sibling.has_similar_name && !sibling.is_backup() && !sibling.is_empty && since_ns != 0 &&
        sibling.modified_ns > since_ns && sibling.inode != old_inode &&
        sibling.inode != named_inode) {
      skipped_.push_back(sibling.path);
    }
  }
  std::ranges::sort(skipped_);
  return {};
}

// The open file has nothing new. Decides what the file that now has the name means.
Result<FollowedFile::Event> FollowedFile::check_path() {
  std::unique_ptr<Handle> named = Handle::open(path_.c_str());
  if (!named) {
    is_at_end_ = true;
    return errno == ENOENT ? Result<Event>(Event::kIdle) : Result<Event>(read_error());
  }
  WEIR_TRY_ASSIGN(const bool matches, named->matches(mark_));
  WEIR_TRY_ASSIGN(const struct stat status, named->status());
  WEIR_TRY_ASSIGN(const bool is_renamed, was_renamed(status.st_ino));
  if (matches && !is_renamed) {
    file_ = std::move(named);
    mark_.inode = status.st_ino;
    current_ns_ = modified_ns(status);
    waits_ = 0;
    stalled_waits_ = 0;
    is_at_end_ = read_.size() >= static_cast<std::uint64_t>(status.st_size);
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
    is_at_end_ = status.st_size == 0;
    return Event::kIdle;
  }
  WEIR_TRY(find_skipped(status.st_ino));
  current_ns_ = modified_ns(status);
  file_ = std::move(named);
  mark_ = {};
  read_ = {};
  waits_ = 0;
  return Event::kReplaced;
}

}  // namespace weir::cli
