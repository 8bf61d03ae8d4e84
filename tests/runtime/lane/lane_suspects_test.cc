#include "tests/runtime/lane/lanes_world.h"

#include <weir/runtime/commit_metadata.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <string>
#include <vector>

// Attempts and crashes that outlive the process.

namespace weir::internal::lane_suspects_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using Names = std::vector<std::string>;

LaneOptions options_for(OnExhausted policy) {
  LaneOptions options;
  options.retry.on_exhausted = policy;
  options.retry.backoff_base = milliseconds(1);
  options.retry.jitter = 0;
  return options;
}

// The next process of the same group: what was committed and the log are there, nothing else.
class NextProcess : public LanesTest {
 public:
  NextProcess(const LanesTest& before, const std::map<Offset, std::uint8_t>& crashes,
              LaneOptions options = {})
      : LanesTest(options) {
    log = before.log;
    committed = before.committed;
    assign();
    engine.dispatcher.suspect(0, crashes);
  }
};

// Handler failures: attempts of 3 and more ride in the payload, also when nothing else happens.
TEST(Lanes, AttemptsOfEveryFailingRecordSurviveARestart) {
  LanesTest test(options_for(OnExhausted::kDeadLetter));
  test.assign();
  test.feed({"a", "b", "c"});
  for (int failure = 0; failure < 4; ++failure) {
    for (int session = 0; session < 3; ++session) {
      test.fail(*test.start());
    }
    test.engine.advance(seconds(1));
    test.commit();
  }

  NextProcess next(test, {}, options_for(OnExhausted::kDeadLetter));
  next.fetch();
  for (int session = 0; session < 3; ++session) {
    EXPECT_EQ(next.start()->number, 5U);
  }
}

TEST(Lanes, NoRecordRunsBeforeACommitHasNamedTheSuspects) {
  LanesTest test;
  test.assign();
  test.feed({"a", "b", "c"});
  NextProcess next(test, {{Offset(1), 1}});
  next.fetch();
  EXPECT_FALSE(next.start().has_value());
  EXPECT_TRUE(next.engine.dispatcher.awaits_commit(0));
  // A commit that does not pass does not count.
  EXPECT_FALSE(next.engine.dispatcher.begin_commit(next.engine.now).empty());
  next.engine.dispatcher.finish_commit(CommitResult::kRetry);
  EXPECT_FALSE(next.start().has_value());

  next.commit();
  next.engine.settle();

  EXPECT_EQ(decode_commit_metadata(next.committed.metadata)->crashes,
            (std::map<Offset, std::uint8_t>{{Offset(1), 1}}));
  EXPECT_EQ(next.run_all(), (Names{"a/1", "b/1", "c/1"}));
  next.commit();
  EXPECT_TRUE(decode_commit_metadata(next.committed.metadata)->crashes.empty());
}

TEST(Lanes, ACommitNamesThoseThatEndedMostProcesses) {
  LanesTest test;
  test.assign();
  test.feed(Names(30, "a"));
  std::map<Offset, std::uint8_t> crashes = {{Offset(25), 2}, {Offset(29), 4}};
  for (int i = 0; i < 20; ++i) {
    crashes[Offset(i)] = 1;
  }
  NextProcess next(test, crashes);
  next.commit();

  const auto named = decode_commit_metadata(next.committed.metadata)->crashes;
  EXPECT_EQ(named.size(), kCommitCrashesMax);
  EXPECT_EQ(named.at(Offset(25)), 2);
  EXPECT_EQ(named.at(Offset(29)), 4);
  EXPECT_TRUE(named.contains(Offset(13)));
  EXPECT_FALSE(named.contains(Offset(14)));
}

// What was finished above the offset stays finished although this commit saw no record yet.
TEST(Lanes, TheFirstCommitKeepsTheFormerLaneMap) {
  LanesTest test;
  test.assign();
  test.feed({"a", "b", "c"});
  ASSERT_TRUE(test.start().has_value());  // "a" does not end
  EXPECT_EQ(test.run_all(), (Names{"b/1", "c/1"}));
  test.commit();
  EXPECT_EQ(test.committed.offset, Offset(0));

  NextProcess next(test, {{Offset(0), 1}});
  next.commit();
  NextProcess last(next, {});
  last.fetch();
  EXPECT_EQ(last.run_all(), (Names{"a/1"}));
}

// Nothing is finished above the offset, so attempts are all that there is to keep.
TEST(Lanes, TheFirstCommitKeepsFormerAttempts) {
  LanesTest test(options_for(OnExhausted::kDeadLetter));
  test.assign();
  test.feed({"a", "b"});
  for (int failure = 0; failure < 3; ++failure) {
    test.fail(*test.start());
    test.fail(*test.start());
    test.engine.advance(seconds(1));
  }
  test.commit();

  NextProcess next(test, {{Offset(0), 1}}, options_for(OnExhausted::kDeadLetter));
  next.commit();
  NextProcess last(next, {}, options_for(OnExhausted::kDeadLetter));
  last.fetch();
  const Attempt a = *last.start();
  EXPECT_EQ(a.number, 5U);  // three failures, a crash
  last.finish(a, Outcome::ok());
  EXPECT_EQ(last.start()->number, 4U);
}

