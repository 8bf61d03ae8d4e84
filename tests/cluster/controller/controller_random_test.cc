#include "tests/cluster/controller/controller_rig.h"
#include "tests/support/size_of_run.h"

namespace weir::log::control::controller_random_test {
namespace {

const NodeIds kAllNodes{1, 2, 3, 4, 5};
constexpr std::int32_t kPartitionsPerTopic = 3;

// Random requests, failures and failovers after any record. Each committed record is checked.
struct RandomHistory : ControllerRig {
  explicit RandomHistory(std::uint64_t seed)
      : ControllerRig({.leader_rebalance_interval = std::chrono::seconds(5)}) {
    rng = Rng(seed);
    start(kAllNodes);
    for (const char* durability : {"fsync", "memory"}) {
      const TopicSpec spec{durability, kPartitionsPerTopic, {{"weir.durability", durability}}};
      EXPECT_TRUE(create_topic(state(), spec, rng.uuid()).ok());
    }
    commit();
    for_each_committed(
        [this](const TopicImage& topic, const TopicPartition& name, const PartitionImage& current) {
          ghosts[name] = {current, current.isr};
          expect_valid_partition(committed, topic, current);
        });
    before_record = [this](const MetadataRecord& record) { note_registration(record); };
    after_record = [this](const MetadataRecord& /*record*/) {
      for_each_committed([this](const TopicImage& topic, const TopicPartition& name,
                                const PartitionImage& current) { check(topic, name, current); });
    };
  }

  struct Ghost {
    PartitionImage last;
    NodeIds complete;  // the nodes that certainly have every committed record
  };

  template <class Visit>
  void for_each_committed(const Visit& visit) {
    for (const auto& [name, topic] : committed.topics()) {
      PartitionId index;
      for (const PartitionImage& current : committed.partitions(topic.id)) {
        visit(topic, TopicPartition{name, index}, current);
        index = index.next();
      }
    }
  }

  void note_registration(const MetadataRecord& record) {
    const auto* node = std::get_if<BrokerImage>(&record);
    if (node == nullptr) {
      return;
    }
    const BrokerImage& before = *committed.broker(node->broker_id);
    registering.extract(node->broker_id);
    EXPECT_TRUE(before.fenced);
    EXPECT_GT(node->broker_epoch, before.broker_epoch);
    for (auto& [name, ghost] : ghosts) {
      if (node->directory != before.directory ||
          (name.topic == "memory" && crashed.contains(node->incarnation_id))) {
        std::erase(ghost.complete, node->broker_id);
      }
    }
  }

  void check(const TopicImage& topic, const TopicPartition& name, const PartitionImage& current) {
    Ghost& ghost = ghosts[name];
    const PartitionImage& last = ghost.last;
    expect_valid_partition(committed, topic, current);
    EXPECT_EQ(current.partition_epoch, last.partition_epoch + (current == last ? 0 : 1));
    EXPECT_GE(current.leader_epoch, last.leader_epoch.plus(current.leader == last.leader ? 0 : 1));
    if (current.leader != kNoNode && !has_node(last.isr, current.leader) &&
        !has_node(last.elr, current.leader)) {
      // The record that removes the last member of the ELR also elects the last known leader.
      const bool is_elr_lost =
          std::ranges::all_of(last.elr, [this](NodeId id) { return registering.contains(id); });
      EXPECT_TRUE(last.isr.empty());
      EXPECT_TRUE(was_forced.contains(name) ||
                  (is_elr_lost && has_node(last.last_known_elr, current.leader)));
      ghost.complete = {current.leader};
    } else if (current.leader == last.leader) {  // the leader vouches for new members
      const NodeIds joined = without(current.isr, ghost.complete);
      EXPECT_TRUE(among(joined, last.isr).empty());
      ghost.complete.insert(ghost.complete.end(), joined.begin(), joined.end());
    }
    if (current.isr.size() >= min_isr_of(topic.config, current)) {  // the high watermark moves
      ghost.complete = among(ghost.complete, current.isr);
    }
    ghost.complete = among(ghost.complete, current.replicas);
    EXPECT_EQ(without(current.isr, ghost.complete), NodeIds{}) << name.to_string();
    EXPECT_EQ(without(current.elr, ghost.complete), NodeIds{}) << name.to_string();
    ghost.last = current;
  }

