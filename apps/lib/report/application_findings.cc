#include "apps/lib/report/application_findings.h"

#include "apps/lib/report/application_names.h"
#include "apps/lib/report/application_sessions.h"
#include "apps/lib/report/application_time.h"
#include "apps/lib/report/application_topology.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <tuple>

namespace weir::report {
namespace {

std::string more_words(std::int64_t total, std::string_view noun) {
  return total <= 1 ? "" : fmt::format(" The same applies to {}.", count_words(total - 1, noun));
}

// It cannot claim another's group.
bool is_own_group(const ApplicationStatus& status, const std::string& group) {
  return group == status.id || group.starts_with(status.id + "-");
}

// What a stop of the whole application holds up.
std::vector<std::string> application_objects(const ApplicationStatus& status) {
  std::vector<std::string> objects{"application " + status.id};
  for (const std::string& group : groups_of_application(status)) {
    objects.push_back("group " + group);
  }
  return objects;
}

void add_interruption(const ApplicationStatus& status, Finding interruption,
                      std::vector<Finding>& findings) {
  interruption.holds_up = application_objects(status);
  if (interruption.kind == "applicationStalled") {
    interruption.depends_on = {"application " + status.id};
    for (const std::string& topic : status.input_topics()) {
      interruption.depends_on.push_back("topic " + topic);
    }
    interruption.depends_on.emplace_back("cluster");
  }
  findings.push_back(std::move(interruption));
}

void find_blocked_threads(const ApplicationStatus& status, Timestamp now,
                          std::vector<Finding>& findings) {
  std::int64_t silence_ms = 0;
  for (const AppSnapshot* app : status.snapshots()) {
    for (const ThreadSnapshot& thread : app->threads) {
      silence_ms = std::max(silence_ms, thread.silence_ms);
    }
  }
  if (const std::vector<std::string> blocked = blocked_threads(status); !blocked.empty()) {
    findings.push_back({Severity::kCritical,
                        "threadBlocked",
                        blocked.front() + more_words(std::ssize(blocked), "other thread"),
                        "Take a stack trace of the process. Move blocking calls into lanes.",
                        {"topology", status.id},
                        "",
                        now - silence_ms});
    findings.back().holds_up = application_objects(status);
  }
}

const char* stuck_session_step(const UnfinishedRecord& record) {
  return record.is_hung()
             ? "Take a stack trace of the process, and give the handler's calls a timeout. The "
               "committed offset cannot pass this record until the handler returns. If the handler "
               "takes batches, any record of that call may be the cause."
             : "Correct the cause of the error. The committed offset cannot pass this record until "
               "it succeeds or is dead-lettered.";
}

struct StuckSession {
  UnfinishedRecord record = {};
  std::int64_t hung_workers = 0;  // of its instance, if all of them hang
};

// The number of workers if all are busy and every call is overdue, or else 0.
std::int64_t hung_workers_of(const InstanceStatus& instance,
                             const std::vector<UnfinishedRecord>& records) {
  const auto count = [&](const char* key) {
    const Json value = instance.json.value(key, Json());
    return value.is_number_integer() ? value.get<std::int64_t>() : std::int64_t{0};
  };
  const bool has_recent_call = std::ranges::any_of(records, [](const UnfinishedRecord& one) {
    return one.state == "running" && !one.is_hung();
  });
  return has_recent_call || count("workersBusy") < count("workers") ? 0 : count("workers");
}

// A hung handler comes first: it can be the reason why an older record is not retried.
const StuckSession& likeliest_cause(const std::vector<StuckSession>& stuck) {
  return *std::ranges::max_element(stuck, {}, [](const StuckSession& one) {
    const bool is_hung = one.record.is_hung();
    return std::tuple(is_hung, is_hung ? one.record.state_ms : 0, one.record.age_ms);
  });
}

std::string stuck_session_text(const StuckSession& cause, const std::vector<StuckSession>& stuck) {
  std::string text = cause.record.text();
  if (!cause.record.is_hung()) {
    return text;
  }
  if (cause.hung_workers == 1) {
    text += " The call occupies the only worker of its instance, so other sessions wait.";
  } else if (cause.hung_workers > 1) {
    text +=
        fmt::format(" Such calls occupy all {} workers of its instance, so other sessions wait.",
                    cause.hung_workers);
  }
  const auto failing =
      std::ranges::find_if(stuck, [](const StuckSession& one) { return !one.record.is_hung(); });
  return failing == stuck.end() ? text : text + " " + failing->record.text();
}

Finding stuck_session_finding(const ApplicationStatus& status, const SessionGroup& group,
                              const std::vector<StuckSession>& stuck, Timestamp now) {
  const StuckSession& cause = likeliest_cause(stuck);
  const std::string count =
      std::ssize(stuck) == 1 ? "A session of group " + group.name + " is"
                             : fmt::format("{} sessions of group {} are", stuck.size(), group.name);
  Finding finding{Severity::kWarning,
                  "stuckSession",
                  fmt::format("{} stuck. {}", count, stuck_session_text(cause, stuck)),
                  stuck_session_step(cause.record),
                  {"sessions", status.id, cause.record.partition.partition.value()},
                  "",
                  now - cause.record.age_ms};
  if (is_own_group(status, group.name)) {
    finding.holds_up = {"application " + status.id, "group " + group.name};
  }
  return finding;
}

void find_stuck_sessions(const ApplicationStatus& status, const SessionGroup& group, Timestamp now,
                         std::vector<Finding>& findings) {
  std::vector<StuckSession> stuck;
  std::int64_t quarantined = 0;
  for (const InstanceStatus& instance : group.instances) {
    Result<std::vector<UnfinishedRecord>> records = unfinished_records(instance);
    if (!instance.is_current() || !records.ok()) {
      continue;
    }
    for (UnfinishedRecord& record : *records) {  // a saved status is some seconds old
      record.age_ms = std::clamp<std::int64_t>(record.age_ms, 0, now) +
                      (record.is_stuck() && !instance.is_live ? instance.age_ms : 0);
    }
    const std::int64_t hung_workers = hung_workers_of(instance, *records);
    for (const UnfinishedRecord& record : *records) {
      if (record.is_stuck()) {
        stuck.push_back({record, hung_workers});
      }
    }
    const Json sessions = instance.json.value("sessionsQuarantined", Json());
    add_known(quarantined, sessions.is_number_integer() ? sessions.get<std::int64_t>() : 0);
  }
  if (!stuck.empty()) {
    findings.push_back(stuck_session_finding(status, group, stuck, now));
  }
  if (quarantined > 0) {
    findings.push_back({Severity::kWarning,
                        "quarantinedSessions",
                        fmt::format("Group {} has {}.", group.name,
                                    count_words(quarantined, "quarantined session")),
                        "Their records go to the dead-letter topic until they are redriven.",
                        {"sessions", status.id}});
  }
}

// A held window or a slow session need not show in the commits.
void find_unasked_instances(const ApplicationStatus& status, std::vector<Finding>& findings) {
  const bool has_windows = std::ranges::any_of(status.graph().stores, [](const StoreSnapshot& one) {
    return one.kind == "window" || one.kind == "session";
  });
  const bool is_unasked = !status.is_sessions && !status.is_live && status.state == "RUNNING";
  if ((status.is_partial || is_unasked) && (has_windows || !status.sessions.empty())) {
    findings.push_back(
        {Severity::kNotice,
         "instancesUnchecked",
         fmt::format("{} of {} cannot be asked, so its {} may be stuck without a finding.",
                     status.is_partial ? "An instance" : "The process", status.id,
                     has_windows ? "windows" : "sessions"),
         "Check that each instance is still running, and has --http without "
         "weir.http.pages=probes. "
         "If it is still not found, give that address with --app-address. If it has a token, set "
         "WEIR_HTTP_TOKEN_FILE here too.",
         {has_windows ? "time" : "sessions", status.id}});
  }
}

void find_waiting_tasks(const ApplicationStatus& status, Timestamp now,
                        std::vector<Finding>& findings) {
  std::vector<const TaskSnapshot*> waiting;
  for (const AppSnapshot* app : status.snapshots()) {
    for (const TaskSnapshot& task : app->tasks) {
      if (is_stalled(task) || !task.outage.empty()) {
        waiting.push_back(&task);
      }
    }
  }
  if (waiting.empty()) {
    return;
  }
  const TaskSnapshot& task = *std::ranges::max(waiting, {}, &TaskSnapshot::waiting_ms);
  const std::string cause = task.outage.empty() ? task_time_text(status.graph(), task, now)
                                                : "A serde fails: " + task.outage + ".";
  findings.push_back({Severity::kWarning,
                      "taskWaiting",
                      fmt::format("Task {} of {} is not making progress. {}{}", task.id, status.id,
                                  cause, more_words(std::ssize(waiting), "other task")),
                      task.outage.empty()
                          ? "Check that the instance that reads that partition is running, and "
                            "that no writer has left a transaction open there."
                          : "Restore the schema registry. No record is skipped.",
                      {"time", status.id},
                      "",
                      task.waiting_ms > 0 ? std::optional(now - task.waiting_ms) : std::nullopt});
  findings.back().holds_up = {"group " + status.id};
  if (task.outage.empty()) {
    findings.back().depends_on = {"application " + status.id};
  }
}

// If no task has passed the window, the whole input is idle, and no partition is to blame.
bool is_input_idle(const ApplicationStatus& status, const TaskSnapshot& task,
                   const OperatorTimeSnapshot& time) {
  return std::ranges::none_of(status.snapshots(), [&](const AppSnapshot* app) {
    return std::ranges::any_of(app->tasks, [&](const TaskSnapshot& other) {
      return other.sub_topology == task.sub_topology && other.event_time >= time.closes_at;
    });
  });
}

const char* held_window_step(const AppSnapshot& app, const WindowReason& why) {
  if (why.reason == "upstream") {
    return "";  // the text of the window has it
  }
  if (why.held_by && is_repartition(app, *why.held_by)) {
    return " This task gets only some of the keys, and none of them has a newer record.";
  }
  return why.reason == "filtered" ? " Check why the operators before it let no newer record pass."
                                  : " Check the producers of that partition.";
}

Finding held_window_finding(const ApplicationStatus& status, const AppSnapshot& app,
                            const TaskSnapshot& task, const OperatorTimeSnapshot& time,
                            const WindowReason& why, Timestamp now) {
  const std::string& application = status.id;
  const bool is_idle = why.reason == "no_input" && is_input_idle(status, task, time);
  const std::int64_t waited_ms = why.reason == "upstream" ? task.waiting_ms : task.idle_ms;
  Finding found{
      is_idle ? Severity::kNotice : Severity::kWarning,
      "windowHeld",
      fmt::format("A window of {} in task {} of {} is held open{}.", operator_words(app, time.name),
                  task.id, application,
                  why.held_by ? " by " + partition_words(app, *why.held_by) : ""),
      window_text(app, task, time, now) + held_window_step(app, why),
      {"time", application},
      "",
      why.reason == "filtered" || waited_ms < 0 ? std::nullopt : std::optional(now - waited_ms)};
  if (why.reason == "upstream") {
    found.depends_on = {"application " + status.id};
  }
  return found;
}

void find_held_windows(const ApplicationStatus& status, Timestamp now,
                       std::vector<Finding>& findings) {
  std::optional<Finding> oldest;
  Timestamp oldest_close = INT64_MAX;
  std::map<Severity, std::int64_t> held;
  for (const AppSnapshot* app : status.snapshots()) {
    for (const TaskSnapshot& task : app->tasks) {
      for (const OperatorTimeSnapshot& time : task.times) {
        const WindowReason why = window_reason(*app, task, time, now);
        if (!why.is_held || why.reason == "blocked") {  // that has a finding of its own
          continue;
        }
        Finding found = held_window_finding(status, *app, task, time, why, now);
        ++held[found.severity];
        if (!oldest.has_value() ||
            std::pair(found.severity, time.closes_at) < std::pair(oldest->severity, oldest_close)) {
          oldest_close = time.closes_at;
          oldest = std::move(found);
        }
      }
    }
  }
  if (oldest.has_value()) {
    oldest->text += more_words(held[oldest->severity], "other window");
    findings.push_back(*std::move(oldest));
  }
}

const char* drop_advice(const std::string& reason) {
  if (reason == "late") {
    return "Raise the grace period, or look for a record whose timestamp is in the future.";
  }
  if (reason == "failed_row") {
    return "Correct the rows that could not be read, and then redrive these records.";
  }
  if (reason == "null_key" || reason == "null_value" || reason == "null_record") {
    return "Give these records a key and a value, or filter them out on purpose.";
  }
  return "The application's log has the first error. Its dead-letter topic keeps such records.";
}

void find_drops(const ApplicationStatus& status, std::vector<Finding>& findings) {
  struct Drops {
    std::string node = {};
    std::string reason = {};
    std::int64_t records = 0;
  };
  Drops most;
  std::int64_t total = 0;
  for (const OperatorSnapshot& node : summed_operators(status)) {
    for (const auto& [reason, records] : node.dropped) {
      if (reason != "dead_letter") {  // the dead-letter topic has a finding of its own
        add_known(total, records);
        most = records > most.records ? Drops{node.name, reason, records} : most;
      }
    }
  }
  if (total > 0) {
    findings.push_back(
        {most.reason.starts_with("null_") ? Severity::kNotice : Severity::kWarning,
         "recordsDropped",
         fmt::format("Application {} has dropped {} since it started, {} of them at {} "
                     "with reason {}.",
                     status.id, count_words(total, "record"), most.records,
                     operator_words(status.graph(), most.node), most.reason),
         drop_advice(most.reason),
         {"topology", status.id}});
  }
}

void find_failed_rows(const ApplicationStatus& status, std::vector<Finding>& findings) {
  for (const FailedRowStore& store : status.failed_rows) {
    const std::string listing =
        fmt::format("`weir state scan {} {}` lists the failed rows.", status.id, store.name);
    Finding& finding = findings.emplace_back(Finding{
        Severity::kCritical,
        "rowsFailed",
        fmt::format("The results of application {} are outdated: {}.", status.id, store.message),
        "Correct or delete the row in its database, or change the program and reset the "
        "application. " +
            listing,
        {"topology", status.id},
        fmt::format("store {} of application {}", store.name, status.id)});
    if (!store.is_read) {
      finding.severity = Severity::kNotice;
      finding.kind = "applicationsUnchecked";
      finding.text = fmt::format("Application {} was not checked for failed rows: {}.", status.id,
                                 store.message);
      finding.advice = listing;
    }
  }
}

// Instances run the same program, so one of them speaks for all.
void find_topology_warnings(const ApplicationStatus& status, std::vector<Finding>& findings) {
  const std::vector<const AppSnapshot*> apps = status.snapshots();
  if (apps.empty()) {
    return;
  }
  for (const std::string& warning : apps.front()->warnings) {
    findings.push_back(
        {Severity::kWarning,
         "topologyWarning",
         fmt::format("In application {}, {}.", status.id,
                     without_generated_names(*apps.front(), warning)),
         "Change the topology or its topics as the warning says, and start it again.",
         {"topology", status.id}});
  }
}

}  // namespace

std::set<std::string> groups_of_application(const ApplicationStatus& status) {
  std::set<std::string> groups{status.id};
  for (const LanesSnapshot& lanes : status.graph().lanes) {
    if (is_own_group(status, lanes.group)) {
      groups.insert(lanes.group);
    }
  }
  return groups;
}

std::vector<Finding> application_findings(const ApplicationStatus& status, Timestamp now) {
  std::vector<Finding> findings;
  if (std::optional<Finding> interruption = interruption_of(status, now)) {
    add_interruption(status, *std::move(interruption), findings);
  }
  find_blocked_threads(status, now, findings);
  for (const SessionGroup& group : status.sessions) {
    find_stuck_sessions(status, group, now, findings);
  }
  find_unasked_instances(status, findings);
  find_waiting_tasks(status, now, findings);
  find_held_windows(status, now, findings);
  find_failed_rows(status, findings);
  find_drops(status, findings);
  find_topology_warnings(status, findings);
  return findings;
}

}  // namespace weir::report
