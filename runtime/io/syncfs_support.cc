#include "runtime/io/syncfs_support.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <linux/magic.h>
#include <utility>

namespace weir::internal {

bool is_syncfs_reliable(std::string_view kernel_release, std::uint32_t file_system_type) {
  // FUSE and network file systems may return without asking their server.
  constexpr std::array<std::uint32_t, 6> kLocal{EXT4_SUPER_MAGIC,  XFS_SUPER_MAGIC,
                                                BTRFS_SUPER_MAGIC, F2FS_SUPER_MAGIC,
                                                TMPFS_MAGIC,       OVERLAYFS_SUPER_MAGIC};
  constexpr std::pair kReportsErrorsSince(5, 8);
  std::pair version(0, 0);
  const char* const end = kernel_release.data() + kernel_release.size();
  const char* const dot = std::from_chars(kernel_release.data(), end, version.first).ptr;
  if (dot != end) {
    std::from_chars(dot + 1, end, version.second);
  }
  return version >= kReportsErrorsSince &&
         std::ranges::find(kLocal, file_system_type) != kLocal.end();
}

}  // namespace weir::internal
