#include "tests/support/captured_log.h"

#include <weir/runtime/http_settings.h>
#include <weir/runtime/http_status.h>

#include <gtest/gtest.h>

namespace weir::http_probes_test {
namespace {

constexpr const char* kToken = "0123456789abcdef";

std::unique_ptr<HttpEndpoint> open_pages(const HttpEndpointOptions& options) {
  const HttpPage good = [](const HttpRequest&) { return health_answer({}); };
  const HttpPage bad = [](const HttpRequest&) { return health_answer({"key ann failed"}); };
  const HttpPages pages{{"/live", good}, {"/health", bad}, {"/stores/cards", good}};
  const std::vector<HttpRoute> routes{{"GET", "/metrics", good}, {"GET", "/{any}", good}};
  return HttpEndpoint::open(options, pages, routes).value();
}

HttpAnswer ask(const HttpEndpoint& endpoint, const std::string& target,
               const std::string& token = {}) {
  return http_get(endpoint.address(), target, std::chrono::minutes(1), 4096, token).value();
}

void expect_only_probes(const HttpEndpoint& endpoint, const std::string& token, int refusal) {
  EXPECT_EQ(ask(endpoint, "/live", token).body, "ok\n");
  EXPECT_EQ(ask(endpoint, "/metrics?a=b", token).body, "ok\n");
  const std::map<std::string, int> statuses{
      {"/health", 503},           {"/ready", 404},     {"/", refusal},
      {"/stores/cards", refusal}, {"/other", refusal}, {"/live/../stores/cards", refusal}};
  for (const auto& [target, status] : statuses) {
    const HttpAnswer answer = ask(endpoint, target, token);
    EXPECT_EQ(answer.status, status) << target;
    EXPECT_EQ(answer.body.find("key ann"), std::string::npos) << target;
    EXPECT_EQ(answer.body.find("cards"), std::string::npos) << target;
  }
}

TEST(HttpProbes, CanBeTheOnlyPages) {
  const auto options =
      parse_http_settings({{kHttpListen, "0"}, {"weir.http.pages", "probes"}}).value();
  ASSERT_TRUE(options.has_value());
  expect_only_probes(*open_pages(*options), "", 403);
  expect_only_probes(*open_pages({.serves_only_probes = true, .token = kToken}), kToken, 403);
  EXPECT_FALSE(parse_http_settings({{kHttpListen, "0"}, {"weir.http.pages", "probe"}}).ok());
}

TEST(HttpProbes, AreAllThatIsServedWithoutTheToken) {
  const auto endpoint = open_pages({.token = kToken});
  for (const char* wrong : {"", "0123456789abcde", "0123456789abcdeF", "0123456789abcdef0"}) {
    expect_only_probes(*endpoint, wrong, 401);
  }
  EXPECT_EQ(ask(*endpoint, "/stores/cards", kToken).status, 200);
  EXPECT_EQ(ask(*endpoint, "/other", kToken).status, 200);
  EXPECT_EQ(ask(*endpoint, "/health", kToken).body, "key ann failed\n");
  EXPECT_EQ(http_get(endpoint->address(), "/", std::chrono::minutes(1), 4096, "a\n").error().code(),
            Errc::kInvalidArgument);
}

TEST(HttpProbes, OpenStoresBeyondLoopbackCauseAWarning) {
  const auto warns = [](const HttpEndpointOptions& options) {
    const weir::testing::CapturedLog captured;
    const auto endpoint = open_pages(options);
    return captured.text().find("weir.http.pages=probes") != std::string::npos;
  };
  EXPECT_TRUE(warns({.host = "0.0.0.0"}));
  EXPECT_FALSE(warns({.host = "127.0.0.1"}));
  EXPECT_FALSE(warns({.host = "0.0.0.0", .serves_only_probes = true}));
  EXPECT_FALSE(warns({.host = "0.0.0.0", .token = kToken}));
}

}  // namespace
}  // namespace weir::http_probes_test
