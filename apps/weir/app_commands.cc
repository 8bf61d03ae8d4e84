#include "apps/cli/columns.h"
#include "apps/cli/exit_codes.h"
#include "apps/cli/json_text.h"
#include "apps/weir/commands.h"
#include "apps/weir/group_offsets.h"
#include "apps/weir/offset_moves.h"

#include <weir/log/lag.h>
#include <weir/operators/application_state.h>

#include <fmt/core.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <set>

namespace weir::cli {
namespace {

std::string json_list(const std::vector<std::string>& texts) {
  std::string list;
  for (const std::string& text : texts) {
    list += (list.empty() ? "" : ",") + json_string(text);
  }
  return "[" + list + "]";
}

std::string joined(const std::vector<std::string>& texts) {
  return texts.empty() ? "-" : fmt::format("{}", fmt::join(texts, ", "));
}

std::string holder_json(const std::optional<std::string>& holder) {
  return holder ? json_string(*holder) : "null";
}

std::int32_t task_count(const ApplicationPlan& plan) {
  std::int32_t tasks = 0;
  for (const ApplicationPlan::SubTopology& sub_topology : plan.sub_topologies) {
    tasks += sub_topology.tasks;
  }
  return tasks;
}

// The group of its tasks, then those of its lanes.
std::vector<std::string> groups_of(const ApplicationPlan& plan) {
  std::vector<std::string> groups{plan.application_id};
  for (const ApplicationPlan::Lanes& lanes : plan.lanes) {
    groups.push_back(lanes.group);
  }
  return groups;
}

Result<std::optional<std::string>> remote_instances(LogHandle& log, const ApplicationPlan& plan) {
  for (const std::string& group : groups_of(plan)) {
    WEIR_TRY_ASSIGN(auto members, remote_members(log, group));
    if (members) {
      return members;
    }
  }
  return std::optional<std::string>();
}

Result<std::optional<std::string>> find_holder(LogHandle& log, const ApplicationPlan& plan) {
  WEIR_TRY_ASSIGN(auto local, application_holder(posix_file_system(),
                                                 {log.state_directory(), plan.application_id}));
  if (local) {
    return local;
  }
  return remote_instances(log, plan);
}

// An embedded log's plan file comes first, so that damage to it is reported. A starting application
// records its plan in the log before it writes that file.
Result<ApplicationPlan> listed_plan(LogHandle& log, const ApplicationFolder& folder) {
  if (log.embedded() != nullptr) {
    Result<ApplicationPlan> plan = read_application_plan(posix_file_system(), folder);
    if (plan.ok() || plan.error().code() != Errc::kNotFound) {
      return plan;
    }
  }
  return read_application_plan(log.backend(), posix_file_system(), folder);
}

// One row of `app list`; a plan that cannot be read is a row too.
Status list_one(LogHandle& log, const CommonOptions& common, const std::string& id,
                Columns& columns, Output& out) {
  const Result<ApplicationPlan> plan = listed_plan(log, {log.state_directory(), id});
  if (!plan.ok()) {
    if (common.format == Format::kJson) {
      out.line(fmt::format(R"({{"application":{},"error":{}}})", json_string(id),
                           json_string(plan.error().message())));
    } else {
      columns.add({id, "damaged", "", "", ""});
    }
    return plan.status();
  }
  WEIR_TRY_ASSIGN(const std::optional<std::string> holder, find_holder(log, *plan));
  std::vector<std::string> stores;
  for (const ApplicationPlan::Store& store : plan->stores) {
    stores.push_back(store.name);
  }
  if (common.format == Format::kJson) {
    out.line(fmt::format(
        R"({{"application":{},"running":{},"holder":{},"tasks":{},"inputTopics":{},"stores":{}}})",
        json_string(id), holder.has_value(), holder_json(holder), task_count(*plan),
        json_list(plan->input_topics), json_list(stores)));
  } else {
    columns.add({id, holder ? "running" : "stopped", std::to_string(task_count(*plan)),
                 fmt::format("{}", fmt::join(plan->input_topics, ",")),
                 fmt::format("{}", fmt::join(stores, ","))});
  }
  return {};
}

Status list(LogHandle& log, const CommonOptions& common) {
  WEIR_TRY_ASSIGN(const std::vector<std::string> ids,
                  list_applications(log.backend(), posix_file_system(), log.state_directory()));
  Columns columns({"APPLICATION", "STATE", "TASKS", "INPUTS", "STORES"});
  Output out;
  Status first;
  for (const std::string& id : ids) {
    Status listed = list_one(log, common, id, columns, out);
    if (!listed.ok() && first.ok()) {
      first = std::move(listed);
    }
  }
  columns.print(out);
  return first;
}

// Everything that `app describe` shows.
struct Description {
  ApplicationPlan plan;
  std::optional<std::string> holder;
  struct Topic {
    std::string name;
    std::string kind;                        // input, output, changelog, repartition, dead letters
    std::optional<std::int32_t> partitions;  // nullopt: does not exist
  };
  std::vector<Topic> topics;
  std::vector<std::pair<std::string, std::vector<GroupLag>>> lags;  // by group
  // Partitions with records but no committed offset, which `lags` omits.
  std::map<TopicPartition, std::int64_t> unstarted;
  std::vector<TaskTime> tasks;
};

std::map<std::string, std::string> topic_kinds(const ApplicationPlan& plan) {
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
Status read_progress(LogHandle& log, Description& all) {
  std::map<TopicPartition, CommittedInput> inputs;
  for (const auto& [group, lags] : all.lags) {
    for (const GroupLag& lag : lags) {
      inputs.try_emplace(lag.partition, CommittedInput{lag.committed.metadata, lag.lag});
    }
  }
  for (const Description::Topic& topic : all.topics) {
    const bool is_read = topic.kind == "input" || topic.kind == "repartition";
    for (std::int32_t p = 0; is_read && p < topic.partitions.value_or(0); ++p) {
      const TopicPartition partition{topic.name, PartitionId(p)};
      if (inputs.contains(partition)) {
        continue;
      }
      WEIR_TRY_ASSIGN(const PartitionOffsets at, log.admin().offsets(partition));
      WEIR_TRY_ASSIGN(const std::int64_t lag,
                      log::lag_between(log.backend(), partition, at.log_start, at.high_watermark));
      if (lag > 0) {
        inputs[partition].lag = all.unstarted[partition] = lag;
      }
    }
  }
  all.tasks = committed_task_times(all.plan, inputs);
  return {};
}

Result<Description> read_description(LogHandle& log, const std::string& id) {
  const ApplicationFolder folder{log.state_directory(), id};
  Description all;
  WEIR_TRY_ASSIGN(all.plan, read_application_plan(log.backend(), posix_file_system(), folder));
  WEIR_TRY_ASSIGN(all.holder, find_holder(log, all.plan));
  for (const std::string& group : groups_of(all.plan)) {
    WEIR_TRY_ASSIGN(std::vector<GroupLag> lags, group_lags(log.backend(), group));
    all.lags.emplace_back(group, std::move(lags));
  }
  for (const auto& [name, kind] : topic_kinds(all.plan)) {
    Description::Topic topic{name, kind, std::nullopt};
    const Result<TopicDescription> found = log.admin().describe_topic(name);
    if (found.ok()) {
      topic.partitions = found->partitions;
    } else if (found.error().code() != Errc::kUnknownTopic) {
      return found.error();
    }
    all.topics.push_back(std::move(topic));
  }
  WEIR_TRY(read_progress(log, all));
  return all;
}

void print_task_times(Output& out, const std::vector<TaskTime>& tasks) {
  Columns columns({"TASK", "EVENT-TIME", "WAITS-FOR"});
  for (const TaskTime& task : tasks) {
    std::string wait;
    if (task.wait.has_value()) {
      wait = fmt::format("{} (lag {}, event time {})", task.wait->partition.to_string(),
                         task.wait->unread_offsets, event_time_text(task.wait->time));
    }
    columns.add({task.task, event_time_text(task.event_time), wait});
  }
  columns.print(out);
}

void print_text(Output& out, const Description& all) {
  out.line(fmt::format("Application: {}", all.plan.application_id));
  out.line(fmt::format("Running: {}", all.holder ? "yes, " + *all.holder : "no"));
  for (std::size_t i = 0; i < all.plan.sub_topologies.size(); ++i) {
    const ApplicationPlan::SubTopology& one = all.plan.sub_topologies[i];
    out.line(fmt::format("Sub-topology: {}\tTasks: {}\tSources: {}\tSinks: {}\tStores: {}", i,
                         one.tasks, joined(one.source_topics), joined(one.sink_topics),
                         joined(one.stores)));
  }
  Columns stores({"STORE", "KEY", "VALUE", "CHANGELOG"});
  for (const ApplicationPlan::Store& store : all.plan.stores) {
    stores.add({store.name, store.key_layout, store.value_layout, store.changelog_topic});
  }
  stores.print(out);
  if (!all.plan.lanes.empty()) {
    Columns lanes({"LANES", "SUB-TOPOLOGY", "GROUP", "STATE"});
    for (const ApplicationPlan::Lanes& one : all.plan.lanes) {
      lanes.add({one.name, std::to_string(one.sub_topology), one.group,
                 one.state_serde.empty() ? "-" : one.state_layout});
    }
    lanes.print(out);
  }
  Columns topics({"TOPIC", "KIND", "PARTITIONS"});
  for (const Description::Topic& topic : all.topics) {
    topics.add({topic.name, topic.kind,
                topic.partitions ? std::to_string(*topic.partitions) : "does not exist"});
  }
  topics.print(out);
  print_task_times(out, all.tasks);
  for (const auto& [group, lags] : all.lags) {
    print_group_lags(out, group, lags);
  }
  for (const auto& [partition, lag] : all.unstarted) {
    out.line(fmt::format("No committed offset: {}\tLag: {}", partition.to_string(), lag));
  }
}

std::string committed_offsets_json(const Description& all) {
  std::string lags;
  for (const auto& [group, of_group] : all.lags) {
    for (const GroupLag& lag : of_group) {
      lags += (lags.empty() ? "" : ",") + group_lag_json(group, lag);
    }
  }
  return lags;
}

void print_json(Output& out, const Description& all) {
  std::string sub_topologies;
  for (std::size_t i = 0; i < all.plan.sub_topologies.size(); ++i) {
    const ApplicationPlan::SubTopology& one = all.plan.sub_topologies[i];
    sub_topologies +=
        fmt::format(R"({}{{"id":{},"tasks":{},"sourceTopics":{},"sinkTopics":{},"stores":{}}})",
                    i == 0 ? "" : ",", i, one.tasks, json_list(one.source_topics),
                    json_list(one.sink_topics), json_list(one.stores));
  }
  std::string stores;
  for (const ApplicationPlan::Store& store : all.plan.stores) {
    stores += fmt::format(R"({}{{"name":{},"keySerde":{},"valueSerde":{},"changelogTopic":{}}})",
                          stores.empty() ? "" : ",", json_string(store.name),
                          json_string(store.key_serde), json_string(store.value_serde),
                          json_string(store.changelog_topic));
  }
  std::string topics;
  for (const Description::Topic& topic : all.topics) {
    topics +=
        fmt::format(R"({}{{"topic":{},"kind":{},"partitions":{}}})", topics.empty() ? "" : ",",
                    json_string(topic.name), json_string(topic.kind),
                    topic.partitions ? std::to_string(*topic.partitions) : "null");
  }
  std::string lanes;
  for (const ApplicationPlan::Lanes& one : all.plan.lanes) {
    lanes += fmt::format(R"({}{{"name":{},"subTopology":{},"group":{},"stateSerde":{}}})",
                         lanes.empty() ? "" : ",", json_string(one.name), one.sub_topology,
                         json_string(one.group),
                         one.state_serde.empty() ? "null" : json_string(one.state_serde));
  }
  out.line(fmt::format(
      R"({{"application":{},"running":{},"holder":{},"subTopologies":[{}],"stores":[{}],)"
      R"("lanes":[{}],"topics":[{}],"committedOffsets":[{}],"orderedTopics":{},"tasks":{}}})",
      json_string(all.plan.application_id), all.holder.has_value(), holder_json(all.holder),
      sub_topologies, stores, lanes, topics, committed_offsets_json(all),
      json_list(all.plan.ordered_topics), task_times_json(all.tasks)));
}

Status describe(LogHandle& log, const CommonOptions& common, const std::string& id) {
  WEIR_TRY_ASSIGN(const Description all, read_description(log, id));
  Output out;
  if (common.format == Format::kJson) {
    print_json(out, all);
  } else {
    print_text(out, all);
  }
  return {};
}

// What a reset does. The order is that of its execution.
struct Reset {
  struct Offsets {
    std::string group;
    std::vector<OffsetMove> moves;          // of input topics
    std::vector<TopicPartition> forgotten;  // other committed offsets
  };
  std::vector<std::string> topics;  // to delete
  std::vector<Offsets> groups;
};

Result<Reset::Offsets> plan_group_reset(Admin& admin, const std::string& group,
                                        const std::vector<std::string>& inputs,
                                        const std::vector<std::string>& deleted,
                                        const OffsetTarget& target) {
  Reset::Offsets reset{group, {}, {}};
  std::vector<TopicPartition> read;
  for (const std::string& topic : inputs) {
    const Result<std::vector<TopicPartition>> partitions = partitions_of(admin, topic);
    if (partitions.ok()) {
      read.insert(read.end(), partitions->begin(), partitions->end());
    } else if (partitions.error().code() != Errc::kUnknownTopic) {
      return partitions.error();
    }
  }
  WEIR_TRY_ASSIGN(reset.moves, plan_offset_moves(admin, group, read, target));
  WEIR_TRY_ASSIGN(const std::vector<PartitionOffset> committed, admin.group_offsets(group));
  for (const auto& [partition, offset] : committed) {
    const bool goes_with_topic = std::ranges::find(deleted, partition.topic) != deleted.end();
    if (!goes_with_topic && std::ranges::find(read, partition) == read.end()) {
      reset.forgotten.push_back(partition);
    }
  }
  return reset;
}

Result<Reset> plan_reset(LogHandle& log, const ApplicationPlan& plan, const OffsetTarget& target) {
  Reset reset;
  Admin& admin = log.admin();
  const std::vector<std::string> internal = plan.internal_topics();
  std::set<std::string> topics(internal.begin(), internal.end());
  topics.insert(plan.auxiliary_topics.begin(), plan.auxiliary_topics.end());
  for (const std::string& topic : topics) {
    const Result<TopicDescription> found = admin.describe_topic(topic);
    if (found.ok()) {
      reset.topics.push_back(topic);
    } else if (found.error().code() != Errc::kUnknownTopic) {
      return found.error();
    }
  }
  const auto add = [&](const std::string& group, const ApplicationPlan::Lanes* reader) -> Status {
    WEIR_TRY_ASSIGN(Reset::Offsets offsets,
                    plan_group_reset(admin, group, plan.inputs_of(reader), reset.topics, target));
    reset.groups.push_back(std::move(offsets));
    return {};
  };
  WEIR_TRY(add(plan.application_id, nullptr));
  for (const ApplicationPlan::Lanes& lanes : plan.lanes) {
    WEIR_TRY(add(lanes.group, &lanes));
  }
  return reset;
}

// Interrupted at any point it can be run again: the plan that it follows goes last.
Status execute_reset(LogHandle& log, const ApplicationFolder& folder, const Reset& reset) {
  for (const std::string& topic : reset.topics) {
    WEIR_TRY(log.admin().delete_topic(topic));
  }
  for (const Reset::Offsets& offsets : reset.groups) {
    if (!offsets.moves.empty()) {
      WEIR_TRY(commit_offset_moves(log.backend(), offsets.group, offsets.moves));
    }
    WEIR_TRY(log.admin().delete_group_offsets(offsets.group, offsets.forgotten));
  }
  FileSystem& files = posix_file_system();
  WEIR_TRY(forget_application_plan(log.backend(), files, folder));
  const bool has_folder = path_exists(files, join_path(folder.state_dir, folder.application_id));
  return has_folder ? remove_application_state(files, folder) : Status();
}

void print_reset(const CommonOptions& common, const AppResetOptions& options,
                 const std::string& folder, const Reset& reset) {
  Output out;
  const bool json = common.format == Format::kJson;
  const auto line = [&](std::string_view action, const std::string& fields,
                        const std::string& text) {
    out.line(json ? fmt::format(R"({{"application":{},"action":"{}",{},"executed":{}}})",
                                json_string(options.application), action, fields, options.execute)
                  : text);
  };
  for (const std::string& topic : reset.topics) {
    line("deleteTopic", fmt::format(R"("topic":{})", json_string(topic)),
         fmt::format("delete topic {}", topic));
  }
  for (const Reset::Offsets& offsets : reset.groups) {
    const std::string of_lanes =
        offsets.group == options.application ? "" : fmt::format(" in group {}", offsets.group);
    const std::string group = json_string(offsets.group);
    for (const OffsetMove& move : offsets.moves) {
      line("setOffset",
           fmt::format(R"("group":{},"topic":{},"partition":{},"currentOffset":{},"newOffset":{})",
                       group, json_string(move.partition.topic), move.partition.partition.value(),
                       offset_json(move.current), move.next.value()),
           fmt::format("set offset of {}{} to {}{}", move.partition.to_string(), of_lanes,
                       move.next.value(),
                       move.current ? fmt::format(" (from {})", move.current->value()) : ""));
    }
    for (const TopicPartition& partition : offsets.forgotten) {
      line("deleteOffset",
           fmt::format(R"("group":{},"topic":{},"partition":{})", group,
                       json_string(partition.topic), partition.partition.value()),
           fmt::format("delete offset of {}{}", partition.to_string(), of_lanes));
    }
  }
  line("removeState", fmt::format(R"("folder":{})", json_string(folder)),
       fmt::format("remove state {}", folder));
}

// Null if the application has no state in this state directory.
Result<std::unique_ptr<FileLock>> lock_folder(const ApplicationFolder& folder,
                                              std::string_view command) {
  Result<std::unique_ptr<FileLock>> lock = lock_application(
      posix_file_system(), folder, fmt::format("weir app {} in process {}", command, ::getpid()));
  if (!lock.ok() && lock.error().code() == Errc::kNotFound) {
    return std::unique_ptr<FileLock>();
  }
  return lock;
}

Status check_no_instances(LogHandle& log, const ApplicationPlan& plan) {
  WEIR_TRY_ASSIGN(const auto instances, remote_instances(log, plan));
  if (instances) {
    return Error(Errc::kLocked,
                 fmt::format("application {} is running ({}); stop every instance first. A killed "
                             "instance counts until its session times out",
                             plan.application_id, *instances));
  }
  return {};
}

Status reset_application(LogHandle& log, const CommonOptions& common,
                         const AppResetOptions& options) {
  WEIR_TRY_ASSIGN(const std::optional<OffsetTarget> target, parse_offset_target(options.target));
  const ApplicationFolder folder{log.state_directory(), options.application};
  FileSystem& files = posix_file_system();
  WEIR_TRY_ASSIGN(const ApplicationPlan plan, read_application_plan(log.backend(), files, folder));
  WEIR_TRY_ASSIGN(const auto lock, lock_folder(folder, "reset"));
  WEIR_TRY(check_no_instances(log, plan));
  WEIR_TRY_ASSIGN(const Reset reset, plan_reset(log, plan, target.value_or(OffsetTarget{})));
  if (options.execute) {
    if (Status done = execute_reset(log, folder, reset); !done.ok()) {
      return std::move(done).error().with_context(
          fmt::format("the reset of application {} is not complete; do not start it, run the reset "
                      "again",
                      options.application));
    }
  }
  print_reset(common, options, join_path(folder.state_dir, folder.application_id), reset);
  if (!options.execute && !common.quiet) {
    say("{}: nothing was changed; add --execute to do this\n", kProgram);
  }
  if (options.execute && common.is_cluster() && !common.quiet) {
    say("{}: before restarting, also delete {} from the state directory of every other instance\n",
        kProgram, options.application);
  }
  return {};
}

Status downgrade(LogHandle& log, const CommonOptions& common, const AppDowngradeOptions& options) {
  const ApplicationFolder folder{log.state_directory(), options.application};
  FileSystem& files = posix_file_system();
  WEIR_TRY_ASSIGN(const ApplicationPlan plan, read_application_plan(log.backend(), files, folder));
  WEIR_TRY_ASSIGN(const auto lock, lock_folder(folder, "downgrade"));
  // Once the plan in the log is lowered, other instances may already run version 0.2.
  WEIR_TRY(plan.is_ordered ? check_no_instances(log, plan) : Status());
  const DowngradeMode mode = options.execute ? DowngradeMode::kExecute : DowngradeMode::kCheck;
  WEIR_TRY_ASSIGN(const bool is_needed, downgrade_application(log.backend(), files, folder, mode));
  Output out;
  if (common.format == Format::kJson) {
    out.line(fmt::format(R"({{"application":{},"needsDowngrade":{},"executed":{}}})",
                         json_string(options.application), is_needed, options.execute));
  } else if (is_needed) {
    out.line(fmt::format("set the recorded plan of {} to format 1", options.application));
  } else {
    out.line(fmt::format("the recorded plan of {} already has format 1", options.application));
  }
  if (is_needed && !options.execute && !common.quiet) {
    say("{}: nothing was changed; add --execute to do this\n", kProgram);
  }
  if (is_needed && options.execute && common.is_cluster() && !common.quiet) {
    say("{}: repeat this command with the --state-dir of every other instance\n", kProgram);
  }
  return {};
}

}  // namespace

int app_list(const CommonOptions& common) {
  return with_log(common, Access::kRead, [&](LogHandle& log) { return list(log, common); });
}
int app_describe(const CommonOptions& common, const std::string& application) {
  return with_log(common, Access::kRead,
                  [&](LogHandle& log) { return describe(log, common, application); });
}
int app_reset(const CommonOptions& common, const AppResetOptions& options) {
  return with_log(common, options.execute ? Access::kWrite : Access::kRead,
                  [&](LogHandle& log) { return reset_application(log, common, options); });
}
int app_downgrade(const CommonOptions& common, const AppDowngradeOptions& options) {
  return with_log(common, options.execute ? Access::kWrite : Access::kRead,
                  [&](LogHandle& log) { return downgrade(log, common, options); });
}

}  // namespace weir::cli
