#include "apps/lib/main/file_extents.h"

#include <iterator>

namespace weir::main_program {

std::uint64_t FileExtents::take(std::uint64_t size) {
  const auto gap = gaps_.lower_bound({size, 0});
  if (gap == gaps_.end()) {
    return std::exchange(end_, end_ + size);
  }
  const auto [room, position] = *gap;
  remove_gap(position, room);
  if (room > size) {
    add_gap(position + size, room - size);
  }
  return position;
}

void FileExtents::release(std::uint64_t position, std::uint64_t size) {
  if (const auto next = sizes_.find(position + size); next != sizes_.end()) {
    size += next->second;
    remove_gap(next->first, next->second);
  }
  if (const auto after = sizes_.lower_bound(position); after != sizes_.begin()) {
    if (const auto [start, length] = *std::prev(after); start + length == position) {
      remove_gap(start, length);
      position = start;
      size += length;
    }
  }
  if (position + size == end_) {
    end_ = position;
  } else {
    add_gap(position, size);
  }
}

void FileExtents::add_gap(std::uint64_t position, std::uint64_t size) {
  sizes_.emplace(position, size);
  gaps_.emplace(size, position);
}

void FileExtents::remove_gap(std::uint64_t position, std::uint64_t size) {
  sizes_.erase(position);
  gaps_.erase({size, position});
}

}  // namespace weir::main_program
