#include "state/store/index_segment.h"

#include <weir/runtime/assert.h>

namespace weir::state {
namespace {

// The sizes of the containers' nodes and slots, with allocator overhead.
constexpr std::size_t kIndexBytesPerRow = 64;
constexpr std::size_t kIndexBytesPerKey = 80;
constexpr std::size_t kIndexBytesPerMap = 64;
constexpr std::size_t kIndexBytesPerListedRow = 16;

}  // namespace

void IndexSegment::add(Entry& entry) {
  const std::uint64_t hash = KeyValueStore::hash(record_key(entry));
  if (Key* const found = find(record_key(entry), hash); found == nullptr) {
    keys_.insert(hash, {.any = &entry});
    bytes_ += kIndexBytesPerKey;
  } else {
    if (found->rows == nullptr) {
      found->rows = std::make_unique<Rows>(Rows{{position_in(*found->any), found->any}});
      bytes_ += kIndexBytesPerMap + kIndexBytesPerRow;
    }
    found->rows->emplace_hint(found->rows->end(), position_in(entry), &entry);
    bytes_ += kIndexBytesPerRow;
  }
  if (lists_rows(kind_)) {
    entry.last_change = static_cast<std::uint32_t>(rows_.size());
    rows_.push_back(&entry);
    bytes_ += kIndexBytesPerListedRow;
  }
  entry.flags |= Entry::kIndexed;
}

void IndexSegment::remove(Entry& entry) {
  const ByteView key = record_key(entry);
  Key* const found = keys_.find(KeyValueStore::hash(key), [&](const Key& known) {
    return known.any == &entry || record_key(*known.any) == key;
  });
  WEIR_ASSERT(found != nullptr);
  if (found->rows != nullptr) {
    found->rows->erase(position_in(entry));
    bytes_ -= kIndexBytesPerRow + (found->rows->empty() ? kIndexBytesPerMap : 0);
  }
  if (found->rows == nullptr || found->rows->empty()) {
    keys_.erase(found);
    bytes_ -= kIndexBytesPerKey;
  } else if (found->any == &entry) {
    found->any = found->rows->rbegin()->second;
  }
  if (lists_rows(kind_)) {
    unlist(entry);
  }
  entry.clear_flag(Entry::kIndexed);
}

void IndexSegment::unlist(const Entry& entry) {
  const std::uint32_t place = entry.last_change;
  WEIR_ASSERT(rows_[place] == &entry);
  rows_[place] = rows_.back();
  rows_[place]->last_change = place;
  rows_.pop_back();
  if (rows_.size() < rows_.capacity() / 4) {
    rows_.shrink_to_fit();
  }
  bytes_ -= kIndexBytesPerListedRow;
}

}  // namespace weir::state
