#include "operators/commit/log_scan.h"

#include <weir/operators/internal/session_families.h>
#include <weir/runtime/commit_metadata.h>

#include <algorithm>

namespace weir::internal {
namespace {

std::int32_t recorded_count(const CommittedOffset& committed, const char* entry) {
  const Result<CommitMetadata> metadata = decode_commit_metadata(committed.metadata);
  if (!metadata.ok() || !metadata->processors.contains(entry)) {
    return 0;
  }
  return static_cast<std::int32_t>(
      std::clamp<std::int64_t>(metadata->processors.at(entry), 0, INT32_MAX));
}

}  // namespace

std::int32_t recorded_families(const CommittedOffset& committed) {
  return recorded_count(committed, kFamiliesEntry);
}

Result<RecordedLayout> recorded_layout(Admin& admin, const std::string& group,
                                       const std::string& input) {
  WEIR_TRY_ASSIGN(const std::vector<PartitionOffset> commits, admin.group_offsets(group));
  RecordedLayout layout;
  for (const auto& [partition, committed] : commits) {
    if (partition.topic == input) {
      const std::int32_t families = recorded_families(committed);
      const std::int32_t grown_from = recorded_count(committed, kGrownFromEntry);
      layout = {true, std::max(layout.families, families),
                std::max(layout.grown_from, grown_from > 0 ? grown_from : families)};
    }
  }
  return layout;
}

Result<std::int32_t> families_of_group(Admin& admin, const std::string& group,
                                       const std::string& input) {
  WEIR_TRY_ASSIGN(const auto changelog,
                  describe_if_exists(admin, group + "-" + input + "-session-changelog"));
  if (changelog.has_value()) {
    return changelog->partitions;
  }
  WEIR_TRY_ASSIGN(const RecordedLayout layout, recorded_layout(admin, group, input));
  return layout.families;
}

}  // namespace weir::internal
