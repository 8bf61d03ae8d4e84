#include "tests/server/net/served_log.h"
#include "tests/server/node/node_testing.h"
#include "tests/server/security/identity.h"
#include "tests/support/succeeds.h"

#include <weir/log/shared_log.h>

#include <gmock/gmock.h>

namespace weir::log::node_log_test {

using net_testing::eventually;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using weir::testing::succeeds;

struct NodeLogs : ::testing::Test {
  std::string path(int id) const { return scratch.path(fmt::format("node{}", id)); }
  SharedLogOptions options(int id) const {
    SharedLogOptions result;
    result.server.properties = properties;
    result.log = {.offsets_partitions = 2,
                  .transaction_partitions = 2,
                  .wal_file_bytes_min = 1U << 16U,
                  .disk_reserve_bytes = 0};
    result.cluster = {.cluster_id = "ours", .node_id = id, .voters = voters};
    result.cluster.client_properties = {{"default.api.timeout.ms", "120000"}};
    return result;
  }
  SharedLog& start(int id) {
    nodes[id].reset();
    nodes[id] = SharedLog::open(path(id), options(id)).value();
    return *nodes[id];
  }
  void start_all() {
    for (const int id : {1, 2, 3}) {
      start(id);
    }
    ASSERT_TRUE(succeeds(nodes[1]->admin().create_topic({.name = "t", .partitions = 3}).status()));
  }

  static void send(RecordSink& sink, const std::string& value) {
    SinkTopic topic = 0;
    ASSERT_TRUE(eventually([&] {  // a node may not know a new topic yet
      const Result<SinkTopicInfo> opened = sink.open_topic("t");
      topic = opened.ok() ? opened->handle : 0;
      return opened.ok();
    }));
    const RecordRef record{.value = ByteView(value)};
    for (int partition = 0; partition < 3; ++partition) {
      ASSERT_TRUE(succeeds(sink.send(topic, PartitionId(partition), {&record, 1})));
    }
    ASSERT_TRUE(succeeds(sink.flush().status()));
  }
  static void append(Backend& log, const std::string& value) {
    send(*log.make_sink({}).value(), value);
  }
  // Every partition must hold exactly these committed values.
  static void expect_values(Backend& log, const std::vector<std::string>& expected) {
    const auto source = log.make_source({.read_committed = true}).value();
    ASSERT_TRUE(succeeds(
        source->assign({{"t", PartitionId(0)}, {"t", PartitionId(1)}, {"t", PartitionId(2)}})));
    for (std::uint32_t i = 0; i < 3; ++i) {
      ASSERT_TRUE(succeeds(source->seek(i, Offset(0))));
    }
    std::vector<std::vector<std::string>> values(3);
    eventually([&] {
      for (const RecordBlock& block : source->poll(std::chrono::milliseconds(50)).value()) {
        for (const RecordView& record : block.records) {
          values[block.assignment].emplace_back(record.value.view());
        }
      }
      return std::ranges::all_of(values,
                                 [&](const auto& of) { return of.size() >= expected.size(); });
    });
    EXPECT_THAT(values, ElementsAre(expected, expected, expected));
  }

