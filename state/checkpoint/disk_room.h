#pragma once

#include <weir/runtime/file_system.h>

#include <algorithm>
#include <cstdint>

namespace weir::state {

// Whether outdated rows may stay on disk for a while, which saves rewriting the others (docs/adr/0070).
enum class DiskRoom : std::uint8_t { kShort, kAmple };

// For files that take `used_bytes`. A short disk must gain a quarter more, so that the answer does not
// change with every file. A disk whose space is unknown is short.
inline DiskRoom judge_disk_room(const Result<DiskSpace>& space, std::uint64_t used_bytes,
                                DiskRoom before) {
  if (!space.ok()) {
    return DiskRoom::kShort;
  }
  constexpr std::uint64_t kGiB = 1U << 30U;
  const std::uint64_t for_others = std::clamp(space->capacity_bytes / 5, kGiB, 16 * kGiB);
  const std::uint64_t wanted = for_others + (4 * used_bytes);
  const std::uint64_t margin = before == DiskRoom::kShort ? wanted / 4 : 0;
  return space->available_bytes < wanted + margin ? DiskRoom::kShort : DiskRoom::kAmple;
}

}  // namespace weir::state
