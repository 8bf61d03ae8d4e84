#include "log/storage/remote/bucket.h"
#include "tests/s3/scripted_server.h"
#include "tests/support/object_store_contract.h"

#include <weir/log/object_stores.h>
#include <weir/runtime/testing/manual_clock.h>
#include <weir/runtime/testing/memory_file_system.h>

#include <cstdlib>
#include <map>

namespace weir::log::s3::s3_store_test {

using test::error_reply;
using test::reply;
using test::ScriptedServer;
using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;
using Variables = std::map<std::string, std::string>;

// The environment of the process is never used.
std::shared_ptr<ObjectStore> connect_to(const std::string& url, Variables variables = {},
                                        ObjectStoreOptions options = {}) {
  if (variables.empty()) {
    variables = {{"AWS_ACCESS_KEY_ID", "weirtest"}, {"AWS_SECRET_ACCESS_KEY", "weirtest-secret"}};
  }
  variables["AWS_EC2_METADATA_DISABLED"] = "true";
  options.environment = [variables](const std::string& name) {
    return variables.contains(name) ? variables.at(name) : "";
  };
  return open_object_store(url, options).value();
}

TEST(S3Store, RepeatsARequestAFewTimes) {
  const std::string busy = error_reply(503, "SlowDown");
  const ScriptedServer server({busy, reply(200, "x"), busy, busy});
  const auto store = connect_to(server.url() + "&attempts=2");
  EXPECT_EQ(store->get("k")->bytes, "x");
  const Error error = store->get("k").error();
  EXPECT_TRUE(is_retriable(error.code()));
  EXPECT_THAT(error.message(), StartsWith("GET s3://b/p/k: SlowDown (HTTP 503)"));
  EXPECT_EQ(server.requests().size(), 4U);
}

TEST(S3Store, DoesNotTakeItsOwnWriteForAnotherWriters) {
  const std::string refused = error_reply(412, "PreconditionFailed");
  const ScriptedServer server({refused, ScriptedServer::kClose, refused});
  const auto store = connect_to(server.url());
  EXPECT_EQ(store->put("k", "x", PutCondition::if_version("\"a\"")).error().code(), Errc::kFenced);
  EXPECT_EQ(store->put("k", "x", PutCondition::if_absent()).error().code(), Errc::kTimedOut);
  EXPECT_THAT(server.requests()[0], AllOf(HasSubstr("if-match: \"a\""), HasSubstr("content-md5")));
}

// Runs the probe against a server that answers with these statuses. For each condition, there are
// four concurrent writes and a later one. The last request removes the object.
std::string probe_outcome(const std::vector<int>& statuses) {
  std::vector<std::string> replies;
  replies.reserve(statuses.size());
  for (const int status : statuses) {
    replies.push_back(reply(status, "", "Connection: close\r\n"));
  }
  const ScriptedServer server(replies);
  Rng rng(1);
  const Status checked = check_conditional_writes(*connect_to(server.url() + "&attempts=1"), rng);
  EXPECT_EQ(server.requests().size(), statuses.size());
  return checked.ok() ? "OK" : checked.error().message();
}

// Google Cloud Storage applies ETag conditions only to reads.
TEST(S3Store, IsRefusedForWritingIfTheServerIgnoresConditions) {
  EXPECT_THAT(probe_outcome({200, 200, 200, 200, 200, 204}),
              HasSubstr("ignores If-None-Match on writes"));
}

// SeaweedFS 4.16 checks a condition before it receives the object.
TEST(S3Store, IsRefusedForWritingIfConcurrentWritesPassOneCondition) {
  EXPECT_THAT(probe_outcome({200, 412, 200, 412, 412, 204}),
              HasSubstr("ignores If-None-Match on concurrent writes"));
  EXPECT_THAT(probe_outcome({200, 412, 412, 412, 412, 412, 200, 200, 412, 412, 204}),
              HasSubstr("ignores If-Match on concurrent writes"));
}

TEST(S3Store, IsAcceptedForWritingIfOneOfConcurrentWritesSucceeds) {
  EXPECT_EQ(probe_outcome({412, 200, 429, 412, 412, 503, 412, 412, 200, 412, 204}), "OK");
  EXPECT_THAT(probe_outcome({412, 503, 412, 412}), HasSubstr("try again later"));
}

TEST(S3Store, GivesUpOnASilentServerAndCanBeCancelled) {
  const ScriptedServer silent({ScriptedServer::kHang});
  EXPECT_THAT(connect_to(silent.url() + "&timeout_ms=50&attempts=1")->get("k").error().message(),
              HasSubstr("did not respond"));
  std::atomic<ObjectStore*> running = nullptr;
  const ScriptedServer server({ScriptedServer::kHang},
                              [&](std::size_t /*request*/) { running.load()->cancel(); });
  const auto store = connect_to(server.url() + "&timeout_ms=600000");
  running = store.get();
  EXPECT_EQ(store->get("k").error().code(), Errc::kClosed);
}

TEST(S3Store, AbortsAnUploadWhoseCompletionFails) {
  const ScriptedServer server({reply(200,
                                     "<InitiateMultipartUploadResult><UploadId>u/1</UploadId>"
                                     "</InitiateMultipartUploadResult>"),
                               reply(200), reply(200), error_reply(200, "InternalError"),
                               reply(204)});
  const auto zeros = [](std::uint64_t /*position*/, std::size_t length) {
    return Result<std::string>(std::string(length, '\0'));
  };
  EXPECT_FALSE(connect_to(server.url() + "&attempts=1")->upload("k", {9U << 20U, zeros}).ok());
  EXPECT_THAT(server.requests(), ElementsAre(StartsWith("POST /b/p/k?uploads="),
                                             StartsWith("PUT /b/p/k?partNumber=1&uploadId=u%2F1"),
                                             StartsWith("PUT /b/p/k?partNumber=2&uploadId=u%2F1"),
                                             StartsWith("POST /b/p/k?uploadId=u%2F1"),
                                             StartsWith("DELETE /b/p/k?uploadId=u%2F1")));
}

TEST(S3Store, RepeatsACompletionWhoseReplyEndsEarly) {
  const std::string waiting = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n    ";
  const ScriptedServer server({reply(200,
                                     "<InitiateMultipartUploadResult><UploadId>u</UploadId>"
                                     "</InitiateMultipartUploadResult>"),
                               reply(200), reply(200), reply(200, waiting),
                               reply(200, waiting + "<CompleteMultipartUploadResult/>")});
  const auto zeros = [](std::uint64_t /*position*/, std::size_t length) {
    return Result<std::string>(std::string(length, '\0'));
  };
  EXPECT_TRUE(connect_to(server.url())->upload("k", {9U << 20U, zeros}).ok());
  ASSERT_EQ(server.requests().size(), 5U);
  EXPECT_THAT(server.requests()[4], StartsWith("POST /b/p/k?uploadId=u "));
}

TEST(S3Store, RepeatsARequestAfterATemporaryRedirect) {
  const ScriptedServer server({error_reply(307, "TemporaryRedirect"), reply(200)});
  EXPECT_TRUE(connect_to(server.url())->put("k", "x", PutCondition::if_absent()).ok());
}

TEST(S3Store, AsksForTheRegionOfABucketInAnOptInRegion) {
  const std::string body =
      "<Error><Code>IllegalLocationConstraintException</Code><Message>The af-south-1 location "
      "constraint is incompatible for the region specific endpoint this request was sent to."
      "</Message></Error>";
  const ScriptedServer server(
      {reply(400, body, "x-amz-bucket-region: af-south-1\r\n"), reply(400, body)});
  const auto store = connect_to(server.url());
  EXPECT_THAT(store->get("k").error().message(), HasSubstr("set the region to af-south-1"));
  EXPECT_THAT(store->get("k").error().message(),
              AllOf(HasSubstr("af-south-1"), HasSubstr("set the region to")));
}

TEST(S3Store, AbortsOnlyOldUploads) {
  const auto page = [](const char* id, const char* time, bool is_truncated) {
    return reply(200, fmt::format("<ListMultipartUploadsResult><IsTruncated>{0}</IsTruncated>"
                                  "<NextKeyMarker>{1}</NextKeyMarker><Upload><Key>p/k</Key>"
                                  "<UploadId>{1}</UploadId><Initiated>{2}</Initiated></Upload>"
                                  "</ListMultipartUploadsResult>",
                                  is_truncated, id, time));
  };
  const ScriptedServer server({page("new", "1970-01-01T00:00:03.000Z", true),
                               page("old", "1970-01-01T00:00:01.000Z", false),
                               error_reply(404, "NoSuchUpload")});
  EXPECT_TRUE(connect_to(server.url())->abort_uploads("", 2000).ok());
  EXPECT_THAT(server.requests(), ElementsAre(HasSubstr("uploads="), HasSubstr("key-marker=new"),
                                             StartsWith("DELETE /b/p/k?uploadId=old")));
}

TEST(S3Store, FollowsThePagesOfAList) {
  const auto page = [](const char* key, const char* more) {
    return reply(200, fmt::format("<ListBucketResult>{}<Contents><Key>p/{}</Key><Size>1</Size>"
                                  "<LastModified>2020-01-01T00:00:00.5Z</LastModified></Contents>"
                                  "</ListBucketResult>",
                                  more, key));
  };
  const ScriptedServer server(
      {page("b",
            "<IsTruncated>true</IsTruncated><NextContinuationToken>t=</NextContinuationToken>"),
       page("a", ""), page("a", "<IsTruncated>true</IsTruncated>")});
  const auto store = connect_to(server.url());
  EXPECT_THAT(weir::testing::keys_in(*store, ""), ElementsAre("a", "b"));
  EXPECT_THAT(server.requests()[1], HasSubstr("continuation-token=t%3D"));
  EXPECT_FALSE(store->list("", "").ok());
}

TEST(S3Store, MarksArchivedObjects) {
  std::string entries;
  for (const char* name : {"DEEP_ARCHIVE", "GLACIER", "GLACIER_IR", "STANDARD"}) {
    entries += fmt::format(
        "<Contents><Key>p/{0}</Key><Size>1</Size><StorageClass>{0}</StorageClass>"
        "<LastModified>2020-01-01T00:00:00Z</LastModified></Contents>",
        name);
  }
  const ScriptedServer server({reply(200, "<ListBucketResult>" + entries + "</ListBucketResult>")});
  const auto archived = [](bool is) { return ::testing::Field(&ObjectInfo::is_archived, is); };
  EXPECT_THAT(list_objects(*connect_to(server.url()), "").value(),
              ElementsAre(archived(true), archived(true), archived(false), archived(false)));
}

TEST(S3Store, RefusesResponsesThatWouldGiveWrongResults) {
  const ScriptedServer server(
      {reply(200, "0123"), reply(206, "1", "Content-Range: bytes 1-1/4\r\n"), reply(404, "<html/>"),
       reply(200, "<html/>"), reply(301, "", "x-amz-bucket-region: eu-west-1\r\n")});
  const auto store = connect_to(server.url());
  EXPECT_EQ(store->get_range("k", 1, 2).error().code(), Errc::kUnsupported);
  EXPECT_EQ(store->get_range("k", 1, 2).error().code(), Errc::kUnsupported);
  EXPECT_EQ(store->get("k").error().code(), Errc::kInvalidConfig);
  EXPECT_EQ(store->list("", "").error().code(), Errc::kUnsupported);
  EXPECT_THAT(store->get("k").error().message(), HasSubstr("set the region to eu-west-1"));
}

TEST(S3Store, RereadsAnExpiredTokenAndNeverShowsIt) {
  weir::testing::MemoryFileSystem files;
  const auto write_token = [&](const std::string& token) {
    const std::string keys = "[default]\naws_access_key_id=a\naws_secret_access_key=hunter2\n";
    ASSERT_TRUE(replace_file(files, "/keys", keys + "aws_session_token=" + token).ok());
  };
  write_token("token-1");
  const ScriptedServer server({error_reply(400, "ExpiredToken"), reply(200, "x"),
                               error_reply(400, "ExpiredToken", "token-2 is old")});
  const auto store =
      connect_to(server.url(), {{"AWS_SHARED_CREDENTIALS_FILE", "/keys"}}, {.files = &files});
  write_token("token-2");
  EXPECT_TRUE(store->get("k").ok());
  EXPECT_THAT(server.requests()[1], AllOf(HasSubstr("x-amz-security-token: token-2"),
                                          HasSubstr(";x-amz-security-token,Signature=")));
  EXPECT_THAT(store->get("k").error().message(),
              AllOf(HasSubstr("renew"), Not(HasSubstr("token-"))));
}

// minio_test.py starts a server with TLS and runs these.
class Minio : public ::testing::Test {
 protected:
  void SetUp() override {
    const char* port = std::getenv("WEIR_TEST_MINIO_PORT");   // NOLINT(concurrency-mt-unsafe)
    const char* ca_file = std::getenv("WEIR_TEST_MINIO_CA");  // NOLINT(concurrency-mt-unsafe)
    if (port == nullptr || ca_file == nullptr) {
      GTEST_SKIP() << "runs under the test s3.minio, which starts the server";
    }
    endpoint_ = fmt::format("?endpoint=https://localhost:{}", port);
    query_ = fmt::format("{}&ca_file={}", endpoint_, ca_file);
  }

