#include "apps/lib/cli/columns.h"
#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/input/text/escape.h"
#include "apps/lib/report/app_report.h"
#include "apps/lib/report/dead_letter_index.h"
#include "apps/lib/report/json_values.h"
#include "apps/weir/commands.h"
#include "apps/weir/group_table.h"
#include "apps/weir/report_access.h"
#include "apps/weir/reset_inputs.h"

#include <weir/operators/application_state.h>
#include <weir/operators/internal/retired_letters.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <map>
#include <set>
#include <unistd.h>

namespace weir::cli {
namespace {

using report::AppReport;
using report::OffsetMove;
using report::OffsetTarget;

std::string joined(const std::vector<std::string>& texts) {
  return texts.empty() ? "-" : fmt::format("{}", fmt::join(texts, ", "));
}

std::string state_word(const report::AppCondition& condition) {
  if (condition.state == "UNRESPONSIVE" || condition.state == "UNKNOWN") {
    return condition.state == "UNKNOWN" ? "unknown" : "unresponsive";
  }
  if (condition.is_running) {
    return "running";
  }
  if (condition.state == "ERROR") {
    return "failed";
  }
  return condition.problem.has_value() ? "dead" : "stopped";
}

void print_condition(Output& out, const report::AppCondition& condition) {
  const std::string state = state_word(condition);
  const bool has_holder = condition.is_running && condition.holder.has_value();
  out.line(fmt::format("Running: {}{}",
                       state == "running"                           ? "yes"
                       : condition.is_running || state == "unknown" ? state
                                                                    : "no",
                       has_holder ? ", " + escaped(*condition.holder) : ""));
  if (condition.problem.has_value()) {
    out.line("Problem: " + escaped(condition.problem->text));
    out.line("Next step: " + escaped(condition.problem->advice));
  }
}

// One row of `app list`; a plan that cannot be read is a row too.
Status list_one(LogHandle& log, const CommonOptions& common, const std::string& id,
                Columns& columns, Output& out) {
  WEIR_TRY_ASSIGN(const report::AppSummary app,
                  report::read_app_summary(access_of(log, common), id));
  if (common.format == Format::kJson) {
    out.line(report::json_text(report::app_summary_json(app)));
  } else if (!app.damage.ok()) {
    columns.add({id, "damaged", "", "", ""});
  } else {
    columns.add({id, state_word(app.condition), std::to_string(app.tasks),
                 fmt::format("{}", fmt::join(app.input_topics, ",")),
                 fmt::format("{}", fmt::join(app.stores, ","))});
  }
  return app.damage;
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

void print_text(Output& out, const AppReport& all) {
  out.line(fmt::format("Application: {}", all.plan.application_id));
  print_condition(out, all.condition);
  for (std::size_t i = 0; i < all.plan.sub_topologies.size(); ++i) {
    const ApplicationPlan::SubTopology& one = all.plan.sub_topologies[i];
    out.line(fmt::format("Sub-topology: {}\tTasks: {}\tSources: {}\tSinks: {}\tStores: {}", i,
                         one.tasks, joined(one.source_topics), joined(one.sink_topics),
                         joined(one.stores)));
  }
  for (const auto& [sub_topology, split] : all.splits) {
    out.line(
        fmt::format("Sub-topology {} can have {} tasks: start it with "
                    "weir.upgrade.accept=split:{}",
                    sub_topology, split.tasks, split.topic));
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
  for (const AppReport::Topic& topic : all.topics) {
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

Status describe(LogHandle& log, const CommonOptions& common, const std::string& id) {
  WEIR_TRY_ASSIGN(const AppReport all, report::read_app_report(access_of(log, common), id));
  Output out;
  if (common.format == Format::kJson) {
    out.line(report::json_text(report::app_report_json(all)));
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
  std::map<std::string, std::uint64_t> letters;  // to discard, by topic
  std::vector<std::string> topics;               // to delete
  std::vector<Offsets> groups;
  bool is_to_start = true;  // every input runs again from offset 0
  Status gap;               // of check_inputs_remain()
};

bool is_from_deleted_topic(const Reset& reset, const StoredDeadLetter& letter) {
  return letter.source.has_value() && std::ranges::count(reset.topics, letter.source->topic) > 0;
}

// Selects the dead letters whose records run again, which a redrive would then apply twice.
internal::LetterTest replayed_by(const Reset& reset) {
  return [&reset](const StoredDeadLetter& letter) {
    const auto group = std::ranges::find(reset.groups, letter.group, &Reset::Offsets::group);
    if (group == reset.groups.end() || !letter.source.has_value()) {
      return false;
    }
    const auto move = std::ranges::find(group->moves, *letter.source, &OffsetMove::partition);
    if (move == group->moves.end()) {
      return reset.is_to_start && is_from_deleted_topic(reset, letter);
    }
    std::int64_t offset = -1;
    const std::string_view text = letter.source_offset;
    std::from_chars(text.data(), text.data() + text.size(), offset);
    return Offset(offset) >= move->next;
  };
}

// The offsets of a repartition topic do not tell which input record a letter comes from.
Status warn_of_untraceable_letters(Backend& log, const Reset& reset, const std::string& topic) {
  const auto is_untraceable = [&reset](const StoredDeadLetter& letter) {
    return is_from_deleted_topic(reset, letter);
  };
  WEIR_TRY_ASSIGN(const std::uint64_t count,
                  internal::count_pending_letters(log, topic, is_untraceable));
  if (count > 0) {
    say("{}: warning: {} has dead letters from a repartition topic ({}), whose records may run "
        "again; a redrive after this reset could apply them twice, so redrive them first\n",
        kProgram, topic, count);
  }
  return {};
}

Status find_replayed_letters(Backend& log, Reset& reset) {
  for (const Reset::Offsets& group : reset.groups) {
    for (const OffsetMove& move : group.moves) {
      reset.is_to_start = reset.is_to_start && move.next == Offset(0);
    }
  }
  report::DeadLetterIndex index(log, nullptr);
  WEIR_TRY_ASSIGN(const auto topics, index.topics({.wait_max = std::chrono::minutes(1)}));
  Status failure;
  for (const report::DeadLetterTopic& one : topics) {
    const Result<std::uint64_t> count =
        internal::count_pending_letters(log, one.topic, replayed_by(reset));
    if (!count.ok()) {
      failure = count.error();
      continue;
    }
    if (*count > 0) {
      reset.letters[one.topic] = *count;
    }
    WEIR_TRY(reset.is_to_start ? Status() : warn_of_untraceable_letters(log, reset, one.topic));
  }
  return failure;
}

Result<Reset::Offsets> plan_group_reset(Admin& admin, const ApplicationPlan& plan,
                                        const ApplicationPlan::Lanes* reader,
                                        const std::vector<std::string>& deleted,
                                        const OffsetTarget& target) {
  const std::string& group = reader == nullptr ? plan.application_id : reader->group;
  Reset::Offsets reset{group, {}, {}};
  WEIR_TRY_ASSIGN(reset.moves, plan_input_moves(admin, plan, reader, target));
  WEIR_TRY_ASSIGN(const std::vector<PartitionOffset> committed, admin.group_offsets(group));
  for (const auto& [partition, offset] : committed) {
    const bool goes_with_topic = std::ranges::find(deleted, partition.topic) != deleted.end();
    if (!goes_with_topic &&
        std::ranges::count(reset.moves, partition, &OffsetMove::partition) == 0) {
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
    // ACLs need not name a redrive topic that was never created.
    const bool is_optional =
        topic.find("-redrive") != std::string::npos && std::ranges::count(internal, topic) == 0;
    if (found.ok()) {
      reset.topics.push_back(topic);
    } else if (const Errc code = found.error().code();
               code != Errc::kUnknownTopic && (code != Errc::kUnauthorized || !is_optional)) {
      return found.error();
    }
  }
  std::vector<OffsetMove> moves;
  const auto add = [&](const ApplicationPlan::Lanes* reader) -> Status {
    WEIR_TRY_ASSIGN(Reset::Offsets offsets,
                    plan_group_reset(admin, plan, reader, reset.topics, target));
    moves.insert(moves.end(), offsets.moves.begin(), offsets.moves.end());
    reset.groups.push_back(std::move(offsets));
    return {};
  };
  WEIR_TRY(add(nullptr));
  for (const ApplicationPlan::Lanes& lanes : plan.lanes) {
    WEIR_TRY(add(&lanes));
  }
  reset.gap = check_inputs_remain(log.backend(), plan, target, moves);
  WEIR_TRY(reset.gap.ok() || reset.gap.error().code() == Errc::kOffsetOutOfRange ? Status()
                                                                                 : reset.gap);
  for (const std::string& remark : remarks_on_inputs(admin, plan, target, moves)) {
    say("{}: {}\n", kProgram, remark);
  }
  if (const Status found = find_replayed_letters(log.backend(), reset); !found.ok()) {
    say("{}: warning: do not redrive dead letters from before this reset, because some could not "
        "be checked: {}\n",
        kProgram, escaped(found.error().message()));
  }
  return reset;
}

// Interrupted at any point it can be run again: the plan that it follows goes last.
Status execute_reset(LogHandle& log, const ApplicationFolder& folder, const Reset& reset) {
  for (const auto& [topic, count] : reset.letters) {
    WEIR_TRY(internal::retire_dead_letters(log.backend(), topic, replayed_by(reset)));
  }
  for (const std::string& topic : reset.topics) {
    WEIR_TRY(log.admin().delete_topic(topic));
  }
  for (const Reset::Offsets& offsets : reset.groups) {
    if (!offsets.moves.empty()) {
      WEIR_TRY(report::commit_offset_moves(log.backend(), offsets.group, offsets.moves));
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
  const auto line = [&](const char* action, std::initializer_list<report::Json> parts,
                        const std::string& text) {
    report::Json json = {{"application", options.application}, {"action", action}};
    for (const report::Json& fields : parts) {
      json.update(fields);
    }
    json["executed"] = options.execute;
    out.line(common.format == Format::kJson ? report::json_text(json) : text);
  };
  const auto field = [](const char* name, const std::string& value) {
    return report::Json{{name, value}};
  };
  for (const auto& [topic, count] : reset.letters) {
    line("discardDeadLetters", {field("topic", topic), report::Json{{"records", count}}},
         fmt::format("discard dead letters of {} whose records run again: {}", topic, count));
  }
  for (const std::string& topic : reset.topics) {
    line("deleteTopic", {field("topic", topic)}, fmt::format("delete topic {}", topic));
  }
  for (const Reset::Offsets& offsets : reset.groups) {
    const std::string of_lanes =
        offsets.group == options.application ? "" : fmt::format(" in group {}", offsets.group);
    const report::Json group = field("group", offsets.group);
    for (const OffsetMove& move : offsets.moves) {
      line("setOffset", {group, report::offset_move_json(move)},
           fmt::format("set offset of {}{} to {}{}", move.partition.to_string(), of_lanes,
                       move.next.value(),
                       move.current ? fmt::format(" (from {})", move.current->value()) : ""));
    }
    for (const TopicPartition& partition : offsets.forgotten) {
      line("deleteOffset", {group, report::partition_json(partition)},
           fmt::format("delete offset of {}{}", partition.to_string(), of_lanes));
    }
  }
  line("removeState", {field("folder", folder)}, fmt::format("remove state {}", folder));
}

// Null if the application has no state in this state directory.
Result<std::unique_ptr<FileLock>> lock_folder(const ApplicationFolder& folder) {
  Result<std::unique_ptr<FileLock>> lock = lock_application(
      posix_file_system(), folder, fmt::format("weir app reset in process {}", ::getpid()));
  if (!lock.ok() && lock.error().code() == Errc::kNotFound) {
    return std::unique_ptr<FileLock>();
  }
  return lock;
}

Status check_no_instances(const report::LogAccess& log, const ApplicationPlan& plan) {
  WEIR_TRY_ASSIGN(const auto instances, report::remote_instances(log, plan));
  if (instances) {
    return Error(Errc::kLocked,
                 fmt::format("application {} is running ({}); stop every instance first. A killed "
                             "instance counts until its session times out",
                             plan.application_id, escaped(*instances)));
  }
  return {};
}

Status reset_application(LogHandle& log, const CommonOptions& common,
                         const AppResetOptions& options) {
  WEIR_TRY_ASSIGN(const std::optional<OffsetTarget> target, parse_offset_target(options.target));
  const ApplicationFolder folder{log.state_directory(), options.application};
  FileSystem& files = posix_file_system();
  WEIR_TRY_ASSIGN(const ApplicationPlan plan, read_application_plan(log.backend(), files, folder));
  WEIR_TRY_ASSIGN(const auto lock, lock_folder(folder));
  WEIR_TRY(check_no_instances(access_of(log, common), plan));
  WEIR_TRY_ASSIGN(const Reset reset, plan_reset(log, plan, target.value_or(OffsetTarget{})));
  const bool is_refused = !reset.gap.ok() && !options.accept_loss;
  if (options.execute) {
    WEIR_TRY(is_refused ? reset.gap : Status());
    if (Status done = execute_reset(log, folder, reset); !done.ok()) {
      return std::move(done).error().with_context(
          fmt::format("the reset of application {} is not complete; do not start it, run the reset "
                      "again",
                      options.application));
    }
  }
  print_reset(common, options, join_path(folder.state_dir, folder.application_id), reset);
  if (!options.execute && !common.quiet) {
    say("{}: nothing was changed; add --execute{} to do this\n", kProgram,
        is_refused ? " --accept-loss" : "");
  }
  if (options.execute && common.is_cluster() && !common.quiet) {
    say("{}: before restarting, also delete {} from the state directory of every other instance\n",
        kProgram, options.application);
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

}  // namespace weir::cli
