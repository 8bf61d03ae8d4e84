#pragma once

#include "apps/weir/mirror_position.h"

#include <functional>
#include <string>

// Cuts are offsets, so a copy cannot share those of its source. Once either topic has grown in
// order, the mirror acts as a producer: it reads each key's records in order and places them by key.

namespace weir::cli {

// Adapts the placement in `position` to the partition counts of both topics, and grows the target if
// the copy grows with its source. It can be repeated after a crash.
// Requires: `position` does not list the added partitions yet, and every written record is committed.
// Errors: kInvalidArgument if the target no longer accepts the copy's placement; the log's.
Status adapt_to_growth(const internal::GrownTopic& source, Backend& target_log,
                       const std::string& target_name, MirrorPosition& position,
                       const std::function<void(const std::string&)>& warn);

}  // namespace weir::cli
