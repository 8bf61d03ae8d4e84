#include "operators/app/input_note.h"
#include "operators/commit/lane_map_topic.h"
#include "operators/commit/redrive_topic.h"
#include "operators/commit/state_directory.h"
#include "operators/plan/recorded_plan.h"
#include "operators/upgrade/plan_comparison.h"
#include "operators/upgrade/plan_registry.h"
#include "operators/upgrade/state_migrator.h"

#include <weir/operators/application_state.h>
#include <weir/operators/internal/application_runs.h>
#include <weir/operators/internal/plan_topics.h>
#include <weir/runtime/internal/lock_probe.h>
#include <weir/runtime/settings.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>

namespace weir {

namespace {

using internal::layout_or_serde;
using internal::StateDirectory;

std::string path_of(const ApplicationFolder& folder) {
  return StateDirectory::path_of(folder.state_dir, folder.application_id);
}

std::string plan_path(const ApplicationFolder& folder) {
  return join_path(path_of(folder), internal::kRecordedPlanFile);
}

Error no_application(FileSystem& files, const ApplicationFolder& folder) {
  std::string there = "there is none";
  const Result<std::vector<std::string>> ids = list_applications(files, folder.state_dir);
  if (ids.ok() && !ids->empty()) {
    const std::vector<std::string_view> names(ids->begin(), ids->end());
    const std::string nearest = nearest_name(folder.application_id, names);
    there = nearest.empty() ? fmt::format("there are: {}", fmt::join(*ids, ", "))
                            : fmt::format("did you mean {}?", nearest);
  }
  return {Errc::kNotFound, fmt::format("no application {} has state in {}; {}",
                                       folder.application_id, folder.state_dir, there)};
}

void add_redrive_topics(const internal::RecordedPlan& recorded, std::set<std::string>& auxiliary) {
  for (const auto& [source, groups] : internal::groups_by_topic(recorded)) {
    for (const std::string& group : groups) {
      const std::string redrives = internal::redrive_topic_of(group, source);
      for (const std::string& topic : {redrives, internal::lane_map_topic_of(group, redrives)}) {
        if (internal::is_valid_redrive_topic(topic)) {
          auxiliary.insert(topic);
        }
      }
    }
  }
}

ApplicationPlan public_plan(internal::RecordedPlan recorded) {
  ApplicationPlan plan;
  std::set<std::string> auxiliary = internal::optional_topics(recorded);
  auxiliary.merge(recorded.obsolete_topics);
  // Lanes without state have a changelog if they quarantine sessions.
  for (const auto& lanes : recorded.lanes) {
    if (lanes.changelog_topic.empty()) {
      for (const std::string& source : recorded.sub_topologies[lanes.sub_topology].source_topics) {
        auxiliary.insert(lanes.group + "-" + source + "-session-changelog");
      }
    }
  }
  add_redrive_topics(recorded, auxiliary);
  plan.auxiliary_topics.assign(auxiliary.begin(), auxiliary.end());
  plan.input_uses = std::move(recorded.inputs);
  for (const auto& repartition : recorded.repartitions) {
    if (repartition.is_ordered) {
      plan.ordered_topics.push_back(repartition.topic);
    }
  }
  plan.application_id = std::move(recorded.application_id);
  for (auto& from : recorded.sub_topologies) {
    plan.sub_topologies.push_back({std::move(from.source_topics), std::move(from.sink_topics),
                                   std::move(from.stores), from.tasks});
  }
  for (auto& from : recorded.stores) {
    plan.stores.push_back({std::move(from.name), from.key_serde, from.value_serde,
                           std::move(from.changelog_topic),
                           layout_or_serde(from.key_layout, from.key_serde),
                           layout_or_serde(from.value_layout, from.value_serde),
                           std::move(from.schema), from.row_lifetime_ms});
  }
  for (auto& from : recorded.source_topics) {
    plan.input_tasks.emplace(from.name, from.partitions);
    plan.input_topics.push_back(std::move(from.name));
  }
  for (auto& from : recorded.lanes) {
    plan.lanes.push_back({std::move(from.name), from.sub_topology, std::move(from.group),
                          from.state_serde, std::move(from.changelog_topic),
                          std::move(from.dead_letter_topic),
                          layout_or_serde(from.state_layout, from.state_serde)});
  }
  return plan;
}

}  // namespace

std::vector<std::string> ApplicationPlan::internal_topics() const {
  std::set<std::string> topics;
  // An input topic is never internal, whatever it is called and whoever uses it as a changelog.
  const auto add = [&](const std::string& topic) {
    if (topic.starts_with(application_id + "-") &&
        std::ranges::find(input_topics, topic) == input_topics.end()) {
      topics.insert(topic);
    }
  };
  for (const Store& store : stores) {
    add(store.changelog_topic);
  }
  for (const Lanes& one : lanes) {
    add(one.changelog_topic);
  }
  for (const SubTopology& sub_topology : sub_topologies) {
    for (const std::string& topic : sub_topology.source_topics) {
      if (topic.ends_with("-repartition")) {
        add(topic);
      }
    }
  }
  return {topics.begin(), topics.end()};
}

std::vector<std::string> ApplicationPlan::inputs_of(const Lanes* reader) const {
  std::set<std::string> topics;
  for (std::size_t i = 0; i < sub_topologies.size(); ++i) {
    const auto of_lanes = std::ranges::find(lanes, i, &Lanes::sub_topology);
    if (reader == (of_lanes == lanes.end() ? nullptr : &*of_lanes)) {
      topics.insert(sub_topologies[i].source_topics.begin(), sub_topologies[i].source_topics.end());
    }
  }
  std::erase_if(topics, [this](const std::string& topic) {
    return std::ranges::find(input_topics, topic) == input_topics.end();
  });
  return {topics.begin(), topics.end()};
}

std::int32_t ApplicationPlan::task_of(const TopicPartition& partition) const {
  const auto tasks = input_tasks.find(partition.topic);
  const std::int32_t number = partition.partition.value();
  return tasks == input_tasks.end() || tasks->second <= 0 ? number : number % tasks->second;
}

Result<std::vector<std::string>> list_applications(FileSystem& files,
                                                   const std::string& state_dir) {
  std::vector<std::string> ids;
  Result<std::vector<DirectoryEntry>> entries = files.list(state_dir);
  if (!entries.ok() && entries.error().code() != Errc::kNotFound) {
    return std::move(entries).error();
  }
  if (entries.ok()) {
    for (const DirectoryEntry& entry : *entries) {
      if (entry.kind == FileKind::kDirectory &&
          path_exists(files, plan_path({state_dir, entry.name}))) {
        ids.push_back(entry.name);
      }
    }
  }
  return ids;
}

Result<std::vector<std::string>> list_applications(Backend& log, FileSystem& files,
                                                   const std::string& state_dir) {
  internal::PlanRegistry registry(log);
  WEIR_TRY(registry.load());
  WEIR_TRY_ASSIGN(std::vector<std::string> ids, list_applications(files, state_dir));
  for (const std::string& id : registry.application_ids()) {
    if (std::ranges::count(ids, id) == 0) {
      ids.push_back(id);
    }
  }
  std::ranges::sort(ids);
  return ids;
}

Result<ApplicationPlan> read_application_plan(FileSystem& files, const ApplicationFolder& folder) {
  WEIR_TRY_ASSIGN(auto plan, internal::read_plan_file(files, path_of(folder)));
  if (folder.application_id.empty() || !plan) {
    return no_application(files, folder);
  }
  return public_plan(*std::move(plan));
}

Result<ApplicationPlan> read_application_plan(Backend& log, FileSystem& files,
                                              const ApplicationFolder& folder) {
  internal::PlanRegistry registry(log, folder.application_id);
  WEIR_TRY(registry.load());
  WEIR_TRY_ASSIGN(auto plan, registry.plan(folder.application_id));
  if (plan) {
    return public_plan(*std::move(plan));
  }
  return read_application_plan(files, folder);
}

Result<std::map<std::string, Result<ApplicationPlan>>> read_application_plans(
    Backend& log, FileSystem& files, const std::string& state_dir) {
  internal::PlanRegistry registry(log);
  WEIR_TRY(registry.load());
  std::map<std::string, Result<ApplicationPlan>> plans;
  for (const std::string& id : registry.application_ids()) {
    if (auto plan = registry.plan(id); !plan.ok()) {
      plans.emplace(id, std::move(plan).error());
    } else if (plan->has_value()) {
      plans.emplace(id, public_plan(**std::move(plan)));
    }
  }
  WEIR_TRY_ASSIGN(const std::vector<std::string> ids, list_applications(files, state_dir));
  for (const std::string& id : ids) {
    if (!plans.contains(id)) {
      plans.emplace(id, read_application_plan(files, {state_dir, id}));
    }
  }
  return plans;
}

Status forget_application_plan(Backend& log, FileSystem& files, const ApplicationFolder& folder) {
  internal::PlanRegistry registry(log, folder.application_id);
  WEIR_TRY(registry.load());
  WEIR_TRY_ASSIGN(auto plan, registry.plan(folder.application_id));
  if (!plan) {
    WEIR_TRY_ASSIGN(plan, internal::read_plan_file(files, path_of(folder)));
  }
  if (!plan) {
    return {};
  }
  for (const internal::RecordedPlan::SourceTopic& input : plan->source_topics) {
    WEIR_TRY(registry.note_input(input));
  }
  for (const internal::RecordedState& state : internal::states_of(*plan)) {
    WEIR_TRY(registry.end_move(state.changelog));
    WEIR_TRY(registry.erase_placements(state.group, state.sources));
  }
  WEIR_TRY_ASSIGN(const auto runs, internal::read_runs_of(log, folder.application_id));
  WEIR_TRY(internal::write_application_runs(log, folder.application_id, runs, {}));
  WEIR_TRY(registry.put_note(internal::InputNote::key(folder.application_id), ""));
  return registry.reset_plan(folder.application_id, plan->generation);
}

Result<std::optional<std::string>> application_holder(FileSystem& files,
                                                      const ApplicationFolder& folder) {
  const std::string path = StateDirectory::lock_path(path_of(folder));
  if (!path_exists(files, path)) {
    return std::optional<std::string>();
  }
  WEIR_TRY_ASSIGN(std::string holder, read_file(files, path));
  if (const std::optional<bool> is_locked = internal::is_file_locked(files, path)) {
    return *is_locked ? std::optional(std::move(holder)) : std::nullopt;
  }
  const Result<std::unique_ptr<FileLock>> lock = files.lock(path, holder);
  if (lock.ok()) {
    return std::optional<std::string>();
  }
  if (lock.error().code() != Errc::kLocked) {
    return lock.error();
  }
  return std::optional<std::string>(std::move(holder));
}

Result<std::unique_ptr<FileLock>> lock_application(FileSystem& files,
                                                   const ApplicationFolder& folder,
                                                   std::string_view purpose) {
  if (folder.application_id.empty() || !path_exists(files, plan_path(folder))) {
    return no_application(files, folder);
  }
  Result<std::unique_ptr<FileLock>> lock =
      files.lock(StateDirectory::lock_path(path_of(folder)), purpose);
  if (!lock.ok()) {
    return std::move(lock).error().with_context(
        fmt::format("application {} is running; stop it first", folder.application_id));
  }
  return lock;
}

Status remove_application_state(FileSystem& files, const ApplicationFolder& folder) {
  const std::string path = path_of(folder);
  WEIR_TRY(remove_tree(files, StateDirectory::database_path(path)));
  WEIR_TRY(files.sync_directory(path));
  WEIR_TRY(remove_tree(files, path));
  return files.sync_directory(folder.state_dir);
}

}  // namespace weir
