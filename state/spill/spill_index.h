#pragma once

#include <weir/state/table_memory.h>

#include <array>
#include <cstddef>
#include <cstdint>

namespace weir::state {

// Maps 32 bits of a key's hash to the place of a row, in 8 bytes for each row. A tag has at most
// one place, so a row displaces that of another key with the same tag.
//
// Threading: one thread at a time. Bounds: at its limit, a new tag displaces an arbitrary one.
class SpillIndex {
 public:
  using Place = std::uint32_t;
  static constexpr Place kNowhere = 0;

  // Shrinks the table if it is well above the new limit.
  void set_bytes_max(std::size_t bytes);
  std::size_t bytes() const { return bucket_count_ * sizeof(Bucket); }
  std::size_t size() const { return size_; }
  // Whether further tags are likely to displace others.
  bool is_full() const;

  void prefetch(std::uint32_t tag) const;
  Place find(std::uint32_t tag) const;
  void put(std::uint32_t tag, Place place);
  void erase(std::uint32_t tag);
  void clear();

 private:
  struct Slot {
    std::uint32_t tag = 0;
    Place place = kNowhere;
  };
  struct alignas(64) Bucket {
    std::array<Slot, 8> slots{};
  };

  // A tag is in one of two buckets, which lets the table fill almost completely.
  std::array<Bucket*, 2> buckets_of(std::uint32_t tag) const;
  Slot* slot_of(std::uint32_t tag) const;
  bool can_grow() const;
  void insert(Slot slot);
  void resize(std::size_t bucket_count);

  internal::TableArray<Bucket> buckets_;
  std::size_t bucket_count_ = 0;
  std::size_t bucket_count_max_ = 0;
  std::size_t size_ = 0;
};

}  // namespace weir::state
