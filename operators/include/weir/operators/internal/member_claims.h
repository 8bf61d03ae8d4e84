#pragma once

#include <string_view>

/// @file
/// Internal: what a stream thread announces in its client id.

/// @cond INTERNAL
namespace weir::internal {

/// Whether the member of an application's group claims its tasks in the assignment topic. Among
/// several such instances, the group's assignment does not say who runs a task.
bool makes_claims(std::string_view client_id);

}  // namespace weir::internal
/// @endcond
