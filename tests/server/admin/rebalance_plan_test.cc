#include <weir/log/cluster_admin.h>

#include <gmock/gmock.h>

#include <algorithm>
#include <map>
#include <set>

namespace weir::log::rebalance_plan_test {

using ::testing::ElementsAre;
using ::testing::Pair;
using Nodes = std::vector<std::int32_t>;

struct RebalancePlan : ::testing::Test {
  // One node for each character, which is its rack; '-' is none.
  void add_nodes(std::string_view racks) {
    for (const char rack : racks) {
      nodes.push_back({static_cast<std::int32_t>(nodes.size() + 1), "host:1",
                       std::string(rack == '-' ? 0 : 1, rack)});
    }
  }
  void add_partitions(int count, const Nodes& on, const std::string& topic = "t") {
    for (int i = 0; i < count; ++i) {
      const PartitionId index(static_cast<std::int32_t>(states.size()));
      states.push_back({.name = {topic, index}, .leader = on[0], .replicas = on, .isr = on});
    }
  }
  // Carries out the plan, and returns the number of replicas that it copies.
  int rebalance(const RebalanceOptions& options = {}) {
    int copies = 0;
    const std::vector<ReplicaMove> moves = plan_rebalance(nodes, states, options).value();
    for (const ReplicaMove& move : moves) {
      PartitionState& state = states.at(static_cast<std::size_t>(move.partition.partition.value()));
      for (const std::int32_t node : *move.replicas) {
        copies += std::ranges::count(state.replicas, node) == 0 ? 1 : 0;
      }
      state.replicas = state.isr = *move.replicas;
    }
    EXPECT_EQ(plan_rebalance(nodes, states, options).value().size(), 0);
    return copies;
  }
  // By node, among the first `depth` replicas of each partition.
  std::map<std::int32_t, int> load(std::size_t depth = SIZE_MAX) const {
    std::map<std::int32_t, int> counts;
    for (const PartitionState& state : states) {
      for (std::size_t i = 0; i < std::min(depth, state.replicas.size()); ++i) {
        ++counts[state.replicas[i]];
      }
    }
    return counts;
  }

  std::vector<NodeState> nodes;
  std::vector<PartitionState> states;
};

TEST_F(RebalancePlan, GivesAGrownDirectoryItsCopiesAndSpreadsTheLeaders) {
  add_nodes("---");
  add_partitions(6, {1});
  EXPECT_EQ(rebalance({.replication_factor = 3}), 12);
  EXPECT_THAT(load(1), ElementsAre(Pair(1, 2), Pair(2, 2), Pair(3, 2)));
}

TEST_F(RebalancePlan, SpreadsTheLeadersOfEachTopic) {
  add_nodes("---");
  add_partitions(50, {1}, "__consumer_offsets");
  add_partitions(25, {1}, "__transaction_state");
  add_partitions(24, {1});
  rebalance({.replication_factor = 3});
  EXPECT_THAT(load(1), ElementsAre(Pair(1, 33), Pair(2, 33), Pair(3, 33)));
  states.erase(states.begin(), states.begin() + 75);
  EXPECT_THAT(load(1), ElementsAre(Pair(1, 8), Pair(2, 8), Pair(3, 8)));
}

TEST_F(RebalancePlan, PassesALeadershipOnThroughAnotherNode) {
  add_nodes("----");
  for (const Nodes& on : {Nodes{1, 2}, Nodes{1, 4}, Nodes{2, 3}, Nodes{4, 3}}) {
    add_partitions(1, on);
  }
  EXPECT_EQ(rebalance(), 0);
  EXPECT_THAT(load(1), ElementsAre(Pair(1, 1), Pair(2, 1), Pair(3, 1), Pair(4, 1)));
}

TEST_F(RebalancePlan, FillsANewNodeAndDrainsItWithTheFewestCopies) {
  add_nodes("----");
  add_partitions(8, {1, 2, 3});
  EXPECT_EQ(rebalance(), 6);
  EXPECT_THAT(load(), ElementsAre(Pair(1, 6), Pair(2, 6), Pair(3, 6), Pair(4, 6)));
  EXPECT_EQ(rebalance({.excluded_nodes = {4}}), 6);
  EXPECT_THAT(load(), ElementsAre(Pair(1, 8), Pair(2, 8), Pair(3, 8)));
}

TEST_F(RebalancePlan, PutsEachReplicaIntoAnotherRack) {
  add_nodes("aaabbbccc");
  add_partitions(72, {1, 2, 3});
  EXPECT_EQ(rebalance(), 144);
  for (const PartitionState& state : states) {
    std::set<std::int32_t> racks;
    for (const std::int32_t node : state.replicas) {
      racks.insert((node - 1) / 3);
    }
    EXPECT_EQ(racks.size(), 3);
  }
  EXPECT_THAT(load(), ::testing::Each(Pair(::testing::_, 24)));
}

TEST_F(RebalancePlan, NeitherFillsNorDrainsAFencedNode) {
  add_nodes("---");
  nodes[2].is_fenced = true;
  add_partitions(1, {1, 3});
  add_partitions(4, {1, 2});
  rebalance();
  EXPECT_EQ(load().at(3), 1);
  EXPECT_FALSE(plan_rebalance(nodes, states, {.replication_factor = 3}).ok());
  EXPECT_FALSE(plan_rebalance(nodes, states, {.excluded_nodes = {7}}).ok());
}

TEST_F(RebalancePlan, DropsTheReplicaThatIsNotInSync) {
  add_nodes("---");
  add_partitions(1, {1, 2, 3});
  states[0].isr = {1, 3};
  EXPECT_EQ(rebalance({.replication_factor = 2}), 0);
  EXPECT_THAT(states[0].replicas, ElementsAre(1, 3));
}

}  // namespace weir::log::rebalance_plan_test
