#pragma once

#include <cstdint>
#include <string_view>

// What the name of a topic says about its use (docs/reference/repartitioning.md).

namespace weir::internal {

enum class TopicRole : std::uint8_t {
  kOrdinary,
  kChangelog,
  kRepartition,  // also the two topics of a foreign-key join
  kSessionProgress,
  kTimerRequests,
  kDeadLetters,
  kBookkeeping,  // of redrives, plans and assignments
};

// A user's topic can have such a name too, so only a recorded plan can confirm the role.
TopicRole role_by_name(std::string_view topic);

// Whether the application decides the topic's partition count.
constexpr bool follows_tasks(TopicRole role) {
  return role == TopicRole::kChangelog || role == TopicRole::kRepartition ||
         role == TopicRole::kSessionProgress;
}

}  // namespace weir::internal
