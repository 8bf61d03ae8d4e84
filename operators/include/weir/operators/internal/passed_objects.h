#pragma once

#include <weir/runtime/record.h>

#include <algorithm>
#include <cstddef>
#include <span>

// A record that crosses a repartition in memory may bring a copy of its value, so that its reader
// need not decode it.

namespace weir::internal {

// Makes the copies of one type.
struct ObjectCopier {
  const void* type = nullptr;  // the kTypeTag of the values
  std::size_t object_bytes = 0;
  void* (*create)() = nullptr;
  void (*destroy)(void* copy) = nullptr;
  void (*assign)(const void* value, void* copy) = nullptr;
  const void* (*value_of)(const void* copy) = nullptr;
};

// The value that a record's bytes were written from.
struct WrittenObject {
  const void* value = nullptr;  // null if decoding the bytes may give another one
  const ObjectCopier* copier = nullptr;
};

// The copies that came with the records of one partition.
struct PassedObjects {
  const ObjectCopier* copier = nullptr;
  Offset first;                         // of the record with copies[0]
  std::span<const void* const> copies;  // null for a record without one

  bool has_type(const void* type) const { return copier != nullptr && copier->type == type; }
  // The copy of this record. Those of one partition lie between all others, so it prefetches the next.
  const void* take(const RecordView& record) const {
    constexpr std::size_t kAhead = 4;
    constexpr std::size_t kLineBytes = 64;
    const auto index = static_cast<std::size_t>(record.offset.value() - first.value());
    if (index + kAhead < copies.size() && copies[index + kAhead] != nullptr) {
      const std::size_t bytes = std::min(copier->object_bytes, 4 * kLineBytes);
      for (std::size_t at = 0; at < bytes; at += kLineBytes) {
        __builtin_prefetch(static_cast<const char*>(copies[index + kAhead]) + at);
      }
    }
    return copies[index];
  }
};

}  // namespace weir::internal
