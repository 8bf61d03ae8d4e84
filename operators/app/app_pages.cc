#include "operators/query/store_pages.h"
#include "operators/session/session_pages.h"
#include "operators/session/session_stalls.h"

#include <weir/operators/app.h>
#include <weir/operators/app_snapshot.h>
#include <weir/operators/session_status.h>
#include <weir/operators/status_pages.h>
#include <weir/runtime/internal/error_text.h>

namespace weir {
namespace {

// One line for each stalled thread or lanes operator, after `problems`.
std::vector<std::string> with_stalls(const App& app, std::vector<std::string> problems) {
  for (const ThreadSnapshot& thread : app.snapshot().threads) {
    if (!thread.stall.empty()) {
      problems.push_back(
          internal::Stall{std::chrono::milliseconds(thread.stalled_ms), thread.stall}.text());
    }
  }
  for (const SessionStatus& lanes : app.session_status({.stuck_max = 0, .wait = {}})) {
    if (const std::optional<internal::Stall> stall = internal::stall_of(lanes)) {
      problems.push_back("group " + lanes.group + " has made " + stall->text());
    }
  }
  return problems;
}

// An outage, a rebalance or a restore would only take longer after a restart.
std::vector<std::string> liveness_problems(const App& app) {
  if (const Status error = app.error(); !error.ok()) {
    return {"the application has ended: " + internal::plain_error_text(error.error())};
  }
  return {};
}

std::vector<std::string> problems_of(const App& app) {
  if (std::vector<std::string> ended = liveness_problems(app); !ended.empty()) {
    return ended;
  }
  switch (app.state()) {
    case AppState::kRunning:
      return with_stalls(app, app.serde_outages());
    case AppState::kRebalancing:
      return with_stalls(app,
                         {"the application is restoring its stores or waiting for an input topic"});
    default:
      return {"the application is " + std::string(app_state_name(app.state()))};
  }
}

HttpAnswer tasks_answer(const App& app) {
  return {.content_type = "application/json",
          .body = R"({"tasks":)" + task_times_json(app.task_times()) + "}\n"};
}

HttpAnswer snapshot_answer(const App& app) {
  return {.content_type = "application/json", .body = app_snapshot_json(app.snapshot()) + "\n"};
}

HttpAnswer lanes_answer(const App& app, const HttpRequest& request) {
  std::string rows;
  for (const SessionStatus& status : app.session_status(internal::session_query_of(request))) {
    rows.append(rows.empty() ? "" : ",").append(session_status_json(status));
  }
  return {.content_type = "application/json", .body = "[" + rows + "]\n"};
}

// /sessions, or no page if the application has no lanes.
HttpPages lanes_pages(App& app) {
  if (app.session_status({.stuck_max = 0, .wait = Duration::zero()}).empty()) {
    return {};
  }
  return {{"/sessions", [&app](const HttpRequest& request) { return lanes_answer(app, request); }}};
}

}  // namespace

HttpPages app_pages(App& app) {
  HttpPages pages{
      {"/metrics", [&app](const HttpRequest&) { return metrics_answer(app.metrics()); }},
      {"/tasks", [&app](const HttpRequest&) { return tasks_answer(app); }},
      {"/snapshot", [&app](const HttpRequest&) { return snapshot_answer(app); }},
      {"/live", [&app](const HttpRequest&) { return health_answer(liveness_problems(app)); }},
      {"/ready", [&app](const HttpRequest&) { return health_answer(app.readiness_problems()); }},
      {"/health", [&app](const HttpRequest&) { return health_answer(problems_of(app)); }}};
  pages.merge(internal::store_pages(app));
  pages.merge(lanes_pages(app));
  return pages;
}

}  // namespace weir