  net_testing::ScratchDirectory scratch;
  std::string voters =
      fmt::format("1@{0}:19101,2@{0}:19102,3@{0}:19103", net_testing::private_host());
  std::map<std::string, std::string> properties;
  std::map<int, std::unique_ptr<SharedLog>> nodes;
};

TEST_F(NodeLogs, KeepRecordsAndTransactionsWhileNodesStopAndReturn) {
  ASSERT_NO_FATAL_FAILURE(start_all());
  EXPECT_TRUE(nodes[1]->is_shared());
  EXPECT_EQ(nodes[1]->embedded(), nullptr);
  append(*nodes[1], "first");
  {
    const auto sink = nodes[2]->make_sink({.transactional_id = "writer"}).value();
    for (const bool commits : {false, true}) {
      ASSERT_TRUE(succeeds(sink->begin()));
      send(*sink, commits ? "committed" : "aborted");
      EXPECT_EQ(sink->end(commits).value(),
                commits ? TransactionOutcome::kCommitted : TransactionOutcome::kAborted);
    }
  }
  ASSERT_TRUE(succeeds(nodes[1]->close()));
  EXPECT_EQ(nodes[1]->make_sink({}).error().code(), Errc::kClosed);
  append(*nodes[2], "without 1");
  expect_values(start(1), {"first", "committed", "without 1"});

  nodes[2].reset();  // a crash
  append(*nodes[3], "without 2");
  expect_values(*nodes[1], {"first", "committed", "without 1", "without 2"});
}

TEST_F(NodeLogs, AnotherProcessUsesTheClusterThroughTheDirectoryOfARunningNode) {
  ASSERT_NO_FATAL_FAILURE(start_all());
  ASSERT_TRUE(succeeds(nodes[2]->wait_until_ready({})));
  {
    const auto guest = SharedLog::open(path(2)).value();
    EXPECT_EQ(guest->node_access()->bootstrap_servers, nodes[2]->addresses().front());
    EXPECT_EQ(guest->node_access()->cluster_id, "ours");
    append(*guest, "guest");
  }
  expect_values(*nodes[3], {"guest"});

  SharedLogOptions second = options(2);
  second.attach_timeout = Duration::zero();
  EXPECT_EQ(SharedLog::open(path(2), second).error().code(), Errc::kLocked);
  nodes[2].reset();
  EXPECT_FALSE(SharedLog::find_node(path(2)).has_value());
  EXPECT_FALSE(SharedLog::open(path(2)).ok());
}

TEST_F(NodeLogs, ALoneNodeSaysWhatItWaitsFor) {
  SharedLogOptions lone = options(1);
  lone.server.properties["weir.http.listen"] = "127.0.0.1:0";
  lone.ready_timeout = Duration::zero();
  const auto node = SharedLog::open(path(1), lone).value();
  EXPECT_EQ(node->wait_until_ready([] { return true; }).error().code(), Errc::kClosed);
  const Error error = node->admin().list_topics().error();
  EXPECT_EQ(error.code(), Errc::kUnavailable);
  EXPECT_THAT(error.message(), HasSubstr("2 of the 3 voters"));
  EXPECT_EQ(http_get(node->http_address(), "/health", std::chrono::minutes(1)).value().status, 503);
  EXPECT_EQ(http_get(node->http_address(), "/ready", std::chrono::minutes(1)).value().status, 503);
  EXPECT_EQ(http_get(node->http_address(), "/live", std::chrono::minutes(1)).value().status, 200);
}

TEST_F(NodeLogs, ANodeOfAnotherClusterStopsWithTheCause) {
  voters = voters.substr(0, voters.find(','));
  ASSERT_TRUE(succeeds(start(1).wait_until_ready({})));
  SharedLogOptions stranger = options(2);
  stranger.cluster.cluster_id = "theirs";
  stranger.cluster.node_address = fmt::format("{}:19102", net_testing::private_host());
  const auto node = SharedLog::open(path(2), stranger).value();
  EXPECT_THAT(node->admin().list_topics().error().message(), HasSubstr("check --cluster-id"));
  EXPECT_FALSE(node->failure().ok());
  EXPECT_THAT(node->close().error().message(), HasSubstr("node 2 stopped"));
  EXPECT_TRUE(succeeds(nodes[1]->close()));
}

TEST_F(NodeLogs, ReplicateWithTlsSaslAndAcls) {
  const std::string pem = scratch.path("node.pem");
  net_testing::write_identity(pem, "node", "", net_testing::private_host());
  ASSERT_TRUE(succeeds(add_user(scratch.path("users"), "node", "a-secret")));
  properties = {{"security.inter.broker.protocol", "SASL_SSL"},
                {"ssl.keystore.location", pem},
                {"ssl.truststore.location", pem},
                {"weir.sasl.users.file", scratch.path("users")},
                {"weir.inter.broker.username", "node"},
                {"weir.inter.broker.password", "a-secret"},
                {"authorizer.class.name", "StandardAuthorizer"}};
  ASSERT_NO_FATAL_FAILURE(start_all());
  append(*nodes[2], "private");
  expect_values(*nodes[3], {"private"});
  const std::string shared = read_file(posix_file_system(), path(1) + "/wal/bootstrap").value();
  EXPECT_THAT(shared, HasSubstr("security.protocol=SASL_SSL"));
  EXPECT_THAT(shared, ::testing::Not(HasSubstr("a-secret")));
}

}  // namespace weir::log::node_log_test
