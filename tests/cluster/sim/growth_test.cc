#include "tests/cluster/sim/fault_injector.h"
#include "tests/cluster/sim/scenario.h"

#include <weir/runtime/internal/topic_growth.h>
#include <weir/runtime/murmur2.h>

#include <gmock/gmock.h>

namespace weir::log::sim::growth_test {

using weir::internal::GrowthPhase;
using weir::internal::GrowthStep;
using weir::internal::TopicGrowth;

const std::string kTopic = "keyed";

TopicGrowth committed_growth(SimCluster& cluster) {
  TopicConfig config = cluster.history().image.find(kTopic)->config;
  return TopicGrowth::parse(config["weir.growth"]).value();
}

PartitionHistory& history_of(SimCluster& cluster, std::int32_t partition) {
  return *cluster.history().find({kTopic, PartitionId(partition)});
}

// An idempotent producer of single records, whose keys all producers share. It uses a new partition
// count `lag` after it has learned of it, or when a key is refused.
class KeyedProducer {
 public:
  struct Acknowledged {
    Write write;
    Duration first_sent;
    Duration at;
  };

  KeyedProducer(Clients& clients, std::int64_t id, Duration lag)
      : clients_(clients), id_(id), lag_(lag), client_(clients) {
    refresh();
  }

  bool is_idle = false;
  std::vector<Acknowledged> acknowledged;
  std::map<std::int16_t, int> errors;

 private:
  Simulation& simulation() { return clients_.cluster.simulation(); }

  void refresh() {
    client_.refresh(kTopic, [this] {
      while (!client_.route({kTopic, PartitionId(known_count_)}).replicas.empty()) {
        ++known_count_;
        learned_at_ = simulation().now();
      }
      if (count_ == 0 || is_refused_ || simulation().now() - learned_at_ >= lag_) {
        count_ = known_count_;
      }
      is_refused_ = false;
      count_ == 0 ? refresh() : send();
    });
  }

  void send() {
    if (!write_) {
      is_idle = clients_.are_stopping;
      if (is_idle) {
        return;
      }
      const std::string key = std::to_string(simulation().rng().below(24));
      const PartitionId partition = partition_for_key(key, count_);
      write_ = Write{{kTopic, partition},
                     {fmt::format("{}:{}", id_, next_value_++)},
                     sequences_[partition],
                     kNoOffset,
                     {key}};
      first_sent_ = simulation().now();
    }
    client_.call(client_.route(write_->partition).leader,
                 write_->request({ProducerId(id_), ProducerEpoch(0)}, kStartTime),
                 [this](const protocol::ProduceResponse* response) { on_response(response); });
  }

  void on_response(const protocol::ProduceResponse* response) {
    const std::int16_t code = code_of(response);
    if (code == 0) {
      acknowledge(clients_.cluster, *write_, *response);
      check_parent_is_committed(write_->partition.partition.value());
      ++sequences_[write_->partition.partition];
      acknowledged.push_back({*write_, first_sent_, simulation().now()});
    } else {
      ++errors[code];
    }
    is_refused_ = code == protocol::error::kInvalidRecord;
    if (code == 0 || is_refused_) {
      write_.reset();
    }
    refresh();
  }

  void check_parent_is_committed(std::int32_t partition) {
    for (const GrowthStep& step : committed_growth(clients_.cluster).steps) {
      const std::int32_t parent = partition % step.from;
      WEIR_SIM_CHECK(
          simulation(),
          partition < step.from || (step.phase == GrowthPhase::kOpen &&
                                    step.cuts[static_cast<std::size_t>(parent)] <=
                                        history_of(clients_.cluster, parent).high_watermark),
          "a child is written only after its parent is committed up to the cut", "partition {}",
          partition);
    }
  }

