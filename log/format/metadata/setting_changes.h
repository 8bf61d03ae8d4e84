#pragma once

#include "log/format/metadata/metadata_image.h"

#include <cstddef>
#include <vector>

// Changes of feature levels, group settings, client quotas and SCRAM credentials. A change is given
// as the records that would make it, so repeating it is harmless.

namespace weir::log {

// The groups with settings, the entities with quotas and the users with credentials, each. A change
// that would add more is refused.
inline constexpr std::size_t kSettingOwnersMax = 10'000;

// Whether it is a record that plan_setting_changes() can return.
bool is_setting_record(const MetadataRecord& record);

// The records to write, as one batch. A FEATURE_LEVEL record may name weir.version; the caller
// checks that all nodes support that level.
// Errors: kUnsupported (a node may be older than 0.3), kInvalidArgument.
Result<std::vector<MetadataRecord>> plan_setting_changes(const MetadataImage& image,
                                                         const std::vector<MetadataRecord>& wanted);

}  // namespace weir::log
