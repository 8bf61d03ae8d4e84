#pragma once

#include <weir/runtime/commit_metadata.h>
#include <weir/runtime/types.h>

#include <cstdint>
#include <string_view>

// The entries of CommitMetadata::processors with which a session engine claims a partition
// (docs/internals/formats/offsets_topic.md).

namespace weir::internal {

// FencingToken::generation. The group's generation would not do: it does not rise when a static
// member returns, and starts again with a new group.
inline constexpr const char* kGenerationEntry = "session-generation";
// The number of sessions that count toward an outage.
inline constexpr const char* kFailingEntry = "session-failing";
// Of a CrashWatch.
inline constexpr const char* kOwnerEntry = "session-owner";
inline constexpr const char* kLastAttemptEntry = "session-last-attempt";
inline constexpr const char* kWindowFromEntry = "session-crashed-from";
inline constexpr const char* kWindowToEntry = "session-crashed-to";
inline constexpr const char* kWindowCrashesEntry = "session-crashed";

// Removes all of them but the generation.
void erase_owner_entries(CommitMetadata& metadata);

// The generation of a new assignment, which is above the stored one and the group's. Empty
// `metadata` means that earlier generations may have been lost; it then starts from the clock.
std::int32_t next_generation(std::string_view metadata, std::int32_t group_generation,
                             Timestamp now);

// Raises the generation of `metadata`, which may be out of date, as if it had been lost.
void renew_generation(CommitMetadata& metadata, Timestamp now);

}  // namespace weir::internal
