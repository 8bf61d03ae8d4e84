#include "apps/lib/console/api.h"
#include "apps/lib/console/endpoint_options.h"
#include "apps/lib/console/request_body.h"
#include "apps/lib/console/sign_ins.h"
#include "runtime/http/http_router.h"

#include <weir/runtime/testing/memory_backend.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>
#include <string>
#include <variant>

namespace weir::console::guards_test {
namespace {

using ::testing::HasSubstr;

TEST(ConsoleSlots, RefusesAtTheLimitAndReusesAReleasedSlot) {
  const std::atomic<bool> is_stopping = false;
  Slots slots({.running_max = 2}, "busy");
  Slots::Slot first = slots.acquire(is_stopping).value();
  const Slots::Slot second = slots.acquire(is_stopping).value();
  EXPECT_EQ(slots.acquire(is_stopping).error().code(), Errc::kExhausted);
  first.reset();
  EXPECT_TRUE(slots.acquire(is_stopping).ok());
}

TEST(ConsoleSlots, AWaitEndsWithAReleaseOrAShutdown) {
  std::atomic<bool> is_stopping = false;
  Slots slots({.running_max = 1, .waiting_max = 1, .wait_max = std::chrono::hours(1)}, "busy");
  const auto acquire = [&] { return slots.acquire(is_stopping); };
  Slots::Slot first = acquire().value();
  auto waiting = std::async(std::launch::async, acquire);
  first.reset();
  const Slots::Slot second = waiting.get().value();
  waiting = std::async(std::launch::async, acquire);
  is_stopping = true;
  EXPECT_EQ(waiting.get().error().code(), Errc::kClosed);
}

TEST(ConsoleSignIns, ASessionEndsAfterTwelveHours) {
  SignIns sessions;
  const MonotonicTime start = {};
  sessions.add("token", {.principal = "User:alice"}, start);
  EXPECT_EQ(sessions.find("token", start + std::chrono::minutes(719))->principal, "User:alice");
  EXPECT_FALSE(sessions.find("token", start + std::chrono::hours(12)));
  EXPECT_FALSE(sessions.find("", start));
}

TEST(ConsoleSignIns, OneUserCannotEndTheSessionsOfAnother) {
  SignIns sessions;
  sessions.add("alice", {.principal = "User:alice"}, {});
  for (int i = 0; i < 2000; ++i) {
    sessions.add(std::to_string(i), {.principal = "User:bob"}, {});
  }
  EXPECT_TRUE(sessions.find("alice", {}));
  EXPECT_TRUE(sessions.find("1968", {}));
  EXPECT_FALSE(sessions.find("1967", {}));
}

TEST(ConsoleBody, LimitsNestingButNotBracketsInStrings) {
  const auto nested = [](std::size_t depth) {
    return R"({"a":)" + std::string(depth - 1, '[') + std::string(depth - 1, ']') + "}";
  };
  EXPECT_TRUE(parse_body(nested(32)).ok());
  EXPECT_FALSE(parse_body(nested(33)).ok());
  EXPECT_TRUE(parse_body(R"({"a":"\")" + std::string(100, '[') + R"("})").ok());
  EXPECT_FALSE(parse_body(R"({"b":"\\","c":)" + nested(32) + "}").ok());
}

TEST(ConsoleEndpoint, NeedsTlsOrTheOverrideOffLoopback) {
  for (const char* const listen : {"8080", "localhost:1", "127.0.0.2:1", "[::1]:1"}) {
    EXPECT_TRUE(make_endpoint_options({.listen = listen}, nullptr).ok()) << listen;
  }
  for (const char* const listen : {"0.0.0.0:1", "[::]:1", "192.0.2.1:1"}) {
    EXPECT_THAT(make_endpoint_options({.listen = listen}, nullptr).error().message(),
                HasSubstr("unencrypted"));
    EXPECT_TRUE(make_endpoint_options({.listen = listen, .allow_plaintext = true}, nullptr).ok());
  }
}

TEST(ConsoleEndpoint, ChecksTheHostOffLoopbackToo) {
  const ConsoleOptions options{
      .listen = "0.0.0.0:1", .allowed_hosts = "weir.example", .allow_plaintext = true};
  const weir::internal::HttpRouter router(make_endpoint_options(options, nullptr).value(),
                                          {{"/", [](const HttpRequest&) { return HttpAnswer(); }}},
                                          {});
  const auto is_answered = [&](const std::string& host) {
    return std::holds_alternative<weir::internal::Dispatch>(
        router.route({.method = "GET", .target = "/", .headers = {{"host", host}}}));
  };
  for (const char* const host : {"weir.example:1", "localhost", "192.0.2.1:1", "[2001:db8::1]:1"}) {
    EXPECT_TRUE(is_answered(host)) << host;
  }
  for (const char* const host : {"evil.example", "192.0.2.1.evil.example", "[evil.example]", ""}) {
    EXPECT_FALSE(is_answered(host)) << host;
  }
}

// A server whose ACLs become unreadable after the caller has authenticated.
class StoppedNode final : public log::HttpAccess, public log::HttpPermissions {
 public:
  Result<HttpEndpointOptions> endpoint_options(std::string_view listen,
                                               bool /*allow_unauthenticated*/) const override {
    return HttpEndpointOptions::parse(listen);
  }
  Result<Verdict> check(const HttpRequest& /*request*/, std::string_view /*topic*/,
                        std::span<const log::TopicOperation> /*operations*/) override {
    return Verdict::kDenied;
  }
  Result<std::optional<log::HttpIdentity>> authenticate(const HttpRequest& /*request*/) override {
    return std::optional(log::HttpIdentity());
  }
  Result<std::unique_ptr<log::HttpPermissions>> permissions(const log::HttpIdentity& /*identity*/,
                                                            const std::string& /*host*/) override {
    return std::unique_ptr<log::HttpPermissions>(std::make_unique<StoppedNode>());
  }
  Result<bool> allows(const log::AclRequest& /*request*/) override {
    return Error(Errc::kUnavailable, "the node has stopped");
  }
};

TEST(ConsoleApi, AFailedAclCheckIsAnErrorAndNotAnEmptyList) {
  StoppedNode node;
  weir::testing::MemoryBackend backend(system_clock());
  const auto authenticator = Authenticator::create(&node, {}).value();
  const auto views = make_fixed_views(backend, {}).value();
  Context context{.applications = {}, .scans = Slots({}, ""), .waits = Slots({}, "")};
  const auto list = [](Request& request) -> Result<Json> {
    return Json{{"visible", request.caller().may_access_topic(Operation::kDescribe, "t")}};
  };
  Api api({*authenticator, *views, context}, {}, {{.path = "/list", .handler = list}});
  const HttpAnswer answer = api.http_routes().back().handler(
      {.path = "/api/v1/list",
       .query = {},
       .headers = {{"authorization", "Bearer " + authenticator->generated_token()}}});
  EXPECT_EQ(answer.status, 503);
  EXPECT_EQ(answer.body, R"({"error":"the node has stopped","code":"BROKER_NOT_AVAILABLE"})");
}

}  // namespace
}  // namespace weir::console::guards_test
