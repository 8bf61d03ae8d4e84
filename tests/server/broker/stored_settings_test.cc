#include "log/server/security/stored_credentials.h"
#include "tests/server/broker/broker_fixture.h"

#include <cmath>

// Group settings, feature levels, client quotas and SCRAM credentials.

namespace weir::log::broker_test::stored_settings {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using QuotaEntry = wire::AlterClientQuotasRequest::Entry;
using QuotaFilter = wire::DescribeClientQuotasRequest;
using Credentials = wire::AlterUserScramCredentialsRequest;

constexpr const char* kTimeout = "consumer.session.timeout.ms";

struct StoredSettings : EachDeployment {
  StoredSettings() { restart({.credentials = make_credential_source("")}); }

  static std::int16_t set_group(const Client& from, const std::string& name,
                                const std::optional<std::string>& value,
                                bool validate_only = false) {
    const wire::IncrementalAlterConfigsRequest request{
        {{32, "g", {{name, static_cast<std::int8_t>(value ? 0 : 1), value}}}}, validate_only};
    return from.call(request).responses.at(0).error_code;
  }
  std::string group_timeout() const {
    const auto config = client.call(wire::DescribeConfigsRequest{{{32, "g", {{kTimeout}}}}})
                            .results.at(0)
                            .configs.at(0);
    return fmt::format("{} from {}", config.value.value(), config.config_source);
  }
  std::vector<std::string> resources(std::int8_t type) const {
    std::vector<std::string> names;
    for (const auto& one : client.call(wire::ListConfigResourcesRequest{{type}}).config_resources) {
      names.push_back(one.resource_name);
    }
    return names;
  }
  std::int16_t set_level(const std::string& feature, std::int16_t level, std::int8_t type,
                         bool validate_only = false) const {
    return client
        .call(wire::UpdateFeaturesRequest{0, {{feature, level, false, type}}, validate_only})
        .error_code;
  }
  std::vector<double> rates(const QuotaFilter& filter) const {
    std::vector<double> found;
    const auto response = client.call(filter);
    for (const auto& entry : response.entries.value()) {
      found.push_back(entry.values.at(0).value);
    }
    std::ranges::sort(found);
    return found;
  }
  static Credentials::Upsertion upsertion(const std::string& user, std::int8_t mechanism = 1,
                                          std::int32_t iterations = 4096) {
    return {user, mechanism, iterations, {"salt"}, {std::string(mechanism == 2 ? 64 : 32, 'p')}};
  }
  std::int16_t change(const Credentials& request) const {
    const auto results = client.call(request).results;
    EXPECT_EQ(results.size(), 1U);
    return results.at(0).error_code;
  }
};
WEIR_TEST_EACH_DEPLOYMENT(StoredSettings);

TEST_P(StoredSettings, AGroupOverridesTheBrokersDefault) {
  EXPECT_EQ(set_group(client, kTimeout, "50000", true), 0);
  EXPECT_EQ(set_group(client, kTimeout, "1"), 40);
  EXPECT_EQ(set_group(client, "retention.ms", "1"), 40);
  EXPECT_EQ(group_timeout(), "45000 from 5");
  EXPECT_THAT(resources(32), IsEmpty());

  EXPECT_EQ(set_group(client, kTimeout, "50000"), 0);
  EXPECT_EQ(group_timeout(), "50000 from 8");
  EXPECT_EQ(directory->metadata().group_config("g"), (GroupOverrides{{kTimeout, "50000"}}));
  EXPECT_THAT(resources(32), ElementsAre("g"));
  EXPECT_THAT(resources(2), ElementsAre("lines"));
  EXPECT_EQ(client.call(wire::ListConfigResourcesRequest{{3}}).error_code, 35);

  EXPECT_EQ(set_group(client, kTimeout, std::nullopt), 0);
  EXPECT_EQ(group_timeout(), "45000 from 5");
  EXPECT_THAT(resources(32), IsEmpty());
}

TEST_P(StoredSettings, AFeatureIsLoweredOnlyOnRequest) {
  const Features before = directory->metadata().features();
  EXPECT_EQ(before, (Features{2, 1, 1, before.epoch}));
  EXPECT_EQ(set_level("share.version", 0, 1), 95);
  EXPECT_EQ(set_level("share.version", 2, 1), 95);
  EXPECT_EQ(set_level("weir.version", 0, 3), 95);
  EXPECT_EQ(set_level("metadata.version", 29, 3), 95);
  EXPECT_EQ(set_level("streams.version", 1, 1), 95);
  EXPECT_EQ(set_level("share.version", 0, 2, true), 0);
  EXPECT_EQ(set_level("share.version", 1, 1), 0);
  EXPECT_EQ(directory->metadata().features(), before);

  EXPECT_EQ(set_level("share.version", 0, 2), 0);
  EXPECT_EQ(directory->metadata().features(), (Features{2, 1, 0, before.epoch + 1}));
  EXPECT_EQ(set_level("share.version", 1, 1), 0);
  EXPECT_EQ(directory->metadata().features(), (Features{2, 1, 1, before.epoch + 2}));
}

TEST_P(StoredSettings, QuotasAreValidatedAndFiltered) {
  const std::string key = "producer_byte_rate";
  const std::vector<QuotaEntry> entries{{{{"user", "alice"}}, {{key, 1}}},
                                        {{{"user", "alice"}, {"client-id", "app"}}, {{key, 2}}},
                                        {{{"user", std::nullopt}}, {{key, 3}}},
                                        {{{"client-id", "app"}}, {{key, 4}}},
                                        {{{"client-id", "app"}}, {{key, 5}}},
                                        {{{"user", "a"}}, {{key, 0}}},
                                        {{{"user", "b"}}, {{key, 1.5}}},
                                        {{{"user", "c"}}, {{key, std::nan("")}}},
                                        {{{"user", "d"}}, {{key, 6}, {"request_percentage", 50}}},
                                        {{{"ip", "127.0.0.1"}}, {{"connection_creation_rate", 1}}},
                                        {{}, {{key, 7}}}};
  client.call(wire::AlterClientQuotasRequest{entries, true});
  EXPECT_THAT(rates({}), IsEmpty());
  std::vector<std::int16_t> codes;
  for (const auto& result : client.call(wire::AlterClientQuotasRequest{entries}).entries) {
    codes.push_back(result.error_code);
  }
  EXPECT_THAT(codes, ElementsAre(0, 0, 0, 0, 42, 42, 42, 42, 42, 42, 42));
  EXPECT_THAT(rates({}), ElementsAre(1, 2, 3, 4));
  EXPECT_THAT(rates({{{"user", 0, "alice"}}, false}), ElementsAre(1, 2));
  EXPECT_THAT(rates({{{"user", 0, "alice"}}, true}), ElementsAre(1));
  EXPECT_THAT(rates({{{"user", 1, std::nullopt}}, false}), ElementsAre(3));
  EXPECT_THAT(rates({{{"client-id", 2, std::nullopt}}, false}), ElementsAre(2, 4));
  EXPECT_EQ(client.call(QuotaFilter{{{"user", 0, std::nullopt}}}).error_code, 42);

  client.call(wire::AlterClientQuotasRequest{{{{{"user", "alice"}}, {{key, 0, true}}}}});
  EXPECT_THAT(rates({}), ElementsAre(2, 3, 4));
}

TEST_P(StoredSettings, TheCredentialsOfAUserChangeTogether) {
  using Describe = wire::DescribeUserScramCredentialsRequest;
  EXPECT_EQ(change({{}, {upsertion("alice"), upsertion("alice", 2, 4095)}}), 93);
  EXPECT_EQ(change({{}, {upsertion("alice"), upsertion("alice")}}), 92);
  EXPECT_EQ(change({{}, {upsertion("alice", 3)}}), 33);
  EXPECT_EQ(change({{}, {upsertion("ANONYMOUS")}}), 93);
  EXPECT_EQ(change({{{"alice", 1}}, {}}), 91);
  EXPECT_THAT(client.call(Describe{}).results, IsEmpty());

  EXPECT_EQ(change({{}, {upsertion("alice"), upsertion("alice", 2, 8192)}}), 0);
  EXPECT_EQ(change({{{"alice", 1}}, {}}), 0);
  const auto results = client.call(Describe{{{{"alice"}, {"bob"}, {"eve"}, {"eve"}}}}).results;
  ASSERT_EQ(results.size(), 3U);
  ASSERT_EQ(results[0].credential_infos.size(), 1U);
  EXPECT_EQ(results[0].credential_infos[0].mechanism, 2);
  EXPECT_EQ(results[0].credential_infos[0].iterations, 8192);
  EXPECT_EQ(results[1].error_code, 91);
  EXPECT_EQ(results[2].error_code, 92);
}

TEST_P(StoredSettings, EachRequestNeedsItsOwnPermission) {
  restart({.authorizes = true,
           .super_users = {"User:admin"},
           .credentials = make_credential_source("")});
  const Client alice = connect("User:alice");
  const auto codes = [&] {
    const QuotaEntry quota{{{"user", "a"}}, {{"producer_byte_rate", 1}}};
    return std::vector{
        alice.call(wire::DescribeConfigsRequest{{{32, "g"}}}).results.at(0).error_code,
        set_group(alice, kTimeout, "50000"),
        alice.call(wire::ListConfigResourcesRequest{}).error_code,
        alice.call(QuotaFilter{}).error_code,
        alice.call(wire::AlterClientQuotasRequest{{quota}}).entries.at(0).error_code,
        alice.call(wire::DescribeUserScramCredentialsRequest{}).error_code,
        alice.call(Credentials{{}, {upsertion("a")}}).results.at(0).error_code,
        alice.call(wire::UpdateFeaturesRequest{}).error_code};
  };
  const auto allow = [this](std::int8_t type, const char* name, std::int8_t operation) {
    client.call(wire::CreateAclsRequest{{{type, name, 3, "User:alice", "*", operation, 3}}});
  };
  EXPECT_THAT(codes(), ElementsAre(30, 30, 31, 31, 31, 31, 31, 31));
  allow(3, "g", 10);  // DescribeConfigs
  allow(4, "kafka-cluster", 10);
  EXPECT_THAT(codes(), ElementsAre(0, 30, 0, 0, 31, 31, 31, 31));
  allow(3, "g", 11);  // AlterConfigs
  allow(4, "kafka-cluster", 11);
  allow(4, "kafka-cluster", 8);  // Describe
  EXPECT_THAT(codes(), ElementsAre(0, 0, 0, 0, 0, 0, 31, 31));
  allow(4, "kafka-cluster", 7);  // Alter
  EXPECT_THAT(codes(), ::testing::Each(0));
}

}  // namespace weir::log::broker_test::stored_settings
