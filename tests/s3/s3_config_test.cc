#include "log/s3/s3_config.h"

#include "log/format/record/sha256.h"
#include "log/s3/xml_element.h"

#include <weir/runtime/rng.h>
#include <weir/runtime/testing/memory_file_system.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

// Nothing in this file opens a store: host names are only compared as strings.

namespace weir::log::s3::s3_config_test {

using ::testing::HasSubstr;

// The examples of "Signature Calculations for the Authorization Header" in the S3 API reference.
std::string example_signature(std::string_view method, std::string_view path, const Fields& query,
                              Fields headers, std::string_view body) {
  headers["host"] = "examplebucket.s3.amazonaws.com";
  headers["x-amz-date"] = amz_date(1'369'353'600'000);
  headers["x-amz-content-sha256"] = sha256_hex(body);
  return authorization({method, encode_path(path), encode_query(query), headers},
                       {"AKIAIOSFODNN7EXAMPLE", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"},
                       "us-east-1");
}

TEST(SignatureV4, MatchesThePublishedExamples) {
  EXPECT_EQ(example_signature("GET", "/test.txt", {}, {{"range", "bytes=0-9"}}, ""),
            "AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request,"
            "SignedHeaders=host;range;x-amz-content-sha256;x-amz-date,"
            "Signature=f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41");
  EXPECT_THAT(example_signature("PUT", "/test$file.text", {},
                                {{"date", "Fri, 24 May 2013 00:00:00 GMT"},
                                 {"x-amz-storage-class", "REDUCED_REDUNDANCY"}},
                                "Welcome to Amazon S3."),
              HasSubstr("98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd"));
  EXPECT_THAT(example_signature("GET", "/", {{"lifecycle", ""}}, {}, ""),
              HasSubstr("fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543"));
  EXPECT_THAT(example_signature("GET", "/", {{"prefix", "J"}, {"max-keys", "2"}}, {}, ""),
              HasSubstr("34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"));
  EXPECT_EQ(md5_base64(""), "1B2M2Y8AsgTpgAmY7PhCfg==");
}

class S3Settings : public ::testing::Test {
 protected:
  Result<S3Config> read(const std::string& url) {
    const auto variable = [this](const std::string& name) { return environment_[name]; };
    return read_s3_config(url, {.files = &files_, .environment = variable});
  }
  std::string address(const std::string& url) {
    const S3Config config = read(url).value();
    return config.origin.url() + config.bucket_path + "/" + config.prefix;
  }
  void write(const std::string& name, std::string_view text) {
    ASSERT_TRUE(files_.create_directories("/home/.aws").ok());
    ASSERT_TRUE(replace_file(files_, "/home/.aws/" + name, text).ok());
  }

  weir::testing::MemoryFileSystem files_;
  Fields environment_ = {
      {"HOME", "/home"}, {"AWS_ACCESS_KEY_ID", "key"}, {"AWS_SECRET_ACCESS_KEY", "hunter2"}};
};

TEST_F(S3Settings, ComputeTheHostAndThePath) {
  EXPECT_EQ(address("s3://logs"), "https://logs.s3.us-east-1.amazonaws.com/");
  environment_["AWS_DEFAULT_REGION"] = "eu-west-1";
  EXPECT_EQ(address("s3://my.logs/a/b/"), "https://s3.eu-west-1.amazonaws.com/my.logs/a/b/");
  EXPECT_EQ(address("s3://logs?region=cn-north-1"), "https://logs.s3.cn-north-1.amazonaws.com.cn/");
  environment_["AWS_ENDPOINT_URL"] = "http://127.0.0.1:9000/";
  EXPECT_EQ(address("s3://logs/a"), "http://127.0.0.1:9000/logs/a/");
  environment_["AWS_ENDPOINT_URL_S3"] = "https://localhost:443";
  EXPECT_EQ(address("s3://logs/a?addressing=virtual"), "https://logs.localhost/a/");
  EXPECT_EQ(address("s3://logs?endpoint=http%3A%2F%2F[::1]:1"), "http://[::1]:1/logs/");
}

// The addresses are those of the endpoint rules in botocore 1.43.
TEST_F(S3Settings, SelectThePartitionAndTheKindOfEndpoint) {
  EXPECT_EQ(address("s3://logs?region=eusc-de-east-1"),
            "https://logs.s3.eusc-de-east-1.amazonaws.eu/");
  EXPECT_EQ(address("s3://logs?region=us-isob-east-1"),
            "https://logs.s3.us-isob-east-1.sc2s.sgov.gov/");
  write("config", "[default]\nuse_dualstack_endpoint = true\n");
  EXPECT_EQ(address("s3://logs"), "https://logs.s3.dualstack.us-east-1.amazonaws.com/");
  environment_["AWS_USE_FIPS_ENDPOINT"] = "True";
  EXPECT_EQ(address("s3://logs"), "https://logs.s3-fips.dualstack.us-east-1.amazonaws.com/");
  environment_["AWS_USE_DUALSTACK_ENDPOINT"] = "false";
  EXPECT_EQ(address("s3://logs"), "https://logs.s3-fips.us-east-1.amazonaws.com/");
}

TEST_F(S3Settings, CanIgnoreConfiguredEndpoints) {
  environment_["AWS_ENDPOINT_URL"] = "http://localhost";
  environment_["AWS_IGNORE_CONFIGURED_ENDPOINT_URLS"] = "true";
  EXPECT_EQ(address("s3://logs"), "https://logs.s3.us-east-1.amazonaws.com/");
  EXPECT_EQ(address("s3://logs?endpoint=http://[::1]"), "http://[::1]/logs/");
}

TEST_F(S3Settings, AcceptProfileKeysInUpperCase) {
  write("credentials", "[Mine]\nAWS_ACCESS_KEY_ID=Key\nAWS_SECRET_ACCESS_KEY=Secret\n");
  EXPECT_EQ(read("s3://b?profile=Mine")->credentials.keys, (Credentials{"Key", "Secret"}));
}

TEST_F(S3Settings, ComeFromProfiles) {
  write("credentials",
        "[default]\naws_access_key_id = a\naws_secret_access_key=b\r\n"
        "# comment\n[other]\naws_access_key_id=c\naws_secret_access_key=d=\naws_session_token=e\n");
  write(
      "config",
      "[default]\nregion=r1\n[profile other]\ns3 =\n  addressing_style = virtual\nregion = r2\n"
      "ca_bundle=/ca.pem\nservices=local\n[services local]\ns3 =\n  endpoint_url=http://localhost\n"
      "[profile role]\nrole_arn=x\n");
  EXPECT_EQ(read("s3://b")->credentials.keys, (Credentials{"key", "hunter2"}));
  EXPECT_EQ(read("s3://b?profile=other")->credentials.keys, (Credentials{"c", "d=", "e"}));
  environment_ = {{"HOME", "/home"}};
  EXPECT_EQ(read("s3://b")->credentials.keys, (Credentials{"a", "b"}));
  EXPECT_EQ(read("s3://b")->region, "r1");
  environment_["AWS_PROFILE"] = "other";
  EXPECT_EQ(address("s3://b"), "http://b.localhost/");
  EXPECT_EQ(read("s3://b")->region, "r2");
  EXPECT_EQ(read("s3://b")->origin.ca_file, "/ca.pem");
  EXPECT_THAT(read("s3://b?profile=role").error().message(), HasSubstr("uses role_arn"));
  EXPECT_THAT(read("s3://b?profile=typo").error().message(), HasSubstr("\"typo\" is in neither"));
}

TEST_F(S3Settings, ComeFromTheProfileThatTheAwsCliChooses) {
  write("config", "[default]\nregion=r1\n[profile prod]\nregion=r2\n[profile test]\nregion=r3\n");
  environment_["AWS_DEFAULT_PROFILE"] = "prod";
  EXPECT_EQ(read("s3://b")->region, "r2");
  environment_["AWS_PROFILE"] = "test";
  EXPECT_EQ(read("s3://b")->region, "r3");
  EXPECT_EQ(read("s3://b?profile=default")->region, "r1");
}

// botocore reads each of these headings in the same way, except that it skips the last.
TEST_F(S3Settings, ComeFromSectionsWithQuotedNames) {
  const Fields names = {
      {R"(profile "my prod")", "my prod"}, {R"(profile 'a  "b"')", R"(a  "b")"},
      {R"(profile my\ prod)", "my prod"},  {R"(profile "a\"b\c")", R"(a"b\c)"},
      {"profile \t prod", "prod"},         {"profile o'neil's pc", "o'neil's pc"}};
  for (const auto& [heading, name] : names) {
    write("config", "[" + heading +
                        "]\nservices: my s3\n[services 'my s3']\ns3 =\n"
                        "  endpoint_url = http://localhost:1\n");
    environment_["AWS_PROFILE"] = name;
    EXPECT_EQ(address("s3://b"), "http://localhost:1/b/") << heading;
  }
}

TEST_F(S3Settings, AreRefusedWithoutRepeatingASecret) {
  for (const char* url :
       {"s3://", "s3://key:hunter2@b/p", "s3://b?secret=hunter2", "s3://b?hunter2", "s3://b/a/../c",
        "s3://b?endpoint=http://key:hunter2@localhost", "s3://b?endpoint=localhost:9000",
        "s3://b?region=a/b", "s3://b?attempts=0", "s3://b?timeout_ms=1s", "s3://b?addressing=x"}) {
    const Error error = read(url).error();
    EXPECT_EQ(error.code(), Errc::kInvalidConfig) << url;
    EXPECT_THAT(error.message(), ::testing::Not(HasSubstr("hunter2")));
  }
  environment_.erase("AWS_ACCESS_KEY_ID");
  EXPECT_THAT(read("s3://b").error().message(), HasSubstr("only one of"));
  environment_ = {{"AWS_EC2_METADATA_DISABLED", "true"}};
  EXPECT_THAT(read("s3://b").error().message(), HasSubstr("set AWS_ACCESS_KEY_ID"));
  EXPECT_EQ(read("s3://b?anonymous=true")->credentials.keys, Credentials());
}

TEST(S3Xml, SurvivesDamageAndRefusesEntities) {
  const std::string whole = " <?xml version=\"1.0\"?><A x='1'><B>1&amp;2</B><C><D/></C></A>";
  EXPECT_EQ(parse_xml(whole)->text_of("B"), "1&2");
  EXPECT_FALSE(parse_xml("<!DOCTYPE A [<!ENTITY e 'x'>]><A>&e;</A>"));
  std::string deep = "<A/>";
  for (int depth = 1; depth < 20; ++depth) {
    EXPECT_EQ(parse_xml(deep).has_value(), depth <= 16);
    deep.insert(0, "<A>").append("</A>");
  }
  Rng rng(1);
  for (int round = 0; round < 2000; ++round) {
    std::string damaged = whole;
    damaged[rng.below(whole.size())] = static_cast<char>(rng.next());
    EXPECT_EQ(parse_xml(damaged).value_or(XmlElement{"A"}).name, "A");
  }
}

}  // namespace weir::log::s3::s3_config_test
