#include "apps/lib/report/log_reporter.h"

#include "apps/lib/report/cluster_report.h"
#include "apps/lib/report/group_offsets.h"
#include "apps/lib/report/job_findings.h"
#include "apps/lib/report/json_values.h"
#include "apps/lib/report/timed_survey.h"
#include "apps/lib/report/topic_report.h"

#include <fmt/format.h>

#include <algorithm>

namespace weir::report {
namespace {

Json stamped(Json json, const std::vector<std::string>& warnings) {
  json["sampledAt"] = wide(system_clock().now());
  json["warnings"] = warnings;
  return json;
}

Json disks_json(const log::ServerUsage& usage) {
  std::optional<std::int64_t> bytes = 0;
  for (const log::ReplicaUsage& replica : usage.replicas) {
    add_to(bytes, replica.size_bytes);
  }
  return array_of(usage.log_dirs, [&](const log::LogDirUsage& disk) -> Json {
    return {{"path", disk.path},
            {"totalBytes", wide(disk.capacity_bytes)},
            {"usableBytes", wide(disk.available_bytes)},
            {"logBytes", usage.log_dirs.size() == 1 ? wide(bytes) : Json()},
            {"error", disk.has_storage_error ? Json("the disk is full or has failed") : Json()}};
  });
}

const log::ServerUsage* usage_of_node(const UsageByNode& usage, std::int32_t node) {
  const auto found = usage.find(node);
  return found != usage.end() && found->second.ok() ? &*found->second : nullptr;
}

void add_node_usage(const log::NodeState& node, const log::ServerUsage* usage,
                    const Visibility& visibility, Json& json) {
  std::vector<std::string> problems =
      usage != nullptr ? tiering_problems(*usage, visibility) : std::vector<std::string>();
  if (usage != nullptr &&
      std::ranges::any_of(usage->log_dirs, &log::LogDirUsage::has_storage_error)) {
    problems.insert(problems.begin(), "has a full or failed disk");
  }
  if (!node.problem.empty()) {
    problems.insert(problems.begin(), node.problem);
  }
  json["problems"] = problems;
  json["disks"] = usage != nullptr ? disks_json(*usage) : Json();
}

void add_affected_partitions(std::span<const log::PartitionState> states, const Outage& outage,
                             const Page& page, Json& json) {
  std::vector<const log::PartitionState*> affected;
  for (const log::PartitionState& state : states) {
    if (partition_health(state) < PartitionHealth::kOnline || outage.has_leader_of(state)) {
      affected.push_back(&state);
    }
  }
  std::ranges::sort(affected, {}, [&](const auto* state) {
    const bool is_served = !state->is_offline() && !outage.has_leader_of(*state);
    return std::tuple(is_served, partition_health(*state), state);
  });
  json["atMinIsr"] = std::ranges::count(states, PartitionHealth::kAtMinIsr, partition_health);
  json["total"] = affected.size();
  json["affectedPartitions"] = array_of(page.of(std::span(affected)), [&](const auto* state) {
    Json entry = partition_json(state->name);
    entry["state"] = outage.has_leader_of(*state) ? kUnreadableState
                                                  : partition_health_name(partition_health(*state));
    entry.update(replication_json(*state));
    return entry;
  });
}

Json setting_json(const TopicSetting& setting) {
  return {{"name", setting.name},
          {"value", setting.value},
          {"isDefault", setting.source == SettingSource::kDefault}};
}

bool has_part(const std::string& name, const std::string& part) {
  return name.find(part) != std::string::npos;
}

std::map<std::string, std::int64_t> rebalances_of(const UsageByNode& usage) {
  std::map<std::string, std::int64_t> counts;
  for (const auto& [node, of_node] : usage) {
    for (const log::GroupRebalances& one :
         of_node.ok() ? of_node->groups : std::vector<log::GroupRebalances>()) {
      counts[one.group] = one.rebalances;
    }
  }
  return counts;
}

}  // namespace

Diagnosis LogReporter::check(const Visibility& visibility, MonotonicTime deadline) {
  Diagnosis found{.sampled_at = system_clock().now()};
  // Meanwhile, because it waits for a controller that hangs.
  auto asked = visibility.cluster
                   ? calls_.start<log::ClusterState>([this] { return survey_->cluster(); })
                   : std::future<Result<log::ClusterState>>();
  TimedSurvey timed(*survey_, calls_, deadline);
  const Result<States> states = timed.partitions("");
  std::vector<TopicPartitions> visible =
      split_by_topic(states.ok() ? TopicPartitions(*states) : TopicPartitions());
  std::erase_if(visible, [&](TopicPartitions one) {
    return log::is_log_topic(topic_name(one)) || !visibility.topic(topic_name(one));
  });
  const auto ends = timed.offsets(partition_pointers(visible), log::SurveyedOffset::kHighWatermark);
  Activity activity;
  activity.time = system_clock().monotonic();
  std::size_t first = 0;
  for (const TopicPartitions one : visible) {
    activity.topics.push_back({one, std::span(ends).subspan(first, one.size())});
    first += one.size();
  }
  const UsageByNode usage = timed.usage();
  if (states.ok()) {
    activity.rebalances = rebalances_of(usage);
    found.topics = visible.size();
    found.partitions = ends.size();
    found.groups = check_groups(timed, visibility, *states, activity, found.findings);
  }
  const Result<log::ClusterState> nodes =
      asked.valid()
          ? answer_by(deadline, std::move(asked))
          : Error(Errc::kUnauthorized, "you do not have the Describe permission on the cluster");
  if (nodes.ok()) {
    found.nodes = nodes->nodes.size();
  }
  find_cluster_problems(nodes, states, usage, visibility, found.findings);
  const Outage outage = nodes.ok() ? Outage::of(*nodes) : Outage();
  for (const Activity::Topic& topic : activity.topics) {
    find_unreadable_partitions(topic.partitions, topic.ends, outage, found.findings);
  }
  return found;
}

std::optional<std::size_t> LogReporter::check_groups(log::LogSurvey& survey,
                                                     const Visibility& visibility,
                                                     const States& states, Activity activity,
                                                     std::vector<Finding>& findings) {
  Warnings warnings;
  std::vector<GroupProgress> progress =
      all_groups(survey, visibility, states, visibility.topic, warnings);
  measure_progress(survey, unread_, progress);
  const std::size_t count = progress.size();
  find_job_problems(progress, system_clock().now(), findings);
  activity.groups = progress;
  watch_.observe(activity, findings);
  for (const std::string& warning : warnings) {
    findings.push_back(
        {Severity::kWarning, "notChecked", warning, kUnknownAdvice, {"group"}, "groups"});
  }
  return warnings.empty() ? std::optional(count) : std::nullopt;
}

std::vector<GroupProgress> LogReporter::all_groups(log::LogSurvey& survey,
                                                   const Visibility& visibility,
                                                   const States& states,
                                                   const Visibility::Filter& is_wanted,
                                                   Warnings& warnings) {
  auto listed = list_visible_groups(survey, states, visibility, warnings);
  if (!listed.ok()) {
    warnings.push_back(fmt::format("The groups cannot be listed: {}.", row_error(listed.error())));
    return {};
  }
  if (listed->size() > kGroupsMax) {
    warnings.push_back(
        fmt::format("Only the first {} of {} groups were examined.", kGroupsMax, listed->size()));
    listed->resize(kGroupsMax);
  }
  std::vector<GroupProgress> progress = describe_progress(survey, *listed, states, is_wanted);
  const auto failed = std::ranges::find_if(
      progress, [](const GroupProgress& one) { return !one.group.failure.ok(); });
  if (failed != progress.end()) {
    warnings.push_back(fmt::format("Some groups cannot be read, such as {}: {}.",
                                   failed->group.description.group_id,
                                   row_error(failed->group.failure.error())));
  }
  return progress;
}

Result<Json> LogReporter::cluster(const Visibility& visibility, const Page& page) {
  WEIR_TRY_ASSIGN(log::ClusterState state, survey_->cluster());
  Result<States> states = survey_->partitions("");
  if (states.ok()) {
    std::erase_if(*states, [&](const auto& one) { return !visibility.topic(one.name.topic); });
  }
  const UsageByNode usage = survey_->usage();
  Warnings warnings;
  for (const auto& [node, of_node] : usage) {
    if (!of_node.ok()) {
      warnings.push_back(fmt::format("Some disks are unknown: {}.", of_node.error().message()));
    }
  }
  const ClusterReport found = summarize_cluster(std::move(state), states, usage, visibility, {});
  Json json = cluster_json(found);
  for (std::size_t i = 0; i < found.cluster.nodes.size(); ++i) {
    const log::NodeState& node = found.cluster.nodes[i];
    add_node_usage(node, usage_of_node(usage, node.id), visibility, json["nodes"][i]);
  }
  add_affected_partitions(states.ok() ? TopicPartitions(*states) : TopicPartitions(),
                          Outage::of(found.cluster), page, json);
  if (!states.ok()) {
    json["atMinIsr"] = nullptr;
  }
  return stamped(std::move(json), warnings);
}

Result<Json> LogReporter::topics(const Visibility& visibility, const ListFilter& filter) {
  WEIR_TRY_ASSIGN(const States states, survey_->partitions(""));
  std::vector<TopicPartitions> matching = split_by_topic(states);
  std::erase_if(matching, [&](TopicPartitions one) {
    const std::string& name = topic_name(one);
    return (!filter.has_internal && log::is_log_topic(name)) || !has_part(name, filter.search) ||
           !visibility.topic(name);
  });
  Warnings warnings;
  const auto measured = measure_topics(*survey_, filter.page.of(std::span(matching)), warnings);
  return stamped({{"total", matching.size()}, {"topics", array_of(measured, topic_usage_json)}},
                 warnings);
}

Result<Json> LogReporter::topic(const Visibility& visibility, const std::string& name,
                                const Page& page) {
  WEIR_TRY_ASSIGN(const States states, survey_->partitions(name));
  if (states.empty()) {
    return Error(Errc::kUnknownTopic, fmt::format("topic {} does not exist", name));
  }
  Warnings warnings;
  const Result<std::vector<TopicSetting>> settings = survey_->topic_settings(name);
  const bool has_tiers = settings.ok() && is_tiered(*settings);
  std::vector<GroupProgress> readers = all_groups(
      *survey_, visibility, states, [&name](const std::string& other) { return other == name; },
      warnings);
  std::erase_if(readers, [](const GroupProgress& one) { return one.partitions.empty(); });
  const std::span<GroupProgress> shown_readers = Page().of(std::span(readers));
  measure_progress(*survey_, unread_, shown_readers);
  const TopicPartitions whole = states;
  TopicUsage usage = std::move(measure_topics(*survey_, {&whole, 1}, warnings).front());
  const std::span<PartitionUsage> shown = page.of(std::span(usage));
  if (has_tiers) {
    measure_local_starts(*survey_, shown);
  }
  Json json = topic_usage_json(usage);
  json["partitions"] = array_of(shown, partition_usage_json);
  json["total"] = usage.size();
  json["tiered"] = settings.ok() ? Json(has_tiers) : Json();
  json["settings"] = settings.ok() ? array_of(*settings, setting_json) : Json();
  json["groups"] = array_of(shown_readers, group_progress_json);
  return stamped(std::move(json), warnings);
}

Result<Json> LogReporter::groups(const Visibility& visibility, const ListFilter& filter) {
  WEIR_TRY_ASSIGN(const States states, survey_->partitions(""));
  Warnings warnings;
  WEIR_TRY_ASSIGN(auto listed, list_visible_groups(*survey_, states, visibility, warnings));
  std::erase_if(listed, [&](const log::SurveyedGroup& one) {
    return !has_part(one.description.group_id, filter.search);
  });
  std::vector<GroupProgress> progress =
      describe_progress(*survey_, filter.page.of(std::span(listed)), states, visibility.topic);
  measure_progress(*survey_, unread_, progress);
  return stamped({{"total", listed.size()}, {"groups", array_of(progress, group_progress_json)}},
                 warnings);
}

Result<Json> LogReporter::group(const Visibility& visibility, const std::string& id,
                                const Page& page) {
  WEIR_TRY_ASSIGN(const States states, survey_->partitions(""));
  Warnings warnings;
  WEIR_TRY_ASSIGN(auto listed, list_visible_groups(*survey_, states, visibility, warnings));
  std::erase_if(listed,
                [&](const log::SurveyedGroup& one) { return one.description.group_id != id; });
  if (listed.empty()) {
    return warnings.empty()
               ? Error(Errc::kNotFound,
                       fmt::format("group {} has no members and no committed offsets", id))
               : Error(Errc::kUnavailable,
                       fmt::format("group {} was not found. {}", id, warnings.front()));
  }
  std::vector<GroupProgress> progress =
      describe_progress(*survey_, listed, states, visibility.topic);
  measure_progress(*survey_, unread_, progress);
  return stamped(group_detail_json(std::move(progress.front()), page), {});
}

}  // namespace weir::report
