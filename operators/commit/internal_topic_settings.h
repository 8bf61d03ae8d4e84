#pragma once

#include <weir/runtime/backend.h>
#include <weir/state/store_schema.h>

#include <string>

// Internal topics that an administrator created or altered can have settings that lose records.
// These functions correct such settings and log a warning.
//
// Errors: kInvalidConfig, with the required settings, if the log refuses the change; the log's.

namespace weir::internal {

// What the changelog of a store needs besides compaction.
TopicConfig history_settings(const state::StoreSchema& schema);

// Errors also: kInvalidConfig if the settings have already deleted records; nothing was changed.
Status correct_changelog_settings(Admin& admin, const std::string& topic,
                                  const state::StoreSchema& schema = {});
Status correct_repartition_settings(Admin& admin, const std::string& topic);

}  // namespace weir::internal