  Clients& clients_;
  const std::int64_t id_;
  const Duration lag_;
  KafkaClient client_;
  std::int32_t known_count_ = 0;
  Duration learned_at_{};
  std::int32_t count_ = 0;
  bool is_refused_ = false;
  std::optional<Write> write_;
  Duration first_sent_{};
  std::int64_t next_value_ = 0;
  std::map<PartitionId, std::int32_t> sequences_;
};

struct GrowthScenario : Scenario {
  explicit GrowthScenario(std::uint64_t seed = 1) : Scenario({}, seed) {
    work.clients.pause = ms(100);
    cluster.create_topic({kTopic, 2, {{"weir.key.hash", "murmur2"}, {"weir.ordered", "true"}}});
  }

  KeyedProducer& add_producer(Duration lag) {
    KeyedProducer& producer = keyed.emplace_back(work.clients, std::ssize(keyed), lag);
    await("writes succeed", [&] { return producer.acknowledged.size() >= 3; });
    return producer;
  }
  void announce(std::int32_t partitions) {
    for (int attempt = 0;
         attempt < 10 && cluster.history().image.find(kTopic)->partitions < partitions; ++attempt) {
      cluster.ask([partitions](ControllerClient& client, ControllerClient::Done done) {
        client.grow_topic(kTopic, partitions, {}, {}, std::move(done));
      });
    }
  }
  void await_phase(GrowthPhase phase) {
    await("the growth reaches its phase", [&] {
      const TopicGrowth growth = committed_growth(cluster);
      return !growth.steps.empty() && growth.steps.back().phase >= phase;
    });
  }

  const std::string& audit() {
    work.clients.loss_percent = 0;
    cluster.settle();
    await_phase(GrowthPhase::kOpen);
    simulation.run_for(ms(500));
    work.clients.are_stopping = true;
    await("producers finish",
          [this] { return std::ranges::all_of(keyed, &KeyedProducer::is_idle); });
    if (finish().empty()) {
      check_cuts();
      check_order();
    }
    return simulation.failure();
  }

  void check_cuts() {
    for (const GrowthStep& step : committed_growth(cluster).steps) {
      for (std::int32_t index = 0; index < step.to; ++index) {
        const Offset cut =
            index < step.from ? step.cuts[static_cast<std::size_t>(index)] : Offset(0);
        for (const LoggedRecord& record : history_of(cluster, index).records()) {
          WEIR_SIM_CHECK(
              simulation,
              record.offset < cut || partition_for_key(record.key, step.to).value() == index,
              "no misplaced key lies at or above a cut", "partition {} of {}: {}", index, step.to,
              record.to_string());
        }
      }
    }
  }

  // A key only ever moves to a partition with a higher number.
  void check_order() {
    std::map<std::string, std::vector<const KeyedProducer::Acknowledged*>> by_key;
    for (const KeyedProducer& producer : keyed) {
      for (const KeyedProducer::Acknowledged& one : producer.acknowledged) {
        check_present(cluster, one.write);
        by_key[one.write.keys[0]].push_back(&one);
      }
    }
    for (const auto& [key, writes] : by_key) {
      for (const auto* const child : writes) {
        for (const auto* const parent : writes) {
          WEIR_SIM_CHECK(simulation,
                         parent->write.partition.partition >= child->write.partition.partition ||
                             parent->first_sent < child->at,
                         "a key does not return to its parent", "{} follows {}",
                         parent->write.values[0], child->write.values[0]);
        }
      }
    }
  }

