#pragma once

#include <weir/operators/topology.h>

#include <optional>
#include <string>

namespace weir::internal {

// A copy whose source of `input` takes packed rows; nullopt if something needs their text.
// Requires: there is no dead-letter topic.
std::optional<Topology> with_packed_rows(const Topology& topology, const std::string& input);

}  // namespace weir::internal
