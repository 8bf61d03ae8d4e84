#include "log/storage/segment/segment.h"
#include "tests/cluster/sim/sim_cluster.h"
#include "tests/server/broker/broker_fixture.h"

// Sends Kafka requests to simulated nodes. Error codes are written as Kafka's numbers.

namespace weir::log::node_broker_test {

namespace wire = protocol;
using broker_test::Client;
using sim::ms;
using ::testing::ElementsAre;

// Topic "t" has one partition on the nodes 1, 2 and 3, each in its own rack. Node 1 leads it.
struct NodeBroker : ::testing::Test {
  NodeBroker() {
    cluster.settle();
    cluster.create_topic({.name = "t"}, {{1, 2, 3}});
    simulation.run_for(ms(500));
  }
  void TearDown() override { EXPECT_EQ(simulation.failure(), ""); }

  Client connect(NodeId node) { return {cluster.node(node).broker().connect({})}; }
  template <class Response>
  Response await(broker_test::Pending<Response> pending) {
    WEIR_ASSERT(simulation.run_until([&] { return pending.is_ready(); }, ms(20'000)));
    return pending.get();
  }
  template <class Request>
  typename Request::Response call(NodeId node, const Request& request,
                                  std::int16_t version = broker_test::usual_version<Request>()) {
    const Client client = connect(node);
    return await(client.send(request, version));
  }
  wire::ProduceRequest write(std::int16_t acks, const BatchBuilder::Producer& producer = {}) {
    BatchBuilder builder(1024);
    builder.append(RecordRef{{}, ByteView("v"), cluster.node(1).clock().now(), {}});
    wire::ProduceRequest request =
        broker_test::produce_request("t", std::string(builder.seal(producer).view()));
    request.acks = acks;
    request.timeout_ms = 300;
    return request;
  }
  int produce(NodeId node, const wire::ProduceRequest& request) {
    return call(node, request).responses.at(0).partition_responses.at(0).error_code;
  }
  wire::FetchResponse::Partition fetch(NodeId node, std::int64_t offset, const std::string& rack,
                                       std::int16_t version = 12) {
    wire::FetchRequest request = broker_test::fetch_request("t", offset);
    request.rack_id = rack;
    return call(node, request, version).responses.at(0).partitions.at(0);
  }
  wire::MetadataResponse metadata(NodeId node, const std::string& topic) {
    wire::MetadataRequest request;
    request.topics.emplace().push_back({.name = topic});
    return call(node, request);
  }
  void crash(NodeId node) { cluster.node(node).stop(sim::SimNode::Stop::kCrash); }

  sim::Simulation simulation{1};
  sim::SimCluster cluster{simulation, {.zones = 3}};
};

TEST_F(NodeBroker, OnlyTheLeaderTakesWritesAndListsOffsets) {
  const wire::ListOffsetsRequest latest{.topics = {{"t", {{}}}}};
  EXPECT_EQ(produce(2, write(-1)), 6);
  EXPECT_EQ(call(2, latest).topics.at(0).partitions.at(0).error_code, 6);
  EXPECT_EQ(produce(1, write(-1)), 0);
  EXPECT_EQ(call(1, latest).topics.at(0).partitions.at(0).offset, 1);
}

TEST_F(NodeBroker, OnlyAcksAllWaitsForTheFollowersAlsoForADuplicate) {
  crash(2);
  crash(3);
  const wire::ProduceRequest idempotent = write(-1, {ProducerId(7), ProducerEpoch(0), 0});
  EXPECT_EQ(produce(1, idempotent), 7);
  EXPECT_EQ(produce(1, idempotent), 7);
  EXPECT_EQ(produce(1, write(1)), 0);
  simulation.run_for(ms(3000));
  EXPECT_EQ(produce(1, write(-1)), 19);
  EXPECT_EQ(metadata(1, "t").topics.at(0).partitions.at(0).leader_id, 1);
  const auto quorum = call(1, wire::DescribeQuorumRequest{{{"__cluster_metadata", {{0}}}}})
                          .topics.at(0)
                          .partitions.at(0);
  EXPECT_EQ(quorum.error_code, 6);
  EXPECT_EQ(quorum.current_voters.size(), 3);
}

TEST_F(NodeBroker, ANodeThatIsCutOffSendsClientsElsewhereUntilTheQuorumIsBack) {
  cluster.create_topic({.name = "single"}, {{1}});
  crash(2);
  crash(3);
  simulation.run_for(ms(5000));
  EXPECT_EQ(produce(1, write(1)), 0);
  simulation.run_for(ms(3000));
  EXPECT_EQ(produce(1, write(1)), 6);
  EXPECT_EQ(produce(1, write(-1)), 19);
  EXPECT_EQ(fetch(1, 0, "").error_code, 6);
  EXPECT_EQ(fetch(1, 0, "rack").error_code, 6);
  const wire::ListOffsetsRequest latest{.topics = {{"t", {{}}}}};
  EXPECT_EQ(call(1, latest).topics.at(0).partitions.at(0).error_code, 6);
  EXPECT_EQ(metadata(1, "t").topics.at(0).partitions.at(0).leader_id, -1);
  EXPECT_EQ(metadata(1, "t").brokers.size(), 3);
  EXPECT_EQ(metadata(1, "single").topics.at(0).partitions.at(0).leader_id, 1);
  cluster.node(2).start();
  simulation.run_for(ms(10'000));
  EXPECT_EQ(produce(metadata(1, "t").topics.at(0).partitions.at(0).leader_id, write(1)), 0);
}

// The controller answers its own heartbeats, which must not extend its lease.
TEST_F(NodeBroker, ALeaderThatIsCutOffListsNoOffsetsOnceItHasASuccessor) {
  for (const int distance : {0, 1, 0, 0}) {
    const NodeId old = 1 + ((cluster.controller() - 1 + distance) % 3);
    const NodeId next = 1 + (old % 3);
    const NodeId third = 1 + (next % 3);
    const std::string topic = "led-" + std::to_string(cluster.node(1).clock().now());
    cluster.create_topic({.name = topic}, {{old, next, third}});
    simulation.run_for(ms(500));
    const auto lists = [&](NodeId node) {
      const wire::ListOffsetsRequest latest{.topics = {{topic, {{}}}}};
      return call(node, latest).topics.at(0).partitions.at(0).error_code == 0;
    };
    ASSERT_TRUE(lists(old));
    for (const NodeId other : {next, third}) {
      cluster.network().cut(old, other);
      cluster.network().cut(other, old);
    }
    for (int step = 0; step < 300; ++step) {
      simulation.run_for(ms(20));
      ASSERT_FALSE(lists(next) && lists(old)) << "step " << step;
    }
    EXPECT_TRUE(lists(next));
    cluster.network().reconnect();
    cluster.settle();
  }
}

TEST(SlowHeartbeats, DoNotKeepTheControllerFromListingOffsets) {
  sim::ClusterShape shape;
  shape.timing.heartbeat_interval = ms(4000);
  shape.timing.session_timeout = ms(9000);
  sim::Simulation simulation(1);
  sim::SimCluster cluster(simulation, shape);
  cluster.settle();
  const NodeId controller = cluster.controller();
  cluster.create_topic({.name = "t"}, {{controller, 1 + (controller % 3)}});
  const Client client{cluster.node(controller).broker().connect({})};
  for (int step = 0; step < 20; ++step) {
    simulation.run_for(ms(500));
    auto pending = client.send(wire::ListOffsetsRequest{.topics = {{"t", {{}}}}},
                               broker_test::usual_version<wire::ListOffsetsRequest>());
    ASSERT_TRUE(simulation.run_until([&] { return pending.is_ready(); }, ms(1000)));
    EXPECT_EQ(pending.get().topics.at(0).partitions.at(0).error_code, 0);
  }
}

TEST_F(NodeBroker, DamageThatAReplicaCanRepairIsRetriable) {
  ASSERT_EQ(produce(1, write(-1)), 0);
  sim::SimNode& leader = cluster.node(1);
  leader.disk().complete_on(nullptr);
  ASSERT_TRUE(leader.directory().checkpoint().ok());
  const auto stored = leader.directory().partition({"t", PartitionId(0)}).value();
  stored->release_idle();
  stored->release_idle();  // now the batch is only on the disk
  leader.disk().flip_bit(stored->segments().front()->path(".log"), kBatchHeaderBytes + 6, 0);
  EXPECT_EQ(fetch(1, 0, "").error_code, 56);
}

TEST_F(NodeBroker, AConsumerFetchesFromTheFollowerInItsRackKip392) {
  ASSERT_EQ(produce(1, write(-1)), 0);
  simulation.run_for(ms(600));
  const std::string rack = cluster.node(2).config().rack;
  EXPECT_EQ(fetch(1, 0, rack).preferred_read_replica, 2);
  EXPECT_EQ(fetch(1, 0, rack).records.size_bytes(), 0);
  EXPECT_EQ(fetch(2, 0, rack).records.size_bytes(), 69);
  EXPECT_EQ(fetch(2, 0, rack, 10).error_code, 6);
  EXPECT_EQ(fetch(2, 5, rack).error_code, 78);
  EXPECT_EQ(fetch(1, 5, "").error_code, 1);
}

TEST_F(NodeBroker, ANewLeaderFencesOldEpochsAndReportsDivergence) {
  ASSERT_EQ(produce(1, write(-1)), 0);
  crash(1);
  simulation.run_for(ms(6000));
  const auto described = metadata(3, "t");
  const auto& partition = described.topics.at(0).partitions.at(0);
  EXPECT_EQ(described.brokers.size(), 2);
  EXPECT_THAT(partition.offline_replicas, ElementsAre(1));
  wire::FetchRequest request = broker_test::fetch_request("t", 4);
  request.topics[0].partitions[0].last_fetched_epoch = 0;
  EXPECT_EQ(call(partition.leader_id, request).responses.at(0).partitions.at(0).diverging_epoch,
            (wire::FetchResponse::DivergingEpoch{0, 1}));
  request.topics[0].partitions[0].current_leader_epoch = 0;
  EXPECT_EQ(call(partition.leader_id, request).responses.at(0).partitions.at(0).error_code, 74);
  EXPECT_TRUE(call(3, wire::DescribeClusterRequest{.include_fenced_brokers = true})
                  .brokers.at(0)
                  .is_fenced);
}

TEST_F(NodeBroker, ALaterBatchDoesNotOvertakeAVerificationKip890) {
  NodeId coordinator = kNoNode;
  wire::InitProducerIdResponse id{.error_code = 15};
  for (int attempt = 0; attempt < 50 && id.error_code != 0; ++attempt) {
    simulation.run_for(ms(100));
    coordinator = call(1, wire::FindCoordinatorRequest{"x", 1}, 3).node_id;
    id = coordinator == kNoNode ? id : call(coordinator, wire::InitProducerIdRequest{"x", 60'000});
  }
  ASSERT_EQ(id.error_code, 0);
  const auto batch = [&](std::int32_t sequence) {
    wire::ProduceRequest request =
        write(-1, {ProducerId(id.producer_id), ProducerEpoch(id.producer_epoch), sequence, true});
    request.transactional_id = "x";
    return request;
  };
  EXPECT_EQ(produce(1, batch(0)), 48);
  call(coordinator,
       wire::AddPartitionsToTxnRequest{"x", id.producer_id, id.producer_epoch, {{"t", {0}}}});
  const Client client = connect(1);
  auto verified = client.send(batch(0));
  EXPECT_EQ(await(client.send(write(-1))).responses.at(0).partition_responses.at(0).base_offset, 1);
  EXPECT_EQ(await(std::move(verified)).responses.at(0).partition_responses.at(0).base_offset, 0);
}

TEST_F(NodeBroker, ANodeThatHasNotCaughtUpGivesOnlyRetriableAnswers) {
  for (const NodeId node : {1, 2, 3}) {
    crash(node);
  }
  cluster.node(1).start();
  EXPECT_EQ(metadata(1, "t").topics.at(0).error_code, 5);
  EXPECT_EQ(metadata(1, "absent").topics.at(0).error_code, 5);
  EXPECT_EQ(call(1, wire::MetadataRequest()).brokers.size(), 0);
  EXPECT_EQ(produce(1, write(1)), 6);
  EXPECT_EQ(call(1, wire::DeleteTopicsRequest{{"absent"}}, 5).responses.at(0).error_code, 41);
  cluster.settle();
  EXPECT_EQ(metadata(1, "absent").topics.at(0).error_code, 3);
}

TEST_F(NodeBroker, EveryNodeForwardsTopicChanges) {
  const auto created = call(2, wire::CreateTopicsRequest{{{"u", 2, 3}}}).topics.at(0);
  EXPECT_EQ(created.replication_factor, 3);
  EXPECT_EQ(call(3, wire::CreateTopicsRequest{{{"v", 1, 4}}}).topics.at(0).error_code, 38);
  const auto min_isr = [&] {
    const std::vector<std::string> keys{"min.insync.replicas"};
    return call(2, wire::DescribeConfigsRequest{{{2, "u", keys}}})
        .results.at(0)
        .configs.at(0)
        .value;
  };
  EXPECT_EQ(min_isr(), "2");
  call(2, wire::IncrementalAlterConfigsRequest{{{2, "u", {{"min.insync.replicas", 0, "3"}}}}});
  EXPECT_EQ(min_isr(), "3");
  EXPECT_EQ(call(1, wire::CreatePartitionsRequest{{{"u", 4}}}).results.at(0).error_code, 0);
  EXPECT_EQ(metadata(1, "u").topics.at(0).partitions.size(), 4);
  EXPECT_EQ(call(3, wire::DeleteTopicsRequest{{"u"}}, 5).responses.at(0).error_code, 0);
  EXPECT_EQ(metadata(3, "u").topics.at(0).error_code, 3);
}

TEST_F(NodeBroker, ReassignsAndElects) {
  const auto move = [&](const NodeIds& replicas) {
    return call(3, wire::AlterPartitionReassignmentsRequest{0, {{"t", {{0, replicas}}}}})
        .responses.at(0)
        .partitions.at(0)
        .error_code;
  };
  EXPECT_EQ(move({1, 9}), 39);
  EXPECT_EQ(move({3, 1}), 0);
  EXPECT_EQ(call(3, wire::ElectLeadersRequest()).error_code, 0);
  EXPECT_EQ(metadata(3, "t").topics.at(0).partitions.at(0).leader_id, 3);
  crash(2);
  EXPECT_EQ(move({3, 2}), 0);
  const auto listed =
      call(3, wire::ListPartitionReassignmentsRequest()).topics.at(0).partitions.at(0);
  EXPECT_THAT(listed.adding_replicas, ElementsAre(2));
  EXPECT_THAT(listed.removing_replicas, ElementsAre(1));
}

TEST(FormingCluster, DescribesVotersThatHaveNotRegisteredAsFenced) {
  sim::Simulation simulation{1};
  sim::SimCluster cluster{simulation, {}};
  cluster.node(1).start();
  simulation.run_for(ms(100));
  const Client client{cluster.node(1).broker().connect({})};
  auto pending = client.send(wire::DescribeClusterRequest{.include_fenced_brokers = true});
  ASSERT_TRUE(simulation.run_until([&] { return pending.is_ready(); }, ms(2000)));
  const wire::DescribeClusterResponse response = pending.get();
  NodeIds fenced;
  for (const auto& broker : response.brokers) {
    fenced.push_back(broker.is_fenced ? broker.broker_id : kNoNode);
  }
  EXPECT_THAT(fenced, ElementsAre(1, 2, 3));
  EXPECT_EQ(response.brokers.at(1).port, -1);
}

}  // namespace weir::log::node_broker_test