  std::string endpoint_;
  std::string query_;
};

TEST_F(Minio, KeepsTheContract) {
  weir::testing::check_object_store_contract(
      [this] { return connect_to("s3://weir/contract" + query_); }, 17U << 20U);
}

TEST_F(Minio, IsReachedThroughAVirtualHost) {
  Rng rng(1);
  // libcurl resolves every name below localhost to the loopback address by itself.
  const auto store = connect_to("s3://weir/virtual" + query_ + "&addressing=virtual");
  const Status claimed = claim_bucket(*store, "one", rng);
  ASSERT_TRUE(claimed.ok()) << claimed.error().to_string();
  EXPECT_THAT(weir::testing::keys_in(*store, ""), ElementsAre("cluster.json"));
  EXPECT_EQ(read_bucket_owner(*connect_to("s3://weir/virtual" + query_)).value(), "one");
}

TEST_F(Minio, NamesTheCauseOfEachRefusal) {
  const auto refusal = [](const std::shared_ptr<ObjectStore>& store) {
    return store->get("k").error().to_string();
  };
  const std::string url = "s3://weir" + query_;
  EXPECT_THAT(refusal(connect_to("s3://missing" + query_)), HasSubstr("create the bucket"));
  EXPECT_THAT(refusal(connect_to("s3://weir" + endpoint_)), HasSubstr("ca_file"));
  EXPECT_THAT(refusal(connect_to(url + "&anonymous=true")), HasSubstr("permissions"));
  EXPECT_THAT(refusal(connect_to(
                  url, {{"AWS_ACCESS_KEY_ID", "weirtest"}, {"AWS_SECRET_ACCESS_KEY", "hunter2"}})),
              AllOf(HasSubstr("check the secret access key"), Not(HasSubstr("hunter2"))));
  const weir::testing::ManualClock slow(system_clock().now() - 3'600'000);
  EXPECT_THAT(refusal(connect_to(url, {}, {.clock = &slow})), HasSubstr("correct the clock"));
}

}  // namespace weir::log::s3::s3_store_test
