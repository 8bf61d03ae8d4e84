#include "operators/commit/log_scan.h"

#include <weir/operators/internal/session_families.h>
#include <weir/runtime/commit_metadata.h>

#include <algorithm>

namespace weir::internal {

std::int32_t recorded_families(const CommittedOffset& committed) {
  const Result<CommitMetadata> metadata = decode_commit_metadata(committed.metadata);
  if (!metadata.ok() || !metadata->processors.contains(kFamiliesEntry)) {
    return 0;
  }
  return static_cast<std::int32_t>(
      std::clamp<std::int64_t>(metadata->processors.at(kFamiliesEntry), 0, INT32_MAX));
}

Result<std::int32_t> recorded_families(Admin& admin, const std::string& group,
                                       const std::string& input) {
  WEIR_TRY_ASSIGN(const std::vector<PartitionOffset> commits, admin.group_offsets(group));
  std::int32_t families = 0;
  for (const auto& [partition, committed] : commits) {
    if (partition.topic == input) {
      families = std::max(families, recorded_families(committed));
    }
  }
  return families;
}

Result<std::int32_t> families_of_group(Admin& admin, const std::string& group,
                                       const std::string& input) {
  WEIR_TRY_ASSIGN(const auto changelog,
                  describe_if_exists(admin, group + "-" + input + "-session-changelog"));
  return changelog.has_value() ? changelog->partitions : recorded_families(admin, group, input);
}

}  // namespace weir::internal
