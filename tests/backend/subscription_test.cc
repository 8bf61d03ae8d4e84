#include "log/client/kafka/group_member.h"
#include "tests/backend/backend_fixture.h"

#include <weir/log/embedded_log.h>

#include <librdkafka/rdkafka_mock.h>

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
  create("t", 3);
  eventually([&] { return each_owns(3); });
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

// While its topic is missing, a member asks librdkafka's mock cluster for metadata every second. It
// repeats a failed request only on the same broker.
TEST(Subscription, JoinsAfterItsRequestForMetadataWasLost) {
  namespace kafka = log::kafka;
  const auto context_of = [](const std::string& servers) {
    return std::make_shared<kafka::ClientContext>(must(kafka::ClientConfig::parse(
        servers, {.properties = {{kafka::Subscription::kRefreshProperty, "200"}}})));
  };
  const auto owner = must(
      kafka::Client::create(context_of("127.0.0.1:1"),
                            {.type = RD_KAFKA_PRODUCER, .required = {{"bootstrap.servers", ""}}}));
  const kafka::Owned<rd_kafka_mock_cluster_t, rd_kafka_mock_cluster_destroy> cluster(
      rd_kafka_mock_cluster_new(owner->get(), 2));
  ASSERT_EQ(rd_kafka_mock_topic_create(cluster.get(), "t", 2, 1), RD_KAFKA_RESP_ERR_NO_ERROR);
  rd_kafka_mock_topic_set_error(cluster.get(), "t", RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART);
  rd_kafka_mock_broker_set_down(cluster.get(), 2);
  rd_kafka_mock_coordinator_set(cluster.get(), "group", "g", 1);
  const auto member = must(kafka::GroupMember::create(
      context_of(rd_kafka_mock_cluster_bootstraps(cluster.get())), "g", {}, nullptr));
  must(member->subscription().set({"t"}));
  std::optional<kafka::Rebalance> step;
  const auto has_step = [&] {
    member->subscription().poll();
    step = must(member->next_rebalance());
    return step.has_value();
  };
  const auto poll_for = [&](Duration time) {
    const kafka::Deadline end(time);
    eventually([&] { return has_step() || end.expired(); });
  };
  poll_for(std::chrono::milliseconds(500));
  rd_kafka_mock_broker_set_rtt(cluster.get(), 1, 60'000);
  poll_for(std::chrono::seconds(2));
  rd_kafka_mock_broker_set_down(cluster.get(), 1);
  rd_kafka_mock_broker_set_up(cluster.get(), 2);
  rd_kafka_mock_coordinator_set(cluster.get(), "group", "g", 2);
  rd_kafka_mock_topic_set_error(cluster.get(), "t", RD_KAFKA_RESP_ERR_NO_ERROR);
  eventually(has_step);
  EXPECT_EQ(step.value_or(kafka::Rebalance{}).partitions.size(), 2U);
}

}  // namespace weir::backend_test
