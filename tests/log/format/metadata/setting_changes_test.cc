#include "log/format/metadata/setting_changes.h"

#include "log/format/metadata/client_quotas.h"
#include "log/format/metadata/metadata_snapshot.h"

#include <gtest/gtest.h>

namespace weir::log::setting_changes_test {

template <std::size_t Size>
std::string bytes_of(const char (&text)[Size]) {
  return {text, Size - 1};
}

Status apply_changes(MetadataImage& image, const std::vector<MetadataRecord>& wanted) {
  WEIR_TRY_ASSIGN(const std::vector<MetadataRecord> records, plan_setting_changes(image, wanted));
  for (const MetadataRecord& record : records) {
    WEIR_TRY(image.apply(record));
  }
  return {};
}

// The bodies are Kafka's, from tests/data/messages/metadata-records.jsonl.
TEST(SettingRecords, HaveKafkasBytes) {
  const std::string credential = bytes_of(
      "\x01\x0b\x00\x02\x61\x86\x09\x5b\xf6\xbd\x1e\xf2\xa3\x2b\xeb\x0e\x15\xcd\xda\x8a\x7e\x94\x6b"
      "\x3e\x0c\xb3\xf6\xe9\x76\x02\x0d\x00\x01\x06\xb9\x00");
  const auto read = std::get<ScramMetadataRecord>(decode_metadata_record(credential).value());
  EXPECT_EQ(std::tuple(read.user, read.salt.size(), read.server_key, read.iterations),
            std::tuple("a", 8U, "\x0d", 67257));
  EXPECT_EQ(encode_metadata_record(read), credential);
  EXPECT_EQ(encode_metadata_record(RemoveScramMetadataRecord{"a", -33}),
            bytes_of("\x01\x16\x00\x02\x61\xdf\x00"));
  // Kafka's sample also sets the flag that removes the quota.
  EXPECT_EQ(
      encode_metadata_record(ClientQuotaMetadataRecord{{{"topic-1", ""}}, "a", 30.75}),
      bytes_of(
          "\x01\x0e\x00\x02\x08topic-1\x01\x00\x02\x61\x40\x3e\xc0\x00\x00\x00\x00\x00\x00\x00"));
}

TEST(SettingChanges, SurviveASnapshot) {
  MetadataImage image;
  const QuotaEntity entity{{"user", std::nullopt}, {"client-id", "app"}};
  ASSERT_TRUE(apply_changes(image, {FeatureLevelMetadataRecord{"transaction.version", 1},
                                    ConfigMetadataRecord{32, "g", "name", "value"},
                                    ConfigMetadataRecord{32, "gone", "name", "value"},
                                    ConfigMetadataRecord{32, "gone", "name", std::nullopt},
                                    ClientQuotaMetadataRecord{entity, "producer_byte_rate", 5.0},
                                    ScramMetadataRecord{"alice", 1, "a", "b", "c", 4096},
                                    ScramMetadataRecord{"alice", 2, "d", "e", "f", 8192},
                                    RemoveScramMetadataRecord{"alice", 1}})
                  .ok());
  const MetadataImage read =
      parse_snapshot({}, encode_snapshot(image.records(), 0, 0)).value().image;
  EXPECT_EQ(read.features(), (Features{.transaction = 1, .epoch = 1}));
  EXPECT_EQ(read.group_configs(),
            (std::map<std::string, GroupOverrides>{{"g", {{"name", "value"}}}}));
  EXPECT_EQ(read.quotas(), (ClientQuotas{{entity, {{"producer_byte_rate", 5.0}}}}));
  ASSERT_EQ(read.scram_credentials().at("alice").size(), 1U);
  EXPECT_EQ(read.scram_credentials().at("alice").at(2).server_key, "f");
}

TEST(SettingChanges, StopAtTheLimit) {
  MetadataImage image;
  const auto setting = [](std::size_t group, std::optional<std::string> value) {
    return ConfigMetadataRecord{32, std::to_string(group), "name", std::move(value)};
  };
  for (std::size_t group = 1; group < kSettingOwnersMax; ++group) {
    ASSERT_TRUE(image.apply(setting(group, "a")).ok());
  }
  EXPECT_FALSE(apply_changes(image, {setting(0, "a"), setting(kSettingOwnersMax, "a")}).ok());
  EXPECT_TRUE(apply_changes(image, {setting(0, "a"), setting(0, "b")}).ok());
  EXPECT_FALSE(apply_changes(image, {setting(kSettingOwnersMax, "a")}).ok());
  EXPECT_TRUE(apply_changes(image, {setting(1, "b"), setting(2, std::nullopt)}).ok());
  EXPECT_TRUE(apply_changes(image, {setting(kSettingOwnersMax, "a")}).ok());
}

TEST(SettingChanges, WeirVersionCanOnlyBeConfirmed) {
  const MetadataImage image;
  EXPECT_TRUE(
      plan_setting_changes(image, {FeatureLevelMetadataRecord{"weir.version", 2}}).value().empty());
  EXPECT_FALSE(plan_setting_changes(image, {FeatureLevelMetadataRecord{"weir.version", 1}}).ok());
  EXPECT_FALSE(plan_setting_changes(image, {FeatureLevelMetadataRecord{"weir.version", 3}}).ok());
}

TEST(SettingChanges, CannotCarryOtherRecords) {
  MetadataImage image;
  EXPECT_FALSE(apply_changes(image, {TopicMetadataRecord{"t", {}}}).ok());
  EXPECT_FALSE(apply_changes(image, {ConfigMetadataRecord{4, "", "weir.version", "7"}}).ok());
}

// The order and the sharing are those of the section "Quota Configuration" in Kafka's manual.
TEST(ClientQuotas, FollowKafkasPrecedence) {
  const std::optional<std::string> any;
  const std::vector<QuotaEntity> order{{{"user", "alice"}, {"client-id", "app"}},
                                       {{"user", "alice"}, {"client-id", any}},
                                       {{"user", "alice"}},
                                       {{"user", any}, {"client-id", "app"}},
                                       {{"user", any}, {"client-id", any}},
                                       {{"user", any}},
                                       {{"client-id", "app"}},
                                       {{"client-id", any}}};
  ClientQuotas quotas;
  const auto find = [&quotas](const std::string& user, const std::string& client) {
    return find_client_quota(quotas, kProducerByteRate, user, client);
  };
  quotas[order[0]]["consumer_byte_rate"] = 100;
  EXPECT_FALSE(find("alice", "app"));
  for (std::size_t rank = order.size(); rank > 0; --rank) {
    quotas[order[rank - 1]]["producer_byte_rate"] = static_cast<double>(rank);
    const ClientQuota own = find("alice", "app").value();
    EXPECT_EQ(own.bytes_per_second, static_cast<double>(rank));
    EXPECT_EQ(find("alice", "other").value().group == own.group, rank == 3 || rank == 6);
    EXPECT_EQ(find("bob", "app").value().group == own.group, rank >= 7);
  }
}

}  // namespace weir::log::setting_changes_test
