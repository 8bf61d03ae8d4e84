#include "apps/lib/console/overview_routes.h"

#include "apps/lib/console/application_routes.h"
#include "apps/lib/console/log_source.h"
#include "apps/lib/console/record_routes.h"
#include "apps/lib/report/diagnose.h"

#include <weir/runtime/http_status.h>

namespace weir::console {
namespace {

report::Diagnosis diagnose_for(Request& request, report::DiagnosisPace pace) {
  auto& history = request.view().state->get<report::FindingHistory>(
      [] { return std::make_shared<report::FindingHistory>(); });
  const auto may_read = [&request](const std::string& topic) {
    return request.caller().may_access_topic(Operation::kRead, topic);
  };
  return report::diagnose(
      {reporter_of(request), application_cache(request), dead_letter_index(request), history},
      {visibility_of(request), may_read, application_reader(request)}, pace);
}

Result<Json> get_overview(Request& request) {
  return report::diagnosis_json(diagnose_for(request, report::DiagnosisPace::kPolled));
}

Result<Json> get_finding_metrics(Request& request) {
  return Json(prometheus_text(
      report::diagnosis_metrics(diagnose_for(request, report::DiagnosisPace::kPolled))));
}

}  // namespace

std::vector<Route> overview_routes() {
  return {{.path = "/overview", .handler = get_overview},
          {.path = "/metrics",
           .handler = get_finding_metrics,
           .content_type = metrics_answer(std::vector<MetricSample>()).content_type}};
}

report::Diagnosis diagnose_view(const LogView& view,
                                const std::vector<std::string>& app_addresses) {
  const HttpRequest http{};
  const Json body = Json::object();
  const Caller caller("", nullptr);
  Context context{.applications = {},
                  .scans = Slots({}, ""),
                  .waits = Slots({}, ""),
                  .app_addresses = app_addresses};
  Request request(http, body, caller, view, context);
  return diagnose_for(request, report::DiagnosisPace::kOnce);
}

}  // namespace weir::console
