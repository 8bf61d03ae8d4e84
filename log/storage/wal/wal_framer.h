#pragma once

#include "log/storage/wal/durability.h"
#include "log/storage/wal/wal_format.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <vector>

namespace weir::log {

// An entry that waits for its frame, and its place in an atomic group.
struct WalQueued {
  Durability::Entry entry;
  bool group_goes_on = false;
  bool group_follows = false;
};

// Cuts what waits into frames (docs/internals/formats/wal.md): whole batches, an atomic group in one frame
// if one can hold it, and a batch that no frame can hold in parts. take(), then encode() and
// written() for as long as has_frame().
//
// Threading: confined to its owner. No I/O.
class WalFramer {
 public:
  // No frame has more than `payload_max` bytes behind its header.
  explicit WalFramer(std::size_t payload_max) : payload_max_(payload_max) {}

  // Takes entries from the front, one at least and further ones up to `payload_wish` bytes and
  // `entries_max` entries. Requires: !has_frame().
  void take(std::deque<WalQueued>& queue, std::size_t payload_wish, std::size_t entries_max);
  bool has_frame() const { return !entries_.empty(); }
  // What was taken and is not written to its end.
  const std::vector<WalQueued>& entries() const { return entries_; }

  // Of the next frame, in whole blocks. Requires, as the two below: has_frame().
  std::size_t frame_bytes() const;
  // Fills frame_bytes() at `out`; what `header` says of the payload is added here. Returns the
  // header's CRC.
  std::uint32_t encode(WalFrameHeader header, char* out) const;
  // The frame is on disk. Returns the entries that are whole with it.
  std::vector<WalQueued> written();

 private:
  bool is_split() const { return payload_ > payload_max_; }
  // As much of its batch as the next frame holds.
  ByteView body_of(const WalQueued& queued) const;
  char* encode_entry(const WalQueued& queued, WalFrameHeader& header, char* out) const;

  const std::size_t payload_max_;
  std::vector<WalQueued> entries_;
  std::size_t payload_ = 0;     // of entries_, whole
  std::size_t split_done_ = 0;  // bytes of a split batch in earlier frames
};

}  // namespace weir::log
