#include <weir/runtime/internal/topic_roles.h>

#include <gtest/gtest.h>

namespace weir::internal::topic_roles_test {
namespace {

TEST(TopicRoles, KnowTheNamesThatKafkaStreamsGivesAForeignKeyJoin) {
  EXPECT_EQ(role_by_name("app-KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE-0000000014-topic"),
            TopicRole::kRepartition);
  EXPECT_EQ(role_by_name("app-buyer-subscription-registration-topic"), TopicRole::kRepartition);
  EXPECT_EQ(role_by_name("app-KTABLE-FK-JOIN-SUBSCRIPTION-STATE-STORE-0000000010-changelog"),
            TopicRole::kChangelog);
}

TEST(TopicRoles, NeedTheWholeSuffix) {
  for (const char* name : {"changelog", "product-changelogs", "a-repartition-b", "my-topic", ""}) {
    EXPECT_EQ(role_by_name(name), TopicRole::kOrdinary) << name;
  }
}

}  // namespace
}  // namespace weir::internal::topic_roles_test
