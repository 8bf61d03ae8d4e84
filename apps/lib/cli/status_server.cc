#include "apps/lib/cli/status_server.h"

#include "apps/lib/cli/output.h"
#include "apps/lib/report/status_page.h"

#include <weir/operators/session_status.h>
#include <weir/operators/status_pages.h>
#include <weir/runtime/file_system.h>
#include <weir/runtime/http_settings.h>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

namespace weir::cli {
namespace {

// The log and the application have no metric name in common.
HttpPage with_log_metrics(HttpPage page, const StatusServer::Place& place) {
  return [own = std::move(page), collect = place.log_metrics](const HttpRequest& request) {
    HttpAnswer answer = own(request);
    if (collect) {
      std::vector<MetricSample> samples;
      collect(samples);
      answer.body += prometheus_text(std::move(samples));
    }
    return answer;
  };
}

}  // namespace

void add_http_option(CLI::App& app, std::string& listen) {
  app.add_option("--http", listen,
                 "Serve /metrics, /health and the other status pages; HOST defaults to 127.0.0.1")
      ->type_name("[HOST:]PORT");
}

Result<std::unique_ptr<StatusServer>> StatusServer::open(
    const std::map<std::string, std::string>& settings, HttpPages pages, const Place& place) {
  WEIR_TRY_ASSIGN(std::optional<HttpEndpointOptions> options, parse_http_settings(settings));
  if (!options.has_value()) {
    return std::unique_ptr<StatusServer>();
  }
  if (!options->serves_only_probes) {
    WEIR_TRY_ASSIGN(options->token, weir::report::read_http_token());
  }
  // A route, because a page would share its thread with /health.
  std::vector<HttpRoute> routes;
  if (auto page = pages.extract("/metrics"); !page.empty()) {
    routes.push_back({"GET", "/metrics", with_log_metrics(std::move(page.mapped()), place)});
  }
  options->handler_threads = 1;
  WEIR_TRY_ASSIGN(std::unique_ptr<HttpEndpoint> endpoint,
                  HttpEndpoint::open(*options, std::move(pages), std::move(routes)));
  const std::string address = endpoint->address();
  if (!place.is_quiet) {
    say("{}: http://{}/metrics /health\n", place.program, address);
  }
  FileSystem& files = posix_file_system();
  const std::string folder = join_path(place.state_dir, state_folder_of(place.name));
  WEIR_TRY(files.create_directories(folder));
  std::unique_ptr<StatusServer> server(
      new StatusServer(std::move(endpoint), join_path(folder, kHttpAddressFile)));
  WEIR_TRY(replace_file_unsynced(files, server->address_file_, address + "\n"));
  return server;
}

StatusServer::~StatusServer() {
  posix_file_system()
      .remove_file(address_file_)
      .ignore("a reader finds nobody at the address and goes on");
}

}  // namespace weir::cli
