#pragma once

#include "tests/cluster/sim/kafka_client.h"

namespace weir::log::sim {

// A consumer group whose members compete for one partition. The owner commits offsets that rise
// with the generation, so the next owner can tell whether a commit was lost or a stale one accepted.
class SimGroup {
 public:
  SimGroup(Clients& clients, std::string name, TopicPartition partition, std::size_t members);

  bool is_idle() const { return active_ == 0; }
  // Requires: the cluster has been audited. It runs the simulation.
  void audit();

 private:
  struct Member {
    explicit Member(Clients& clients) : client(clients) {}
    KafkaClient client;
    NodeId coordinator = kNoNode;
    std::string id;
    std::int32_t generation = -1;
    bool is_owner = false;
  };

  void rejoin(Member& member, std::int16_t code);
  void join(Member& member);
  void sync(Member& member, const protocol::JoinGroupResponse& joined);
  void resume(Member& member);
  void work(Member& member);
  void commit(Member& member);
  void go_on(Member& member, std::int16_t code);
  // The highest acknowledged offset of the generations before `generation`.
  std::int64_t committed_before(std::int32_t generation) const;

  Clients& clients_;
  Simulation& simulation_;
  const std::string name_;
  const TopicPartition partition_;
  std::deque<Member> members_;
  std::size_t active_;
  std::int64_t commits_ = 0;
  std::map<std::int32_t, std::string> owners_;      // by generation
  std::map<std::int32_t, std::int64_t> committed_;  // by generation
};

}  // namespace weir::log::sim
