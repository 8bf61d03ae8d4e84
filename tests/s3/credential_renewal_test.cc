#include "tests/s3/scripted_server.h"
#include "tests/support/captured_log.h"

#include <weir/log/object_stores.h>
#include <weir/runtime/testing/manual_clock.h>
#include <weir/runtime/testing/memory_file_system.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>
#include <map>

// Every server is a mock on loopback. The documents have the form of the examples in AWS's manuals.

namespace weir::log::s3::credential_renewal_test {

using std::chrono::minutes;
using std::chrono::seconds;
using test::error_reply;
using test::reply;
using test::ScriptedServer;
using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

// The clock starts at 00:00 of this day.
std::string role_reply(std::string_view key, std::string_view expires = "01:00") {
  return reply(200, fmt::format(R"({{"Code":"Success","Type":"AWS-HMAC","AccessKeyId":"{0}",)"
                                R"("SecretAccessKey":"hunter2","Token":"session-{0}",)"
                                R"("Expiration":"2020-01-01T{1}:00Z"}})",
                                key, expires));
}

std::string sts_reply(std::string_view key) {
  return reply(
      200,
      fmt::format(
          R"(<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/">)"
          "<AssumeRoleWithWebIdentityResult><Audience>a</Audience><Credentials>"
          "<SessionToken>session-{0}</SessionToken><SecretAccessKey>hunter2</SecretAccessKey>"
          "<Expiration>2020-01-01T01:00:00Z</Expiration><AccessKeyId>{0}</AccessKeyId>"
          "</Credentials></AssumeRoleWithWebIdentityResult>"
          "</AssumeRoleWithWebIdentityResponse>",
          key));
}

std::string sts_error(int status, std::string_view code, std::string_view message = "m") {
  return reply(status, fmt::format("<ErrorResponse><Error><Type>Sender</Type><Code>{}</Code>"
                                   "<Message>{}</Message></Error></ErrorResponse>",
                                   code, message));
}

auto is_signed_by(const std::string& key) {
  return AllOf(HasSubstr("Credential=" + key + "/"),
               HasSubstr("x-amz-security-token: session-" + key + "\r\n"));
}

