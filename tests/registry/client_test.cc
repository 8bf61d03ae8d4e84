#include "tests/support/succeeds.h"

#include <weir/runtime/http_endpoint.h>
#include <weir/runtime/testing/manual_clock.h>
#include <weir/state/registry/schema_registry_client.h>
#include <weir/state/schemas/registry_json.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>
#include <mutex>
#include <thread>

namespace weir::registry_client_test {
namespace {

using std::chrono::seconds;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;
using Settings = std::map<std::string, std::string>;

const HttpAnswer kSchema{.body = R"({"schema":"\"int\"","id":7,"version":3})"};
const HttpAnswer kMissing{.status = 404, .body = R"({"error_code":40403,"message":"no"})"};
const HttpAnswer kDown{.status = 503, .body = "<html>"};
const SchemaDefinition kInt{.text = R"("int")", .references = {}};

// Answers every request of up to six segments in the same way, and records it.
class FakeRegistry {
 public:
  explicit FakeRegistry(const HttpAnswer& first = kSchema) {
    answer(first);
    std::vector<HttpRoute> routes;
    for (std::string pattern = "/{a}"; routes.size() < 12; pattern += "/{a}") {
      for (const char* const method : {"GET", "POST"}) {
        routes.push_back({method, pattern, [this](const HttpRequest& got) { return take(got); }});
      }
    }
    endpoint_ =
        HttpEndpoint::open({.body_bytes_max = 1U << 20U, .handler_threads = 4}, {}, routes).value();
  }
  void answer(const HttpAnswer& fixed) {
    handle([fixed](const HttpRequest&) { return fixed; });
  }
  void handle(HttpPage handler) {
    const std::scoped_lock lock(mutex_);
    handler_ = std::move(handler);
  }
  std::vector<HttpRequest> requests() {
    const std::scoped_lock lock(mutex_);
    return requests_;
  }
  std::string address() const { return endpoint_->address(); }
  std::string url() const { return "http://" + address(); }

