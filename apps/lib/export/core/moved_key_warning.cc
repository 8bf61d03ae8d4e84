#include "apps/lib/export/core/moved_key_warning.h"

#include <weir/runtime/logger.h>

#include <algorithm>
#include <utility>

namespace weir::exporting {

void MovedKeyWarning::expect(internal::KeyHash hash, std::vector<std::int32_t> counts) {
  hash_ = hash;
  counts_ = std::move(counts);
}

void MovedKeyWarning::observe(const std::string& topic, const RecordBlock& block) {
  if (has_tombstone_ && has_moved_key_) {
    return;
  }
  for (const RecordView& record : block.records) {
    has_tombstone_ = has_tombstone_ || record.value.is_null();
    if (!has_moved_key_ && internal::is_hashed(hash_, record.key)) {
      has_moved_key_ = std::ranges::none_of(counts_, [&](std::int32_t count) {
        return internal::place_key(hash_, record.key.view(), count) ==
               PartitionId(static_cast<std::int32_t>(block.assignment));
      });
    }
  }
  if (has_tombstone_ && has_moved_key_) {
    WEIR_WARN(
        "topic {} has tombstones, and keys outside their default partition. If a key is in several "
        "partitions, as after adding partitions without `weir topic grow`, a deleted row can "
        "return; in that case, export a copy made with `weir mirror --partition-by key`",
        topic);
  }
}

}  // namespace weir::exporting
