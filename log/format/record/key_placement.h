#pragma once

#include <weir/runtime/types.h>

#include <cstdint>

namespace weir::internal {
enum class KeyHash : std::uint8_t;  // weir/runtime/internal/topic_growth.h
}

namespace weir::log {

// What the partitions of a topic accept during and after an ordered growth. Records without a key
// may go to any open partition, and so may those with an empty key under crc32.
struct KeyPlacement {
  weir::internal::KeyHash hash = {};
  // The partition count by which keys should be placed. 0: keys are not examined.
  std::int32_t partitions = 0;
  // The count of the last seal, which divides `partitions`; 0 before the first. A key that it
  // places in another partition has missed its cut.
  std::int32_t sealed = 0;
  // This partition and the later ones make their writers wait.
  std::int32_t first_closed = INT32_MAX;
  // weir.ordered: a key that has missed its cut is refused.
  bool is_strict = false;

  bool is_open(PartitionId partition) const { return partition.value() < first_closed; }
  bool is_growing() const { return first_closed != INT32_MAX; }
  friend bool operator==(const KeyPlacement&, const KeyPlacement&) = default;
};

}  // namespace weir::log
