#include "operators/commit/expired_offsets.h"

#include "operators/commit/log_scan.h"

#include <fmt/format.h>

namespace weir::internal {
namespace {

// The first commit of a running member may have reached the changelog before the offsets topic.
Result<bool> has_offsets_or_members(Admin& admin, const std::string& group) {
  const Result<GroupDescription> described = admin.describe_group(group);
  WEIR_TRY_ASSIGN(const std::vector<PartitionOffset> offsets, admin.group_offsets(group));
  return !offsets.empty() || (described.ok() && !described->members.empty());
}

}  // namespace

Status check_offsets_exist(Backend& backend, const std::string& group,
                           const std::vector<std::string>& changelogs) {
  if (!backend.is_shared()) {
    return {};  // the embedded log keeps offsets as long as their changelogs
  }
  WEIR_TRY_ASSIGN(bool is_known, has_offsets_or_members(backend.admin(), group));
  for (auto changelog = changelogs.begin(); !is_known && changelog != changelogs.end();
       ++changelog) {
    WEIR_TRY_ASSIGN(const bool has_state, has_live_entries(backend, *changelog));
    WEIR_TRY_ASSIGN(is_known, has_offsets_or_members(backend.admin(), group));
    if (has_state && !is_known) {
      return Error(
          Errc::kInvalidConfig,
          fmt::format("group {0} has state in {1} but no committed offsets: they expired "
                      "(offsets.retention.minutes) or were deleted, and records would be counted "
                      "twice. Choose where to continue with `weir group reset {0}`, or discard the "
                      "state with `weir app reset`",
                      group, *changelog));
    }
  }
  return {};
}

}  // namespace weir::internal
