#pragma once

#include "state/checkpoint/disk_room.h"
#include "state/spill/spill_index.h"

#include <weir/state/checkpoint_store.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

namespace weir::state {

// A lossy map of rows in a scratch file, in which a lookup is one small read (docs/adr/0043).
//
// Rows are appended. When half of the file is outdated, or 1/16 on a short disk, each put() also moves
// some current rows towards its start, until the file can be cut. It is never synced and has no
// name, so it ends with the process. A row that cannot be written or read back intact is simply
// absent; get() never returns an outdated value.
//
// Threading: one thread at a time.
// Bounds:    memory as set; on disk 2.1 times the size of the rows in the index, or 1.1 on a short
//            disk, at most 32 GiB, and nothing while the free space is below both 8 GiB and a tenth
//            of the disk, or while DescriptorShare::of_spill_files() is used up.
class SpillFile {
 public:
  explicit SpillFile(ScratchPlace place) : place_(std::move(place)) {}

  void set_bytes_max(std::size_t bytes);
  // The memory in use.
  std::size_t bytes() const { return index_.bytes() + buffer_.size() + read_.size(); }
  // Whether further rows would be dropped or displace others.
  bool is_full() const { return !is_disk_usable_ || index_.is_full(); }

  // `hash` is KeyValueStore::hash() of the key.
  void prefetch(std::uint64_t hash) const { index_.prefetch(tag_of(hash)); }
  // The result is valid until the next call.
  NullableBytes get(ByteView key, std::uint64_t hash);
  // A null value removes the row.
  void put(ByteView key, std::uint64_t hash, NullableBytes value);
  // Removes all rows, and frees the memory and the disk space.
  void clear();

 private:
  static std::uint32_t tag_of(std::uint64_t hash) {
    return static_cast<std::uint32_t>(hash >> 32U);
  }
  bool has_disk_space(std::size_t bytes);
  Status append(ByteView key, std::uint32_t tag, ByteView value);
  bool is_wasteful() const;
  // Continues the sweep over about this many bytes, or starts one if the file is wasteful.
  Status sweep(std::size_t bytes);
  Status flush();
  ByteView read(std::uint64_t offset, std::size_t size);

  const ScratchPlace place_;
  SpillIndex index_;
  std::shared_ptr<File> file_;  // null until the first write
  std::string buffer_;          // the bytes before head_ that are not written yet
  std::size_t buffer_max_ = 0;
  std::string read_;
  std::uint64_t head_ = 0;  // the offset of the next row
  std::size_t rows_ = 0;    // in the file, including outdated ones
  // Of the rows that have replaced others since the last sweep began.
  std::uint64_t replaced_bytes_ = 0;
  // During a sweep, the bytes from kept_ to swept_ are unused. Otherwise both are 0.
  std::uint64_t kept_ = 0;
  std::uint64_t swept_ = 0;
  double row_bytes_ = 0;             // a moving average
  std::size_t unchecked_bytes_ = 0;  // how much may be offered before the disk is checked again
  DiskRoom room_ = DiskRoom::kAmple;
  bool is_disk_usable_ = true;
  bool has_warned_ = false;
};

}  // namespace weir::state
