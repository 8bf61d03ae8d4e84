#include "apps/lib/console/application_routes.h"

#include "apps/lib/console/log_source.h"
#include "apps/lib/console/route.h"
#include "apps/lib/report/application_reader.h"
#include "apps/lib/report/application_sessions.h"
#include "apps/lib/report/application_stores.h"
#include "apps/lib/report/application_time.h"
#include "apps/lib/report/application_topology.h"
#include "apps/lib/report/json_values.h"
#include "apps/lib/report/log_access.h"

#include <weir/state/serde_text.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::console {
namespace {

using StatusHandle = std::shared_ptr<const report::ApplicationStatus>;

constexpr Duration kApplicationListTime = std::chrono::seconds(3);
constexpr std::int64_t kTimeRowsMax = 2'000;
constexpr std::int64_t kStoreRowsMax = 1'000;

bool may_access_application(const Caller& caller, Operation operation,
                            const report::ApplicationStatus& status) {
  const std::set<std::string> inputs = status.input_topics();
  return caller.may_access_group(operation, status.id) &&
         (caller.is_unrestricted() || !inputs.empty()) &&
         std::ranges::all_of(inputs, [&](const std::string& topic) {
           return caller.may_access_topic(operation, topic);
         });
}

// Requires: the caller may describe the application.
StatusHandle visible_status(const Caller& caller, const StatusHandle& status) {
  return may_access_application(caller, Operation::kRead, *status)
             ? status
             : std::make_shared<report::ApplicationStatus>(report::without_record_text(*status));
}

// The application of the path, if the caller has `operation` on its group and on all its inputs.
Result<StatusHandle> requested_application(Request& request, Operation operation) {
  const std::string& id = request.path("app");
  WEIR_TRY(request.caller().require_group(operation, id));
  WEIR_TRY_ASSIGN(const StatusHandle status, application_cache(request).status(id));
  if (!may_access_application(request.caller(), operation, *status)) {
    return Error(Errc::kUnauthorized,
                 fmt::format("this view of application {} requires the {} permission on all its "
                             "input topics",
                             id, operation == Operation::kRead ? "Read" : "Describe"));
  }
  return visible_status(request.caller(), status);
}

Result<Json> get_applications(Request& request) {
  const report::ApplicationSurvey survey = report::survey_applications(
      application_cache(request), application_reader(request), kApplicationListTime);
  return Json{{"applications", report::array_of(survey.applications,
                                                [](const StatusHandle& status) {
                                                  return report::application_summary_json(*status);
                                                })},
              {"errors", report::array_of(survey.unread, [](const report::Finding& one) {
                 return Json(one.text);
               })}};
}

Result<Json> get_application_topology(Request& request) {
  WEIR_TRY_ASSIGN(const StatusHandle status, requested_application(request, Operation::kDescribe));
  return report::application_topology_json(*status);
}

Result<Json> get_application_time(Request& request) {
  WEIR_TRY_ASSIGN(const auto limit, request.integer("limit", {.min = 1, .max = kTimeRowsMax}));
  WEIR_TRY_ASSIGN(const StatusHandle status, requested_application(request, Operation::kDescribe));
  report::TimeFilter filter{.operator_name = request.text("operator").value_or(""),
                            .task = request.text("task").value_or("")};
  filter.limit = limit.has_value() ? static_cast<std::size_t>(*limit) : filter.limit;
  return report::application_time_json(*status, filter, system_clock().now());
}

Result<Json> get_application_stores(Request& request) {
  WEIR_TRY_ASSIGN(const StatusHandle status, requested_application(request, Operation::kDescribe));
  Json json = report::application_heading_json(*status);
  json["stores"] = report::stores_json(*status, report::StoreDetail::kOwners);
  json["memory"] = report::memory_json(*status);
  return json;
}

Result<Json> get_store_rows(Request& request) {
  WEIR_TRY(request.integer("limit", {.min = 1, .max = kStoreRowsMax}).status());
  WEIR_TRY_ASSIGN(const StatusHandle status, requested_application(request, Operation::kRead));
  report::StoreLookup lookup{.store = request.path("store"),
                             .parameters = request.http().query,
                             .instance = request.text("instance").value_or("")};
  for (const std::string bound : {"from", "to"}) {
    if (const std::optional<std::string> hex = request.text(bound + "Hex")) {
      WEIR_TRY_ASSIGN(lookup.parameters[bound], state::value_bytes("hex", *hex));
    }
    lookup.parameters.erase(bound + "Hex");
  }
  lookup.parameters.erase("instance");
  WEIR_TRY_ASSIGN(const Slots::Slot scan, request.begin_scan());
  return report::look_up_store(application_cache(request).sources(), *status, lookup);
}

Result<Json> get_application_sessions(Request& request) {
  WEIR_TRY_ASSIGN(const StatusHandle status, requested_application(request, Operation::kRead));
  const std::optional<std::string> given = request.text("session");
  if (!given.has_value()) {
    return report::application_sessions_json(*status, status->sessions, std::nullopt);
  }
  const std::string session = report::session_bytes(*given);
  WEIR_TRY_ASSIGN(const Slots::Slot scan, request.begin_scan());
  return report::application_sessions_json(
      *status, report::read_session_groups(application_cache(request).sources(), *status, session),
      report::printed_session(session));
}

}  // namespace

report::ApplicationCache& application_cache(const Request& request) {
  return request.view().state->get<report::ApplicationCache>([&] {
    report::ApplicationSources sources = report::application_sources(log_access_of(request));
    sources.state_dir = request.view().state_directory;
    sources.addresses = request.app_addresses();
    for (const Application& local : request.applications()) {
      sources.locals.push_back({local.id, local.app, local.processor});
    }
    return std::make_shared<report::ApplicationCache>(std::move(sources));
  });
}

report::ApplicationReader application_reader(const Request& request) {
  const Caller& caller = request.caller();
  return {[&caller](const std::string& id) {
            return caller.may_access_group(Operation::kDescribe, id);
          },
          [&caller](const StatusHandle& status) {
            return may_access_application(caller, Operation::kDescribe, *status)
                       ? visible_status(caller, status)
                       : nullptr;
          },
          caller.is_unrestricted()};
}

std::vector<Route> application_routes() {
  return {
      {.path = "/apps", .handler = get_applications},
      {.path = "/apps/{app}/topology", .handler = get_application_topology},
      {.path = "/apps/{app}/time",
       .query = {"operator", "task", "limit"},
       .handler = get_application_time},
      {.path = "/apps/{app}/stores", .handler = get_application_stores},
      {.path = "/apps/{app}/stores/{store}",
       .query = {"key", "from", "to", "fromHex", "toHex", "prefix", "fromTime", "toTime", "cursor",
                 "reverse", "limit", "instance"},
       .handler = get_store_rows},
      {.path = "/apps/{app}/sessions", .query = {"session"}, .handler = get_application_sessions}};
}

}  // namespace weir::console
