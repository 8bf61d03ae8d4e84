#pragma once

#include "state/checkpoint/disk_room.h"

#include <cstdint>

namespace weir::state {

// How soon a column family drops its outdated rows.
struct CompactionPolicy {
  int new_files_max = 0;              // in level 0, at which a compaction starts
  std::uint64_t level_bytes_min = 0;  // every level may hold this much
  // A checkpoint is cut into files of at least this size.
  std::uint64_t ingested_bytes_min = 0;
  // Checkpoints wait for compactions while the newer levels exceed this part of the last one.
  std::uint64_t newer_part = 1;

  static constexpr CompactionPolicy of(DiskRoom room) {
    if (room == DiskRoom::kShort) {
      return {.new_files_max = 2, .level_bytes_min = 1U << 20U, .newer_part = 12};
    }
    return {.new_files_max = 12, .level_bytes_min = 256U << 20U, .ingested_bytes_min = 64U << 20U};
  }
};

}  // namespace weir::state
