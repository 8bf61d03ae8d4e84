#include "tests/backend/backend_fixture.h"

#include <weir/log/embedded_log.h>

#include <utility>

namespace weir::backend_test {

class RemoteSubscription : public BackendFixture {
 protected:
  static GroupOptions assigned_by(const std::string& assignor) {
    GroupOptions options;
    options.assignors = {assignor};
    return options;
  }
};
INSTANTIATE_TEST_SUITE_P(, RemoteSubscription,
                         ::testing::ValuesIn(available({"server", "cluster", "kafka"})),
                         parameter_name);

TEST_P(RemoteSubscription, FollowsTheGrowthAndTheDeletionOfItsTopic) {
  const std::string topic = create("t", 2).topic;
  const auto cooperative = join(topic, assigned_by("cooperative-sticky"));
  Member eager;
  eager.group = must(backend_->make_group_member(name("eager"), assigned_by("range")));
  must(eager.group->join({topic}, "", eager));
  const auto each_owns = [&](std::size_t count) {
    const bool eager_owns = eager.owns(count);
    return cooperative->owns(count) && eager_owns;
  };
  eventually([&] { return each_owns(2); });
  must(admin().grow_topic(topic, 4));
  eventually([&] { return each_owns(4); });
  EXPECT_EQ(cooperative->lost + eager.lost, 0U);
  must(admin().delete_topic(topic));
  eventually([&] { return each_owns(0); });
  EXPECT_EQ(cooperative->lost, 4U);
}

TEST_P(RemoteSubscription, AGrowthDoesNotEndARevocation) {
  const std::string topic = create("t", 2).topic;
  const auto first = join(topic, assigned_by("cooperative-sticky"));
  eventually([&] { return first->owns(2); });
  auto second = join(topic, assigned_by("cooperative-sticky"));
  bool has_grown = false;
  first->before_revoke = [&](const TopicPartition&) {
    if (std::exchange(has_grown, true)) {
      return;
    }
    must(admin().grow_topic(topic, 4));
    eventually([&] {
      return !second->owns(0) ||
             must(admin().describe_group(name("group"))).state == "PreparingRebalance";
    });
    EXPECT_TRUE(second->owned.empty());
  };
  eventually([&] {
    const bool first_owns = first->owns(2);
    return second->owns(2) && first_owns && has_grown;
  });
  second.reset();
  eventually([&] { return first->owns(4); });
  EXPECT_EQ(first->lost, 0U);
}

}  // namespace weir::backend_test