class S3Credentials : public ::testing::Test {
 protected:
  void open(const std::string& parameters = "") {
    store_ = nullptr;
    const auto variable = [variables = environment_](const std::string& name) {
      return variables.contains(name) ? variables.at(name) : "";
    };
    store_ = open_object_store(bucket_->url() + parameters, {&files_, &clock_, variable}).value();
  }
  void serve(std::vector<std::string> replies, std::function<void(std::size_t)> on_request = {}) {
    issuer_ = std::make_unique<ScriptedServer>(std::move(replies), std::move(on_request));
  }
  void use_container() {
    environment_["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = issuer_->endpoint() + "/v1/credentials";
  }
  void use_instance() {
    environment_["AWS_EC2_METADATA_SERVICE_ENDPOINT"] = issuer_->endpoint();
    environment_.erase("AWS_EC2_METADATA_DISABLED");
  }
  void use_web_identity() {
    environment_["AWS_ENDPOINT_URL_STS"] = issuer_->endpoint();
    environment_["AWS_WEB_IDENTITY_TOKEN_FILE"] = "/token";
    environment_["AWS_ROLE_ARN"] = "arn:aws:iam::1:role/r";
  }
  void use_process(const std::string& command) {
    write("/config", "[default]\ncredential_process = " + command);
  }
  void write(const std::string& path, const std::string& text) {
    ASSERT_TRUE(replace_file(files_, path, text).ok());
  }
  // What the bucket receives for one call.
  std::string request() {
    const Status done = store_->get("k").status();
    return done.ok() ? bucket_->requests().back() : done.error().to_string();
  }
  Error failure() { return store_->get("k").error(); }

  weir::testing::ManualClock clock_{1'577'836'800'000};
  weir::testing::MemoryFileSystem files_;
  std::map<std::string, std::string> environment_ = {{"AWS_CONFIG_FILE", "/config"},
                                                     {"AWS_EC2_METADATA_DISABLED", "true"}};
  std::unique_ptr<ScriptedServer> bucket_ =
      std::make_unique<ScriptedServer>(std::vector(20, reply(200)));
  std::unique_ptr<ScriptedServer> issuer_;
  std::shared_ptr<ObjectStore> store_;
};

TEST_F(S3Credentials, ComeFromAContainerAndAreRenewedBeforeTheyExpire) {
  serve({role_reply("one"), role_reply("two", "02:00")});
  use_container();
  environment_["AWS_CONTAINER_AUTHORIZATION_TOKEN"] = "unused";
  environment_["AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"] = "/token";
  write("/token", "first\n");
  open();
  EXPECT_THAT(issuer_->requests(), ElementsAre());
  EXPECT_THAT(request(), is_signed_by("one"));
  write("/token", "second");
  clock_.advance(minutes(54));
  EXPECT_THAT(request(), is_signed_by("one"));
  clock_.advance(minutes(1));
  EXPECT_THAT(request(), is_signed_by("two"));
  EXPECT_THAT(issuer_->requests(), ElementsAre(AllOf(StartsWith("GET /v1/credentials "),
                                                     HasSubstr("authorization: first\r\n")),
                                               HasSubstr("authorization: second\r\n")));
}

TEST_F(S3Credentials, OutlastAnOutageOfTheirSourceUntilTheyExpire) {
  const weir::testing::CapturedLog log;
  serve({role_reply("one"), reply(500), reply(200, "{}"), role_reply("two", "02:00")});
  use_container();
  open("&attempts=1");
  EXPECT_THAT(request(), is_signed_by("one"));
  clock_.advance(minutes(56));
  EXPECT_THAT(request(), is_signed_by("one"));
  clock_.advance(seconds(9));
  EXPECT_THAT(request(), is_signed_by("one"));
  EXPECT_THAT(log.text(), AllOf(HasSubstr("not renewed"), HasSubstr("HTTP 500")));
  clock_.advance(minutes(4));
  EXPECT_EQ(failure().code(), Errc::kUnavailable);
  EXPECT_THAT(request(), is_signed_by("two"));
}

TEST_F(S3Credentials, AreNotFetchedForEachRequestIfTheyAreShortLivedOrLookExpired) {
  serve({role_reply("one", "00:02"), role_reply("two", "00:00"), role_reply("three")});
  use_container();
  open();
  for (const char* key : {"one", "two", "three"}) {
    EXPECT_THAT(request(), is_signed_by(key));
    EXPECT_THAT(request(), is_signed_by(key));
    clock_.advance(minutes(1));
  }
}

TEST_F(S3Credentials, AreReplacedAfterARefusalButNotAfterEach) {
  const std::string denied = error_reply(403, "AccessDenied");
  bucket_ = std::make_unique<ScriptedServer>(
      std::vector{error_reply(400, "ExpiredToken"), reply(200), denied, denied, reply(200)});
  serve({role_reply("one"), role_reply("two"), role_reply("three")});
  use_container();
  open();
  EXPECT_THAT(request(), is_signed_by("two"));
  EXPECT_EQ(failure().code(), Errc::kUnauthorized);
  clock_.advance(seconds(10));
  EXPECT_THAT(request(), is_signed_by("three"));
}

TEST_F(S3Credentials, AreRenewedByOneThreadWhileTheOthersContinue) {
  std::string during_renewal;
  serve({role_reply("one"), role_reply("two", "02:00")}, [&](std::size_t number) {
    if (number == 1) {
      during_renewal = request();
    }
  });
  use_container();
  open();
  EXPECT_THAT(request(), is_signed_by("one"));
  ASSERT_EQ(issuer_->requests().size(), 1U);
  clock_.advance(minutes(56));
  EXPECT_THAT(request(), is_signed_by("two"));
  store_ = nullptr;
  issuer_ = nullptr;  // joins the thread that wrote the string
  EXPECT_THAT(during_renewal, is_signed_by("one"));
}

TEST_F(S3Credentials, AreFetchedOnceForConcurrentRequests) {
  const std::string closing = reply(200, "", "Connection: close\r\n");
  bucket_ = std::make_unique<ScriptedServer>(std::vector(4, closing));
  serve({role_reply("one")});
  use_container();
  open();
  std::vector<std::future<std::string>> requests(4);
  for (std::future<std::string>& one : requests) {
    one = std::async(std::launch::async, [this] { return request(); });
  }
  for (std::future<std::string>& one : requests) {
    EXPECT_THAT(one.get(), is_signed_by("one"));
  }
  EXPECT_EQ(issuer_->requests().size(), 1U);
}

TEST_F(S3Credentials, NameTheFaultOfAContainersAgent) {
  serve({reply(401, "no association for hunter2"), reply(200, std::string(70'000, ' ')),
         role_reply("a\\r\\nb"), role_reply("one", "noon")});
  use_container();
  environment_["AWS_CONTAINER_AUTHORIZATION_TOKEN"] = "hunter2";
  open();
  for (const char* cause : {"HTTP 401 no association", "64 KiB", "line break", "Expiration"}) {
    EXPECT_THAT(failure().message(), AllOf(HasSubstr("from the container's role"), HasSubstr(cause),
                                           Not(HasSubstr("hunter2"))));
  }
  environment_["AWS_CONTAINER_AUTHORIZATION_TOKEN"] = "a\r\nb: c";
  open();
  EXPECT_THAT(failure().message(), HasSubstr("is not one line"));
  EXPECT_THAT(bucket_->requests(), ElementsAre());
}

TEST_F(S3Credentials, DoNotWaitForASilentSourceWithoutEnd) {
  serve({ScriptedServer::kHang});
  use_container();
  open("&timeout_ms=50&attempts=1");
  EXPECT_EQ(store_->put("k", "x", {}).error().code(), Errc::kUnavailable);
}

TEST_F(S3Credentials, StopWaitingForTheirSourceWhenTheStoreIsCancelled) {
  const auto asked = std::make_shared<std::promise<void>>();  // the server outlives this scope
  std::future<void> was_asked = asked->get_future();
  serve({ScriptedServer::kHang}, [asked](std::size_t /*number*/) { asked->set_value(); });
  use_container();
  open("&timeout_ms=600000");
  std::future<Error> running = std::async(std::launch::async, [this] { return failure(); });
  was_asked.wait();
  store_->cancel();
  EXPECT_EQ(running.get().code(), Errc::kClosed);
}

TEST_F(S3Credentials, ComeFromAWebIdentity) {
  serve({sts_error(400, "IDPCommunicationError"), sts_reply("one"), sts_reply("two")});
  use_web_identity();
  environment_["AWS_ROLE_SESSION_NAME"] = "me";
  write("/token", "a.b+c\n");
  open();
  EXPECT_THAT(request(), is_signed_by("one"));
  EXPECT_THAT(issuer_->requests()[1], AllOf(StartsWith("POST / "), Not(HasSubstr("Credential="))));
  EXPECT_EQ(issuer_->last_body(),
            "Action=AssumeRoleWithWebIdentity&RoleArn=arn%3Aaws%3Aiam%3A%3A1%3Arole%2Fr&"
            "RoleSessionName=me&Version=2011-06-15&WebIdentityToken=a.b%2Bc");
  write("/token", "rotated");
  clock_.advance(minutes(55));
  EXPECT_THAT(request(), is_signed_by("two"));
  EXPECT_THAT(issuer_->last_body(), EndsWith("=rotated"));
}

TEST_F(S3Credentials, AreRequestedAgainIfStsRefusesTheToken) {
  serve({sts_error(400, "InvalidIdentityToken"), sts_reply("one")});
  use_web_identity();
  write("/token", "valid");
  open();
  EXPECT_THAT(request(), is_signed_by("one"));
}

TEST_F(S3Credentials, NameTheFaultOfAWebIdentity) {
  const std::string invalid = sts_error(400, "InvalidIdentityToken", "hunter2 is wrong");
  serve({invalid, invalid, reply(404, "<html/>")});
  use_web_identity();
  open("&attempts=2");
  EXPECT_THAT(failure().message(), AllOf(HasSubstr("/token"), HasSubstr("check the token file")));
  write("/token", "hunter2");
  const Error refused = failure();
  EXPECT_EQ(refused.code(), Errc::kUnauthorized);
  EXPECT_THAT(refused.message(), AllOf(HasSubstr("role/r"), HasSubstr("InvalidIdentityToken"),
                                       HasSubstr("trust policy"), Not(HasSubstr("hunter2"))));
  EXPECT_THAT(failure().message(), HasSubstr("AWS_ENDPOINT_URL_STS"));
}

TEST_F(S3Credentials, ComeFromAnInstanceThroughImdsV2) {
  serve({reply(429), reply(200, "t=="), reply(200, "my-role\n"), role_reply("one")});
  use_instance();
  open();
  EXPECT_THAT(request(), is_signed_by("one"));
  const auto put = AllOf(StartsWith("PUT /latest/api/token "),
                         HasSubstr("x-aws-ec2-metadata-token-ttl-seconds: 60\r\n"));
  const auto get = [](const std::string& role) {
    return AllOf(StartsWith("GET /latest/meta-data/iam/security-credentials/" + role + " "),
                 HasSubstr("x-aws-ec2-metadata-token: t==\r\n"));
  };
  EXPECT_THAT(issuer_->requests(), ElementsAre(put, put, get(""), get("my-role")));
}

TEST_F(S3Credentials, OfAnInstanceOutlastTheirExpiryDuringAnOutage) {
  serve({reply(200, "t"), reply(200, "r"), role_reply("one"), reply(500)});
  use_instance();
  open("&attempts=1");
  EXPECT_THAT(request(), is_signed_by("one"));
  clock_.advance(minutes(61));
  EXPECT_THAT(request(), is_signed_by("one"));
  EXPECT_THAT(request(), is_signed_by("one"));
  EXPECT_EQ(issuer_->requests().size(), 4U);
}

TEST_F(S3Credentials, AreMissingAtOnceOnAMachineWithoutARole) {
  serve({reply(200, "t"), reply(404), reply(403), ScriptedServer::kClose});
  use_instance();
  open();
  for (const char* cause : {"has no role", "HTTP 403", "did not answer"}) {
    const Error error = failure();
    EXPECT_EQ(error.code(), Errc::kInvalidConfig);
    EXPECT_THAT(error.message(), AllOf(HasSubstr("no credentials were found"), HasSubstr(cause)));
  }
  EXPECT_EQ(issuer_->requests().size(), 4U);
}

TEST_F(S3Credentials, ComeFromAProcess) {
  // The key is the process id, which differs for each run.
  use_process(R"(printf '{"Version":1,"AccessKeyId":"%s","SecretAccessKey":"s",)"
              R"("SessionToken":"t","Expiration":"2020-01-01T02:00:00+01:00"}' $$)");
  open();
  const auto key = [this] {
    const std::string head = request();
    EXPECT_THAT(head, HasSubstr("x-amz-security-token: t\r\n"));
    const std::size_t start = head.find("Credential=");
    return head.substr(start, head.find('/', start) - start);
  };
  const std::string first = key();
  clock_.advance(minutes(54));
  EXPECT_EQ(key(), first);
  clock_.advance(minutes(1));
  EXPECT_NE(key(), first);
}

TEST_F(S3Credentials, NameTheFaultOfAProcess) {
  const std::map<std::string, std::string> causes = {
      {"echo hunter2; exit 3", "exit code 3"},
      {"kill -TERM $$", "signal 15"},
      {"echo hunter2; cat", "\"Version\": 1"},
      {R"(echo '{"Version":2,"AccessKeyId":"a","SecretAccessKey":"hunter2"}')", "\"Version\": 1"},
      {R"(echo '{"Version":1,"AccessKeyId":1,"SecretAccessKey":"hunter2"}')", "no AccessKeyId"},
      {"yes hunter2", "64 KiB"}};
  for (const auto& [command, cause] : causes) {
    use_process(command);
    open();
    const Error error = failure();
    EXPECT_EQ(error.code(), Errc::kInvalidConfig);
    EXPECT_THAT(error.message(), AllOf(HasSubstr("credential_process of the AWS profile"),
                                       HasSubstr(cause), Not(HasSubstr("hunter2"))));
  }
}

TEST_F(S3Credentials, DoNotWaitForAProcessWithoutEnd) {
  use_process("sleep 600 | cat");
  open("&timeout_ms=50&attempts=1");
  EXPECT_THAT(failure().message(), HasSubstr("did not end within 50 ms"));
  open("&timeout_ms=600000");
  std::future<Error> running = std::async(std::launch::async, [this] { return failure(); });
  store_->cancel();
  EXPECT_EQ(running.get().code(), Errc::kClosed);
}

TEST_F(S3Credentials, NeverChangeTheirSource) {
  bucket_ = std::make_unique<ScriptedServer>(std::vector{error_reply(403, "AccessDenied")});
  serve({role_reply("other")});
  use_container();
  write("/config", "[default]\naws_access_key_id=a\naws_secret_access_key=b\n");
  open();
  write("/config", "");
  EXPECT_EQ(failure().code(), Errc::kUnauthorized);
  EXPECT_THAT(issuer_->requests(), ElementsAre());
}

}  // namespace weir::log::s3::credential_renewal_test
