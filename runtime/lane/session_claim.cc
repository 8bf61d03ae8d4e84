#include <weir/runtime/internal/session_claim.h>

#include <algorithm>

namespace weir::internal {
namespace {

// Seconds since 2020. A partition has far fewer than one assignment a second, so this overtakes any
// generation that started from an earlier reading, even from a clock that was somewhat ahead.
std::int64_t generation_of_clock(Timestamp now) {
  constexpr std::int64_t kFirstSecond = 1'577'836'800;
  constexpr std::int64_t kHighestStart = INT32_MAX - (1 << 24);  // leaves room for assignments
  return std::clamp<std::int64_t>(now / 1'000 - kFirstSecond, 0, kHighestStart);
}

}  // namespace

void erase_owner_entries(CommitMetadata& metadata) {
  for (const char* name : {kFailingEntry, kOwnerEntry, kLastAttemptEntry, kWindowFromEntry,
                           kWindowToEntry, kWindowCrashesEntry}) {
    metadata.processors.erase(name);
  }
}

std::int32_t next_generation(std::string_view metadata, std::int32_t group_generation,
                             Timestamp now) {
  Result<CommitMetadata> stored = decode_commit_metadata(metadata);
  // Version 0.3 stores none and uses the group's. The clock would be far above its members.
  const std::int64_t last = stored.ok() && !metadata.empty() ? stored->processors[kGenerationEntry]
                                                             : generation_of_clock(now);
  return static_cast<std::int32_t>(
      std::min<std::int64_t>(std::max<std::int64_t>(last, group_generation), INT32_MAX - 1) + 1);
}

void renew_generation(CommitMetadata& metadata, Timestamp now) {
  std::int64_t& stored = metadata.processors[kGenerationEntry];
  stored = std::max(stored, generation_of_clock(now));
}

}  // namespace weir::internal
