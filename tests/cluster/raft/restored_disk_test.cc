#include "log/cluster/raft/formation.h"
#include "log/cluster/raft/outdated_copy_check.h"
#include "tests/cluster/raft/raft_world.h"

namespace weir::log::restored_disk_test {
namespace {

using raft_test::Disk;
using raft_test::World;

void restore(World& world, NodeId id, const Disk& copy) {
  world.cut_power(id);
  world.disk(id) = copy;
  world.start(id);
}

TEST(RestoredRaftDisk, IsDetectedByWhatItHasAcknowledged) {
  World world(3);
  world.run(3000);
  const NodeId leader = world.leader();
  const NodeId follower = (leader % 3) + 1;
  const Disk copy = world.disk(follower);
  world.propose(leader);
  world.run(500);
  restore(world, follower, copy);
  world.run(500);
  EXPECT_EQ(world.core(follower).mismatch(), DiskMismatch::kLostEntries);
  EXPECT_EQ(world.core(leader).mismatch(), DiskMismatch::kNone);
}

TEST(RestoredRaftDisk, IsNotSuspectedAfterPowerCutsAndLateMessages) {
  for (std::uint64_t seed = 0; seed < 5; ++seed) {
    World world(3, 1, seed);
    world.loss_percent = 20;
    for (int round = 0; round < 40; ++round) {
      const auto id = static_cast<NodeId>(world.rng.between(1, 4));
      world.propose(world.leader() == kNoNode ? id : world.leader());
      world.run(300);
      ASSERT_EQ(world.core(id).mismatch(), DiskMismatch::kNone) << "seed " << seed;
      world.cut_power(id);
      world.start(id);
    }
  }
}

// Two voters return from older copies and elect a leader before the third one starts.
TEST(RestoredRaftDisk, DoesNotOverwriteWhatANewerDiskHasCommitted) {
  for (const int later_proposals : {0, 10}) {
    World world(3);
    world.run(3000);
    const std::map<NodeId, Disk> copies{{1, world.disk(1)}, {2, world.disk(2)}};
    const std::vector<RaftEntry> committed_then = world.committed;
    for (int i = 0; i < 3; ++i) {
      world.propose(world.leader());
    }
    world.run(500);
    const Offset end = world.core(3).commit();
    world.isolate(3);
    world.committed = committed_then;
    for (const auto& [id, copy] : copies) {
      restore(world, id, copy);
    }
    world.run(3000);
    for (int i = 0; i < later_proposals; ++i) {
      world.propose(world.leader());
    }
    world.run(500);
    world.blocked.clear();
    world.run(1000);
    EXPECT_EQ(world.core(3).mismatch(), DiskMismatch::kLeaderLacks) << later_proposals;
    EXPECT_EQ(world.disk(3).end(), end);
  }
}

struct OutdatedCopy : ::testing::Test {
  // The cluster's registration of this directory. The copy's log ends at offset 10.
  MetadataImage registered(std::int64_t epoch, const Uuid& incarnation, bool is_fenced) const {
    MetadataImage image;
    EXPECT_TRUE(image.apply(BrokerImage{1, incarnation, epoch, is_fenced, self.directory}).ok());
    return image;
  }

  Rng rng{1};
  const Peer self{1, rng.uuid(), rng.uuid(), ""};
  const Uuid other = rng.uuid();
  OutdatedCopyCheck check{self, Offset(10)};
};

TEST_F(OutdatedCopy, KnownAndOwnRegistrationsAreNoEvidence) {
  EXPECT_FALSE(check.is_outdated(registered(5, other, false), 5));
  EXPECT_FALSE(check.is_outdated(registered(20, self.incarnation, false), 20));
}

TEST_F(OutdatedCopy, AnyLaterActiveRegistrationIsEvidence) {
  EXPECT_TRUE(check.is_outdated(registered(20, other, false), -1));
  EXPECT_TRUE(check.is_outdated(registered(25, other, true), 20));
}

TEST_F(OutdatedCopy, TheLaterRegistrationMustHaveBeenActive) {
  EXPECT_FALSE(check.is_outdated(registered(20, other, true), 5));
  EXPECT_TRUE(check.is_outdated(registered(30, self.incarnation, true), 20));
}

TEST(RecoveredFormation, SupersedesOnlyItsAncestors) {
  Rng rng(1);
  Uuid first = rng.uuid();
  first.bytes[8] = first.bytes[9] = 0xff;  // the generation wraps around
  const Uuid second = successor_of(first, rng);
  const Uuid rival = successor_of(first, rng);
  EXPECT_TRUE(supersedes(second, first));
  EXPECT_TRUE(supersedes(successor_of(second, rng), first));
  EXPECT_FALSE(supersedes(first, second));
  EXPECT_NE(second, rival);
  EXPECT_FALSE(supersedes(second, rival) || supersedes(rival, second));
  EXPECT_FALSE(supersedes(second, rng.uuid()));
}

}  // namespace
}  // namespace weir::log::restored_disk_test
