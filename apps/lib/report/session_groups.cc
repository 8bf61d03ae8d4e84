#include "apps/lib/report/session_groups.h"

#include "apps/lib/report/group_offsets.h"
#include "apps/lib/report/json_values.h"

#include <weir/operators/application_state.h>
#include <weir/operators/internal/session_families.h>
#include <weir/runtime/murmur2.h>

#include <algorithm>

namespace weir::report {
namespace {

// Empty if there is no such application, or its plan cannot be read.
std::set<std::string> lanes_groups_of(Backend& log, const std::string& state_dir,
                                      const std::string& application_id) {
  const Result<ApplicationPlan> plan =
      read_application_plan(log, posix_file_system(), {state_dir, application_id});
  std::set<std::string> groups;
  if (plan.ok()) {
    for (const ApplicationPlan::Lanes& lanes : plan->lanes) {
      groups.insert(lanes.group);
    }
  }
  return groups;
}

Result<std::map<TopicPartition, UnseenPartition>> partitions_in_log(Backend& log,
                                                                    const std::string& group) {
  std::map<TopicPartition, UnseenPartition> known;
  WEIR_TRY_ASSIGN(const std::vector<GroupLag> lags, group_lags(log, group));
  for (const GroupLag& one : lags) {
    known[one.partition] = {one.committed.offset.value(), one.end.value(), one.lag, std::nullopt};
  }
  const Result<GroupDescription> found = log.admin().describe_group(group);
  if (!found.ok()) {
    const Errc code = found.error().code();
    if (code == Errc::kNotFound || code == Errc::kUnsupported) {
      return known;
    }
    return found.error();
  }
  for (const GroupMemberDescription& member : found->members) {
    for (const TopicPartition& partition : member.partitions) {
      known[partition].owner = member;
    }
  }
  return known;
}

// The member that has a family's first partition, or its stand-in, reads the whole family.
Status find_family_owners(Backend& log, const std::string& group, const TopicDescription& input,
                          std::map<TopicPartition, UnseenPartition>& known) {
  const Result<std::int32_t> families = internal::families_of_group(log.admin(), group, input.name);
  if (!families.ok() || *families == 0) {
    return families.ok() || families.error().code() == Errc::kUnauthorized ? Status()
                                                                           : families.status();
  }
  const std::string stand_in = internal::families_topic_of(group, input.name);
  for (std::int32_t number = 0; number < input.partitions; ++number) {
    const PartitionId lead(number % *families);
    const auto standing_in = known.find({stand_in, lead});
    known[{input.name, PartitionId(number)}].owner =
        standing_in != known.end() ? standing_in->second.owner : known[{input.name, lead}].owner;
  }
  return {};
}

}  // namespace

// The topics are named GROUP-INPUT-session-changelog, -session-lane-map or -session-families.
bool has_session_topic(const std::string& group, const std::set<std::string>& topics) {
  const std::string prefix = group + "-";
  for (auto topic = topics.lower_bound(prefix); topic != topics.end() && topic->starts_with(prefix);
       ++topic) {
    const std::string rest = topic->substr(prefix.size());
    for (const std::string_view suffix :
         {"-session-changelog", "-session-lane-map", "-session-families"}) {
      if (rest.ends_with(suffix) && topics.contains(rest.substr(0, rest.size() - suffix.size()))) {
        return true;
      }
    }
  }
  return false;
}

void SessionGroup::find_unseen() {
  std::set<TopicPartition> seen;
  for (const InstanceStatus& instance : instances) {
    for (const auto& [topic, partitions] : instance.inputs) {
      inputs[topic] = std::max(inputs[topic], partitions);
    }
    if (instance.is_current()) {
      seen.insert(instance.partitions.begin(), instance.partitions.end());
    }
  }
  for (const auto& [topic, partitions] : inputs) {
    for (std::int32_t number = 0; number < partitions; ++number) {
      if (const TopicPartition partition{topic, PartitionId(number)}; !seen.contains(partition)) {
        unseen.try_emplace(partition);
      }
    }
  }
}

Status SessionGroup::find_unseen(Backend& log) {
  find_unseen();
  WEIR_TRY_ASSIGN(auto known, partitions_in_log(log, name));
  if (inputs.empty()) {
    for (const auto& [partition, ignored] : known) {
      const bool is_stand_in =
          partition.topic.starts_with(name + "-") && partition.topic.ends_with("-session-families");
      if (!is_stand_in) {
        inputs.try_emplace(partition.topic);
      }
    }
  }
  for (auto& [topic, partitions] : inputs) {
    WEIR_TRY_ASSIGN(const TopicDescription described, log.admin().describe_topic(topic));
    partitions = described.partitions;
    WEIR_TRY(find_family_owners(log, name, described, known));
  }
  find_unseen();
  for (auto& [partition, details] : unseen) {
    if (const auto found = known.find(partition); found != known.end()) {
      details = found->second;
    }
  }
  return {};
}

std::set<TopicPartition> SessionGroup::partitions_of(const std::string& session) const {
  std::set<TopicPartition> homes;
  if (std::ranges::all_of(instances, &InstanceStatus::has_key_sessions)) {
    for (const auto& [topic, partitions] : inputs) {
      if (partitions > 0) {
        homes.insert({topic, partition_for_key(session, partitions)});
      }
    }
  }
  return homes;
}

std::set<std::string> selected_groups(Backend& log, const std::string& state_dir,
                                      const std::string& name) {
  std::set<std::string> groups = lanes_groups_of(log, state_dir, name);
  if (groups.empty()) {
    groups.insert(name);
  }
  return groups;
}

Result<std::set<std::string>> list_session_groups(Backend& log, const std::string& state_dir,
                                                  const InstanceFilter& filter) {
  WEIR_TRY_ASSIGN(const std::vector<std::string> all, log.admin().list_groups());
  std::set<std::string> named = filter.groups;
  std::set<std::string> topics;
  if (named.empty() && !all.empty()) {
    WEIR_TRY_ASSIGN(const std::vector<TopicDescription> described, log.admin().list_topics());
    for (const TopicDescription& topic : described) {
      topics.insert(topic.name);
    }
    const auto applications = list_applications(log, posix_file_system(), state_dir);
    for (const std::string& id : applications.ok() ? *applications : std::vector<std::string>()) {
      named.merge(lanes_groups_of(log, state_dir, id));
    }
  }
  std::set<std::string> groups;
  for (const std::string& group : all) {
    if (named.contains(group) || has_session_topic(group, topics)) {
      groups.insert(group);
    }
  }
  return groups;
}

Json unseen_partitions_json(const SessionGroup& group) {
  return array_of(group.unseen, [](const auto& entry) {
    const auto& [partition, known] = entry;
    return Json{{"topic", partition.topic},
                {"partition", partition.partition.value()},
                {"committed", wide(known.committed)},
                {"end", wide(known.end)},
                {"lag", wide(known.lag)},
                {"clientId", known.owner.has_value() ? Json(known.owner->client_id) : Json()},
                {"host", known.owner.has_value() ? Json(known.owner->host) : Json()}};
  });
}

Json session_instance_json(const SessionGroup& group, const InstanceStatus* instance) {
  Json json = instance != nullptr ? instance->json
                                  : Json{{"group", group.name},
                                         {"state", "unknown"},
                                         {"partitions", Json::array()},
                                         {"stuck", Json::array()}};
  json["live"] = instance != nullptr && instance->is_live;
  json["reportAgeMs"] = instance != nullptr ? wide(instance->age_ms) : Json();
  json["from"] = instance != nullptr ? Json(instance->from) : Json();
  json["unseenPartitions"] = unseen_partitions_json(group);
  return json;
}

}  // namespace weir::report
