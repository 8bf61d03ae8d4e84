#include "apps/lib/report/application_catalog.h"

#include "apps/lib/report/bounded_backend.h"
#include "apps/lib/report/session_groups.h"
#include "apps/lib/report/status_page.h"

#include <weir/operators/internal/plan_topics.h>
#include <weir/operators/session_status.h>
#include <weir/runtime/http_endpoint.h>
#include <weir/runtime/internal/lock_probe.h>

#include <fmt/format.h>

#include <algorithm>
#include <future>

namespace weir::report {
namespace {

constexpr Duration kPlansTimeMax = std::chrono::seconds(10);
constexpr std::size_t kSnapshotBytesMax = 32U << 20U;

// Changes with each record of the topics of plans. It also changes every minute, because a
// recreated topic can have the same offsets.
Result<std::string> version_of_plans(Admin& admin) {
  WEIR_TRY_ASSIGN(const std::vector<TopicDescription> topics, internal::list_plans_topics(admin));
  std::string version = std::to_string(system_clock().monotonic() / std::chrono::minutes(1));
  for (const TopicDescription& topic : topics) {
    WEIR_TRY_ASSIGN(const PartitionOffsets at, admin.offsets({topic.name, PartitionId(0)}));
    version += fmt::format(" {} {}", topic.name, at.last_stable.value());
  }
  return version;
}

Status add_recorded_plans(const ApplicationSources& sources, ApplicationCatalog& catalog) {
  BoundedBackend log(*sources.log, kPlansTimeMax, [] { return false; });
  WEIR_TRY_ASSIGN(auto plans, read_application_plans(log, posix_file_system(), sources.state_dir));
  for (auto& [id, plan] : plans) {
    if (plan.ok()) {
      catalog.entries[id].plan = std::move(plan).value();
    } else {
      catalog.entries[id].plan_error = plan.error();
    }
  }
  WEIR_TRY_ASSIGN(auto runs, internal::read_application_runs(log));
  for (auto& [id, entry] : catalog.entries) {
    entry.runs = std::move(runs[id]);
  }
  return {};
}

// Reading the plans from a cluster opens several consumers, so it is repeated only after a change.
// Plans in a state directory have no version.
Status add_current_plans(const ApplicationSources& sources, const ApplicationCatalog* earlier,
                         ApplicationCatalog& catalog) {
  const auto local = list_applications(posix_file_system(), sources.state_dir);
  if (!local.ok() || !local->empty()) {
    return add_recorded_plans(sources, catalog);
  }
  const Result<std::string> version = version_of_plans(sources.log->admin());
  if (!version.ok()) {
    return is_retriable(version.error().code()) ? version.status()
                                                : add_recorded_plans(sources, catalog);
  }
  if (earlier == nullptr || earlier->plans_version != *version) {
    WEIR_TRY(add_recorded_plans(sources, catalog));
  } else {
    for (const auto& [id, entry] : earlier->entries) {
      if (entry.plan.has_value() || entry.plan_error.has_value()) {
        catalog.entries[id] = {
            .plan = entry.plan, .plan_error = entry.plan_error, .runs = entry.runs};
      }
    }
  }
  catalog.plans_version = *version;
  return {};
}

// The group of lanes is APPLICATION-NAME.
bool is_of_pipeline(const ApplicationCatalog& catalog, const std::string& group) {
  return std::ranges::any_of(catalog.entries, [&](const auto& named) {
    const auto& [id, entry] = named;
    if (entry.is_sessions || !entry.plan.has_value()) {
      return !entry.is_sessions && (group == id || group.starts_with(id + "-"));
    }
    return group == id ||
           std::ranges::count(entry.plan->lanes, group, &ApplicationPlan::Lanes::group) > 0;
  });
}

bool has_session_files(const ApplicationSources& sources, const std::string& group) {
  const std::string& state_dir = sources.state_dir;
  const std::string name = state_folder_of(group);
  if (path_exists(posix_file_system(), join_path(join_path(state_dir, name), kSessionStatusFile))) {
    return true;
  }
  const std::optional<std::string> address = read_http_address(state_dir, name);
  return address.has_value() &&
         sources.watch
             ->ask(*address,
                   [&] { return query_instance(*address, {{group}, {}, kInstanceTimeout}); })
             .ok();
}

Status add_session_groups(const ApplicationSources& sources, ApplicationCatalog& catalog) {
  const std::shared_ptr<log::LogSurvey> survey =
      sources.survey ? sources.survey : log::LogSurvey::of_backend(*sources.log);
  WEIR_TRY_ASSIGN(const log::GroupListing listing, survey->list_groups());
  WEIR_TRY_ASSIGN(const auto partitions, survey->partitions(""));
  std::set<std::string> topics;
  for (const log::PartitionState& partition : partitions) {
    topics.insert(partition.name.topic);
  }
  std::set<std::string> folders;
  if (const auto entries = posix_file_system().list(sources.state_dir); entries.ok()) {
    for (const DirectoryEntry& entry : *entries) {
      folders.insert(entry.name);
    }
  }
  for (const log::SurveyedGroup& listed : listing.groups) {
    const std::string& group = listed.description.group_id;
    if (!catalog.entries.contains(group) && !is_of_pipeline(catalog, group) &&
        (has_session_topic(group, topics) ||
         (folders.contains(state_folder_of(group)) && has_session_files(sources, group)))) {
      catalog.entries[group].is_sessions = true;
    }
  }
  if (!listing.problems.empty()) {
    return Error(Errc::kUnavailable, listing.problems.front());
  }
  return {};
}

Status add_given_address(const std::string& address, const Result<AppSnapshot>& snapshot,
                         ApplicationCatalog& catalog) {
  if (snapshot.ok()) {
    catalog.entries[snapshot->application_id].addresses.insert(address);
    return {};
  }
  if (snapshot.error().code() != Errc::kNotFound) {
    return snapshot.error();
  }
  const auto statuses = query_instance(address, {{}, {}, kInstanceTimeout});
  if (!statuses.ok()) {
    return snapshot.error();
  }
  for (const InstanceStatus& status : *statuses) {
    if (!is_of_pipeline(catalog, status.group)) {
      catalog.entries[status.group].is_sessions = true;
      catalog.entries[status.group].addresses.insert(address);
    }
  }
  return {};
}

}  // namespace

ApplicationSources application_sources(const LogAccess& access) {
  ApplicationSources sources{.log = access.backend, .state_dir = access.state_directory};
  if (access.embedded != nullptr) {
    sources.directory = access.directory;
  } else if (!access.bootstrap_servers.empty()) {
    sources.survey = open_survey(access);
  }
  return sources;
}

bool is_directory_at_rest(const ApplicationSources& sources) {
  return !sources.directory.empty() &&
         internal::is_file_locked(posix_file_system(), join_path(sources.directory, "log/.lock")) ==
             false;
}

std::string outage_cause(const Error& error) {
  return error.message().substr(0, error.message().find("; check that Kafka is reachable"));
}

Result<AppSnapshot> ask_for_snapshot(const ApplicationSources& sources,
                                     const std::string& address) {
  const auto get = [&] {
    return get_status_page(address, "/snapshot", kInstanceTimeout, kSnapshotBytesMax);
  };
  WEIR_TRY_ASSIGN(const HttpAnswer answer, sources.watch->ask(address, get));
  if (answer.status != 200) {
    return Error(Errc::kNotFound,
                 fmt::format("http://{} has no page /snapshot; it must serve weir::app_pages() of "
                             "this version, as --http does",
                             address));
  }
  Result<AppSnapshot> snapshot = parse_app_snapshot(answer.body);
  if (!snapshot.ok()) {
    return std::move(snapshot).error().with_context("http://" + address + "/snapshot");
  }
  return snapshot;
}

ApplicationCatalog read_application_catalog(const ApplicationSources& sources,
                                            const ApplicationCatalog* earlier) {
  ApplicationCatalog catalog;
  const auto note = [&](const char* what, const Status& read) {
    if (!read.ok()) {
      catalog.errors.push_back(fmt::format("{}: {}", what, outage_cause(read.error())));
      catalog.has_outage = catalog.has_outage || is_retriable(read.error().code());
    }
  };
  std::vector<std::future<Result<AppSnapshot>>> answers;
  answers.reserve(sources.addresses.size());
  for (const std::string& address : sources.addresses) {
    answers.push_back(
        std::async(std::launch::async, ask_for_snapshot, std::cref(sources), address));
  }
  note("The recorded plans cannot be read", add_current_plans(sources, earlier, catalog));
  for (const ApplicationSources::Local& local : sources.locals) {
    catalog.entries[local.id].is_sessions = local.processor != nullptr;
  }
  for (std::size_t i = 0; i < answers.size(); ++i) {
    note("An application address cannot be used",
         add_given_address(sources.addresses[i], answers[i].get(), catalog));
  }
  note("Session processors may be missing", add_session_groups(sources, catalog));
  return catalog;
}

}  // namespace weir::report
