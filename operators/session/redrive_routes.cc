#include "operators/session/redrive_routes.h"

#include "operators/commit/redrive_topic.h"
#include "operators/upgrade/plan_comparison.h"
#include "operators/upgrade/plan_registry.h"

#include <weir/runtime/internal/job_record.h>
#include <weir/runtime/internal/topic_roles.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::internal {
namespace {

bool export_accepts_redrives(const StoredDeadLetter& letter) {
  const auto accepts = letter.record.headers.last("__weir.dlq.redrivable");
  return accepts.value_or(NullableBytes()).view_or_empty() == "true";
}

// A topic from which tasks of `application` read what the application has written itself.
bool is_repartition_of(const std::string& application, std::string_view topic) {
  const TopicRole role = role_by_name(topic);
  return topic.starts_with(application + "-") &&
         (role == TopicRole::kRepartition || role == TopicRole::kTimerRequests);
}

}  // namespace

bool is_of_export(const StoredDeadLetter& letter) {
  return letter.is_from_pipeline && letter.group.starts_with(kExportGroupPrefix);
}

Result<bool> RedriveRoutes::is_reader(const std::string& group, const std::string& source) {
  const Result<std::vector<PartitionOffset>> commits = log_.admin().group_offsets(group);
  if (!commits.ok()) {
    // The tool may be allowed to redrive without being allowed to describe the group.
    return commits.error().code() == Errc::kUnauthorized ? Result<bool>(true) : commits.error();
  }
  return std::ranges::any_of(
      *commits, [&](const PartitionOffset& commit) { return commit.first.topic == source; });
}

bool RedriveRoutes::has_several_readers(const std::string& application, const std::string& source) {
  PlanRegistry registry(log_, application);
  if (!registry.load().ok()) {
    return false;
  }
  const auto plan = registry.plan(application);
  return plan.ok() && plan->has_value() && groups_by_topic(**plan)[source].size() > 1;
}

Result<RedriveRoutes::Route> RedriveRoutes::choose(const StoredDeadLetter& letter) {
  const std::string& source = letter.source->topic;
  const std::string group(letter.group);
  Route route{.topic = source};
  if (target_ == RedriveTarget::kSource) {
    return route;
  }
  if (group.empty()) {
    route.warning = fmt::format(
        "records that name no group are copied to topic {}: its other consumers and later replays "
        "also read the copies",
        source);
    return route;
  }
  // A repartition topic belongs to the application already, and a reset deletes it.
  if (letter.is_from_pipeline && is_repartition_of(group, source)) {
    if (has_several_readers(group, source)) {
      route.warning = fmt::format(
          "records are copied to topic {}, so the lanes of application {} that read it handle them "
          "again",
          source, group);
    }
    return route;
  }
  route.topic = redrive_topic_of(group, source);
  if (!is_valid_redrive_topic(route.topic)) {
    route.obstacle = fmt::format(
        "the id of its group is not valid in the name of a topic; copy it to {} with --to-source",
        source);
    return route;
  }
  // An export has its offsets in its destination.
  if (is_of_export(letter)) {
    if (!export_accepts_redrives(letter)) {
      route.obstacle = fmt::format(
          "the destination of its export does not accept redrives; copy it to {} with --to-source",
          source);
    }
    return route;
  }
  WEIR_TRY_ASSIGN(const bool is_read, is_reader(group, source));
  if (!is_read) {
    route.obstacle = fmt::format(
        "group {} has no committed offset for topic {}, so nobody would read it; start the group, "
        "or copy the record to that topic with --to-source",
        group, source);
  }
  return route;
}

Result<RedriveRoutes::Route> RedriveRoutes::route_of(const StoredDeadLetter& letter) {
  const std::tuple key(std::string(letter.group), letter.source->topic,
                       export_accepts_redrives(letter));
  if (!routes_.contains(key)) {
    WEIR_TRY_ASSIGN(Route route, choose(letter));
    routes_.emplace(key, std::move(route));
  }
  return routes_.at(key);
}

void RedriveRoutes::note_sent(const StoredDeadLetter& letter, const Route& route) {
  RedriveDestination& destination = destinations_[route.topic];
  if (destination.records++ == 0) {
    destination.topic = route.topic;
    destination.source = letter.source->topic;
    destination.group = route.topic == destination.source ? std::string_view() : letter.group;
  }
  warn(route.warning);
}

void RedriveRoutes::warn(const std::string& text) {
  if (text.empty() || !warnings_.insert(text).second) {
    return;
  }
  if (on_warning_) {
    on_warning_(text);
  } else {
    WEIR_WARN("{}", text);
  }
}

std::vector<RedriveDestination> RedriveRoutes::destinations() const {
  std::vector<RedriveDestination> all;
  all.reserve(destinations_.size());
  for (const auto& [topic, destination] : destinations_) {
    all.push_back(destination);
  }
  return all;
}

}  // namespace weir::internal

namespace weir {

Result<bool> has_unfinished_redrive(Backend& log, const std::string& group,
                                    const std::string& source) {
  WEIR_TRY_ASSIGN(const auto unread, internal::unread_redrives(log.admin(), group, source));
  return !unread.empty();
}

}  // namespace weir