  std::deque<KeyedProducer> keyed;
};

TEST(SimulatedGrowth, TakesLessThanASecondIfProducersRefreshAtOnce) {
  GrowthScenario run;
  run.work.clients.pause = ms(6);  // so that writes are in flight when the epochs rise
  for (int i = 0; i < 4; ++i) {
    run.add_producer(ms(0));
  }
  const Duration start = run.simulation.now();
  run.announce(6);
  run.await_phase(GrowthPhase::kOpen);
  EXPECT_LT(run.simulation.now() - start, ms(1000));
  EXPECT_EQ(history_of(run.cluster, 0).state.leader_epoch, LeaderEpoch(2));
  run.work.clients.pause = ms(100);
  EXPECT_EQ(run.audit(), "");
  for (KeyedProducer& producer : run.keyed) {
    EXPECT_GT(producer.errors[protocol::error::kNotEnoughReplicas], 0);
    EXPECT_EQ(producer.errors[protocol::error::kInvalidRecord], 0);
  }
}

TEST(SimulatedGrowth, TheLeadersViewOutlastsTheNewEpochs) {
  GrowthScenario run;
  run.cluster.settle();
  SimNode& leader = run.cluster.node(history_of(run.cluster, 0).state.leader);
  run.simulation.run_for(ms(100));
  const auto view = leader.cluster().replicas().view({kTopic, PartitionId(0)}).value();
  run.announce(4);
  run.await_phase(GrowthPhase::kOpen);
  EXPECT_TRUE(view->health().ok());
  EXPECT_EQ(view->offsets().leader_epoch, LeaderEpoch(2));
  EXPECT_EQ(run.audit(), "");
}

TEST(SimulatedGrowth, AProducerThatStaysStaleIsRefusedAfterThirtySeconds) {
  GrowthScenario run;
  run.work.clients.pause = ms(200);
  KeyedProducer& stale = run.add_producer(ms(3'600'000));
  const Duration start = run.simulation.now();
  run.announce(8);
  run.await_phase(GrowthPhase::kOpen);
  EXPECT_THAT(run.simulation.now() - start,
              ::testing::AllOf(::testing::Ge(ms(30'000)), ::testing::Lt(ms(31'000))));
  EXPECT_EQ(run.audit(), "");
  EXPECT_GT(stale.errors[protocol::error::kInvalidRecord], 0);
}

enum class Victim { kController, kLeader, kAll };
using SimulatedGrowthCrash = ::testing::TestWithParam<Victim>;

// The topic grows three times, and loses the victim in another phase each time.
TEST_P(SimulatedGrowthCrash, ResumesInEveryPhase) {
  for (std::uint64_t seed = 0; seed < weir::testing::rounds(2U, 100U); ++seed) {
    GrowthScenario run(seed);
    run.add_producer(ms(0));
    run.add_producer(ms(1500));
    std::int32_t partitions = 2;
    for (const GrowthPhase phase :
         {GrowthPhase::kAnnounced, GrowthPhase::kSealed, GrowthPhase::kOpen}) {
      run.announce(partitions *= 2);
      run.await_phase(phase);
      const NodeId chosen = GetParam() == Victim::kController
                                ? run.cluster.controller()
                                : history_of(run.cluster, 0).state.leader;
      for (SimNode& node : run.cluster.nodes()) {
        if (GetParam() == Victim::kAll || node.id() == chosen) {
          node.stop(SimNode::Stop::kPowerCut);
        }
      }
      if (GetParam() != Victim::kAll) {
        run.await_phase(GrowthPhase::kOpen);
      }
      run.cluster.settle();
      run.await_phase(GrowthPhase::kOpen);
    }
    ASSERT_EQ(run.audit(), "");
    EXPECT_EQ(committed_growth(run.cluster).steps.size(), 3U);
  }
}

INSTANTIATE_TEST_SUITE_P(, SimulatedGrowthCrash,
                         ::testing::Values(Victim::kController, Victim::kLeader, Victim::kAll));

TEST(SimulatedGrowth, KeepsTheOrderUnderRandomFaults) {
  for (std::uint64_t seed = 0; seed < weir::testing::rounds(10U, 1000U); ++seed) {
    GrowthScenario run(seed);
    FaultInjector faults(run.cluster);
    for (const std::int32_t partitions : {4, 12}) {
      run.add_producer(run.simulation.between(ms(0), ms(3000)));
      run.announce(partitions);
      run.work.clients.loss_percent = 2;
      faults.degrade_network();
      for (int i = 0; i < 4; ++i) {
        run.simulation.run_for(run.simulation.between(ms(0), ms(1200)));
        faults.inject();
      }
      run.cluster.settle();
      run.await_phase(GrowthPhase::kOpen);
    }
    ASSERT_EQ(run.audit(), "");
  }
}

}  // namespace weir::log::sim::growth_test