 private:
  HttpAnswer take(const HttpRequest& request) {
    std::unique_lock lock(mutex_);
    requests_.push_back(request);
    const HttpPage handler = handler_;
    lock.unlock();
    return handler(request);
  }
  std::mutex mutex_;
  HttpPage handler_;
  std::vector<HttpRequest> requests_;
  std::unique_ptr<HttpEndpoint> endpoint_;
};

class RegistryClient : public ::testing::Test {
 public:
  std::shared_ptr<SchemaRegistry> open(Settings settings = {}) const {
    settings.insert({{"schema.registry.url", fake.url()},
                     {"http.connect.timeout.ms", "60000"},
                     {"http.read.timeout.ms", "60000"},
                     {"retries.wait.ms", "1"}});
    return open_registry_client(settings, clock).value();
  }
  testing::ManualClock clock;
  FakeRegistry fake;
};

TEST_F(RegistryClient, ReadsByIdAndGuidBelowABasePath) {
  fake.answer({.body = R"({"schemaType":"PROTOBUF","schema":"x","unknown":[1],
                           "references":[{"name":"a.proto","subject":"a","version":2}]})"});
  const auto client = open({{"schema.registry.url", fake.url() + "/apis/v6/"}});
  const SchemaDefinition expected{SchemaFormat::kProtobuf, "x", {{"a.proto", "a", 2}}};
  const Uuid guid{{0xf8, 0x1d, 0x4f, 0xae, 0x7d, 0xec, 0x11, 0xd0, 0xa7, 0x65, 0x00, 0xa0, 0xc9,
                   0x1e, 0x6b, 0xf6}};
  for (int time = 0; time < 2; ++time) {
    EXPECT_EQ(client->schema_by_id(5).value()->id, 5);
    EXPECT_EQ(client->schema_by_guid(guid).value()->definition, expected);
    clock.advance(std::chrono::hours(1000));
  }
  ASSERT_EQ(fake.requests().size(), 2U);
  EXPECT_EQ(fake.requests()[0].path, "/apis/v6/schemas/ids/5");
  EXPECT_EQ(fake.requests()[1].path, "/apis/v6/schemas/guids/f81d4fae-7dec-11d0-a765-00a0c91e6bf6");
  EXPECT_EQ(parse_schema_guid("F81D4FAE-7dec-11d0-a765-00a0c91e6bf6"), guid);
  EXPECT_EQ(parse_schema_guid("f81d4fae-7dec-11d0-a765-00a0c91e6bf-"), std::nullopt);
}

TEST_F(RegistryClient, OnlyTheRegistrysOwnCodesMeanNotFound) {
  const std::pair<HttpAnswer, Errc> cases[] = {
      {kMissing, Errc::kNotFound},
      {{.status = 404, .body = "<html>"}, Errc::kUnavailable},
      {{.status = 404, .body = R"({"error_code":404,"message":"path"})"}, Errc::kUnavailable},
      {{.status = 500, .body = kMissing.body}, Errc::kUnavailable},
      {{.status = 429, .body = ""}, Errc::kUnavailable},
      {{.body = "<html>"}, Errc::kUnavailable},
      {{.body = "{}"}, Errc::kUnavailable},
      {{.body = R"({"schema":1})"}, Errc::kUnavailable},
      {{.body = std::string(200'000, '[')}, Errc::kUnavailable},
      {{.status = 401, .body = ""}, Errc::kUnauthorized},
      {{.status = 403, .body = ""}, Errc::kUnauthorized},
      {{.status = 422, .body = R"({"error_code":42201,"message":"x"})"}, Errc::kUnavailable}};
  for (const auto& [answer, code] : cases) {
    fake.answer(answer);
    EXPECT_EQ(open()->schema_by_id(1).error().code(), code) << answer.body.substr(0, 80);
  }
}

TEST_F(RegistryClient, AnIncompatibleSchemaIsNotAnOutage) {
  fake.answer({.status = 409, .body = R"({"error_code":0,"message":"a field"})"});  // Apicurio's
  const Error error = open()->register_schema("a", kInt).error();
  EXPECT_EQ(error.code(), Errc::kInvalidArgument);
  EXPECT_THAT(error.message(), HasSubstr("a field"));
}

TEST_F(RegistryClient, LatestVersionsAndMissesExpire) {
  const auto client = open();
  EXPECT_EQ(client->schema_version("a/b", SchemaRegistry::kLatestVersion).value()->version, 3);
  fake.answer(kMissing);
  EXPECT_FALSE(client->schema_by_id(7).ok());
  fake.answer({.body = R"({"schema":"\"long\"","id":8,"version":4})"});
  EXPECT_FALSE(client->schema_by_id(7).ok());
  clock.advance(seconds(1));
  EXPECT_TRUE(client->schema_by_id(7).ok());
  EXPECT_EQ(client->schema_version("a/b", SchemaRegistry::kLatestVersion).value()->version, 3);
  clock.advance(seconds(59));
  EXPECT_EQ(client->schema_version("a/b", SchemaRegistry::kLatestVersion).value()->version, 4);
}

TEST_F(RegistryClient, ARegistrationEndsCachedMissesAndLearnsItsVersion) {
  const auto client = open();
  fake.answer(kMissing);
  EXPECT_EQ(client->look_up("a", kInt).error().code(), Errc::kNotFound);
  fake.handle([](const HttpRequest& request) {
    return request.path == "/subjects/a/versions" ? HttpAnswer{.body = R"({"id":7})"} : kSchema;
  });
  EXPECT_EQ(client->register_schema("a", kInt).value()->version, 3);
  EXPECT_EQ(fake.requests().at(1).body, R"({"schemaType":"AVRO","schema":"\"int\""})");
}

TEST_F(RegistryClient, ChecksAgainstTheLatestVersionWhereARegistryHasNothingElse) {
  fake.handle([](const HttpRequest& request) {
    return request.path.ends_with("/latest")
               ? HttpAnswer{.body = R"({"is_compatible":false,"messages":["a field"]})"}
               : HttpAnswer{.status = 404, .body = ""};
  });
  EXPECT_THAT(open()->incompatibilities("a", kInt).value(), ElementsAre("a field"));
}

TEST_F(RegistryClient, TheCacheAndResponsesAreBounded) {
  fake.answer({.body = R"({"schema":")" + std::string(10'000, 'x') + R"("})"});
  const auto client = open({{"weir.registry.cache.bytes", "25000"}});
  for (const int id : {1, 2, 1, 3, 1, 2}) {
    EXPECT_TRUE(client->schema_by_id(id).ok());
  }
  EXPECT_EQ(fake.requests().size(), 4U);
  const auto refused = open({{"weir.registry.response.bytes.max", "9000"}})->schema_by_id(1);
  EXPECT_THAT(refused.error().message(), HasSubstr("exceeds 9000 bytes"));
}

TEST_F(RegistryClient, ConcurrentCallersShareOneFetchAndDelayNoOther) {
  std::promise<void> release;
  fake.handle([released = release.get_future().share()](const HttpRequest& request) {
    if (request.path.ends_with("/1")) {
      released.wait();
    }
    return kSchema;
  });
  const auto client = open();
  std::vector<std::jthread> callers;
  callers.reserve(6);
  for (int i = 0; i < 6; ++i) {
    callers.emplace_back([&] { EXPECT_TRUE(client->schema_by_id(1).ok()); });
  }
  while (fake.requests().empty()) {
    std::this_thread::yield();
  }
  EXPECT_TRUE(client->schema_by_id(2).ok());
  release.set_value();
  callers.clear();
  EXPECT_EQ(fake.requests().size(), 2U);
}

TEST_F(RegistryClient, FailsAtOnceDuringAnOutageAndRecovers) {
  const auto client = open();
  EXPECT_TRUE(client->schema_by_id(1).ok());
  fake.answer(kDown);
  for (int id = 2; id < 50; ++id) {
    EXPECT_EQ(client->schema_by_id(id).error().code(), Errc::kUnavailable);
  }
  EXPECT_TRUE(client->schema_by_id(1).ok());
  EXPECT_EQ(fake.requests().size(), 4U);  // one attempt and two retries
  clock.advance(seconds(5));
  EXPECT_FALSE(client->schema_by_id(2).ok());
  EXPECT_EQ(fake.requests().size(), 5U);
  fake.answer(kSchema);
  clock.advance(seconds(5));
  EXPECT_TRUE(testing::succeeds(client->schema_by_id(2).status()));
}

TEST_F(RegistryClient, ASilentServerTimesOut) {
  std::promise<void> release;
  fake.handle([released = release.get_future().share()](const HttpRequest&) {
    released.wait();
    return kSchema;
  });
  const auto schema = open({{"http.read.timeout.ms", "30"}})->schema_by_id(1);
  release.set_value();
  EXPECT_EQ(schema.error().code(), Errc::kUnavailable);
}

TEST_F(RegistryClient, StaysWithTheUrlThatAnswers) {
  FakeRegistry down(kDown);
  FakeRegistry proxy({.status = 404, .body = "<html>"});
  const auto client =
      open({{"schema.registry.url", down.url() + ", " + proxy.url() + "," + fake.url()}});
  EXPECT_TRUE(client->schema_by_id(1).ok());
  EXPECT_TRUE(client->schema_by_id(2).ok());
  EXPECT_EQ(down.requests().size() + proxy.requests().size(), 2U);
  fake.answer(kDown);
  down.answer(kSchema);
  EXPECT_TRUE(client->schema_by_id(3).ok());
}

TEST_F(RegistryClient, FollowsNoRedirect) {
  FakeRegistry other;
  fake.answer({.status = 307, .body = "", .headers = {{"Location", other.url() + "/x"}}});
  EXPECT_EQ(open()->schema_by_id(1).error().code(), Errc::kUnavailable);
  EXPECT_TRUE(other.requests().empty());
}

TEST_F(RegistryClient, SendsCredentialsAndNeverQuotesThem) {
  fake.handle([](const HttpRequest& request) {
    return HttpAnswer{.status = 400,
                      .body = R"({"error_code":400,"message":"open sesame )" +
                              request.headers.at("authorization") + "\"}"};
  });
  const std::string basic = "QWxhZGRpbjpvcGVuIHNlc2FtZQ==";  // RFC 7617
  const std::pair<Settings, std::string> cases[] = {
      {{{"basic.auth.user.info", "Aladdin:open sesame"}}, "Basic " + basic},
      {{{"schema.registry.url", "http://Aladdin:open%20sesame@" + fake.address()}},
       "Basic " + basic},
      {{{"schema.registry.bearer.auth.token", "sesame"}}, "Bearer sesame"}};
  for (const auto& [settings, header] : cases) {
    const std::string message = open(settings)->subjects().error().message();
    EXPECT_EQ(fake.requests().back().headers.at("authorization"), header);
    EXPECT_THAT(message, Not(HasSubstr("sesame")));
    EXPECT_THAT(message, Not(HasSubstr(basic)));
  }
}

TEST_F(RegistryClient, RefusesMistakenSettings) {
  const std::string url = "schema.registry.url";
  const Settings cases[] = {{},
                            {{url, "file:///sesame"}},
                            {{url, "user:sesame@localhost:8081"}},
                            {{url, "http://user:1,sesame@localhost"}},
                            {{url, "http://user:1/sesame@localhost"}},
                            {{url, fake.url()}, {"basic.auth.userinfo", "a:sesame"}},
                            {{url, fake.url()}, {"basic.auth.user.info", "sesame"}},
                            {{url, fake.url()}, {"bearer.auth.token", "sesame\r\nX: y"}},
                            {{url, fake.url()}, {"schema.registry.ssl.ca.location", "no.pem"}}};
  for (const Settings& settings : cases) {
    const Error error = open_registry_client(settings).error();
    EXPECT_EQ(error.code(), Errc::kInvalidConfig);
    EXPECT_THAT(error.message(), Not(HasSubstr("sesame")));
  }
}

}  // namespace
}  // namespace weir::registry_client_test
