// Session state in RocksDB: checkpoints, eviction, expiry, queries and several processors.
#include "operators/commit/session_keys.h"
#include "tests/operators/session/exactly_once_fixture.h"
#include "tests/operators/session/session_world.h"

#include <weir/runtime/rng.h>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>

namespace weir::session_state_test {
namespace {

using testing::ExactlyOnceWorld;
using Crash = ExactlyOnceWorld::Crash;
using Step = testing::SteppedLog::Step;
using Values = std::vector<std::string>;
using std::chrono::seconds;

constexpr const char* kChangelog = "bots-chat-session-changelog";

class SessionState : public testing::ExactlyOnceTest,
                     public ::testing::WithParamInterface<ProcessingGuarantee> {
 protected:
  void SetUp() override {
    world.options.processing_guarantee = GetParam();
    world.options.state_dir = "/state";
    world.options.files = &world.files;
    ASSERT_TRUE(world.start());
  }
  void run(int rounds = 20) {
    const Status ran = world.run(rounds);
    ASSERT_TRUE(ran.ok()) << ran.error().to_string();
  }
  void start() {
    const Status opened = world.open_processor();
    ASSERT_TRUE(opened.ok()) << opened.error().to_string();
    run();
  }
  void restart_after(Crash crash) {
    world.crash(crash);
    ASSERT_TRUE(world.start());
    start();
  }
  void process(const Values& sessions) {
    std::vector<ExactlyOnceWorld::Message> messages;
    messages.reserve(sessions.size());
    for (const std::string& session : sessions) {
      messages.push_back({session, ""});
    }
    world.send(messages);
    world.run_to_end();
  }
  std::int64_t count_of(const std::string& session) {
    return world.processor->query_value_as<std::int64_t>(session, "count").value().value_or(0);
  }
};

INSTANTIATE_TEST_SUITE_P(Guarantees, SessionState,
                         ::testing::Values(ProcessingGuarantee::kAtLeastOnce,
                                           ProcessingGuarantee::kExactlyOnceV2));

TEST_P(SessionState, RestoresOnlyTheChangelogAfterTheCheckpoint) {
  world.options.state_dir.clear();  // only a changelog, as version 0.1 leaves it
  start();
  process({"a", "b", "c"});
  world.close();
  world.options.state_dir = "/state";
  start();
  EXPECT_EQ(world.processor->counts().restored, 3U);
  world.close();
  start();
  EXPECT_EQ(world.processor->counts().restored, 0U);
  process({"a"});
  restart_after(Crash::kKill);
  EXPECT_EQ(world.processor->counts().restored, 1U);
  EXPECT_EQ(count_of("a"), 2);
  EXPECT_EQ(count_of("b"), 1);
}

TEST_P(SessionState, IsRebuiltOnceAfterARestoreWhateverTheClocksSay) {
  start();
  process({"a"});
  std::uint64_t changes = 1;
  for (const char* restored_ms : {"1", "9000000000000"}) {
    world.close();
    ASSERT_TRUE(
        world.log->admin().alter_topic(kChangelog, {{"weir.restored.ms", restored_ms}}, {}).ok());
    start();
    EXPECT_EQ(world.processor->counts().restored, changes);
    process({"a"});
    ++changes;
    world.close();
    start();
    EXPECT_EQ(world.processor->counts().restored, 0U);
  }
  EXPECT_EQ(count_of("a"), 3);
}

TEST_P(SessionState, NeitherQueriesNorCheckpointsSeeUncommittedWrites) {
  world.options.checkpoint_changelog_bytes = 1;
  start();
  process({"a"});
  world.stepped->on_step = [](Step step) {
    return step == Step::kOffsets ? Status(testing::broken()) : Status();
  };
  world.send("a");
  world.send("a");
  run();
  EXPECT_EQ(world.processor->counts().handled, 3U);
  EXPECT_EQ(count_of("a"), 1);
  restart_after(Crash::kPowerCut);
  world.run_to_end();
  EXPECT_EQ(count_of("a"), 3);
}

TEST_P(SessionState, MayBeLargerThanItsMemory) {
  world.options.state_bytes_max = 16U << 10U;
  start();
  Values sessions(1'500);
  std::ranges::generate(sessions, [i = 0]() mutable { return fmt::format("s{}", i++); });
  process(sessions);
  process(sessions);
  restart_after(Crash::kPowerCut);
  process(sessions);
  Values scanned;
  const auto visit = [&](ByteView session, ByteView value) {
    scanned.emplace_back(session);
    return Serde<std::int64_t>::read(value).value() == 3;
  };
  ASSERT_TRUE(world.processor->query_values("count", visit).ok());
  std::ranges::sort(sessions);
  EXPECT_EQ(scanned, sessions);
}

TEST_P(SessionState, ExpiresWithoutFurtherInput) {
  world.options.lanes.state_ttl = seconds(10);
  start();
  process({"a", "b"});
  world.clock.advance(seconds(6));
  process({"a"});
  restart_after(Crash::kKill);
  world.clock.advance(seconds(6));
  run();
  EXPECT_EQ(count_of("a"), 2);
  EXPECT_EQ(count_of("b"), 0);
  EXPECT_EQ(world.read(kChangelog)[std::string("\2") + "bvcount"].back(), "(null)");
  process({"b"});
  EXPECT_EQ(count_of("b"), 1);
}

TEST_P(SessionState, ExpiryKeepsTheLaneMap) {
  world.options.lanes.state_ttl = seconds(10);
  world.options.transaction = SessionTransaction::kBulk;
  world.options.lanes.retry.backoff_base = seconds(30);
  start();
  world.send("a", "s");
  world.send("c");
  run();
  world.clock.advance(seconds(11));
  run();
  restart_after(Crash::kKill);
  EXPECT_EQ(count_of("c"), 0);
  EXPECT_EQ(world.read("answers")["c"], Values{"1:1"});
}

TEST_P(SessionState, IsDeletedWithItsChangelog) {
  start();
  process({"a"});
  world.close();
  ASSERT_TRUE(world.log->admin().delete_topic(kChangelog).ok());
  start();
  EXPECT_EQ(count_of("a"), 0);
}

TEST_P(SessionState, IsNotWrittenByAnOwnerOfAnOlderGeneration) {
  start();
  run();
  world.send("a");
  run(1);  // claims the partition
  world.stepped->on_metadata = [](GroupMetadata member) {
    --member.generation;
    return member;
  };
  run();
  EXPECT_GT(world.processor->counts().handled, 0U);
  EXPECT_TRUE(world.read(kChangelog).empty());
  world.stepped->on_metadata = std::identity();
  world.run_to_end();
  EXPECT_EQ(count_of("a"), 1);
}

TEST_P(SessionState, SurvivesTheReplacementOfAFencedProducer) {
  start();
  process({"a"});
  for (const TransactionListing& producer : world.log->admin().list_transactions().value()) {
    ASSERT_TRUE(
        world.log->make_sink({.client_id = {}, .transactional_id = producer.transactional_id})
            .ok());
  }
  process({"a", "a"});
  EXPECT_EQ(count_of("a"), 3);
}

TEST_P(SessionState, CommitsAnOldAndAnAddedPartitionTogether) {
  world.options.accepted_changes = "keep:chat";
  start();
  process({"a"});
  ASSERT_TRUE(world.log->admin().grow_topic("chat", 3).ok());
  for (int round = 0; round < 100 && world.processor->positions().size() < 3; ++round) {
    world.clock.advance(seconds(1));
    run(1);
  }
  world.send("a");
  testing::send_to(*world.log, {"chat", PartitionId(2)}, "z", "1");
  run();
  EXPECT_EQ(count_of("a"), 2);
  EXPECT_EQ(world.committed(2), 1);
}

TEST_P(SessionState, KeepsItsLaneMapWhenTheCommitMetadataIsRejected) {
  world.options.transaction = SessionTransaction::kBulk;
  world.options.lanes.retry.backoff_base = seconds(30);
  start();
  world.send("a", "s");
  world.send("c");
  run();
  ASSERT_EQ(count_of("c"), 1);
  world.stepped->on_step = [is_first = true](Step step) mutable {
    return step == Step::kOffsets && std::exchange(is_first, false)
               ? Status(Error(Errc::kInvalidArgument, "OFFSET_METADATA_TOO_LARGE"))
               : Status();
  };
  world.send("e");
  // Under exactly-once the metadata has no lane map that could be moved to the topic.
  EXPECT_EQ(world.run(20).ok(), GetParam() == ProcessingGuarantee::kAtLeastOnce);
  restart_after(Crash::kKill);
  EXPECT_EQ(count_of("c"), 1);
  EXPECT_EQ(count_of("e"), 1);
}

// Three processors share two partitions and one state directory.
TEST_P(SessionState, MovesBetweenProcessorsWithDefaultSettings) {
  std::vector<std::unique_ptr<SessionProcessor>> running;
  const auto send_and_run = [&] {
    world.send("a");
    world.send("b");
    for (std::size_t round = 0; round < 90; ++round) {
      world.processor.swap(running[round % running.size()]);
      run(1);
      world.processor.swap(running[round % running.size()]);
    }
  };
  for (int i = 0; i < 3; ++i) {
    start();
    running.push_back(std::move(world.processor));
    send_and_run();
  }
  EXPECT_EQ(
      std::ranges::count_if(running, [](const auto& one) { return one->positions().empty(); }), 1);
  while (running.size() > 1) {
    ASSERT_TRUE(running.front()->close(SessionEngine::Close::kDrainRunning, seconds(1)).ok());
    running.erase(running.begin());
    send_and_run();
  }
  EXPECT_EQ(world.read("answers")["a"], (Values{"1:1", "2:2", "3:3", "4:4", "5:5"}));
  world.processor = std::move(running.front());
  world.expect_serial();
}

TEST(SessionTtl, ReadingRenewsAValueAndAnExpiredOneIsAbsent) {
  testing::SessionWorld world;
  world.options.lanes.state_ttl = seconds(10);
  Values seen;
  world.open([&](const SessionRecord& /*record*/, SessionContext& session) {
    WEIR_OUTCOME_TRY_ASSIGN(const auto name, session.get_as<std::string>("name"));
    seen.push_back(name.value_or("absent"));
    return to_outcome(name.has_value() ? Status() : session.put("name", ByteView("ann")));
  });
  for (const int pause : {0, 8, 8, 11}) {
    world.clock.advance(seconds(pause));
    world.send("s", "");
    world.run_ok();
  }
  EXPECT_EQ(seen, (Values{"absent", "ann", "ann", "absent"}));
  EXPECT_EQ(world.processor->query_value("s", "name", "other").error().code(),
            Errc::kInvalidArgument);
}

internal::StorePage page_of(const std::map<std::string, std::string>& table,
                            const state::KeyRange& range, std::size_t limit) {
  internal::StorePage page;
  for (auto row = table.lower_bound(range.from);
       row != table.end() && (!range.to || row->first < *range.to); ++row) {
    page.push_back({row->first, row->second});
  }
  if (range.reverse) {
    std::ranges::reverse(page);
  }
  page.resize(std::min(page.size(), limit));
  return page;
}

TEST(SessionKeys, PagesMatchAnOrderedMap) {
  Rng rng(1);
  const auto random_session = [&] {
    std::string session(rng.chance(1, 10) ? 125 + rng.below(5) : rng.below(4), '\0');
    std::ranges::generate(session, [&] { return "\0av\xff"[rng.below(4)]; });
    return session;
  };
  std::map<std::string, std::string> stored;
  std::map<std::string, std::string> expected;
  for (int i = 0; i < 60; ++i) {
    const std::string session = random_session();
    stored[internal::session_key(ByteView(session), internal::SessionKeyKind::kValue, "n")] =
        expected[session] = std::to_string(i);
    stored[internal::session_key(ByteView(random_session()), internal::SessionKeyKind::kValue,
                                 "nn")] = "other";
  }
  for (int i = 0; i < 500; ++i) {
    const state::KeyRange range{random_session(),
                                rng.chance(1, 4) ? std::nullopt : std::optional(random_session()),
                                rng.chance(1, 2)};
    const std::size_t limit = 1 + rng.below(12);
    const auto page =
        internal::read_session_page(std::bind_front(page_of, std::cref(stored)), "n", range, limit);
    ASSERT_TRUE(std::ranges::equal(
        *page, page_of(expected, range, limit),
        [](const auto& a, const auto& b) { return a.key == b.key && a.value == b.value; }))
        << i;
  }
}

}  // namespace
}  // namespace weir::session_state_test
