// What the Kafka client does for managed clusters, without a broker.
#include "log/client/kafka/client_config.h"
#include "log/client/kafka/optional_settings.h"
#include "log/client/kafka/token_command.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace weir::managed_cluster_test {
namespace {

template <class T>
T must(Result<T> result) {
  return std::move(result).value();
}

template <class T>
::testing::AssertionResult fails(const Result<T>& result, Errc code, std::string_view text) {
  if (result.ok()) {
    return ::testing::AssertionFailure() << "it succeeded";
  }
  const Error& error = result.error();
  return ::testing::AssertionResult(error.code() == code &&
                                    error.message().find(text) != std::string::npos)
         << error.to_string();
}

TEST(TokenCommand, FindsTheTokenAndItsExpiry) {
  using log::kafka::parse_token_output;
  // In Base64: {"alg":"none"} and {"sub":"guest","exp":4102444800}
  const std::string jwt = "eyJhbGciOiJub25lIn0.eyJzdWIiOiJndWVzdCIsImV4cCI6NDEwMjQ0NDgwMH0.";
  EXPECT_EQ(must(parse_token_output(jwt + "\r\n", 1000)).value, jwt);
  EXPECT_EQ(must(parse_token_output(jwt, 1000)).expires_at, 4'102'444'800'000);
  EXPECT_TRUE(fails(parse_token_output(jwt, 4'102'444'800'000), Errc::kInvalidConfig, "expired"));
  EXPECT_EQ(must(parse_token_output("a.b.c", 1000)).expires_at, 301'000);
  // The example of RFC 6749, section 5.1, with an extension.
  const log::OAuthToken token = must(parse_token_output(
      R"({"access_token":"2YotnFZFEjr1zCsicMWpAA", "token_type":"example", "expires_in":3600,
          "extensions":{"logicalCluster":"lkc-1"}})",
      1000));
  EXPECT_EQ(token.value, "2YotnFZFEjr1zCsicMWpAA");
  EXPECT_EQ(token.expires_at, 3'601'000);
  EXPECT_EQ(token.extensions, (log::kafka::Properties{{"logicalCluster", "lkc-1"}}));
}

// The response of an Azure managed identity, whose numbers are strings.
TEST(TokenCommand, AcceptsAzuresResponse) {
  const log::OAuthToken token = must(log::kafka::parse_token_output(
      R"({"access_token":"eyJ0eXAi","refresh_token":"","expires_in":"3599",
          "expires_on":"1506484173","not_before":"1506480273",
          "resource":"https://management.azure.com/","token_type":"Bearer"})",
      1'506'480'574'000));
  EXPECT_EQ(token.value, "eyJ0eXAi");
  EXPECT_EQ(token.expires_at, 1'506'484'173'000);
}

TEST(TokenCommand, ErrorsNameTheCauseButNoSecret) {
  const std::vector<std::pair<std::string, std::string>> causes{
      {"echo hunter2; exit 3", "exit code 3"},
      {"true hunter2", "no token"},
      {"echo Bearer hunter2", "spaces"},
      {"yes hunter2", "more than 64 KiB"},
      {R"(echo '{"access_token":"hunter2"')", "not valid JSON"},
      {R"(echo '{"access_token":"hunter2","expires_in":"1h"}')", "expires_in"},
      {R"(echo '{"access_token":"hunter2","expires_in":""}')", "expires_in"},
      {R"(echo '{"access_token":"hunter2","expires_in":-1e300}')", "expired"},
      {R"(echo '{"access_token":"a","extensions":{"b":["hunter2"]}}')", "an extension"}};
  for (const auto& [command, cause] : causes) {
    const auto token = log::kafka::run_token_command(command, std::chrono::minutes(2));
    ASSERT_TRUE(fails(token, Errc::kInvalidConfig, cause)) << command;
    EXPECT_TRUE(fails(token, Errc::kInvalidConfig, "weir.oauth.token.command"));
    EXPECT_EQ(token.error().message().find("hunter2"), std::string::npos);
  }
  EXPECT_TRUE(fails(log::kafka::run_token_command("sleep 600", std::chrono::milliseconds(30)),
                    Errc::kUnavailable, "default.api.timeout.ms"));
}

TEST(TokenCommand, IsTheOnlySourceOfTokens) {
  using log::kafka::ClientConfig;
  const log::kafka::Properties oauth{{"security.protocol", "SASL_PLAINTEXT"},
                                     {"sasl.mechanism", "OAUTHBEARER"}};
  log::KafkaOptions options{.properties = {{"weir.oauth.token.command", "echo abc"}}};
  EXPECT_TRUE(fails(ClientConfig::parse("a:1", options), Errc::kInvalidConfig,
                    "sasl.mechanism=OAUTHBEARER"));
  options.properties.insert(oauth.begin(), oauth.end());
  const ClientConfig config = must(ClientConfig::parse("a:1", options));
  EXPECT_EQ(config.properties, oauth);
  EXPECT_EQ(must(config.oauth_token()).value, "abc");
  options.oauth_token = config.oauth_token;
  EXPECT_TRUE(fails(ClientConfig::parse("a:1", options), Errc::kInvalidConfig, "only one source"));
}

TEST(OptionalSettings, LeavesOutOnlyWhatAPolicyRefusesWithoutNamingIt) {
  const std::string after = "message.timestamp.after.max.ms";
  TopicConfig wanted = {{"cleanup.policy", "delete"},
                        {"segment.bytes", "52428800"},
                        {after, "9223372036854775807"},
                        {"weir.durability", "none"}};
  const auto create_without = [&wanted](const std::vector<std::string>& forbidden) {
    return log::kafka::create_with_accepted_settings(wanted, [&](const TopicConfig& config) {
      const auto is_set = [&config](const std::string& name) { return config.contains(name); };
      return is_set("weir.durability") || std::ranges::any_of(forbidden, is_set)
                 ? Status(Error(Errc::kInvalidConfig, "see the platform's rules"))
                 : Status();
    });
  };
  EXPECT_EQ(must(create_without({})), TopicConfig{});
  EXPECT_EQ(must(create_without({after})), (TopicConfig{{after, "9223372036854775807"}}));
  EXPECT_EQ(must(create_without({"segment.bytes"})), (TopicConfig{{"segment.bytes", "52428800"}}));
  EXPECT_EQ(must(create_without({after, "segment.bytes"})).size(), 2U);
  EXPECT_TRUE(fails(create_without({"cleanup.policy"}), Errc::kInvalidConfig, "platform"));
  wanted[after] = "1000";  // a limit that a user has asked for
  EXPECT_TRUE(fails(create_without({after}), Errc::kInvalidConfig, "platform"));
}

}  // namespace
}  // namespace weir::managed_cluster_test
