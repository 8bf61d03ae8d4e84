#include "tests/cluster/sim/fault_injector.h"
#include "tests/cluster/sim/scenario.h"

#include <gtest/gtest.h>

namespace weir::log::sim::group_members_test {
namespace {

constexpr std::int32_t kPartitions = 4;
constexpr std::int16_t kUnanswered = protocol::error::kRequestTimedOut;
using Heartbeat = protocol::ConsumerGroupHeartbeatRequest;

// Each owner of a partition counts on from the committed offset. So an offset that is acknowledged
// twice shows that there were two owners, or that a commit was lost.
using Acknowledged = std::set<std::pair<std::int32_t, std::int64_t>>;

class Consumer {
 public:
  Consumer(Clients& clients, std::string name, Acknowledged& acknowledged)
      : clients_(clients),
        simulation_(clients.cluster.simulation()),
        name_(std::move(name)),
        acknowledged_(acknowledged),
        client_(clients) {
    restart();
  }

  // The partitions whose offset it has fetched.
  std::size_t working() const {
    return static_cast<std::size_t>(
        std::ranges::count_if(owned_, [](const auto& one) { return one.second.has_value(); }));
  }

 private:
  // As after a kill: the old member stays until its session times out.
  void restart() {
    id_ = fmt::format("{}-{}", name_, ++lives_);
    epoch_ = 0;
    owned_.clear();
    rediscover();
  }
  void rediscover() {
    client_.find_coordinator(0, "readers", [this](NodeId node) {
      coordinator_ = node;
      heartbeat();
    });
  }

  void heartbeat() {
    Heartbeat request{"readers", id_, epoch_};
    request.rebalance_timeout_ms = 3000;
    request.subscribed_topic_names = {{kOrders.topic}};
    request.topic_partitions = std::vector<Heartbeat::TopicPartitions>();
    for (const auto& [index, offset] : owned_) {
      request.topic_partitions->push_back({topic_, {index}});
    }
    client_.call(coordinator_, request, [this](const Heartbeat::Response* got) {
      const std::int16_t code = got == nullptr ? kUnanswered : got->error_code;
      if (code == 0) {
        take(*got);
      } else if (epoch_ == 0 || code == 25 || code == 69 || code == 110) {
        restart();
      } else {
        rediscover();
      }
    });
  }

  void take(const Heartbeat::Response& response) {
    epoch_ = response.member_epoch;
    const auto before = std::exchange(owned_, {});
    for (const auto& topic : response.assignment.value().topic_partitions) {
      topic_ = topic.topic_id;
      for (const std::int32_t index : topic.partitions) {
        owned_[index] = before.contains(index) ? before.at(index) : std::nullopt;
      }
    }
    simulation_.after(simulation_.between(ms(20), ms(200)), [this] { work(); });
  }

  void work() {
    if (!clients_.are_stopping && simulation_.percent(2)) {
      client_.call(coordinator_, Heartbeat{"readers", id_, -1},
                   [this](const Heartbeat::Response* /*got*/) { restart(); });
    } else if (owned_.empty()) {
      heartbeat();
    } else {
      const auto& [index, offset] =
          *std::next(owned_.begin(), simulation_.rng().between(0, std::ssize(owned_) - 1));
      offset ? commit(index, *offset + 1) : fetch(index);
    }
  }

  void fetch(std::int32_t index) {
    protocol::OffsetFetchRequest request =
        offset_fetch("readers", {kOrders.topic, PartitionId(index)});
    request.groups.at(0).member_id = id_;
    request.groups.at(0).member_epoch = epoch_;
    client_.call(coordinator_, request, [this, index](const protocol::OffsetFetchResponse* got) {
      owned_.at(index) = offset_in(got);
      heartbeat();
    });
  }

  void commit(std::int32_t index, std::int64_t offset) {
    if (clients_.are_stopping) {
      heartbeat();
      return;
    }
    protocol::OffsetCommitRequest request{"readers", epoch_, id_};
    request.topics.push_back({kOrders.topic, {{index, offset}}});
    client_.call(coordinator_, request, [this, index, offset](const auto* got) {
      if (got == nullptr) {
        restart();  // the request could still arrive, after later ones
        return;
      }
      if (got->topics.at(0).partitions.at(0).error_code == 0) {
        WEIR_SIM_CHECK(simulation_, acknowledged_.emplace(index, offset).second,
                       "a partition has one owner, who sees all earlier commits",
                       "{} committed offset {} of partition {} again", id_, offset, index);
        owned_.at(index) = offset;
      }
      heartbeat();
    });
  }

