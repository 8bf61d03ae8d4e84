#include "log/format/protocol/raft_messages.h"
#include "log/format/protocol/replica_messages.h"
#include "tests/cluster/sim/scenario.h"

#include <gmock/gmock.h>

// Each test breaks one rule of the protocol by tampering with the simulated disk or network, and
// expects a checker to notice. The same faults without the tampering must violate nothing.

namespace weir::log::sim {
namespace {

using Script = std::function<void(Scenario&, bool plants_bug)>;

void expect_caught(const std::string& invariant, const Script& script) {
  for (const bool plants_bug : {false, true}) {
    Scenario run;
    run.create_orders({1, 2, 3});
    run.await_writes(run.work.add_producer({kOrders}));
    script(run, plants_bug);
    const std::string& failure = run.finish();
    EXPECT_EQ(run.simulation.violated_invariant(), plants_bug ? invariant : "") << failure;
  }
}

template <class Message>
void falsify(Scenario& run, const std::function<void(Message&)>& change) {
  run.cluster.network().add_tap([change](Envelope& envelope) {
    if (std::optional<Message> message = envelope.as<Message>()) {
      change(*message);
      envelope.replace(*message);
    }
  });
}

TEST(PlantedBug, TheWriteAheadLogIsReportedDurableBeforeItIs) {
  expect_caught("no crash damages the write-ahead log", [](Scenario& run, bool plants_bug) {
    SimNode& node = run.cluster.node(2);
    if (plants_bug) {
      node.disk().drop_submitted_writes();
    }
    for (int cut = 0; cut < 5; ++cut) {
      run.await_writes(run.work.producers.front(), 10);
      node.stop(SimNode::Stop::kPowerCut);
      run.cluster.settle();
    }
  });
}

// KAFKA-10661.
TEST(PlantedBug, AVoteIsForgottenAtARestart) {
  expect_caught("a node never returns to an earlier epoch", [](Scenario& run, bool plants_bug) {
    const std::string path = "data/log/__cluster_metadata-0/quorum-state";
    std::map<NodeId, std::string> old_states;
    for (SimNode& node : run.cluster.nodes()) {
      old_states[node.id()] = read_file(node.disk(), path).value();
    }
    const auto restart = [&run, plants_bug, path, old_states](NodeId id) {
      SimNode& voter = run.cluster.node(id);
      voter.stop(SimNode::Stop::kCrash);
      if (plants_bug) {
        ASSERT_TRUE(replace_file(voter.disk(), path, old_states.at(id)).ok());
      }
      voter.start();
    };
    run.cluster.network().add_tap([&run, restart, is_done = false](Envelope& envelope) mutable {
      const auto reply = envelope.as<protocol::RaftVoteReply>();
      if (reply && reply->is_granted && !reply->is_pre_vote && !std::exchange(is_done, true)) {
        run.simulation.after(us(1), [restart, id = envelope.from.id] { restart(id); });
      }
    });
    run.cluster.node(run.cluster.controller()).stop(SimNode::Stop::kCrash);
    run.simulation.run_for(ms(4000));
  });
}

TEST(PlantedBug, AVoteRequestOverstatesTheCandidatesLog) {
  expect_caught("the leader of the quorum has all committed metadata",
                [](Scenario& run, bool plants_bug) {
                  const NodeId controller = run.cluster.controller();
                  const NodeId stale = controller % 3 + 1;
                  const NodeId other = stale % 3 + 1;
                  run.isolate(stale);
                  run.await_isr(2);
                  run.cluster.node(controller).stop(SimNode::Stop::kCrash);
                  run.cluster.network().reconnect();
                  run.cluster.network().add_tap([other](Envelope& envelope) {
                    if (envelope.from.id == other && envelope.as<protocol::RaftVote>()) {
                      envelope.type = -1;  // lost, so that the stale node is the only candidate
                    }
                  });
                  if (plants_bug) {
                    falsify<protocol::RaftVote>(run, [](auto& vote) { vote.log_end += 1000; });
                  }
                  run.simulation.run_for(ms(4000));
                });
}

// KIP-101, KIP-279.
TEST(PlantedBug, AFollowerIsNotToldThatItsLogDiverges) {
  expect_caught("a committed record never changes", [](Scenario& run, bool plants_bug) {
    const SimProducer& hasty = run.work.add_producer({kOrders, 1, false});
    run.isolate(1);
    run.await_writes(hasty);
    run.cluster.node(1).stop(SimNode::Stop::kCrash);
    run.await_writes(run.work.producers.front(), 20);
    if (plants_bug) {
      falsify<protocol::ReplicaFetchResponse>(run, [](auto& response) {
        for (auto& partition : response.partitions) {
          partition.diverging_end = -1;
        }
      });
    }
  });
}

TEST(PlantedBug, AFollowerAcknowledgesWhatIsNotOnItsDisk) {
  expect_caught("every in-sync or eligible replica has all committed records",
                [](Scenario& run, bool plants_bug) {
                  run.cluster.network().add_tap([plants_bug](Envelope& envelope) {
                    auto request = envelope.as<protocol::ReplicaFetchRequest>();
                    if (plants_bug && request && envelope.from.id == 3) {
                      for (auto& partition : request->partitions) {
                        partition.durable_end = partition.log_end;
                      }
                      envelope.replace(*request);
                    }
                  });
                  run.cluster.node(3).disk().set_latency(ms(100));
                  run.await_writes(run.work.producers.front());
                });
}

}  // namespace
}  // namespace weir::log::sim
