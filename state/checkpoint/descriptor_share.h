#pragma once

#include <weir/runtime/file_system.h>

#include <atomic>
#include <cstddef>
#include <memory>
#include <sys/resource.h>
#include <utility>

namespace weir::state {

// A part of the process's limit on open files, which all stores divide among them. The number of
// their files grows with stores times partitions, so none may count on a descriptor.
//
// Threading: thread-safe.
class DescriptorShare {
 public:
  // For the sorted files of all RocksDB databases.
  static DescriptorShare& of_tables() {
    static DescriptorShare share(8);
    return share;
  }
  static DescriptorShare& of_spill_files() {
    static DescriptorShare share(16);
    return share;
  }

  // Opens a file, which counts until its last owner releases it. Returns null if the share is used
  // up. Errors: as FileSystem::open().
  Result<std::shared_ptr<File>> try_open(FileSystem& files, const std::string& path,
                                         OpenMode mode) {
    const auto counted = std::make_shared<Counted>(used_);
    if (counted->earlier >= descriptors_max()) {
      return std::shared_ptr<File>();
    }
    WEIR_TRY_ASSIGN(counted->file, files.open(path, mode));
    return std::shared_ptr<File>(counted, counted->file.get());
  }

 private:
  struct Counted {
    explicit Counted(std::atomic<std::size_t>& counter) : used(counter), earlier(counter++) {}
    ~Counted() {
      file.reset();
      --used;
    }
    Counted(const Counted&) = delete;
    Counted& operator=(const Counted&) = delete;

    std::atomic<std::size_t>& used;
    const std::size_t earlier;
    std::shared_ptr<File> file;
  };

  explicit constexpr DescriptorShare(std::size_t divisor) : divisor_(divisor) {}

  // The host can change the limit at any time.
  std::size_t descriptors_max() const {
    constexpr std::size_t kUsualLimit = 1024;
    rlimit limit{};
    return (::getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : kUsualLimit) / divisor_;
  }

  const std::size_t divisor_;
  std::atomic<std::size_t> used_{0};
};

}  // namespace weir::state