  NodeIds some_of(NodeIds ids) {
    std::erase_if(ids, [this](NodeId /*id*/) { return rng.chance(1, 3); });
    return ids;
  }

  void restart(NodeId id) {
    const bool was_clean = rng.chance(1, 2);
    if (rng.chance(1, 4)) {
      nodes[id].directory = rng.uuid();
    }
    const Registration request = registration(id, was_clean);
    if (!was_clean) {
      crashed.insert(request.node.incarnation_id);
    }
    if (brokers().register_node(request, now).ok()) {
      registering.insert(id);
    }
    beat(id);
  }

  void propose_isr(const TopicPartition& name, NodeIds isr) {
    const NodeId leader = state().image().partition(name)->leader;
    isr = without(std::move(isr), {leader});
    isr.push_back(leader);
    alter_partition(state(), leader, isr_change(isr, name.partition.value(), name.topic));
  }

  void step() {
    const NodeId id = kAllNodes[rng.below(kAllNodes.size())];
    const TopicPartition name{
        rng.chance(1, 2) ? "fsync" : "memory",
        PartitionId(static_cast<std::int32_t>(rng.between(0, kPartitionsPerTopic - 1)))};
    switch (rng.below(16)) {
      case 0:
        run(some_of(kAllNodes));
        break;
      case 1:
      case 2:
        restart(id);
        break;
      case 3:
        beat(id, true);
        break;
      case 4:
        fail_over(rng.below(state().queued() + 1));
        registering.clear();
        break;
      case 5:
        reassign(state(),
                 {name, rng.chance(1, 3) ? std::nullopt : std::optional(some_of(kAllNodes))});
        break;
      case 6:
        alter_topic(state(), name.topic,
                    {{"min.insync.replicas", std::to_string(rng.between(1, 4))}}, {});
        break;
      case 7:
        if (elect_leader(state(), ElectionType::kUnclean, name).ok()) {
          was_forced.insert(name);
          commit();
          was_forced.clear();
        }
        break;
      case 8:
        set_unfit(state(), id, {name});
        break;
      case 9:
        commit();
        break;
      default:
        propose_isr(name, some_of(state().image().partition(name)->replicas));
    }
  }

  // Once all nodes run, every partition gets a leader and a full ISR, and its reassignment ends.
  void heal() {
    run({});
    registering.insert(kAllNodes.begin(), kAllNodes.end());
    start(kAllNodes, true);
    for (const auto& entry : ghosts) {
      const TopicPartition& name = entry.first;
      const PartitionImage before = *state().image().partition(name);
      EXPECT_TRUE(before.leader != kNoNode ||
                  (before.elr.empty() && before.last_known_elr.empty()));
      was_forced.insert(name);
      elect_leader(state(), ElectionType::kUnclean, name);
      propose_isr(name, before.replicas);
      commit();
      const PartitionImage& after = *committed.partition(name);
      EXPECT_EQ(after, *state().image().partition(name));
      EXPECT_EQ(after.isr.size(), after.replicas.size());
      EXPECT_TRUE(after.adding.empty() && after.removing.empty());
    }
  }

  std::map<TopicPartition, Ghost> ghosts;
  std::set<Uuid> crashed;             // the incarnations whose predecessors did
  std::multiset<NodeId> registering;  // accepted, but not committed
  std::set<TopicPartition> was_forced;
};

TEST(ControllerRandom, EveryPrefixOfTheLogKeepsTheInvariants) {
  const std::uint64_t first = weir::testing::given_seed().value_or(1);
  const auto seeds = weir::testing::rounds<std::uint64_t>(40, 1000);
  for (std::uint64_t seed = first; seed < first + seeds && !HasFailure(); ++seed) {
    SCOPED_TRACE(::testing::Message() << "WEIR_TEST_SEED=" << seed);
    RandomHistory history(seed);
    for (int i = 0; i < 300 && !HasFailure(); ++i) {
      history.step();
    }
    history.heal();
  }
}

}  // namespace
}  // namespace weir::log::control::controller_random_test
