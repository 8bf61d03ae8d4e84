#pragma once

#include <cstddef>
#include <cstdint>

/// @file
/// Internal: the memory of rows that expire in about the order in which they were added.

/// @cond INTERNAL
namespace weir::state::internal {

// Places pieces one after another in segments, and frees a segment with its last piece. A piece is
// aligned to four bytes.
//
// Ownership: every piece must be freed before the arena is destroyed.
// Bounds:    bytes() counts whole segments, so a piece that outlives its neighbours counts for them
//            too. A segment has at most 8 KiB or one piece, and a new one adds at most a sixteenth.
class RowArena {
 public:
  RowArena() = default;
  RowArena(const RowArena&) = delete;
  RowArena& operator=(const RowArena&) = delete;

  std::size_t bytes() const { return bytes_; }
  void* allocate(std::size_t size);
  void free(const void* piece);

 private:
  struct Segment;

  void begin_segment(std::size_t size_min);

  Segment* last_ = nullptr;
  std::size_t used_ = 0;  // of last_
  std::size_t bytes_ = 0;
};

}  // namespace weir::state::internal
/// @endcond
