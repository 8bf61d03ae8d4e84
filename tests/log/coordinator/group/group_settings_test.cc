#include "log/coordinator/group/group_settings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace weir::log::group_settings_test {
namespace {

using ::testing::HasSubstr;

std::string problem(const GroupOverrides& overrides, const ModernGroupConfig& broker = {}) {
  const Status status = broker.validate("g", overrides);
  return status.ok() ? "" : status.error().message();
}

TEST(GroupSettings, AreCheckedAgainstTheBoundsOfTheBroker) {
  EXPECT_EQ(problem({{"consumer.session.timeout.ms", "60000"}}), "");
  EXPECT_THAT(problem({{"consumer.session.timeout.ms", "6000"}}),
              HasSubstr("group.consumer.min.session.timeout.ms=45000"));
  EXPECT_THAT(problem({{"share.partition.max.record.locks", "4001"}}),
              HasSubstr("group.share.max.partition.max.record.locks=4000"));
  EXPECT_THAT(problem({{"share.isolation.levl", "x"}}), HasSubstr("share.isolation.level"));
  EXPECT_THAT(problem({{"share.auto.offset.reset", "none"}}), HasSubstr("by_duration"));

  const Result<ModernGroupConfig> broker = parse_settings<ModernGroupConfig>(
      "log", modern_group_properties(), {{"group.consumer.min.session.timeout.ms", "1000"}});
  EXPECT_EQ(problem({{"consumer.session.timeout.ms", "6000"}}, *broker), "");
  EXPECT_THAT(problem({{"consumer.session.timeout.ms", "5000"}}, *broker),
              HasSubstr("heartbeat.interval.ms=5000 must be below"));
}

TEST(GroupSettings, TheDefaultsMustBeWithinTheBounds) {
  ModernGroupConfig broker;
  EXPECT_TRUE(broker.check().ok());
  broker.share_record_lock_duration_ms = 1000;
  EXPECT_THAT(broker.check().error().message(), HasSubstr("group.share.min.record.lock.duration"));
}

TEST(GroupSettings, AStoredValueIsClampedToTheBoundsOfThisBroker) {
  const GroupSettings settings = ModernGroupConfig().settings_of(
      {{"share.delivery.count.limit", "20"}, {"share.isolation.level", "?"}, {"unknown", "1"}});
  EXPECT_EQ(settings.share_delivery_count_limit, 10);
  EXPECT_FALSE(settings.share_reads_committed());
}

TEST(GroupSettings, ReadDurationsAsJavaDoes) {
  const auto ms = [](const std::string& duration) {
    return GroupSettings{.share_auto_offset_reset = "by_duration:" + duration}
        .share_reset_duration_ms()
        .value_or(-1);
  };
  EXPECT_EQ(ms("PT20.345S"), 20'345);
  EXPECT_EQ(ms("PT15M"), 900'000);
  EXPECT_EQ(ms("p2d"), 172'800'000);
  EXPECT_EQ(ms("P2DT3H4M0.5S"), 183'840'500);
  for (const char* invalid : {"", "P", "PT", "P1DT", "PT1", "P1H", "PT-1H", "PT1M1H", "PT1.5H",
                              "1h", "P99999999999999999999D"}) {
    EXPECT_EQ(ms(invalid), -1) << invalid;
  }
}

}  // namespace
}  // namespace weir::log::group_settings_test
