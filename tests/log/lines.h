#pragma once

#include <weir/runtime/types.h>

namespace weir::log::test {

// The partition of tests that need just one.
inline const TopicPartition kLines{"lines", PartitionId(0)};

}  // namespace weir::log::test
