#include "apps/lib/export/core/moved_key_warning.h"

#include <weir/runtime/logger.h>
#include <weir/runtime/murmur2.h>

namespace weir::exporting {

void MovedKeyWarning::observe(const std::string& topic, const RecordBlock& block,
                              std::size_t partitions) {
  if (has_tombstone_ && has_moved_key_) {
    return;
  }
  for (const RecordView& record : block.records) {
    has_tombstone_ = has_tombstone_ || record.value.is_null();
    if (!has_moved_key_ && !record.key.is_null()) {
      has_moved_key_ =
          partition_for_key(record.key.view(), static_cast<std::int32_t>(partitions)) !=
          PartitionId(static_cast<std::int32_t>(block.assignment));
    }
  }
  if (has_tombstone_ && has_moved_key_) {
    WEIR_WARN(
        "topic {} has tombstones, and keys outside their default partition. If a key is in several "
        "partitions, as after adding partitions, a deleted row can return; in that case, export a "
        "copy made with `weir mirror --partition-by key`",
        topic);
  }
}

}  // namespace weir::exporting
