#include "apps/lib/report/application_reader.h"

#include "apps/lib/report/application_health.h"
#include "apps/lib/report/application_members.h"
#include "apps/lib/report/application_stores.h"
#include "apps/lib/report/recorded_snapshot.h"

#include <weir/operators/app.h>
#include <weir/operators/internal/session_families.h>
#include <weir/operators/session_status.h>

#include <fmt/format.h>

#include <algorithm>
#include <future>
#include <iterator>
#include <numeric>

namespace weir::report {
namespace {

constexpr std::size_t kAskedAddressesMax = 32;
constexpr std::size_t kListedOfPartitionMax = 20;
constexpr std::size_t kListedOfSessionMax = 500;
constexpr Duration kLocalSessionsWait = std::chrono::milliseconds(100);
constexpr const char* kLiveDataAdvice =
    "For live data, open its own console (--console or run_with_console()); or let it serve its "
    "status pages (--http, app_pages() or session_pages()), and give that address to the console "
    "(--app-address or ConsoleScope::app_addresses). weir.http.pages=probes withholds the data, "
    "and pages with a token need WEIR_HTTP_TOKEN_FILE here too.";

// The addresses that the operator or the state directory gives, which are trusted.
std::set<std::string> known_addresses(const ApplicationSources& sources, const std::string& id,
                                      const ApplicationCatalog::Entry& entry) {
  std::set<std::string> addresses = entry.addresses;
  // A local application holds the lock of its folder, so the address there is its own.
  if (!sources.state_dir.empty() &&
      std::ranges::count(sources.locals, id, &ApplicationSources::Local::id) == 0) {
    if (const auto saved = read_http_address(sources.state_dir, state_folder_of(id))) {
      addresses.insert(*saved);
    }
  }
  return addresses;
}

ApplicationInstance& instance_named(std::vector<ApplicationInstance>& instances,
                                    const std::string& id) {
  const auto found = std::ranges::find(instances, id, &ApplicationInstance::id);
  return found != instances.end() ? *found : instances.emplace_back(ApplicationInstance{.id = id});
}

ApplicationInstance& add_snapshot(AppSnapshot snapshot, ApplicationStatus& status) {
  ApplicationInstance& instance = instance_named(status.instances, snapshot.instance_id);
  instance.is_live = true;
  instance.error.clear();
  instance.snapshot = std::move(snapshot);
  return instance;
}

// `expected` is the instance that has announced the address, or empty for a trusted one.
void add_answer(const std::string& address, const std::string& expected, Result<AppSnapshot> answer,
                ApplicationStatus& status) {
  const bool is_expected = answer.ok() && answer->application_id == status.id &&
                           (expected.empty() || answer->instance_id == expected);
  if (is_expected && !instance_named(status.instances, answer->instance_id).is_live) {
    add_snapshot(std::move(answer).value(), status).address = address;
  } else if (!expected.empty() && !instance_named(status.instances, expected).is_live) {
    instance_named(status.instances, expected).error =
        answer.ok() ? fmt::format("http://{} belongs to another instance", address)
                    : answer.error().message();
  }
}

void ask_instances(const ApplicationSources& sources, const std::set<std::string>& trusted,
                   ApplicationStatus& status) {
  std::vector<std::pair<std::string, std::string>> asked;  // address and expected instance
  asked.reserve(trusted.size());
  for (const std::string& address : trusted) {
    asked.emplace_back(address, "");
  }
  for (ApplicationInstance& member : status.instances) {
    if (member.is_live) {
      continue;
    }
    const std::string address = std::exchange(member.address, {});
    member.error = member.server.empty() ? "it has no known address that answers"
                   : address.empty()
                       ? "its application.server is not on the host from which it reaches the log"
                       : "it has not answered";
    if (!address.empty() && !trusted.contains(address)) {
      asked.emplace_back(address, member.id);
    }
  }
  asked.resize(std::min(asked.size(), kAskedAddressesMax));
  std::vector<std::future<Result<AppSnapshot>>> answers;
  answers.reserve(asked.size());
  for (const auto& [address, expected] : asked) {
    answers.push_back(std::async(asked.size() == 1 ? std::launch::deferred : std::launch::async,
                                 ask_for_snapshot, std::cref(sources), address));
  }
  for (std::size_t i = 0; i < asked.size(); ++i) {
    add_answer(asked[i].first, asked[i].second, answers[i].get(), status);
  }
  for (const ApplicationInstance& instance : status.instances) {
    if (instance.is_live && !instance.is_local()) {
      sources.watch->note_answer(instance.member_ids, {instance.address, system_clock().now()});
    }
  }
}

void summarize_live(ApplicationStatus& status) {
  status.is_live = true;
  status.state = status.graph().state;
  std::int64_t covered = 0;
  for (const AppSnapshot* snapshot : status.snapshots()) {
    // The worst state of the instances stands for the application.
    if (snapshot->state == "ERROR" || status.state == "RUNNING") {
      status.state = snapshot->state;
      status.error = snapshot->error;
    }
    if (snapshot->sampled_at >= 0) {
      status.age_ms =
          std::max(status.age_ms.value_or(0), system_clock().now() - snapshot->sampled_at);
    }
    covered += std::ssize(snapshot->tasks);
    for (const LanesSnapshot& lanes : snapshot->lanes) {
      // The lanes of a grown input read further partitions besides the first of each task.
      const auto part = static_cast<std::size_t>(lanes.sub_topology);
      covered += std::ranges::count_if(lanes.inputs, [&](const InputSnapshot& input) {
        return part >= snapshot->task_counts.size() ||
               input.partition.partition.value() < snapshot->task_counts[part];
      });
    }
  }
  const std::vector<std::int32_t>& counts = status.graph().task_counts;
  const std::int64_t tasks = std::accumulate(counts.begin(), counts.end(), std::int64_t{0});
  status.is_partial =
      covered < tasks && !std::ranges::all_of(status.instances, &ApplicationInstance::is_live);
  if (status.is_partial) {
    status.note = fmt::format(
        "Live data covers {} of {}. Other instances run the rest. To include them, let each serve "
        "its status pages (--http or app_pages()), and set its application.server to that address, "
        "or give the address to a console (weir console --app-address, or Console::start() with "
        "ConsoleScope::app_addresses).",
        covered, count_words(tasks, "task"));
  }
}

// How an application that has not answered is, and how to see more of it.
std::pair<const char*, const char*> recorded_state_words(const ApplicationStatus& status) {
  if (status.state == "UNRESPONSIVE") {
    return {"does not respond", "Check whether its process has ended or is paused."};
  }
  return {status.state == "UNKNOWN" ? "does not commit and cannot be asked"
          : status.is_running()     ? "is running but cannot be asked"
                                    : "is not running",
          kLiveDataAdvice};
}

void note_recorded(ApplicationStatus& status) {
  const auto [state, advice] = recorded_state_words(status);
  Timestamp latest = kNoTimestamp;
  for (const TaskSnapshot& task : status.graph().tasks) {
    latest = std::max(latest, task.event_time);
  }
  status.note = fmt::format(
      "The application {}, so this is its recorded plan as of its last commits{}. {}", state,
      latest < 0 ? "" : ", which have reached event time " + event_time_text(latest), advice);
}

// The files of a directory that nobody holds can list members that no longer exist.
Result<std::vector<ApplicationInstance>> read_members(const ApplicationSources& sources,
                                                      const std::string& id,
                                                      const std::vector<std::string>& groups,
                                                      const internal::ApplicationRuns& runs) {
  if (is_directory_at_rest(sources)) {
    return std::vector<ApplicationInstance>();
  }
  return group_instances(sources.log->admin(), id, groups, runs);
}

Status read_pipeline(const ApplicationSources& sources, const ApplicationCatalog::Entry& entry,
                     ApplicationStatus& status) {
  std::vector<std::string> groups{status.id};
  if (entry.plan.has_value()) {
    std::ranges::transform(entry.plan->lanes, std::back_inserter(groups),
                           &ApplicationPlan::Lanes::group);
    status.planned_inputs = entry.plan->input_topics;
  }
  const auto members = read_members(sources, status.id, groups, entry.runs);
  status.instances = members.ok() ? *members : std::vector<ApplicationInstance>();
  for (const ApplicationSources::Local& local : sources.locals) {
    if (local.id == status.id && local.app != nullptr) {
      ApplicationInstance& instance = add_snapshot(local.app->snapshot(), status);
      instance.app = local.app;
      instance.address.clear();
    }
  }
  ask_instances(sources, known_addresses(sources, status.id, entry), status);
  if (std::ranges::any_of(status.instances, &ApplicationInstance::is_live)) {
    summarize_live(status);
    if (!members.ok()) {
      status.is_partial = true;
      status.note = "Other instances may be missing: " + members.error().message();
    }
  } else if (!entry.plan.has_value()) {
    return entry.plan_error.value_or(
        Error(Errc::kUnavailable,
              fmt::format("application {} no longer answers and has recorded no plan in this log",
                          status.id)));
  } else {
    WEIR_TRY(members.status());
    WEIR_TRY_ASSIGN(status.recorded, recorded_snapshot(*sources.log, *entry.plan));
    status.state = status.instances.empty() ? "NOT_RUNNING" : "RUNNING";
  }
  status.sessions = read_session_groups(sources, status, std::nullopt);
  status.failed_rows = read_failed_rows(sources, status);
  Status assessed = assess_application(sources, entry, status.instances, status);
  if (status.is_live) {
    return {};  // an outage of the log has its own finding
  }
  note_recorded(status);
  return assessed;
}

void summarize_sessions(const SessionGroup& group, bool has_members, ApplicationStatus& status) {
  const bool has_member = std::ranges::any_of(
      group.unseen, [](const auto& entry) { return entry.second.owner.has_value(); });
  const bool is_running =
      has_members || std::ranges::any_of(group.instances, &InstanceStatus::is_current);
  status.state = is_running ? "RUNNING" : "NOT_RUNNING";
  for (const InstanceStatus& instance : group.instances) {
    status.is_live = status.is_live || instance.is_live;
    status.age_ms = std::max(status.age_ms.value_or(0), instance.age_ms);
    const Json failure = instance.json.value("failure", Json());
    if (failure.is_string() && (instance.is_live || !is_running)) {
      status.state = "ERROR";
      status.error = failure.get<std::string>();
    }
  }
  status.is_partial = status.is_live && has_member;
}

void note_sessions(const SessionGroup& group, ApplicationStatus& status) {
  if (status.is_partial) {
    status.note = fmt::format(
        "Other instances have {}. To include them, let each serve its status pages (--http or "
        "session_pages()), and give the addresses to a console (weir console --app-address, or "
        "Console::start() with ConsoleScope::app_addresses).",
        count_words(std::ssize(group.unseen), "partition"));
  } else if (!status.is_live) {
    const auto [state, advice] = recorded_state_words(status);
    status.note = fmt::format(
        "The processor {}, so this is {}. {}", state,
        status.age_ms ? "the status that it saved " + duration_words(*status.age_ms) + " ago"
                      : "what the log knows of it",
        advice);
  }
}

// After a growth, the group assigns a stand-in for each family, whose number is that of its parent.
void add_family_parents(const SessionGroup& group, ApplicationInstance& member) {
  for (const TopicPartition& assigned : std::set(member.partitions)) {
    for (const auto& [input, partitions] : group.inputs) {
      if (assigned.topic == internal::families_topic_of(group.name, input)) {
        member.partitions.insert({input, assigned.partition});
      }
    }
  }
}

// A processor's status does not name its member, but has its partitions. During a rebalance, the
// log may show no partitions for a member that is dead.
void mark_answering_members(const SessionGroup& group, std::vector<ApplicationInstance>& members) {
  const auto answers = std::ranges::count_if(group.instances, &InstanceStatus::is_live);
  for (ApplicationInstance& member : members) {
    add_family_parents(group, member);
    member.is_live = answers >= (member.partitions.empty() ? std::ssize(members) : 1) &&
                     std::ranges::none_of(member.partitions, [&](const auto& partition) {
                       return group.unseen.contains(partition);
                     });
  }
}

Status read_processor(const ApplicationSources& sources, const ApplicationCatalog::Entry& entry,
                      ApplicationStatus& status) {
  for (const ApplicationSources::Local& local : sources.locals) {
    if (local.id == status.id) {
      status.instances.push_back({.id = "local", .processor = local.processor, .is_live = true});
    }
  }
  for (const std::string& address : known_addresses(sources, status.id, entry)) {
    status.instances.push_back({.id = address, .address = address, .is_live = true});
  }
  status.sessions = read_session_groups(sources, status, std::nullopt);
  const SessionGroup& group = status.sessions.front();
  std::erase_if(status.instances, [&](const ApplicationInstance& instance) {
    return !instance.is_local() && std::ranges::count(group.instances, "http://" + instance.address,
                                                      &InstanceStatus::from) == 0;
  });
  status.recorded = session_group_snapshot(group);
  auto members = read_members(sources, status.id, {status.id}, {});
  summarize_sessions(group, members.ok() && !members->empty(), status);
  Status assessed = members.status();
  if (members.ok()) {
    mark_answering_members(group, *members);
    assessed = assess_application(sources, entry, *members, status);
  }
  note_sessions(group, status);
  return status.is_live ? Status() : assessed;
}

std::vector<InstanceStatus> ask_for_sessions(const ApplicationSources& sources,
                                             const ApplicationInstance& instance,
                                             const InstanceFilter& filter) {
  if (!instance.is_local()) {
    Result<std::vector<InstanceStatus>> found = sources.watch->ask(
        instance.address, [&] { return query_instance(instance.address, filter); });
    return found.ok() ? std::move(found).value() : std::vector<InstanceStatus>();
  }
  const SessionQuery query{
      .stuck_max = filter.session.has_value() ? kListedOfSessionMax : kListedOfPartitionMax,
      .session = filter.session,
      .wait = kLocalSessionsWait};
  std::vector<InstanceStatus> found;
  for (const SessionStatus& status : instance.app != nullptr
                                         ? instance.app->session_status(query)
                                         : std::vector{instance.processor->status(query)}) {
    if (Result<InstanceStatus> parsed = local_instance_status(status); parsed.ok()) {
      found.push_back(std::move(parsed).value());
    }
  }
  return found;
}

}  // namespace

Result<ApplicationStatus> read_application_status(const ApplicationSources& sources,
                                                  const std::string& id,
                                                  const ApplicationCatalog::Entry& entry) {
  ApplicationStatus status{.id = id, .is_sessions = entry.is_sessions};
  WEIR_TRY(entry.is_sessions ? read_processor(sources, entry, status)
                             : read_pipeline(sources, entry, status));
  return status;
}

std::vector<SessionGroup> read_session_groups(const ApplicationSources& sources,
                                              const ApplicationStatus& status,
                                              const std::optional<std::string>& session) {
  InstanceFilter filter{{}, session, kInstanceTimeout};
  for (const LanesSnapshot& lanes : status.graph().lanes) {
    if (lanes.group.starts_with(status.id + "-")) {  // an instance cannot claim another's group
      filter.groups.insert(lanes.group);
    }
  }
  if (status.is_sessions) {
    filter.groups = {status.id};
  }
  std::vector<std::future<std::vector<InstanceStatus>>> answers;
  for (const ApplicationInstance& instance : status.instances) {
    if (instance.is_live && !filter.groups.empty()) {
      answers.push_back(std::async(answers.empty() ? std::launch::deferred : std::launch::async,
                                   [&] { return ask_for_sessions(sources, instance, filter); }));
    }
  }
  std::vector<InstanceStatus> found;
  for (auto& answer : answers) {
    std::ranges::move(answer.get(), std::back_inserter(found));
  }
  if (!sources.state_dir.empty() && !filter.groups.empty()) {
    std::vector<Error> unreadable;  // their partitions are reported as unseen
    found = with_saved_instances(std::move(found), sources.state_dir, filter, unreadable);
  }
  std::vector<SessionGroup> groups;
  for (const std::string& name : filter.groups) {
    SessionGroup& group = groups.emplace_back(SessionGroup{.name = name});
    std::ranges::copy_if(found, std::back_inserter(group.instances),
                         [&](const InstanceStatus& one) { return one.group == name; });
    group.find_unseen();
    if (group.inputs.empty() || !group.unseen.empty()) {
      group.find_unseen(*sources.log).ignore("the partitions are listed without their offsets");
    }
  }
  return groups;
}

}  // namespace weir::report