// A host that knows no file of the former process still knows what was committed.
TEST(Lanes, CommittedCrashesCountWhereverThePartitionGoes) {
  LanesTest test;
  test.assign();
  test.feed({"a"});
  NextProcess next(test, {{Offset(0), 2}});
  next.commit();
  NextProcess elsewhere(next, {});
  EXPECT_FALSE(elsewhere.engine.dispatcher.awaits_commit(0));
  elsewhere.fetch();
  EXPECT_EQ(elsewhere.start()->number, 3U);
}

// After a process was killed everything that ran is suspected, and nearly all of it is innocent.
TEST(Lanes, SuspectsOfOneCrashRunSideBySide) {
  LanesTest test;
  test.assign();
  std::map<Offset, std::uint8_t> crashes;
  for (int i = 0; i < 100; ++i) {
    test.feed({"session-" + std::to_string(i)});
    crashes[Offset(i)] = 1;
  }
  NextProcess next(test, crashes);
  next.commit();
  next.fetch();
  int running = 0;
  while (next.start().has_value()) {
    ++running;
  }
  EXPECT_EQ(running, 100);
}

// Two partitions with a record for each of these sessions; that of "suspect" ran
// when two processes ended.
struct TwoPartitions {
  explicit TwoPartitions(const Names& sessions) {
    for (std::uint32_t partition = 0; partition < 2; ++partition) {
      TestLog log;
      std::map<Offset, std::uint8_t> crashes;
      for (const std::string& session : sessions) {
        if (session == "suspect") {
          crashes[log.end] = 2;
        }
        log.add(session, 1);
      }
      engine.dispatcher.assign(partition, {Offset(0), kNoLeaderEpoch, ""}, 1, log.end);
      engine.dispatcher.suspect(partition, crashes);
      engine.dispatcher.offer(partition, make_block(log, Offset(0), 100), {}, engine.now);
    }
    engine.dispatcher.begin_commit(engine.now);
    engine.dispatcher.finish_commit(CommitResult::kOk);
    engine.settle();
  }
  // Partition and session of what starts now, in the order of the partitions.
  Names start() {
    Names names;
    for (Attempt attempt; engine.start(attempt);) {
      names.push_back(std::to_string(attempt.partition) + " " +
                      std::string(attempt.session.view()));
      running[names.back()] = attempt;
    }
    std::ranges::stable_sort(names, {}, [](const std::string& name) { return name.front(); });
    engine.settle();
    return names;
  }
  void finish(const Names& names) {
    for (const std::string& name : names) {
      engine.finish(running.at(name), Outcome::ok());
      running.erase(name);
    }
    engine.settle();
  }
  void advance(Duration by) {
    engine.advance(by);
    engine.settle();
  }

  Engine engine{DispatchOptions{}, {}, 1};
  std::map<std::string, Attempt> running;
};

// Whatever runs beside a record that ends the process would be given up with it.
TEST(Lanes, ARecordThatMayBeGivenUpRunsAloneInTheProcess) {
  TwoPartitions test({"suspect", "a", "a"});
  EXPECT_EQ(test.start(), (Names{"0 a", "1 a"}));
  test.finish({"0 a"});
  EXPECT_EQ(test.start(), Names{});
  test.finish({"1 a"});

  EXPECT_EQ(test.start(), Names{"0 suspect"});
  EXPECT_EQ(test.running["0 suspect"].number, 3U);
  EXPECT_EQ(test.start(), Names{});
  test.finish({"0 suspect"});
  EXPECT_EQ(test.start(), Names{"1 suspect"});
  test.finish({"1 suspect"});
  EXPECT_EQ(test.start(), (Names{"0 a", "1 a"}));
}

TEST(Lanes, ASuspectWhosePartitionWentHoldsNobodyUp) {
  TwoPartitions test({"suspect", "a", "a"});
  EXPECT_EQ(test.start(), (Names{"0 a", "1 a"}));
  test.engine.dispatcher.release(0);
  test.finish({"0 a", "1 a"});
  EXPECT_EQ(test.start(), Names{});  // worker 0 has its turn and nobody to run

  EXPECT_EQ(test.start(), Names{"1 suspect"});
  test.finish({"1 suspect"});
  EXPECT_EQ(test.start(), Names{"1 a"});
}

// A handler that hangs stops neither a suspect nor the others. Two suspects do not meet.
TEST(Lanes, NobodyIsHeldUpForLong) {
  TwoPartitions test({"suspect", "hangs", "a", "a"});
  EXPECT_EQ(test.start(), (Names{"0 hangs", "0 a", "1 hangs", "1 a"}));
  test.finish({"0 a", "1 a"});
  test.advance(milliseconds(999));
  EXPECT_EQ(test.start(), Names{});
  test.advance(milliseconds(1));
  EXPECT_EQ(test.start(), Names{"0 suspect"});
  test.advance(milliseconds(999));
  EXPECT_EQ(test.start(), Names{});
  test.advance(milliseconds(1));
  EXPECT_EQ(test.start(), (Names{"0 a", "1 a"}));
  test.finish({"0 a", "1 a"});

  test.advance(seconds(50));
  EXPECT_EQ(test.start(), Names{});
  test.finish({"0 suspect"});
  test.advance(seconds(1));
  EXPECT_EQ(test.start(), Names{"1 suspect"});
}

