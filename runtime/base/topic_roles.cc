#include <weir/runtime/internal/topic_roles.h>

#include <utility>

namespace weir::internal {

TopicRole role_by_name(std::string_view topic) {
  static constexpr std::pair<std::string_view, TopicRole> kRolesBySuffix[] = {
      {"-changelog", TopicRole::kChangelog},
      {"-repartition", TopicRole::kRepartition},
      {"-subscription-registration-topic", TopicRole::kRepartition},
      {"-subscription-response-topic", TopicRole::kRepartition},
      {"-session-lane-map", TopicRole::kSessionProgress},
      {"-session-families", TopicRole::kSessionProgress},
      {"-timers-topic", TopicRole::kTimerRequests},
      {".dlq", TopicRole::kDeadLetters},
      {".redriven", TopicRole::kBookkeeping},
      {"-redrive", TopicRole::kBookkeeping},
      {"-weir-plans", TopicRole::kBookkeeping},
      {"-weir-assignment", TopicRole::kBookkeeping}};
  for (const auto& [suffix, role] : kRolesBySuffix) {
    if (topic.ends_with(suffix)) {
      return role;
    }
  }
  const bool is_of_unnamed_join =
      topic.find("-KTABLE-FK-JOIN-SUBSCRIPTION-") != std::string_view::npos;
  return is_of_unnamed_join ? TopicRole::kRepartition : TopicRole::kOrdinary;
}

}  // namespace weir::internal
