#pragma once

#include <weir/runtime/result.h>

#include <string_view>

// The rows of debezium_table() whose latest event could not be applied (ADR 0067).

namespace weir {
class App;
}

namespace weir::internal {

// A table's store has a second one with this suffix, which maps each such key to a message.
inline constexpr std::string_view kFailedRowsSuffix = ".failed-rows";
// Present in AppOptions::serde_settings if the user has chosen what happens to unreadable records.
inline constexpr const char* kHasErrorPolicy = "weir.has.error.policy";

// Succeeds if no partition of this instance has a failed row in its committed state. That is exact
// after a drain. Call it before App::stop().
//
// Errors:    kInvalidRecord, with the topic, key and cause of one row; those of ReadOnlyByteStore,
//            such as kTimedOut if a store is still being restored after 30 seconds.
// Threading: thread-safe.
Status check_failed_rows(App& app);

}  // namespace weir::internal