  Clients& clients_;
  Simulation& simulation_;
  const std::string name_;
  Acknowledged& acknowledged_;
  KafkaClient client_;
  NodeId coordinator_ = kNoNode;
  std::string id_;
  int lives_ = 0;
  std::int32_t epoch_ = 0;
  Uuid topic_;
  std::map<std::int32_t, std::optional<std::int64_t>> owned_;
};

// Only sends heartbeats.
class ShareConsumer {
 public:
  ShareConsumer(Clients& clients, std::string name)
      : simulation_(clients.cluster.simulation()), name_(std::move(name)), client_(clients) {
    rediscover();
  }

  const std::vector<std::int32_t>& assigned() const { return assigned_; }

 private:
  void rediscover() {
    client_.find_coordinator(0, "workers", [this](NodeId node) { heartbeat(node); });
  }
  void heartbeat(NodeId node) {
    const protocol::ShareGroupHeartbeatRequest request{"workers", name_, epoch_, std::nullopt,
                                                       std::vector{kOrders.topic}};
    client_.call(node, request, [this, node](const protocol::ShareGroupHeartbeatResponse* got) {
      assigned_.clear();
      if (got == nullptr || got->error_code != 0) {
        epoch_ = 0;
        rediscover();
        return;
      }
      epoch_ = got->member_epoch;
      for (const auto& topic : got->assignment.value().topic_partitions) {
        assigned_ = topic.partitions;
      }
      simulation_.after(ms(300), [this, node] { heartbeat(node); });
    });
  }

  Simulation& simulation_;
  const std::string name_;
  KafkaClient client_;
  std::int32_t epoch_ = 0;
  std::vector<std::int32_t> assigned_;
};

struct GroupsRun : Scenario {
  explicit GroupsRun(std::uint64_t seed)
      : Scenario({.internal_partitions = 2, .cleaner_backoff_ms = 300}, seed) {}

  void run() {
    cluster.create_topic({kOrders.topic, kPartitions, {}, 3});
    FaultInjector faults(cluster);
    faults.degrade_network();
    work.clients.loss_percent = 1;
    for (const char* name : {"ann", "bob", "cat"}) {
      consumers.emplace_back(work.clients, name, acknowledged);
    }
    for (const char* name : {"dan", "eva"}) {
      workers.emplace_back(work.clients, name);
    }
    for (int count = 0; count < 8 && !simulation.has_failed(); ++count) {
      simulation.run_for(simulation.between(ms(1), ms(3000)));
      faults.inject();
    }
    work.clients.loss_percent = 0;
    cluster.settle();
    const std::size_t commits = acknowledged.size();
    await("commits succeed", [&] { return acknowledged.size() > commits; });
    work.finish();
    await("the consumer group converges", [this] {
      std::multiset<std::size_t> counts;
      for (const Consumer& consumer : consumers) {
        counts.insert(consumer.working());
      }
      return counts == std::multiset<std::size_t>{1, 1, 2};
    });
    await("the share group converges", [this] {
      std::set<std::int32_t> all(workers[0].assigned().begin(), workers[0].assigned().end());
      all.insert(workers[1].assigned().begin(), workers[1].assigned().end());
      return all.size() == 4 && workers[0].assigned().size() == 2 &&
             workers[1].assigned().size() == 2;
    });
  }

  Acknowledged acknowledged;
  std::deque<Consumer> consumers;
  std::deque<ShareConsumer> workers;
};

TEST(SimulatedGroupMembers, HandOverPartitionsAndConvergeUnderFaults) {
  const std::uint64_t first = weir::testing::seed_of_run();
  const std::uint64_t count =
      weir::testing::given_seed() ? 1 : weir::testing::rounds<std::uint64_t>(5, 500);
  for (std::uint64_t seed = first; seed < first + count; ++seed) {
    GroupsRun run(seed);
    run.run();
    ASSERT_EQ(run.simulation.failure(), "");
  }
}

}  // namespace
}  // namespace weir::log::sim::group_members_test
