#include "apps/lib/console/api.h"

#include "apps/lib/console/answers.h"
#include "apps/lib/console/request_body.h"
#include "apps/lib/console/run_results.h"
#include "apps/lib/console/web_files.h"
#include "apps/lib/report/json_values.h"

#include <weir/log/internal/remote_waits.h>
#include <weir/runtime/json_text.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

namespace weir::console {
namespace {

constexpr std::string_view kApiRoot = "/api/v1";
// The only body that is parsed before authentication.
constexpr std::size_t kSignInBytesMax = 4U << 10U;

const char* http_method(const Route& route) {
  return route.effect == Effect::kNone ? "GET" : "POST";
}

// The endpoint has checked the Host header, and the Origin header of anything but a GET.
std::optional<HttpAnswer> check_api_headers(const HttpRequest& http) {
  // A browser presents its client certificate also for a request that another site has started.
  const auto site = http.headers.find("sec-fetch-site");
  if (site != http.headers.end() && site->second != "same-origin" && site->second != "none") {
    return refusal_answer(403, "only the console's own page may use this API from a browser");
  }
  if (http.method == "POST" && !has_json_body(http)) {
    return refusal_answer(415, "the Content-Type must be application/json");
  }
  return std::nullopt;
}

Status check_query(const Route& route, const HttpRequest& http) {
  for (const auto& [name, value] : http.query) {
    if (std::ranges::find(route.query, name) == route.query.end()) {
      return Error(Errc::kInvalidArgument,
                   route.query.empty()
                       ? fmt::format("unknown parameter \"{}\"; this route has none", name)
                       : fmt::format("unknown parameter \"{}\"; the known ones are: {}", name,
                                     fmt::join(route.query, ", ")));
    }
  }
  return {};
}

Result<bool> is_write(const Route& route, const Json& body) {
  const auto execute = body.find("execute");
  if (execute == body.end()) {
    return route.effect == Effect::kWrite;
  }
  if (!execute->is_boolean()) {
    return Error(Errc::kInvalidArgument, "execute must be true or false");
  }
  if (route.effect == Effect::kWrite && !execute->get<bool>()) {
    return Error(Errc::kInvalidArgument, "this route has no preview; remove execute to write");
  }
  return execute->get<bool>();
}

HttpAnswer answer_for(const Caller& caller, const Result<Json>& result,
                      const std::string& content_type = {}) {
  if (!caller.failure().ok()) {
    return error_answer(caller.failure().error());
  }
  if (result.ok()) {
    return content_type.empty()
               ? json_answer(200, *result)
               : HttpAnswer{.content_type = content_type, .body = result->get<std::string>()};
  }
  const Error& error = result.error();
  if (error.code() == Errc::kUnknownTopic && !caller.is_unrestricted()) {
    // The log's message continues with the names of other topics.
    return error_answer(Error(error.code(), error.message().substr(0, error.message().find("; "))));
  }
  return error_answer(error);
}

Json run_results_json(const RunResults* run) {
  if (run == nullptr) {
    return {};
  }
  return report::array_of(run->outputs, [](const auto& output) {
    return Json{{"topic", output.first},
                {"stored", report::null_if_empty(output.second.stored_topic)}};
  });
}

// Not subject to the log level, which the programs set so that it hides informational messages.
void log_write(const HttpRequest& http, const Caller& caller, const std::string& description,
               std::string_view result) {
  if (log_level() != LogLevel::kOff) {
    weir::internal::log_line(LogLevel::kInfo, "console write user={} host={} path={}{} result={}",
                             caller.name().empty() ? "token" : json_string(caller.name()),
                             http.client_host, json_string(http.path),
                             description.empty() ? "" : " what=" + json_string(description),
                             result);
  }
}

}  // namespace

Api::Api(Parts parts, Options options, std::vector<Route> routes)
    : parts_(parts), options_(std::move(options)), routes_(std::move(routes)) {}

std::vector<HttpRoute> Api::http_routes() {
  const std::string root(kApiRoot);
  std::vector<HttpRoute> all;
  const auto add = [&](const char* method, const std::string& path, Handler handler) {
    all.push_back(
        {method, root + path, [this, inner = std::move(handler)](const HttpRequest& http) {
           return authenticated(http, inner);
         }});
  };
  all.push_back(
      {"POST", root + "/session", [this](const HttpRequest& http) { return sign_in(http); }});
  add("DELETE", "/session", [this](const HttpRequest& http, const Sender&) {
    parts_.authenticator.sign_out(http);
    return json_answer(200, Json::object());
  });
  add("GET", "/info", [this](const HttpRequest&, const Sender& sender) {
    return answer_for(sender.caller, info(sender));
  });
  for (const Route& route : routes_) {
    add(http_method(route), route.path,
        [this, &route](const HttpRequest& http, const Sender& sender) {
          const log::CancellableWaits waits(parts_.context.is_stopping);
          return answer_for(sender.caller, call(route, http, sender.caller), route.content_type);
        });
  }
  return all;
}

HttpAnswer Api::authenticated(const HttpRequest& http, const Handler& handler) {
  if (std::optional<HttpAnswer> refusal = check_api_headers(http)) {
    return *std::move(refusal);
  }
  const Result<std::optional<Sender>> sender = parts_.authenticator.authenticate(http);
  if (!sender.ok()) {
    return error_answer(sender.error());
  }
  if (sender->has_value()) {
    return handler(http, **sender);
  }
  if (parts_.authenticator.method() == "token") {
    return unauthenticated(
        "the token is missing or wrong; open the address that the program printed when it "
        "started, or use the token of its token file");
  }
  return unauthenticated(parts_.authenticator.method() == "password"
                             ? "sign in as one of the server's users"
                             : "present a client certificate that the server trusts");
}

HttpAnswer Api::unauthenticated(std::string_view message) const {
  HttpAnswer answer = json_answer(401, {{"error", message},
                                        {"code", "UNAUTHENTICATED"},
                                        {"methods", Json::array({parts_.authenticator.method()})}});
  // For a Basic challenge, the browser would show a dialog and then remember the password.
  answer.headers["WWW-Authenticate"] = "Bearer realm=\"weir\"";
  return answer;
}

HttpAnswer Api::sign_in(const HttpRequest& http) {
  if (std::optional<HttpAnswer> refusal = check_api_headers(http)) {
    return *std::move(refusal);
  }
  const Result<Json> body = parse_body(http.body.size() <= kSignInBytesMax ? http.body : "");
  const auto has_text = [&](const char* name) {
    return body->contains(name) && body->at(name).is_string();
  };
  if (!body.ok() || !has_text("user") || !has_text("password")) {
    return refusal_answer(400, R"(the body must be {"user": "NAME", "password": "PASSWORD"})");
  }
  const auto session =
      parts_.authenticator.sign_in(body->at("user").get<std::string>(),
                                   body->at("password").get<std::string>(), http.client_host);
  if (!session.ok()) {
    return error_answer(session.error());
  }
  if (!session->has_value()) {
    return unauthenticated(parts_.authenticator.method() == "password"
                               ? "the user or the password is wrong"
                               : "this console accepts no passwords");
  }
  return json_answer(200, {{"token", (*session)->token}, {"user", (*session)->user}});
}

Result<Json> Api::info(const Sender& sender) const {
  Json applications = Json::array();
  for (const Application& one : parts_.context.applications) {
    if (sender.caller.may_access_group(Operation::kDescribe, one.id)) {
      applications.push_back(
          {{"id", one.id}, {"kind", one.app != nullptr ? "pipeline" : "sessions"}});
    }
  }
  const ViewSource::Identity source = parts_.views.identity();
  const bool shows_name = sender.caller.may_access_cluster(Operation::kDescribe);
  return Json{
      {"version", WEIR_VERSION},
      {"program", report::null_if_empty(options_.program)},
      {"started", report::wide(started_)},
      {"time", report::wide(system_clock().now())},
      {"log",
       {{"kind", source.kind}, {"name", report::null_if_empty(shows_name ? source.name : "")}}},
      {"authentication", sender.method},
      {"user", report::null_if_empty(sender.caller.name())},
      {"restricted", !sender.caller.is_unrestricted()},
      {"writes", options_.allow_writes},
      {"applications", std::move(applications)},
      {"results", run_results_json(parts_.context.run)},
      {"libraries", web_libraries()},
      {"routes", report::array_of(routes_, [](const Route& route) {
         return fmt::format("{} {}", http_method(route), route.path);
       })}};
}

Result<Json> Api::call(const Route& route, const HttpRequest& http, const Caller& caller) {
  WEIR_TRY(check_query(route, http));
  Json body = Json::object();
  if (route.effect != Effect::kNone) {
    WEIR_TRY_ASSIGN(body, parse_body(http.body));
    WEIR_TRY_ASSIGN(const bool writes, is_write(route, body));
    if (writes) {
      return write(route, http, body, caller);
    }
  }
  WEIR_TRY_ASSIGN(const auto view, parts_.views.view(ViewUse::kRead));
  Request request(http, body, caller, *view, parts_.context);
  return route.handler(request);
}

Result<Json> Api::write(const Route& route, const HttpRequest& http, const Json& body,
                        const Caller& caller) {
  if (!options_.allow_writes) {
    log_write(http, caller, "", errc_name(Errc::kReadOnly));
    return Error(Errc::kReadOnly,
                 "this console is read-only; restart it with --console-allow-writes (weir "
                 "console: --allow-writes), or set weir.console.allow.writes=true");
  }
  WEIR_TRY_ASSIGN(const auto view, parts_.views.view(ViewUse::kWrite));
  Request request(http, body, caller, *view, parts_.context);
  request.set_executes();
  log_write(http, caller, "", "STARTED");  // in case the process ends before the handler
  Result<Json> result = route.handler(request);
  log_write(http, caller, request.write_description(),
            result.ok() ? "OK" : errc_name(result.error().code()));
  return result;
}

}  // namespace weir::console
