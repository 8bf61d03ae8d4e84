#include "apps/lib/report/application_health.h"

#include "apps/lib/report/application_members.h"
#include "apps/lib/report/application_waiting.h"
#include "apps/lib/report/bounded_backend.h"
#include "apps/lib/report/recorded_snapshot.h"

#include <weir/operators/internal/plan_topics.h>
#include <weir/operators/session_status.h>
#include <weir/operators/status_pages.h>
#include <weir/runtime/http_endpoint.h>
#include <weir/runtime/internal/lock_probe.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::report {
namespace {

// A member that has recorded no run may be a static one that is being restarted.
constexpr std::int64_t kSilentMemberAfterMs = 10'000;
constexpr Duration kRunsTimeMax = std::chrono::seconds(10);

// What the application's folder in the state directory tells of the last process that used it.
struct LocalRun {
  std::string instance = {};
  std::optional<bool> is_locked = {};
  Timestamp locked_at = 0;
  std::string holder = {};
  std::string address = {};  // of its status pages; a clean stop removes it
};

LocalRun read_local_run(const std::string& state_dir, const ApplicationStatus& status) {
  const std::string& id = status.id;
  FileSystem& files = posix_file_system();
  const std::string folder = join_path(state_dir, state_folder_of(id));
  const std::string own = status.is_sessions ? join_path(folder, "processor-0") : folder;
  const std::string lock = join_path(own, "lock");
  const Result<FileInfo> locked = files.info(lock);
  if (state_dir.empty() || !locked.ok()) {
    return {};
  }
  const auto text_of = [&](const std::string& path) {
    const Result<std::string> text = read_file(files, path);
    return text.ok() ? *text : std::string();
  };
  LocalRun run{text_of(join_path(own, "process.id")), internal::is_file_locked(files, lock),
               locked->modified, text_of(lock)};
  // An older file was left by a killed run.
  if (const Result<FileInfo> written = files.info(join_path(folder, kHttpAddressFile));
      written.ok() && written->modified >= locked->modified) {
    run.address = read_http_address(state_dir, state_folder_of(id)).value_or("");
  }
  return run;
}

// A session processor has no record in the log, but its status file says whether it has closed.
internal::ApplicationRuns saved_runs(const SessionGroup& group, const LocalRun& local) {
  internal::ApplicationRuns runs;
  const auto newest = std::ranges::min_element(group.instances, {}, &InstanceStatus::age_ms);
  if (newest != group.instances.end() && newest->is_running && !newest->is_live &&
      local.is_locked.has_value() && !(newest->is_current() && *local.is_locked)) {
    runs.instances[local.instance].recorded_at = system_clock().now() - newest->age_ms;
  }
  return runs;
}

// Whether the operator has said that the member can be asked at the address that it has recorded.
bool has_given_address(const ApplicationSources& sources, const ApplicationInstance& member) {
  return std::ranges::any_of(sources.addresses, [&](const std::string& given) {
    const Result<HttpEndpointOptions> parsed = HttpEndpointOptions::parse(given);
    return parsed.ok() && member_address(given, parsed->host) == member.recorded_address;
  });
}

// An instance that keeps its pages from this reader has still answered.
bool refuses_this_reader(const ApplicationSources& sources, const std::string& address) {
  if (address.empty() || sources.watch->has_timed_out(address)) {
    return false;
  }
  const Result<AppSnapshot> answer = ask_for_snapshot(sources, address);
  return !answer.ok() && answer.error().code() == Errc::kUnauthorized;
}

// Where the member should have answered; empty if that is not known.
std::string silent_address(const ApplicationSources& sources, const LocalRun& local, bool has_run,
                           const ApplicationInstance& member,
                           const std::optional<ApplicationWatch::Answer>& answer) {
  // A process in another network namespace shares the folder, but its address refuses connections.
  if (member.id == local.instance && !local.address.empty() &&
      (local.is_locked == false || sources.watch->has_timed_out(local.address))) {
    return local.address;
  }
  if (answer && (has_run || system_clock().now() - answer->at >= kSilentMemberAfterMs)) {
    return answer->address;
  }
  return has_run && has_given_address(sources, member) ? member.recorded_address : "";
}

void find_silence(const ApplicationSources& sources, const LocalRun& local, bool has_run,
                  ApplicationInstance& member) {
  const std::optional<ApplicationWatch::Answer> answer =
      sources.watch->last_answer(member.member_ids);
  const bool is_here = member.id == local.instance;
  const std::string address = silent_address(sources, local, has_run, member, answer);
  const bool has_ended = is_here && local.is_locked == false && (has_run || !address.empty());
  if (!has_ended && refuses_this_reader(sources, address)) {
    return;
  }
  if (!address.empty()) {
    member.server = address;
    member.silence = fmt::format("does not answer at {}{}", address,
                                 has_ended ? ", because its process has ended" : "");
  } else if (has_ended) {
    member.silence = "has ended without leaving its group";
  }
  if (!member.silence.empty()) {
    member.error = "it " + member.silence;
    member.answered_at = answer ? std::optional(answer->at) : std::nullopt;
    member.holder = is_here && local.is_locked == true ? local.holder : "";
  }
}

// Whether the next run has yet to get past the record, which an offset reset may also have skipped.
Result<bool> is_still_ahead(Admin& admin, const ApplicationPlan& plan,
                            const internal::RunFailure& failure) {
  if (!failure.has_record()) {
    return true;
  }
  const Result<PartitionOffsets> range = admin.offsets(failure.partition);
  if (!range.ok()) {
    return range.error().code() != Errc::kUnknownTopic;
  }
  WEIR_TRY_ASSIGN(const auto commits, admin.group_offsets(plan.application_id));
  return failure.offset >= range->log_start && failure.offset < range->high_watermark &&
         std::ranges::none_of(
             commits,
             [&](const PartitionOffset& commit) {
               return commit.first == failure.partition && commit.second.offset > failure.offset;
             });
}

Result<internal::ApplicationRuns> current_runs(const ApplicationSources& sources,
                                               const std::string& id) {
  BoundedBackend log(*sources.log, kRunsTimeMax, [] { return false; });
  return internal::read_runs_of(log, id);
}

void find_lost_run(const internal::ApplicationRuns& runs, const LocalRun& local,
                   ApplicationStatus& status) {
  const auto last = std::ranges::max_element(
      runs.instances, {}, [](const auto& entry) { return entry.second.recorded_at; });
  const bool is_held = local.is_locked == true;
  if (last != runs.instances.end() && (!is_held || local.locked_at <= last->second.recorded_at)) {
    status.lost = {last->first, last->second.session_timeout_ms, is_held ? local.holder : ""};
    status.state = is_held ? "UNRESPONSIVE" : "NOT_RUNNING";
  } else if (is_held && !status.is_sessions) {
    status.state = "RUNNING";  // it is starting, or waits for an input topic
  }
}

void settle_application_state(const std::vector<ApplicationInstance>& members,
                              ApplicationStatus& status) {
  for (const ApplicationInstance& member : members) {
    const auto listed = std::ranges::find(status.instances, member.id, &ApplicationInstance::id);
    if (!member.silence.empty()) {
      (listed != status.instances.end() ? *listed : status.instances.emplace_back()) = member;
      status.state = status.state == "ERROR" ? "ERROR" : "UNRESPONSIVE";
    }
  }
  if (status.failure.has_value()) {
    status.error = status.error.empty() ? status.failure->message : status.error;
    status.state = status.state == "NOT_RUNNING" ? "ERROR" : status.state;
  } else if (status.waiting.has_value() && !status.is_live && status.state == "RUNNING") {
    status.state = "UNKNOWN";
  }
}

Status find_overdue_input(const ApplicationSources& sources, const ApplicationCatalog::Entry& entry,
                          const std::vector<ApplicationInstance>& members,
                          const internal::ApplicationRuns& runs, ApplicationStatus& status) {
  if (status.recorded.has_value()) {
    status.waiting =
        find_waiting_input(sources, members, runs, committed_tasks(status, *status.recorded));
  } else if (entry.plan.has_value()) {
    WEIR_TRY_ASSIGN(const AppSnapshot recorded, recorded_snapshot(*sources.log, *entry.plan));
    status.waiting = find_waiting_input(sources, members, runs, committed_tasks(status, recorded));
  }
  return {};
}

}  // namespace

