#pragma once

#include "log/coordinator/group/group_offsets.h"
#include "log/format/record/batch_builder.h"

#include <fmt/core.h>

#include <span>
#include <string>

namespace weir::log {

// Appends one record per offset; `values` corresponds to `offsets`.
// Errors: kRecordTooLarge if they do not fit into the batch.
inline Status append_offset_records(BatchBuilder& builder, const std::string& group,
                                    std::span<const PartitionOffset> offsets,
                                    std::span<const OffsetValue> values) {
  for (std::size_t i = 0; i < values.size(); ++i) {
    const std::string key = encode_offset_key(OffsetKey{group, offsets[i].first});
    const std::string value = encode_offset_value(values[i]);
    if (!builder.append(
            RecordRef{ByteView(key), ByteView(value), values[i].commit_timestamp, {}})) {
      return Error(
          Errc::kRecordTooLarge,
          fmt::format("the {} offsets of group {:.100} are too large for one commit; commit "
                      "fewer partitions at a time, or use a shorter group id",
                      offsets.size(), group));
    }
  }
  return {};
}

}  // namespace weir::log
