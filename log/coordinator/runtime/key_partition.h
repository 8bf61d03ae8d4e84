#pragma once

#include <weir/runtime/types.h>

#include <cstdint>
#include <string_view>

namespace weir::log {

// The partition of an internal topic that holds a group or another coordinator key:
// abs(Java String.hashCode) mod partitions.
PartitionId partition_for_group(std::string_view group_utf8, std::int32_t partitions);

}  // namespace weir::log
