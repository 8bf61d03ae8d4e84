#include "tests/cluster/raft/raft_world.h"
#include "tests/support/size_of_run.h"

namespace weir::log::raft_test {
namespace {

// A disk may be lost only while every set of voters that can still take effect is complete.
bool may_lose_a_disk(World& world) {
  const NodeId leader = world.leader();
  if (leader == kNoNode || world.core(leader).epoch() < world.leaders.rbegin()->first) {
    return false;
  }
  const RaftCore& core = world.core(leader);
  const auto is_current = [&](const Voter& voter) {
    return world.nodes.at(voter.key.id).key == voter.key &&
           world.disk(voter.key.id).applied >= core.log().voters_end();
  };
  return core.commit() >= core.leadership()->first_end() &&
         core.voters().size() == world.configured.size() &&
         std::ranges::all_of(core.voters(), is_current);
}

void inject_fault(World& world) {
  const auto any = [&world] {
    return static_cast<NodeId>(1 + world.rng.below(world.nodes.size()));
  };
  const NodeId id = world.leader() != kNoNode && world.rng.chance(1, 3) ? world.leader() : any();
  switch (world.rng.below(16)) {
    case 0:
      world.cut_power(id);
      break;
    case 1:
      world.isolate(id);
      break;
    case 2:
      world.blocked.emplace(id, any());
      break;
    case 3:
    case 4:
      world.blocked.clear();
      break;
    case 5:
      if (may_lose_a_disk(world)) {
        world.wipe(id);
      }
      break;
    case 6:
      world.disk(id).is_full = world.rng.chance(1, 3);
      world.disk(id).is_slow = world.rng.chance(1, 3);
      break;
    case 7:
      world.input(id, [](RaftCore& core) { core.retire(); });
      world.run(100);
      world.cut_power(id);
      world.start(id);
      break;
    case 8:
    case 9:
      world.disk(id).take_snapshot();
      world.input(id, [&](RaftCore& core) { core.trim(world.disk(id).snapshot.end); });
      break;
    case 10:
      if (may_lose_a_disk(world)) {
        world.input(world.leader(),
                    [&](RaftCore& core) { core.remove_voter(id).ignore("it may refuse"); });
      }
      break;
    default:
      if (!world.nodes.at(id).core) {
        world.start(id);
      }
  }
}

void heal_and_expect_progress(World& world) {
  world.blocked.clear();
  world.loss_percent = 0;
  for (const auto& [id, node] : world.nodes) {
    node.disk->is_full = false;
    node.disk->is_slow = false;
    if (!node.core) {
      world.start(id);
    }
  }
  world.run(10'000);
  ASSERT_NE(world.leader(), kNoNode);
  const Offset end = world.propose(world.leader());
  world.run(500);
  for (const auto& [id, node] : world.nodes) {
    EXPECT_EQ(node.disk->applied, end) << "node " << id;
    EXPECT_EQ(has_voter(node.core->voters(), node.key),
              find_voter(world.configured, id) != nullptr);
  }
}

TEST(RaftSimulation, KeepsItsInvariantsUnderFaultsAndRecoversAfterwards) {
  const std::uint64_t first = weir::testing::given_seed().value_or(1);
  const std::uint64_t seeds = weir::testing::rounds<std::uint64_t>(100, 5000);
  int installs = 0;
  std::size_t wiped = 0;
  for (std::uint64_t seed = first; seed < first + seeds && !HasFailure(); ++seed) {
    SCOPED_TRACE(fmt::format("WEIR_TEST_SEED={}", seed));
    World world(static_cast<NodeId>(3 + seed % 3), 1, seed);
    world.loss_percent = static_cast<std::uint32_t>(seed % 4 * 7);
    world.run(static_cast<int>(seed % 5 * 500));
    for (int step = 0; step < 120 && !HasFailure(); ++step) {
      inject_fault(world);
      for (const auto& [id, node] : world.nodes) {
        if (node.core && node.core->leader() == id) {
          world.propose(id);
        }
      }
      world.run(static_cast<int>(world.rng.below(300)));
    }
    heal_and_expect_progress(world);
    wiped += world.disks.size() - world.nodes.size();
    for (const auto& [key, disk] : world.disks) {
      installs += disk.installs;
    }
  }
  EXPECT_GT(installs, 0);
  EXPECT_GT(wiped, 0U);
}

}  // namespace
}  // namespace weir::log::raft_test
