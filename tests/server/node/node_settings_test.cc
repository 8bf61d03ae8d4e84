#include "log/server/socket/server_config.h"

#include <gmock/gmock.h>

namespace weir::log::node_settings_test {

using ::testing::HasSubstr;

const ClusterOptions& local_node() {
  static const ClusterOptions node{
      .cluster_id = "c", .node_id = 1, .voters = "1@127.0.0.1:9191, 2@[::1]:9192"};
  return node;
}

TEST(ClusterOptions, NamesTheMistake) {
  const std::vector<std::pair<ClusterOptions, const char*>> cases = {
      {{"", 1, "1@a:1"}, "needs --cluster-id"},
      {{"a b", 1, "1@a:1"}, "is not valid"},
      {{"c", -1, "1@a:1"}, "needs --node-id"},
      {{"c", 1, ""}, "needs --voters"},
      {{"c", 1, "a:1"}, "ID@HOST:PORT"},
      {{"c", 1, "@a:1"}, "ID@HOST:PORT"},
      {{"c", 1, "1@a"}, "ID@HOST:PORT"},
      {{"c", 1, "1@a:0"}, "ID@HOST:PORT"},
      {{"c", 1, "1@0.0.0.0:1"}, "ID@HOST:PORT"},
      {{"c", 1, "1@a:1,1@b:1"}, "repeats"},
      {{"c", 1, "1@a:1,2@a:1"}, "repeats"},
      {{"c", 2, "1@a:1"}, "--node-address"},
      {{"c", 2, "1@a:1", "a:1"}, "belongs to voter 1"}};
  for (const auto& [options, expected] : cases) {
    const Status checked = options.validate();
    ASSERT_FALSE(checked.ok()) << expected;
    EXPECT_THAT(checked.error().message(), HasSubstr(expected));
  }
  EXPECT_TRUE(ClusterOptions().validate().ok());
  EXPECT_TRUE(local_node().validate().ok());
}

TEST(NodeSettings, UseKafkasNames) {
  const ServerConfig config =
      ServerConfig::parse({.properties = {{"broker.session.timeout.ms", "9000"},
                                          {"auto.leader.rebalance.enable", "false"},
                                          {"broker.rack", "east"}}},
                          local_node())
          .value();
  EXPECT_EQ(config.node->config.session_timeout, std::chrono::seconds(9));
  EXPECT_EQ(config.node->config.leader_rebalance_interval, Duration::zero());
  EXPECT_EQ(config.node->config.rack, "east");
  EXPECT_EQ(config.listeners.at(0).address.to_string(), "127.0.0.1:0");
}

TEST(NodeSettings, TheRemovedSettingOfFeatureUpgradesIsNamed) {
  const Result<ServerConfig> config = ServerConfig::parse(
      {.properties = {{"weir.feature.auto.upgrade.enable", "false"}}}, local_node());
  ASSERT_FALSE(config.ok());
  EXPECT_THAT(config.error().message(),
              HasSubstr(R"("weir.feature.auto.upgrade.enable" is not a setting)"));
}

// Parsing opens no socket.
TEST(NodeSettings, AnOpenNodeAddressNeedsTheFlag) {
  const ClusterOptions node{.cluster_id = "c", .node_id = 1, .voters = "1@192.0.2.1:9191"};
  EXPECT_THAT(ServerConfig::parse({.listen = "0"}, node).error().message(),
              HasSubstr("node address 192.0.2.1:9191 would let anyone"));
  EXPECT_TRUE(ServerConfig::parse({.listen = "0", .allow_unauthenticated = true}, node).ok());
}

TEST(NodeSettings, OwnClientsUseTheNodesCredentialsUnlessTheyHaveOthers) {
  ServerOptions options{.properties = {{"listeners", "SASL_PLAINTEXT://127.0.0.1:0"},
                                       {"weir.sasl.users.file", "users"}}};
  ClusterOptions node = local_node();
  EXPECT_THAT(ServerConfig::parse(options, node).error().message(),
              HasSubstr("weir.inter.broker.username"));
  options.properties.insert(
      {{"weir.inter.broker.username", "node"}, {"weir.inter.broker.password", "a-secret"}});
  const ServerConfig config = ServerConfig::parse(options, node).value();
  EXPECT_EQ(config.node->client_properties.at("sasl.password"), "a-secret");
  EXPECT_FALSE(config.broker.described_settings.contains("weir.inter.broker.password"));

  node.client_properties = {{"sasl.jaas.config", "other"}};
  EXPECT_EQ(ServerConfig::parse(options, node).value().node->client_properties,
            (ClientProperties{{"sasl.jaas.config", "other"},
                              {"sasl.mechanism", "SCRAM-SHA-256"},
                              {"security.protocol", "SASL_PLAINTEXT"}}));
}

}  // namespace weir::log::node_settings_test