// Its session waits for it, those of other suspects do not.
TEST(Lanes, ASuspectThatHangsLosesItsTurnAfterAMinute) {
  TwoPartitions test({"suspect", "suspect"});
  EXPECT_EQ(test.start(), Names{});
  EXPECT_EQ(test.start(), Names{"0 suspect"});
  EXPECT_EQ(test.engine.dispatcher.next_due(), test.engine.now + seconds(1));
  test.advance(seconds(1));
  EXPECT_EQ(test.engine.dispatcher.next_due(), test.engine.now + seconds(59));
  test.advance(seconds(58));
  EXPECT_EQ(test.start(), Names{});
  test.advance(seconds(1));  // the others are waited for once more, the first among them
  EXPECT_EQ(test.start(), Names{});
  test.advance(seconds(1));
  EXPECT_EQ(test.start(), Names{"1 suspect"});

  // What ends late is not taken for the end of another's turn.
  test.finish({"0 suspect"});
  for (int i = 0; i < 5; ++i) {
    test.advance(seconds(1));
    EXPECT_EQ(test.start(), Names{});
  }
  test.finish({"1 suspect"});
  EXPECT_EQ(test.start(), Names{"0 suspect"});
}

// Turns that were given while the handler of another one held the worker.
TEST(Lanes, NoTurnIsLostAtAWorkerThatHangs) {
  LanesTest test;
  test.assign();
  test.feed({"a", "b", "c"});
  NextProcess next(test, {{Offset(0), 2}, {Offset(1), 2}, {Offset(2), 2}});
  next.commit();
  next.fetch();
  const Attempt a = *next.start();
  for (int i = 0; i < 300; ++i) {
    next.engine.advance(seconds(1));
    next.engine.take_messages();
  }
  next.finish(a, Outcome::ok());
  EXPECT_EQ(next.run_all(), (Names{"b/1", "c/1"}));
}

TEST(Lanes, ARecordThatEndedThreeProcessesIsADeadLetter) {
  LanesTest test;
  test.assign();
  test.feed({"a", "a", "b"});
  NextProcess next(test, {{Offset(0), 3}}, options_for(OnExhausted::kDeadLetter));
  next.commit();
  next.fetch();

  EXPECT_EQ(next.run_all(), (Names{"b/1"}));
  ASSERT_EQ(next.engine.letters.size(), 1U);
  const DeadLetter letter = next.engine.letters[0];
  EXPECT_EQ(letter.reason, DeadLetterReason::kCrashLoop);
  EXPECT_EQ(dead_letter_reason_name(letter.reason), "crash_loop");
  EXPECT_EQ(letter.attempts, 3U);
  EXPECT_THAT(letter.cause, ::testing::HasSubstr("crashed 3 times"));
  next.engine.answer_letters(true);
  EXPECT_EQ(next.run_all(), (Names{"a/2"}));
  EXPECT_EQ(next.commit_value(), Offset(3));
}

TEST(Lanes, FollowsThePolicyOfExhaustedRecords) {
  LanesTest test;
  test.assign();
  test.feed({"a", "a"});
  const auto next = [&](OnExhausted policy) {
    auto process = std::make_unique<NextProcess>(
        test, std::map<Offset, std::uint8_t>{{Offset(0), 3}}, options_for(policy));
    process->commit();
    process->fetch();
    return process;
  };
  EXPECT_EQ(next(OnExhausted::kDrop)->run_all(), (Names{"a/2"}));

  const auto stopped = next(OnExhausted::kStop);
  EXPECT_FALSE(stopped->start().has_value());
  stopped->engine.settle();
  EXPECT_TRUE(stopped->engine.dispatcher.stop_cause().has_value());

  // Tried again for ever, at the longest back-off.
  const auto blocked = next(OnExhausted::kBlock);
  EXPECT_FALSE(blocked->start().has_value());
  blocked->engine.advance(seconds(29));
  EXPECT_FALSE(blocked->start().has_value());
  blocked->engine.advance(seconds(2));
  EXPECT_EQ(blocked->run_all(), (Names{"a/1", "a/2"}));

  const auto held = next(OnExhausted::kQuarantine);
  EXPECT_TRUE(held->run_all().empty());
  held->engine.answer_letters(true);
  EXPECT_TRUE(held->run_all().empty());
  EXPECT_EQ(held->engine.shard.size().quarantined, 1U);
}

TEST(Lanes, NeverGivesUpWhenCrashesMaxIsZero) {
  LanesTest test;
  test.assign();
  test.feed({"a"});
  LaneOptions options;
  options.crashes_max = 0;
  NextProcess next(test, {{Offset(0), 255}}, options);
  next.commit();
  next.fetch();
  EXPECT_EQ(next.run_all(), (Names{"a/1"}));
}

}  // namespace
}  // namespace weir::internal::lane_suspects_test
