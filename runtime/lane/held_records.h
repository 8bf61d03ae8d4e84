#pragma once

#include "runtime/lane/held_blocks.h"

#include <cstddef>
#include <cstdint>
#include <vector>

namespace weir::internal {

// An index over held blocks, for reports. Borrows them.
class HeldRecords {
 public:
  struct Found {
    const RecordView* record = nullptr;  // null: not held
    NullableBytes session;
  };

  explicit HeldRecords(const HeldBlocks& blocks);
  Found find(std::uint32_t partition, Offset offset) const;

 private:
  static Found find_in(const HeldBlock& held, Offset offset);
  struct Entry {
    std::uint32_t partition = 0;
    Offset first;
    const HeldBlock* held = nullptr;
  };
  std::vector<Entry> entries_;  // by partition, then offset
};

}  // namespace weir::internal
