#pragma once

#include <weir/runtime/backend.h>

#include <cstdint>
#include <string>

// The number of families into which a session group divides an input. It is the partition count of
// the changelog, if there is one, and is also in the metadata of the group's commits.

namespace weir::internal {

// The name in CommitMetadata::processors.
inline constexpr const char* kFamiliesEntry = "session-families";
// Without state, each partition is a family. This entry then has the count from which the input has
// grown by multiples, if that is lower.
inline constexpr const char* kGrownFromEntry = "session-grown-from";

// What the commits of a group say about one input. The numbers are the highest, or 0.
struct RecordedLayout {
  bool has_commits = false;
  std::int32_t families = 0;
  std::int32_t grown_from = 0;  // the families of a commit without that entry
};

// 0 if the commit does not have it.
std::int32_t recorded_families(const CommittedOffset& committed);
Result<RecordedLayout> recorded_layout(Admin& admin, const std::string& group,
                                       const std::string& input);
// From the changelog, or else from the commits; 0 if neither has it.
Result<std::int32_t> families_of_group(Admin& admin, const std::string& group,
                                       const std::string& input);

// The empty topic whose partitions a session group assigns in place of those of a grown input.
inline std::string families_topic_of(const std::string& group, const std::string& input) {
  return group + "-" + input + "-session-families";
}
// Creates it, or gives it exactly this many partitions.
Status ensure_families_topic(Admin& admin, const std::string& name, std::int32_t families,
                             std::int32_t replication_factor);

}  // namespace weir::internal
