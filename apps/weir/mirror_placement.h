#pragma once

#include "apps/weir/commands.h"
#include "apps/weir/mirror_position.h"

// Which partition of the target a mirrored record goes to. The rule is part of the saved position.

namespace weir::cli {

// Sets the rule of a new copy.
void choose_placement(const MirrorOptions& options, std::int32_t source_partitions,
                      std::int32_t target_partitions, MirrorPosition& position);

// Errors: kInvalidArgument if the options ask for another rule than the saved one.
Status check_placement(const MirrorOptions& options, const MirrorPosition& position);

PartitionId target_partition(const MirrorPosition& position, PartitionId from, NullableBytes key);

}  // namespace weir::cli
