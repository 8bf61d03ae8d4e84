// Files are the kernel's. They get virtual modification times, a sync only takes virtual time, and
// a folder can be full.
#include "tests/simulation/virtual_time/disk.h"

#include "tests/simulation/virtual_time/descriptors.h"
#include "tests/simulation/virtual_time/replace.h"
#include "tests/simulation/virtual_time/turn.h"

#include <climits>
#include <cstdarg>
#include <cstdio>
#include <cstdlib>
#include <fcntl.h>
#include <string>
#include <string_view>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

namespace weir::virtual_time {
namespace {

constexpr fsblkcnt_t kDiskBytes = fsblkcnt_t{200} << 30U;

// Files that differ in every run seem to be missing. RocksDB derives its cache keys from the first.
// The length of a control group's statistics changes the addresses of later allocations.
const char* unless_hidden(const char* path) {
  const std::string_view name = path;
  return name == "/proc/sys/kernel/random/uuid" || name.starts_with("/sys/fs/cgroup/") ? "" : path;
}

bool is_full(const char* path) {
  const std::string_view folder = world().full_folder.data();
  std::array<char, PATH_MAX> resolved{};
  return !folder.empty() && ::realpath(path, resolved.data()) != nullptr &&
         (std::string(resolved.data()) + '/').starts_with(folder);
}

// Whether the file would have to grow on a full disk. A negative `offset` stands for its end.
bool lacks_room(int number, off_t offset, off_t size) {
  struct stat status{};
  return world().full_folder[0] != '\0' &&
         is_full(("/proc/self/fd/" + std::to_string(number)).c_str()) &&
         ::fstat(number, &status) == 0 && (offset < 0 || offset + size > status.st_size);
}

template <class Result>
Result touched(int number, Result result) {
  if (result >= 0 && number > STDERR_FILENO) {
    const timespec time = timespec_of(now() + kWallClockOffset);
    ::futimens(number, std::array{time, time}.data());
  }
  return result;
}

int take_sync_time() {
  sleep_until(now() + scheduler().draw_time(world().sync_time_max));
  return 0;
}

}  // namespace

ssize_t write_file(int number, const void* bytes, std::size_t size, off_t offset) {
  if (lacks_room(number, offset, static_cast<off_t>(size))) {
    return fail_with(ENOSPC);
  }
  const ssize_t count =
      touched(number, offset < 0 ? WEIR_REAL(write)(number, bytes, size)
                                 : WEIR_REAL(pwrite)(number, bytes, size, offset));
  if (descriptor(number).kind == Descriptor::Kind::kSyncedFile) {
    take_sync_time();
  }
  return count;
}

WEIR_REPLACE(int, open, const char* path, int flags, ...) {
  std::va_list list;
  va_start(list, flags);
  const bool has_mode = (flags & O_CREAT) != 0 || (flags & O_TMPFILE) == O_TMPFILE;
  const mode_t mode = has_mode ? va_arg(list, mode_t) : 0;
  va_end(list);
  const int number = WEIR_REAL(open)(unless_hidden(path), flags & ~(O_DSYNC | O_DIRECT), mode);
  set_descriptor(number,
                 (flags & O_DSYNC) != 0 ? Descriptor::Kind::kSyncedFile : Descriptor::Kind::kFile);
  struct stat status{};
  const bool is_new =
      has_mode && number >= 0 && ::fstat(number, &status) == 0 && status.st_size == 0;
  return is_new ? touched(number, number) : number;
}

// The file streams of libstdc++ are opened in this way.
WEIR_REPLACE(std::FILE*, fopen64, const char* path, const char* mode) {
  return WEIR_REAL(fopen64)(unless_hidden(path), mode);
}

WEIR_REPLACE(ssize_t, pwrite, int number, const void* bytes, std::size_t size, off_t offset) {
  return write_file(number, bytes, size, offset);
}

WEIR_REPLACE(int, ftruncate, int number, off_t size) {
  return touched(number, WEIR_REAL(ftruncate)(number, size));
}

// No space is reserved, because it would be memory.
WEIR_REPLACE(int, fallocate, int number, int mode, off_t offset, off_t size) {
  if ((mode & ~FALLOC_FL_KEEP_SIZE) != 0) {
    return touched(number, WEIR_REAL(fallocate)(number, mode, offset, size));
  }
  if (lacks_room(number, offset, size)) {
    return fail_with(ENOSPC);
  }
  return mode == 0 ? touched(number, WEIR_REAL(fallocate)(number, 0, offset + size - 1, 1)) : 0;
}

WEIR_REPLACE(int, fsync, int /*number*/) {
  return take_sync_time();
}
WEIR_REPLACE(int, fdatasync, int /*number*/) {
  return take_sync_time();
}
WEIR_REPLACE(int, syncfs, int /*number*/) {
  return take_sync_time();
}

// Deleting a large folder can take minutes on a busy disk. That is progress, but no thread switch.
WEIR_REPLACE(int, unlinkat, int folder, const char* path, int flags) {
  const int result = WEIR_REAL(unlinkat)(folder, path, flags);
  if (result == 0) {
    ++world().deletions;
  }
  return result;
}

WEIR_REPLACE(int, statvfs, const char* path, struct statvfs* out) {
  if (WEIR_REAL(statvfs)(path, out) != 0) {
    return -1;
  }
  out->f_blocks = kDiskBytes / out->f_frsize;
  out->f_bfree = out->f_bavail = is_full(path) ? 0 : out->f_blocks / 2;
  return 0;
}

}  // namespace weir::virtual_time
