#include "tests/server/net/served_log.h"

#include <weir/log/cluster_admin.h>

#include <gmock/gmock.h>

#include <netinet/in.h>

namespace weir::log::cluster_admin_test {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using Nodes = std::vector<std::int32_t>;

struct ClusterAdminClient : net_testing::ServedLog {
  const std::string address = serve();
  const std::unique_ptr<ClusterAdmin> client = ClusterAdmin::open(address).value();
  const TopicPartition first{"t", PartitionId(0)};
};

TEST_F(ClusterAdminClient, SeesAStandaloneServerAsAHealthyCluster) {
  const ClusterState cluster = client->cluster().value();
  EXPECT_EQ(cluster.controller, 1);
  ASSERT_EQ(cluster.nodes.size(), 1);
  EXPECT_EQ(cluster.nodes[0].address, address);
  EXPECT_EQ(cluster.nodes[0].role, NodeState::Role::kVoter);
  EXPECT_EQ(cluster.nodes[0].metadata_lag, 0);

  const std::vector<PartitionState> states = client->partitions("").value();
  ASSERT_EQ(states.size(), 1);
  EXPECT_EQ(states[0].isr, Nodes{1});
  EXPECT_EQ(states[0].min_isr, 1);
  EXPECT_FALSE(states[0].topic_id.is_zero());
  EXPECT_THAT(assess_health(cluster, states).problems, ElementsAre());
  EXPECT_EQ(assess_health(cluster, states).unreplicated, 1);
}

TEST_F(ClusterAdminClient, ReportsWhatTheServerRefuses) {
  EXPECT_EQ(client->partitions("absent").error().code(), Errc::kUnknownTopic);
  EXPECT_TRUE(client->elect(ClusterAdmin::Election::kPreferred, {&first, 1}).value().empty());
  const std::vector<ReplicaMove> moves{
      {first, Nodes{1}}, {first, Nodes{1, 2}}, {first, std::nullopt}};
  const std::vector<PartitionResult> results = client->reassign(moves).value();
  EXPECT_TRUE(results.at(0).status.ok());
  EXPECT_EQ(results.at(1).status.error().code(), Errc::kInvalidArgument);
  EXPECT_EQ(results.at(2).status.error().code(), Errc::kNotFound);
  EXPECT_EQ(client->remove_node(2).error().code(), Errc::kNotFound);
}

TEST_F(ClusterAdminClient, GivesUpOnAServerThatDoesNotRespond) {
  const Descriptor silent(::socket(AF_INET, SOCK_STREAM, 0));
  const SocketAddress any = SocketAddress::resolve("127.0.0.1", 0).value();
  ASSERT_EQ(::bind(silent.get(), any.get(), any.size), 0);  // it refuses connections
  sockaddr_in bound{};
  socklen_t size = sizeof bound;
  ASSERT_EQ(::getsockname(silent.get(), reinterpret_cast<sockaddr*>(&bound), &size), 0);
  const std::string dead = fmt::format(
      "127.0.0.1:{}", load_be<std::uint16_t>(reinterpret_cast<const char*>(&bound.sin_port)));
  EXPECT_TRUE(ClusterAdmin::open(fmt::format("{}, {}", dead, address)).value()->cluster().ok());

  ASSERT_EQ(::listen(silent.get(), 8), 0);
  const auto impatient =
      ClusterAdmin::open(dead, {.api_timeout = std::chrono::milliseconds(50)}).value();
  EXPECT_EQ(impatient->cluster().error().code(), Errc::kTimedOut);
}

TEST(ClusterAdminOptions, NameWhatIsNotSupported) {
  const auto problem = [](const std::map<std::string, std::string>& properties) {
    return ClusterAdmin::open("127.0.0.1:1", {.properties = properties}).error().message();
  };
  EXPECT_THAT(problem({{"security.protocol", "TLS"}}), HasSubstr("SASL_SSL"));
  EXPECT_THAT(problem({{"security.protocol", "SSL"}, {"ssl.ca.pem", "x"}}),
              HasSubstr("ssl.ca.location"));
}

TEST(ClusterHealthCounts, FollowKafkasDefinitions) {
  const ClusterState cluster{.controller = 1,
                             .nodes = {{1, "a:1"}, {2, "b:1"}, {3, "c:1", "", true}}};
  const std::vector<PartitionState> states{
      {.leader = 1, .replicas = {1, 2, 3}, .isr = {1, 2}, .min_isr = 2},
      {.leader = 1, .replicas = {1, 3}, .isr = {1}, .min_isr = 2},
      {.leader = -1, .replicas = {3}, .min_isr = 1},
      {.leader = 1, .replicas = {2, 1}, .isr = {1}, .adding = {2}, .min_isr = 1}};
  EXPECT_THAT(assess_health(cluster, states).problems,
              ElementsAre("node 3 is fenced", "1 partition is offline",
                          "2 partitions are below min.insync.replicas",
                          "3 partitions are under-replicated", "1 partition is being reassigned"));
}

TEST(ClusterHealthCounts, TellAnUnregisteredVoterFromADedicatedController) {
  const ClusterState cluster{.controller = 1,
                             .nodes = {{.id = 1, .metadata_lag = 0},
                                       {.id = 2, .is_fenced = true, .metadata_lag = 0},
                                       {.id = 3}}};
  EXPECT_THAT(assess_health(cluster, {}).problems,
              ElementsAre("node 2 has not joined", "node 3 has not joined"));
}

}  // namespace weir::log::cluster_admin_test
