#include <weir/state/internal/row_arena.h>
#include <weir/state/internal/store_entry.h>

#include <algorithm>
#include <cstring>
#include <new>

namespace weir::state::internal {
namespace {

constexpr std::size_t kSegmentBytesMax = 8U << 10U;
// Each piece follows its distance from the start of its segment.
using SegmentOffset = std::uint32_t;

}  // namespace

// Its pieces follow it.
struct RowArena::Segment {
  std::size_t size;  // with this header
  std::size_t pieces;
};

void RowArena::begin_segment(std::size_t size_min) {
  const std::size_t size =
      std::max(sizeof(Segment) + size_min, std::min(bytes_ / 16, kSegmentBytesMax));
  last_ = new (::operator new(size)) Segment{.size = size, .pieces = 0};
  used_ = sizeof(Segment);
  bytes_ += size + StoreEntry::kAllocationOverhead;
}

void* RowArena::allocate(std::size_t size) {
  const std::size_t needed = sizeof(SegmentOffset) + ((size + 3) & ~std::size_t{3});
  if (last_ == nullptr || used_ + needed > last_->size) {
    begin_segment(needed);
  }
  char* const piece = reinterpret_cast<char*>(last_) + used_ + sizeof(SegmentOffset);
  const auto offset = static_cast<SegmentOffset>(used_ + sizeof(SegmentOffset));
  std::memcpy(piece - sizeof(offset), &offset, sizeof(offset));
  used_ += needed;
  ++last_->pieces;
  return piece;
}

void RowArena::free(const void* piece) {
  char* const bytes = static_cast<char*>(const_cast<void*>(piece));
  SegmentOffset offset = 0;
  std::memcpy(&offset, bytes - sizeof(offset), sizeof(offset));
  auto* const segment = reinterpret_cast<Segment*>(bytes - offset);
  if (--segment->pieces > 0) {
    return;
  }
  if (segment == last_) {
    last_ = nullptr;
  }
  bytes_ -= segment->size + StoreEntry::kAllocationOverhead;
  ::operator delete(segment);
}

}  // namespace weir::state::internal
