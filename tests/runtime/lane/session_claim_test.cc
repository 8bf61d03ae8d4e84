#include "tests/runtime/lane/session_engine_fixture.h"

#include <weir/runtime/commit_metadata.h>
#include <weir/runtime/testing/memory_file_system.h>

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace weir::session_claim_test {
namespace {

using std::chrono::seconds;
using testing::without_threads;
using World = testing::EngineWorld;
using Texts = std::vector<std::string>;

void claim_partitions(SessionEngine::Parts& parts) {
  parts.on_fence = [](std::uint32_t /*number*/, FencingToken /*token*/) {};
}

void run_rounds(World& world, int count) {
  world.run_until([&] { return count-- <= 0; });
}

CommittedOffset commit_of(World& world, std::size_t partition) {
  return world.group.committed({&world.all[partition], 1})->front().value_or(CommittedOffset());
}

void overwrite(World& world, const CommittedOffset& committed) {
  const PartitionOffset offset{world.all[0], committed};
  ASSERT_TRUE(world.group.commit({&offset, 1}).ok());
}

// The group stays in generation 3, as it does for a static member.
class SessionFence : public ::testing::Test {
 public:
  SessionFence() {
    world.change_parts = claim_partitions;
    world.handlers.outcome = [this](const Attempt& attempt) {
      last = attempt.fence;
      return Outcome::ok();
    };
    world.restart();
  }
  FencingToken next_token() {
    last.reset();
    world.produce(1, 1);
    world.run_until([&] { return last.has_value(); });
    return last.value_or(FencingToken());
  }

  std::optional<FencingToken> last;
  World world{without_threads()};
};

TEST_F(SessionFence, RisesWhenAStaticMemberRestarts) {
  const FencingToken first = next_token();
  world.group.due.emplace_back([&](GroupListener& listener) {
    listener.on_revoked(world.all);
    listener.on_assigned(world.all);
  });
  const FencingToken second = next_token();
  world.restart();
  EXPECT_LT(first, second);
  EXPECT_LT(second, next_token());
}

TEST_F(SessionFence, RisesWhenTheGroupHasLostIt) {
  next_token();
  world.restart();
  const FencingToken before = next_token();
  world.restart();
  overwrite(world, {Offset(0), kNoLeaderEpoch, {}});
  world.clock.advance(seconds(10));
  EXPECT_LT(before, next_token());
}

TEST_F(SessionFence, ContinuesFromTheGroupsGenerationAfterAnOlderVersion) {
  overwrite(world, {Offset(0), kNoLeaderEpoch, encode_commit_metadata({})});
  EXPECT_EQ(next_token().generation, 4);
}

TEST_F(SessionFence, NoRecordRunsBeforeItIsStored) {
  world.group.commit_error = Error(Errc::kTimedOut, "rebalance in progress");
  world.group.repeats_commit_error = true;
  world.produce(1, 1);
  run_rounds(world, 100);
  EXPECT_FALSE(last.has_value());
  EXPECT_LE(world.group.commits, 11);  // one in 50 ms

  world.group.commit_error = {};
  world.group.repeats_commit_error = false;
  run_rounds(world, 20);
  EXPECT_TRUE(last.has_value());
  EXPECT_EQ(commit_of(world, 1).metadata, "");  // it is idle
}

TEST_F(SessionFence, ASharedTokenIsStoredWithItsFirstUser) {
  world.change_parts = [](SessionEngine::Parts& parts) {
    claim_partitions(parts);
    parts.fence_owner = [](std::uint32_t /*number*/) { return 1U; };
  };
  world.restart();
  next_token();
  EXPECT_NE(commit_of(world, 1).metadata, "");
}

// Processes that take turns on two partitions. From its crash on, a process changes nothing.
class Processes {
 public:
  // With 0 directories, each process starts with an empty one.
  explicit Processes(std::size_t directories, std::uint32_t crashes_max = 3)
      : files_of_(directories) {
    world.options.crashes_max = crashes_max;
    world.handlers.outcome = [this](const Attempt& attempt) {
      if (is_dead_) {
        return Outcome::retry(Error(Errc::kTimedOut, "dead"), std::chrono::hours(1));
      }
      attempts_max = std::max(attempts_max, attempt.number);
      return handle(attempt);
    };
  }

  void start() {
    world.engine.reset();
    files_.emplace();
    if (!files_of_.empty() && !file().empty()) {
      EXPECT_TRUE(replace_file(*files_, kPath, ByteView(file())).ok());
    }
    is_dead_ = world.group.repeats_commit_error = false;
    world.group.commit_error = {};
    world.log_end = world.backend.admin().offsets(world.all[0])->high_watermark;
    world.change_parts = [this](SessionEngine::Parts& parts) {
      claim_partitions(parts);
      parts.files = &*files_;
      parts.running_records = kPath;
      parts.make_worker = make_worker ? make_worker : parts.make_worker;
    };
    world.restart();
  }
  void crash() {
    if (!files_of_.empty()) {
      file() = *read_file(*files_, kPath);
    }
    ++crashes;
    is_dead_ = world.group.repeats_commit_error = true;
    world.group.commit_error = Error(Errc::kTimedOut, "dead");
  }
  // Restarts after each crash, ten times at most. Returns the dead-letter records.
  Texts finish(const std::function<void()>& each_round = [] {}) {
    const auto is_done = [&] {
      return commit_of(world, 0).offset.value() + commit_of(world, 1).offset.value() ==
             static_cast<std::int64_t>(world.total());
    };
    while (!is_done() && crashes < 10) {
      start();
      world.run_until([&] {
        each_round();
        return is_dead_ || is_done();
      });
    }
    const MutexLock lock(world.handlers.mutex);
    return world.handlers.letters;
  }
  void crash_at(const std::string& value) {
    handle = [this, value](const Attempt& attempt) {
      if (attempt.record->value.view() == value) {
        crash();
      }
      return Outcome::ok();
    };
  }

 private:
  static constexpr const char* kPath = "/running";
  std::string& file() { return files_of_[static_cast<std::size_t>(crashes) % files_of_.size()]; }

  std::optional<testing::MemoryFileSystem> files_;
  Texts files_of_;
  bool is_dead_ = false;

 public:
  std::function<Outcome(const Attempt&)> handle = [](const Attempt&) { return Outcome::ok(); };
  SessionEngine::MakeWorker make_worker;
  int crashes = 0;
  std::uint32_t attempts_max = 0;
  World world{without_threads()};
};

TEST(GroupCrashes, TheLimitHoldsWithAnyNumberOfDirectories) {
  for (const std::uint32_t limit : {2U, 3U, 5U}) {
    for (const std::size_t directories : {0U, 1U, 2U, 3U}) {
      SCOPED_TRACE(::testing::Message() << "limit " << limit << ", directories " << directories);
      Processes group(directories, limit);
      group.world.produce(6, 5);
      group.crash_at("session-2/3");
      EXPECT_EQ(group.finish(), Texts{"session-2/3"});
      EXPECT_EQ(group.crashes, static_cast<int>(limit));
    }
  }
}

TEST(GroupCrashes, ARecordFarAboveTheOffsetTakesOneMore) {
  Processes group(0);
  group.world.produce(1, 800);
  group.crash_at("session-0/520");
  EXPECT_EQ(group.finish(), Texts{"session-0/520"});
  EXPECT_EQ(group.crashes, 4);
}

// The first record of session-2 runs for three seconds, and then ends the process.
TEST(GroupCrashes, ASlowCrashIsFoundWhileOtherSessionsMakeProgress) {
  Processes group(0);
  std::optional<MonotonicTime> crash_time;
  group.handle = [&](const Attempt& attempt) {
    crash_time = attempt.session.view() == "session-2"
                     ? std::optional(group.world.clock.monotonic() + seconds(3))
                     : crash_time;
    return Outcome::ok();
  };
  // A worker that leaves that attempt open.
  class Worker final : public testing::TestWorker {
   public:
    explicit Worker(Processes& group) : TestWorker(group.world.handlers), group_(group) {}
    void run(LaneRuns& runs) override {
      for (Attempt attempt; runs.next(attempt);) {
        if (group_.handle(attempt); attempt.session.view() != "session-2") {
          runs.finish(attempt.run, Outcome::ok());
        }
      }
    }

   private:
    Processes& group_;
  };
  group.make_worker = [&](std::uint32_t /*number*/) { return std::make_unique<Worker>(group); };
  group.world.produce(3, 1);
  int rounds = 0;
  const Texts letters = group.finish([&] {
    if (crash_time.has_value() && group.world.clock.monotonic() >= *crash_time) {
      crash_time.reset();
      group.crash();
    } else if (crash_time.has_value() && ++rounds % 50 == 0) {
      group.world.produce(1, 1);
    }
  });
  EXPECT_EQ(letters, Texts{"session-2/0"});
  EXPECT_EQ(group.crashes, 3);
}

// Each process commits some progress with a backlog, and is killed.
TEST(GroupCrashes, UnrelatedKillsChargeNothingAndAddOneCommitEach) {
  Processes group(0);
  group.world.handlers.attempts_max = 1;
  group.world.produce(8, 250);
  for (int kill = 0; kill < 6; ++kill) {
    const int commits = group.world.group.commits;
    group.start();
    run_rounds(group.world, 250);
    EXPECT_EQ(group.world.group.commits - commits, 2);  // the claim, and one after a second
    group.crash();
  }
  EXPECT_EQ(group.finish(), Texts());
  EXPECT_EQ(group.attempts_max, 1U);
}

TEST(GroupCrashes, ACleanHandoverIsNoCrash) {
  Processes group(0);
  group.world.handlers.attempts_max = 0;
  group.world.produce(2, 2);
  for (int owner = 0; owner < 4; ++owner) {
    group.start();
    run_rounds(group.world, 3);
    ASSERT_TRUE(group.world.engine->close(SessionEngine::Close::kDrainRunning, seconds(1)).ok());
  }
  group.world.handlers.attempts_max = 10;
  EXPECT_EQ(group.finish(), Texts());
  EXPECT_EQ(group.attempts_max, 1U);
}

Result<std::vector<PartitionOffset>> offsets_seen_by(const World& world,
                                                     std::deque<World>& members) {
  std::vector<PartitionOffset> offsets;
  for (World& member : members) {
    const PartitionId partition(&member == &world ? 0 : static_cast<int>(offsets.size()) + 1);
    offsets.push_back({{"chat", partition}, commit_of(member, 0)});
  }
  return offsets;
}

// Members with one partition each, which see each other's commits. Returns the number of
// dead-letter records after `sessions` of each have failed for 170 seconds.
std::size_t letters_after_failures(const std::vector<int>& sessions, bool last_is_healthy = false) {
  std::deque<World> members;
  for (const int count : sessions) {
    World& world = members.emplace_back(without_threads(), 1);
    world.change_parts = [&members, &world](SessionEngine::Parts& parts) {
      claim_partitions(parts);
      parts.group_offsets = [&members, &world] { return offsets_seen_by(world, members); };
    };
    world.handlers.outcome = [&, is_healthy = last_is_healthy && members.size() == sessions.size()](
                                 const Attempt& attempt) {
      return is_healthy && attempt.session.view() == "session-0"
                 ? Outcome::ok()
                 : Outcome::retry(Error(Errc::kTimedOut, "down"));
    };
    world.restart();
    world.produce(count, 1);
  }
  for (int step = 0; step < 340; ++step) {
    if (last_is_healthy) {
      members.back().produce(1, 1);
    }
    for (World& world : members) {
      run_rounds(world, 2);
      world.clock.advance(std::chrono::milliseconds(490));
    }
  }
  std::size_t letters = 0;
  for (World& world : members) {
    const MutexLock lock(world.handlers.mutex);
    letters += world.handlers.letters.size();
  }
  return letters;
}

TEST(GroupOutage, HasTheSameResultWithOneMemberOrThree) {
  EXPECT_EQ(letters_after_failures({24}), 0U);
  EXPECT_EQ(letters_after_failures({10, 8, 6}), 0U);
  EXPECT_EQ(letters_after_failures({5, 4, 1}), 0U);
  EXPECT_EQ(letters_after_failures({9}), 9U);
  EXPECT_EQ(letters_after_failures({4, 4, 1}), 9U);
}

TEST(GroupOutage, AMemberWhoseOtherRecordsSucceedStillExhaustsABadOne) {
  EXPECT_EQ(letters_after_failures({12, 2}, true), 1U);
}

}  // namespace
}  // namespace weir::session_claim_test
