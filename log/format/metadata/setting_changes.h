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

// Whether it is a record that the functions below can return.
bool is_setting_record(const MetadataRecord& record);

// The records to write, as one batch. Errors: kInvalidArgument.
Result<std::vector<MetadataRecord>> plan_setting_changes(const MetadataImage& image,
                                                         const std::vector<MetadataRecord>& wanted);

// The batch that raises the stored weir.version to kWeirLevel; empty if it is not below that.
std::vector<MetadataRecord> plan_weir_level(const MetadataImage& image);

}  // namespace weir::log
