#include "log/client/kafka/client_config.h"
#include "log/client/kafka/optional_settings.h"
#include "log/client/kafka/token_cache.h"
#include "tests/backend/backend_fixture.h"
#include "tests/support/captured_log.h"

namespace weir::backend_test {

class ClientProperties : public BackendFixture {
 protected:
  Result<std::unique_ptr<log::KafkaBackend>> open_with(const log::KafkaOptions& options) {
    return log::KafkaBackend::open(server_->addresses().front(), options);
  }
  static log::KafkaOptions oauth_options() {
    return {
        .properties = {{"security.protocol", "SASL_PLAINTEXT"}, {"sasl.mechanism", "OAUTHBEARER"}}};
  }
};
INSTANTIATE_TEST_SUITE_P(, ClientProperties, ::testing::Values("server"), parameter_name);

TEST_P(ClientProperties, LongTimeoutsDoNotPreventAShortTransactionTimeout) {
  backend_ =
      must(open_with({.properties = {{"socket.timeout.ms", "30000"}, {"linger.ms", "1000"}}}));
  const auto fenced = transactional_sink();
  must(fenced->begin());
  must(send(*fenced, create("t"), {"a"}));
  must(fenced->flush());
  SinkOptions options;
  options.transactional_id = name("tx");
  options.transaction_timeout = std::chrono::seconds(1);
  must(backend_->make_sink(options));
  EXPECT_EQ(must(fenced->end(true)), TransactionOutcome::kFenced);
}

TEST_P(ClientProperties, FetchMaxBytesMayBeBelowOneMegabyte) {
  backend_ = must(open_with({.properties = {{"fetch.max.bytes", "786432"}}}));
  const TopicPartition partition = create("t");
  write(partition, {"a"});
  EXPECT_EQ(read(partition), Strings{"a"});
  const auto member = join(partition.topic);
  eventually([&] { return member->owns(1); });
  must(member->group->commit(offset_at(partition, 1)));
  EXPECT_EQ(must(admin().group_offsets(name("group"))), offset_at(partition, 1));
}

TEST_P(ClientProperties, AcceptsThoseOfAJavaClient) {
  const testing::CapturedLog captured;
  const log::KafkaOptions java{.properties = {{"application.id", "shop"},
                                              {"basic.auth.user.info", "key:hunter2"},
                                              {"buffer.memory", "33554432"},
                                              {"max.block.ms", "60000"},
                                              {"max.poll.records", "500"},
                                              {"max.request.size", "1048576"},
                                              {"receive.buffer.bytes", "-1"},
                                              {"schema.registry.url", "https://registry.invalid"},
                                              {"send.buffer.bytes", "131072"},
                                              {"ssl.enabled.protocols", "TLSv1.2"},
                                              {"ssl.protocol", "TLSv1.3"}}};
  EXPECT_EQ(must(log::kafka::ClientConfig::parse("a:1", java)).properties,
            (log::kafka::Properties{{"message.max.bytes", "1048576"},
                                    {"socket.receive.buffer.bytes", "0"},
                                    {"socket.send.buffer.bytes", "131072"}}));
  EXPECT_NE(captured.text().find("max.poll.records"), std::string::npos);
  EXPECT_EQ(captured.text().find("hunter2"), std::string::npos);
  must(open_with(java));
}

TEST_P(ClientProperties, OneErrorNamesAllThatAreWrong) {
  const Status status =
      open_with({.properties = {{"lingr.ms", "1"}, {"socket.timeout.ms", "x"}}}).status();
  EXPECT_TRUE(fails(status, Errc::kInvalidConfig, "lingr.ms"));
  EXPECT_TRUE(fails(status, Errc::kInvalidConfig, "socket.timeout.ms"));
}

TEST_P(ClientProperties, OAuthNamesAMissingOrFailingSourceOfTokens) {
  log::KafkaOptions options = oauth_options();
  EXPECT_TRUE(fails(open_with(options), Errc::kInvalidConfig, "no source of tokens"));
  options.oauth_token = []() -> Result<log::OAuthToken> {
    return Error(Errc::kUnavailable, "no credentials");
  };
  EXPECT_TRUE(fails(open_with(options), Errc::kUnauthorized, "no credentials"));
  options.properties.clear();
  EXPECT_TRUE(fails(open_with(options), Errc::kInvalidConfig, "sasl.mechanism=OAUTHBEARER"));
}

TEST(TokenCache, RenewsAtHalfTheLifetimeAndKeepsAValidTokenInAnOutage) {
  Result<log::OAuthToken> next = log::OAuthToken{"first", "me", 2000};
  log::kafka::TokenCache cache([&] { return next; });
  EXPECT_EQ(must(cache.get(1000)).value, "first");
  next = log::OAuthToken{"second", "me", 3000};
  EXPECT_EQ(must(cache.get(1499)).value, "first");
  EXPECT_EQ(must(cache.get(1500)).value, "second");
  next = Error(Errc::kUnavailable, "503");
  EXPECT_EQ(must(cache.get(2999)).value, "second");
  EXPECT_TRUE(fails(cache.get(3000), Errc::kUnavailable, "503"));
  next = log::OAuthToken{"in seconds", "me", 4};
  EXPECT_TRUE(fails(cache.get(3000), Errc::kInvalidArgument, "milliseconds"));
}

TEST(TokenCache, ServesAValidTokenDuringARenewalAndFetchesNoneOnceClosed) {
  int fetches = 0;
  log::kafka::TokenCache* self = nullptr;
  log::kafka::TokenCache cache([&]() -> Result<log::OAuthToken> {
    if (++fetches == 1) {
      return log::OAuthToken{"first", "me", 2000};
    }
    EXPECT_EQ(must(self->get(1600)).value, "first");  // stands for another client
    return log::OAuthToken{"second", "me", 3000};
  });
  self = &cache;
  EXPECT_EQ(must(cache.get(1000)).value, "first");
  EXPECT_EQ(must(cache.get(1500)).value, "second");
  cache.close();
  EXPECT_TRUE(fails(cache.get(3000), Errc::kUnavailable, "closed"));
  EXPECT_EQ(fetches, 2);
}

TEST(OptionalSettings, TakesOnlyAValidSettingThatTheBrokerNames) {
  using log::kafka::take_refused_settings;
  const std::string after = "message.timestamp.after.max.ms";
  TopicConfig config = {{"cleanup.policy", "compact"}, {"segment.bytes", "4194304"}, {after, "1"}};
  EXPECT_EQ(take_refused_settings(config, "cleanup.policy is not allowed"), TopicConfig{});
  EXPECT_EQ(take_refused_settings(config, "Invalid value x for configuration " + after),
            TopicConfig{});
  EXPECT_EQ(take_refused_settings(config, "'segment.bytes' must be at least 52428800"),
            (TopicConfig{{"segment.bytes", "4194304"}}));
  EXPECT_EQ(take_refused_settings(config, "Unknown topic config name: " + after),
            (TopicConfig{{after, "1"}}));
  EXPECT_EQ(config, (TopicConfig{{"cleanup.policy", "compact"}}));
  for (const char* invalid : {"100", "4194304x", "99999999999"}) {
    config["segment.bytes"] = invalid;
    EXPECT_EQ(take_refused_settings(config, "Invalid value for segment.bytes"), TopicConfig{});
  }
}

}  // namespace weir::backend_test
