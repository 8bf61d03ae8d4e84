#pragma once

#include <weir/runtime/backend.h>

#include <cstdint>
#include <string>

// The number of families into which a session group divides an input. It is the partition count of
// the changelog, if there is one, and is also in the metadata of the group's commits.

namespace weir::internal {

// The name in CommitMetadata::processors.
inline constexpr const char* kFamiliesEntry = "session-families";

// 0 if the commit does not have it.
std::int32_t recorded_families(const CommittedOffset& committed);
// The highest number in the group's commits for `input`; 0 if there is none.
Result<std::int32_t> recorded_families(Admin& admin, const std::string& group,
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
