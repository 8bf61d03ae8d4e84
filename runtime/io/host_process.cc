#include <weir/runtime/allocator.h>
#include <weir/runtime/clock.h>
#include <weir/runtime/internal/host_process.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <cstdint>
#include <fcntl.h>
#include <filesystem>
#include <pthread.h>
#include <sys/stat.h>
#include <unistd.h>
#ifdef __GLIBC__
#include <malloc.h>
#endif

namespace weir {
namespace {

constexpr int kWithheldMax = 1 << 16;

// By descriptor, the identity of what is withheld, or 0. A child reads them without a lock.
std::array<std::atomic<std::uint64_t>, kWithheldMax> g_withheld;
std::atomic<int> g_withheld_end{0};

std::atomic<bool> g_may_tune_allocator{false};
std::atomic<MonotonicTime> g_next_trim{MonotonicTime::min()};

std::atomic<std::uint64_t>& withheld_at(int descriptor) {
  return g_withheld[static_cast<std::size_t>(descriptor)];
}

std::uint64_t identity_of_descriptor(int descriptor) {
  struct stat status{};
  return ::fstat(descriptor, &status) == 0 ? status.st_ino ^ (status.st_dev << 40U) : 0;
}

// The numbers stay taken, or an inherited object would use the child's next file. This runs between
// fork() and exec(), so its calls are async-signal-safe.
void drop_withheld_descriptors() {
  const int saved = errno;
  const int nothing = ::open("/", O_PATH | O_CLOEXEC);
  for (int descriptor = 0; descriptor < g_withheld_end; ++descriptor) {
    const std::uint64_t identity = withheld_at(descriptor).exchange(0);
    if (identity != 0 && identity == identity_of_descriptor(descriptor) &&
        (nothing < 0 || ::dup3(nothing, descriptor, O_CLOEXEC) < 0)) {
      ::close(descriptor);
    }
  }
  if (nothing >= 0) {
    ::close(nothing);
  }
  errno = saved;
}

}  // namespace

void allow_allocator_tuning() {
  g_may_tune_allocator = true;
}

namespace internal {

void keep_standard_descriptors() {
  for (const int descriptor : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    if (::fcntl(descriptor, F_GETFD) >= 0) {
      continue;
    }
    int placeholder = ::open("/dev/null", descriptor == STDIN_FILENO ? O_WRONLY : O_RDONLY);
    if (placeholder < 0) {  // a root directory without devices
      placeholder = ::open("/", O_PATH);
    }
    if (placeholder > STDERR_FILENO) {  // another thread was first
      ::close(placeholder);
    }
  }
}

void withhold_from_children(int descriptor) {
  [[maybe_unused]] static const int registered =
      ::pthread_atfork(nullptr, nullptr, drop_withheld_descriptors);
  if (descriptor < 0 || descriptor >= kWithheldMax) {
    return;
  }
  withheld_at(descriptor) = identity_of_descriptor(descriptor);
  int end = g_withheld_end;
  while (end <= descriptor && !g_withheld_end.compare_exchange_weak(end, descriptor + 1)) {
  }
}

void stop_withholding(int descriptor) {
  if (descriptor >= 0 && descriptor < g_withheld_end) {
    withheld_at(descriptor) = 0;
  }
}

void map_large_blocks() {
#ifdef __GLIBC__
  if (g_may_tune_allocator) {
    // NOLINTBEGIN(concurrency-mt-unsafe): it locks the main arena, and sets single words
    ::mallopt(M_MMAP_THRESHOLD, 64 << 10);
    ::mallopt(M_MMAP_MAX, 16'384);  // far below vm.max_map_count
    ::mallopt(M_TRIM_THRESHOLD, 1 << 20);
    // NOLINTEND(concurrency-mt-unsafe)
  }
#endif
}

std::string absolute_path(const FileSystem* files, const std::string& path) {
  if (path.empty() || (files != nullptr && files != &posix_file_system())) {
    return path;
  }
  std::error_code failure;  // the working directory was removed, which opening the path reports
  const std::filesystem::path absolute = std::filesystem::absolute(path, failure);
  return failure ? path : absolute.string();
}

void return_free_pages() {
#ifdef __GLIBC__
  const MonotonicTime began = system_clock().monotonic();
  if (g_may_tune_allocator && began >= g_next_trim.load()) {
    ::malloc_trim(0);  // it holds each arena's lock while it visits every large free block
    g_next_trim = began + (10 * (system_clock().monotonic() - began));
  }
#endif
}

}  // namespace internal
}  // namespace weir