Status assess_application(const ApplicationSources& sources, const ApplicationCatalog::Entry& entry,
                          std::vector<ApplicationInstance> members, ApplicationStatus& status) {
  const LocalRun local = read_local_run(sources.state_dir, status);
  internal::ApplicationRuns runs =
      status.is_sessions ? saved_runs(status.sessions.front(), local) : entry.runs;
  const auto is_suspect = [&](const ApplicationInstance& member) {
    return !member.is_live && ((member.id == local.instance && local.is_locked == false) ||
                               has_given_address(sources, member) ||
                               sources.watch->last_answer(member.member_ids).has_value());
  };
  const bool is_absent = members.empty() && !status.is_live;
  // The catalog may be older than a clean stop or a failure.
  if (!status.is_sessions && !runs.instances.empty() &&
      (is_absent || std::ranges::any_of(members, is_suspect))) {
    WEIR_TRY_ASSIGN(runs, current_runs(sources, status.id));
  }
  if (runs.failure.has_value() && entry.plan.has_value()) {
    WEIR_TRY_ASSIGN(const bool is_ahead,
                    is_still_ahead(sources.log->admin(), *entry.plan, *runs.failure));
    status.failure = is_ahead ? runs.failure : std::nullopt;
  }
  for (ApplicationInstance& member : members) {
    if (!member.is_live) {
      find_silence(sources, local, runs.instances.contains(member.id), member);
    }
  }
  if (is_absent && status.state != "ERROR") {
    find_lost_run(runs, local, status);
  }
  if (status.lost.has_value() || !std::ranges::all_of(members, &ApplicationInstance::is_live)) {
    WEIR_TRY(find_overdue_input(sources, entry, members, runs, status));
  }
  settle_application_state(members, status);
  return {};
}

}  // namespace weir::report
