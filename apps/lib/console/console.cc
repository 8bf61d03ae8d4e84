#include "apps/lib/console/api.h"
#include "apps/lib/console/directory_views.h"
#include "apps/lib/console/endpoint_options.h"
#include "apps/lib/console/overview_routes.h"
#include "apps/lib/console/web_files.h"

#include <weir/console/console.h>
#include <weir/operators/session.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

namespace weir::console {
namespace {

// Each of these occupies a handler thread. The spare ones keep the other pages responsive.
constexpr int kWaitingScansMax = 8;
constexpr Duration kScanWaitMax = std::chrono::seconds(3);
constexpr int kLongPollsMax = 8;
constexpr int kSpareThreads =
    6 + Authenticator::kPasswordChecks.running_max + Authenticator::kPasswordChecks.waiting_max;

std::vector<Application> applications_of(const ConsoleScope& scope) {
  std::vector<Application> all;
  all.reserve(scope.apps.size() + scope.processors.size());
  for (App* const app : scope.apps) {
    all.push_back({.id = app->options().application_id, .app = app});
  }
  for (SessionProcessor* const processor : scope.processors) {
    all.push_back({.id = processor->status({.wait = {}}).group, .processor = processor});
  }
  return all;
}

std::vector<Route> all_routes() {
  std::vector<Route> routes;
  for (const auto make : {overview_routes, cluster_routes, record_routes, application_routes}) {
    std::ranges::move(make(), std::back_inserter(routes));
  }
  return routes;
}

// Null if no server runs in this process.
Result<std::unique_ptr<log::HttpAccess>> find_access(Backend& backend, const ConsoleScope& scope) {
  if (scope.server != nullptr) {
    return log::HttpAccess::of(*scope.server);
  }
  if (auto* const shared = dynamic_cast<log::SharedLog*>(&backend)) {
    Result<std::unique_ptr<log::HttpAccess>> access = log::HttpAccess::of(*shared);
    if (access.ok() || access.error().code() != Errc::kInvalidArgument) {
      return access;
    }
  }
  return std::unique_ptr<log::HttpAccess>();
}

Status check_shared_token(const ConsoleOptions& options) {
  if (options.token_file.empty()) {
    return Error(
        Errc::kInvalidConfig,
        "a random token is only for a loopback address, because it is printed where others "
        "may read it; set a token file, or run the console in a server that has users");
  }
  WEIR_WARN(
      "everyone who has the console's token shares one set of permissions, whatever their own ACLs "
      "are; for individual users, run the console in a server that has users listen={}",
      options.listen);
  return {};
}

// A browser cannot open the wildcard addresses.
std::string browsable_address(const std::string& address) {
  const bool is_wildcard = address.starts_with("0.0.0.0:") || address.starts_with("[::]:");
  return is_wildcard ? "localhost" + address.substr(address.rfind(':')) : address;
}

class RunningConsole final : public Console {
 public:
  RunningConsole(std::unique_ptr<ViewSource> views, std::unique_ptr<log::HttpAccess> access,
                 const ConsoleOptions& options, const ConsoleScope& scope)
      : views_(std::move(views)),
        access_(std::move(access)),
        context_{
            .applications = applications_of(scope),
            .scans = Slots({static_cast<int>(options.scans_max), kWaitingScansMax, kScanWaitMax},
                           "too many scans are running; try again, or raise "
                           "weir.console.scans.max"),
            .waits = Slots({.running_max = kLongPollsMax},
                           "too many live tails are open; close one and try again"),
            .app_addresses = scope.app_addresses,
            .run = scope.run} {}

  ~RunningConsole() override { context_.is_stopping = true; }
  RunningConsole(const RunningConsole&) = delete;
  RunningConsole& operator=(const RunningConsole&) = delete;

  Status listen(const ConsoleOptions& options, const std::string& program) {
    if (options.scans_max < 1 || options.scans_max > 64) {
      return Error(Errc::kInvalidConfig, "weir.console.scans.max must be from 1 to 64");
    }
    WEIR_TRY_ASSIGN(HttpEndpointOptions http, make_endpoint_options(options, access_.get()));
    http.handler_threads =
        static_cast<int>(options.scans_max) + kWaitingScansMax + kLongPollsMax + kSpareThreads;
    WEIR_TRY_ASSIGN(authenticator_, Authenticator::create(access_.get(), options));
    if (!is_loopback(http) && authenticator_->method() == "token") {
      WEIR_TRY(check_shared_token(options));
    }
    api_ = std::make_unique<Api>(Api::Parts{*authenticator_, *views_, context_},
                                 Api::Options{program, options.allow_writes}, all_routes());
    WEIR_TRY_ASSIGN(endpoint_, HttpEndpoint::open(http, web_pages(), api_->http_routes()));
    const std::string token = authenticator_->generated_token();
    url_ =
        fmt::format("{}://{}/{}{}", http.start_tls ? "https" : "http",
                    browsable_address(endpoint_->address()), token.empty() ? "" : "#token=", token);
    return {};
  }

  std::string url() const override { return url_; }

 private:
  const std::unique_ptr<ViewSource> views_;
  const std::unique_ptr<log::HttpAccess> access_;
  Context context_;
  std::unique_ptr<Authenticator> authenticator_;
  std::unique_ptr<Api> api_;
  std::string url_;
  std::unique_ptr<HttpEndpoint> endpoint_;  // last, because its handlers use the others
};

Result<std::unique_ptr<Console>> start_console(std::unique_ptr<ViewSource> views,
                                               std::unique_ptr<log::HttpAccess> access,
                                               const ConsoleOptions& options,
                                               const ConsoleScope& scope) {
  auto running =
      std::make_unique<RunningConsole>(std::move(views), std::move(access), options, scope);
  if (Status listening = running->listen(options, scope.program); !listening.ok()) {
    return std::move(listening).error().with_context("cannot serve the console");
  }
  return std::unique_ptr<Console>(std::move(running));
}

}  // namespace
}  // namespace weir::console

namespace weir {

Result<std::unique_ptr<Console>> Console::start(Backend& backend, const ConsoleOptions& options,
                                                const ConsoleScope& scope) {
  WEIR_TRY_ASSIGN(auto access, console::find_access(backend, scope));
  WEIR_TRY_ASSIGN(auto views, console::make_fixed_views(backend, scope));
  return console::start_console(std::move(views), std::move(access), options, scope);
}

Result<std::unique_ptr<Console>> Console::start_on_directory(
    const std::string& path, const ConsoleOptions& options, const ConsoleScope& scope,
    const std::map<std::string, std::string>& client_properties) {
  auto views = std::make_unique<console::DirectoryViews>(path, scope, client_properties);
  // The pages report an outage, but a wrong path or wrong credentials should end the program.
  if (const auto first = views->view(console::ViewUse::kRead);
      !first.ok() && !is_retriable(first.error().code())) {
    return first.error();
  }
  std::unique_ptr<log::HttpAccess> access;
  if (scope.server != nullptr) {
    WEIR_TRY_ASSIGN(access, log::HttpAccess::of(*scope.server));
  }
  return console::start_console(std::move(views), std::move(access), options, scope);
}

}  // namespace weir
