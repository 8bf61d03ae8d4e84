#pragma once

#include <weir/runtime/backend.h>

#include <memory>

/// @file
/// Internal: two logs that look like one.

/// @cond INTERNAL
namespace weir::log {

// Like read_topics_from(), for all topics of any log that describes their growth in their settings.
Result<std::unique_ptr<Backend>> overlay_topics(Backend& stored, Backend& own);

}  // namespace weir::log
/// @endcond
