#include "apps/lib/report/app_report.h"

#include "apps/lib/report/application_findings.h"
#include "apps/lib/report/application_reader.h"
#include "apps/lib/report/group_reset.h"
#include "apps/lib/report/json_values.h"

#include <weir/log/lag.h>
#include <weir/operators/internal/hidden_group.h>
#include <weir/operators/internal/plan_topics.h>

#include <algorithm>
#include <numeric>

namespace weir::report {
namespace {

// The group of its tasks, then those of its lanes.
std::vector<std::string> groups_of_plan(const ApplicationPlan& plan) {
  std::vector<std::string> groups{plan.application_id};
  for (const ApplicationPlan::Lanes& lanes : plan.lanes) {
    groups.push_back(lanes.group);
  }
  return groups;
}

Result<std::optional<std::string>> find_holder(const LogAccess& log, const ApplicationPlan& plan) {
  WEIR_TRY_ASSIGN(auto local, application_holder(posix_file_system(),
                                                 {log.state_directory, plan.application_id}));
  if (local) {
    return local;
  }
  return remote_instances(log, plan);
}

Result<AppCondition> read_condition(const LogAccess& log, const ApplicationPlan& plan) {
  AppCondition condition{.state = "UNKNOWN"};
  WEIR_TRY_ASSIGN(condition.holder, find_holder(log, plan));
  const auto read = [&]() -> Result<ApplicationStatus> {
    WEIR_TRY_ASSIGN(auto runs, internal::read_runs_of(*log.backend, plan.application_id));
    return read_application_status(application_sources(log), plan.application_id,
                                   {.plan = plan, .runs = std::move(runs)});
  };
  const Result<ApplicationStatus> status = read();
  if (!status.ok() && is_retriable(status.error().code())) {
    return status.error();
  }
  condition.is_running = status.ok() ? status->is_running() : condition.holder.has_value();
  if (status.ok()) {
    condition.state = status->state;
    condition.problem = interruption_of(*status, system_clock().now());
  }
  return condition;
}

Json condition_json(const std::string& id, const AppCondition& condition) {
  return {{"application", id},
          {"running", condition.is_running},
          {"holder", or_null(condition.holder)},
          {"state", condition.state},
          {"problem", condition.problem ? finding_json(*condition.problem) : Json()}};
}

// An embedded log's plan file comes first, so that damage to it is reported. A starting application
// records its plan in the log before it writes that file.
Result<ApplicationPlan> listed_plan(const LogAccess& log, const ApplicationFolder& folder) {
  if (log.embedded != nullptr) {
    Result<ApplicationPlan> plan = read_application_plan(posix_file_system(), folder);
    if (plan.ok() || plan.error().code() != Errc::kNotFound) {
      return plan;
    }
  }
  return read_application_plan(*log.backend, posix_file_system(), folder);
}

std::map<std::string, std::string> plan_topic_kinds(const ApplicationPlan& plan) {
  std::map<std::string, std::string> kinds;
  for (const ApplicationPlan::SubTopology& sub_topology : plan.sub_topologies) {
    for (const std::string& topic : sub_topology.sink_topics) {
      kinds[topic] = "output";
    }
    for (const std::string& topic : sub_topology.source_topics) {
      kinds[topic] = "input";
    }
  }
  for (const std::string& topic : plan.internal_topics()) {
    const auto keeps_changes_in = [&](const auto& owner) { return owner.changelog_topic == topic; };
    const bool is_changelog = std::ranges::any_of(plan.stores, keeps_changes_in) ||
                              std::ranges::any_of(plan.lanes, keeps_changes_in);
    kinds[topic] = is_changelog ? "changelog" : "repartition";
  }
  for (const ApplicationPlan::Lanes& lanes : plan.lanes) {
    kinds[lanes.dead_letter_topic] = "dead letters";
  }
  for (const std::string& topic : plan.input_topics) {
    kinds[topic] = "input";
  }
  return kinds;
}

// Fills `unstarted` and `tasks`.
Status read_app_progress(const LogAccess& log, AppReport& all) {
  std::map<TopicPartition, CommittedInput> inputs;
  for (const auto& [group, lags] : all.lags) {
    for (const GroupLag& lag : lags) {
      inputs.try_emplace(lag.partition, CommittedInput{lag.committed.metadata, lag.lag});
    }
  }
  for (const AppReport::Topic& topic : all.topics) {
    const bool is_read = topic.kind == "input" || topic.kind == "repartition";
    for (std::int32_t p = 0; is_read && p < topic.partitions.value_or(0); ++p) {
      const TopicPartition partition{topic.name, PartitionId(p)};
      if (inputs.contains(partition)) {
        continue;
      }
      WEIR_TRY_ASSIGN(const PartitionOffsets at, log.admin().offsets(partition));
      WEIR_TRY_ASSIGN(const std::int64_t lag,
                      log::lag_between(*log.backend, partition, at.log_start, at.high_watermark));
      if (lag > 0) {
        inputs[partition].lag = all.unstarted[partition] = lag;
      }
    }
  }
  all.tasks = committed_task_times(all.plan, inputs);
  return {};
}

// Sources that share stores need equally many tasks.
void find_splits(AppReport& all) {
  for (std::size_t i = 0; i < all.plan.sub_topologies.size(); ++i) {
    const ApplicationPlan::SubTopology& part = all.plan.sub_topologies[i];
    AppReport::Split split;
    std::int32_t common = 0;
    for (const AppReport::Topic& topic : all.topics) {
      const std::int32_t partitions = topic.partitions.value_or(0);
      if (std::ranges::count(part.source_topics, topic.name) > 0) {
        common = std::gcd(common, partitions);
        split = partitions > split.tasks ? AppReport::Split{topic.name, partitions} : split;
      }
    }
    split.tasks = part.stores.empty() ? split.tasks : common;
    if (part.tasks > 0 && split.tasks > part.tasks && split.tasks % part.tasks == 0) {
      all.splits.emplace(i, std::move(split));
    }
  }
}

Json sub_topologies_json(const AppReport& report) {
  Json all = Json::array();
  for (const ApplicationPlan::SubTopology& one : report.plan.sub_topologies) {
    const auto split = report.splits.find(all.size());
    all.push_back(
        Json{{"id", all.size()},
             {"tasks", one.tasks},
             {"sourceTopics", one.source_topics},
             {"sinkTopics", one.sink_topics},
             {"stores", one.stores},
             {"tasksAfterSplit", split == report.splits.end() ? one.tasks : split->second.tasks}});
  }
  return all;
}

}  // namespace

Result<std::optional<std::string>> remote_instances(const LogAccess& log,
                                                    const ApplicationPlan& plan) {
  for (const std::string& group : groups_of_plan(plan)) {
    WEIR_TRY_ASSIGN(auto members, remote_members(log, group));
    if (members) {
      return members;
    }
  }
  if (const auto hidden = weir::internal::find_hidden_group(*log.backend, groups_of_plan(plan))) {
    return std::optional<std::string>("a member " + *hidden);
  }
  return std::optional<std::string>();
}

Result<AppSummary> read_app_summary(const LogAccess& log, const std::string& id) {
  AppSummary app{.id = id};
  const Result<ApplicationPlan> plan = listed_plan(log, {log.state_directory, id});
  if (!plan.ok()) {
    app.damage = plan.status();
    return app;
  }
  WEIR_TRY_ASSIGN(app.condition, read_condition(log, *plan));
  for (const ApplicationPlan::SubTopology& sub_topology : plan->sub_topologies) {
    app.tasks += sub_topology.tasks;
  }
  app.input_topics = plan->input_topics;
  for (const ApplicationPlan::Store& store : plan->stores) {
    app.stores.push_back(store.name);
  }
  return app;
}

Json app_summary_json(const AppSummary& app) {
  if (!app.damage.ok()) {
    return {{"application", app.id}, {"error", app.damage.error().message()}};
  }
  Json json = condition_json(app.id, app.condition);
  json.update({{"tasks", app.tasks}, {"inputTopics", app.input_topics}, {"stores", app.stores}});
  return json;
}

Result<AppReport> read_app_report(const LogAccess& log, const std::string& id) {
  const ApplicationFolder folder{log.state_directory, id};
  AppReport all;
  WEIR_TRY_ASSIGN(all.plan, read_application_plan(*log.backend, posix_file_system(), folder));
  WEIR_TRY_ASSIGN(all.condition, read_condition(log, all.plan));
  for (const std::string& group : groups_of_plan(all.plan)) {
    WEIR_TRY_ASSIGN(std::vector<GroupLag> lags, group_lags(*log.backend, group));
    all.lags.emplace_back(group, std::move(lags));
  }
  for (const auto& [name, kind] : plan_topic_kinds(all.plan)) {
    AppReport::Topic topic{name, kind, std::nullopt};
    const Result<TopicDescription> found = log.admin().describe_topic(name);
    if (found.ok()) {
      topic.partitions = found->partitions;
    } else if (found.error().code() != Errc::kUnknownTopic) {
      return found.error();
    }
    all.topics.push_back(std::move(topic));
  }
  WEIR_TRY(read_app_progress(log, all));
  find_splits(all);
  return all;
}

Json app_report_json(const AppReport& all) {
  const auto store_entry = [](const ApplicationPlan::Store& store) -> Json {
    return {{"name", store.name},
            {"keySerde", store.key_serde},
            {"valueSerde", store.value_serde},
            {"changelogTopic", store.changelog_topic}};
  };
  const auto lanes_entry = [](const ApplicationPlan::Lanes& one) -> Json {
    return {{"name", one.name},
            {"subTopology", one.sub_topology},
            {"group", one.group},
            {"stateSerde", null_if_empty(one.state_serde)}};
  };
  const auto topic_entry = [](const AppReport::Topic& topic) -> Json {
    return {{"topic", topic.name}, {"kind", topic.kind}, {"partitions", or_null(topic.partitions)}};
  };
  Json committed = Json::array();
  for (const auto& [group, lags] : all.lags) {
    for (const GroupLag& lag : lags) {
      committed.push_back(group_lag_json(group, lag));
    }
  }
  Json json = condition_json(all.plan.application_id, all.condition);
  json.update({{"subTopologies", sub_topologies_json(all)},
               {"stores", array_of(all.plan.stores, store_entry)},
               {"lanes", array_of(all.plan.lanes, lanes_entry)},
               {"topics", array_of(all.topics, topic_entry)},
               {"committedOffsets", std::move(committed)},
               {"orderedTopics", all.plan.ordered_topics},
               {"tasks", raw_json(task_times_json(all.tasks))}});
  return json;
}

}  // namespace weir::report
