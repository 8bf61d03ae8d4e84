// A session's waiting records in one call.
#include "tests/operators/session/session_world.h"

#include <weir/operators/lanes.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <span>

namespace weir::session_batches_test {

// A value that cannot be decoded while the registry of its schema is down.
struct Registered {
  static inline bool is_down = false;
};

}  // namespace weir::session_batches_test

template <>
struct weir::Serde<weir::session_batches_test::Registered> {
  using Registered = session_batches_test::Registered;
  static constexpr std::string_view kName = "registered";
  static void write(const Registered& /*value*/, std::string& /*out*/) {}
  static Result<Registered> read(ByteView bytes) {
    return Registered::is_down && bytes == "n" ? Result<Registered>(testing::broken())
                                               : Registered();
  }
};

namespace weir::session_batches_test {
namespace {

using std::chrono::milliseconds;
using ::testing::ElementsAre;
using Text = std::string;
using Batch = std::span<const Record<Text, Text>>;
using Lane = LaneContext<Text, Text, Text>;

Text joined(Batch batch) {
  Text all;
  for (const auto& record : batch) {
    all += record.value;
  }
  return all;
}

// Replies with the batch. The state is the session's whole history.
Outcome answer(Batch batch, Lane& lane) {
  lane.state() = lane.state().value_or("") + joined(batch);
  lane.forward({.key = batch.front().key, .value = joined(batch)});
  return Outcome::ok();
}

class SessionBatches : public ::testing::Test {
 protected:
  SessionBatches() { world_.options.lanes.batch_records_max = 8; }

  void send(const Text& letters) {
    for (const char letter : letters) {
      world_.send("ann", Text(1, letter));
    }
  }
  void open(std::function<Outcome(Batch, Lane&)> handler) {
    world_.open(typed_session_handler<Text, Text, Text, Text, Text>(std::move(handler)));
  }
  Text history(const Text& session = "ann") const {
    return world_.processor->query_value(session, "state").value().value_or("");
  }

  testing::SessionWorld world_{1};
};

TEST_F(SessionBatches, TakeTheWaitingRecordsUpToACount) {
  send("abcdefghij");
  open(answer);
  world_.run_ok();
  EXPECT_THAT(world_.values("replies"), ElementsAre("abcdefgh", "ij"));
  EXPECT_EQ(world_.committed(), 10);
}

TEST_F(SessionBatches, AWaitCollectsABurstAndEndsWhenTheBatchIsFull) {
  world_.options.lanes.batch_wait = milliseconds(500);
  open(answer);
  for (const char* letters : {"a", "b", "cdefghij"}) {
    send(letters);
    world_.run_ok();  // 300 ms
  }
  EXPECT_THAT(world_.values("replies"), ElementsAre("ab", "cdefghij"));
}

TEST_F(SessionBatches, ATransientFailureDoesNotSplitOne) {
  send("abc");
  open([](Batch batch, Lane& lane) {
    return lane.attempt().attempt < 3 ? Outcome::retry(testing::broken()) : answer(batch, lane);
  });
  world_.run_ok();
  EXPECT_THAT(world_.values("replies"), ElementsAre("abc"));
}

TEST_F(SessionBatches, OnlyTheBadRecordsAreDeadLettered) {
  world_.options.lanes.retry.attempts_max = 1;
  world_.options.lanes.retry.backoff_max = milliseconds(5);
  send("!abc?de!!fghijklm?");
  open([](Batch batch, Lane& lane) {
    const Outcome ok = answer(batch, lane);
    if (joined(batch).find('!') != Text::npos) {
      return Outcome::dead(testing::broken());
    }
    return joined(batch).find('?') == Text::npos ? ok : Outcome::retry(testing::broken());
  });
  world_.run_ok(200);
  EXPECT_THAT(world_.values("chat.dlq"), ElementsAre("!", "?", "!", "!", "?"));
  EXPECT_EQ(history(), "abcdefghijklm");
}

TEST_F(SessionBatches, AnUndecodableRecordEndsOne) {
  for (const char* value : {"aa", "bb", "bad", "cc"}) {
    world_.send("ann", value);
  }
  world_.open(typed_session_handler<Text, std::int16_t, Text, Text>(
      [](std::span<const Record<Text, std::int16_t>> batch, auto& lane) {
        lane.forward({.key = "ann", .value = std::to_string(batch.size())});
        return Outcome::ok();
      }));
  world_.run_ok();
  EXPECT_THAT(world_.values("replies"), ElementsAre("2", "1"));
  EXPECT_THAT(world_.values("chat.dlq"), ElementsAre("bad"));
}

TEST_F(SessionBatches, AnOutageOfASerdeRepeatsNoCall) {
  Registered::is_down = true;
  send("an");
  std::vector<std::size_t> calls;
  world_.open(typed_session_handler<Text, Registered, Text, Text>(
      [&](std::span<const Record<Text, Registered>> batch, auto&) {
        calls.push_back(batch.size());
        return Outcome::ok();
      }));
  world_.run_ok(600);
  Registered::is_down = false;
  world_.run_ok(2'000);
  EXPECT_THAT(calls, ElementsAre(2U));
}

TEST_F(SessionBatches, RetriesOfAFloodRereadNoFurtherRecords) {
  world_.options.lanes.batch_records_max = 1'000;
  world_.options.lanes.lane_records_max = 16;
  world_.options.lanes.hot = HotSession::kSpill;
  world_.options.lanes.retry.backoff_max = milliseconds(5);
  send(Text(500, 'x'));
  bool is_refusing = true;
  std::size_t largest = 0;
  open([&](Batch batch, Lane& lane) {
    largest = std::max(largest, batch.size());
    return is_refusing ? Outcome::retry(testing::broken(), milliseconds(5)) : answer(batch, lane);
  });
  world_.run_ok(400);
  EXPECT_LE(largest, 32U);
  is_refusing = false;
  world_.run_ok(400);
  EXPECT_EQ(history(), Text(500, 'x'));
}

// A lane map cannot describe all that lies between Ann's two records.
TEST_F(SessionBatches, ACommitNeverHasAPartOfOne) {
  world_.options.lanes.batch_wait = milliseconds(150);
  send("a");
  for (int i = 0; i < 9'000; ++i) {
    world_.send("s" + std::to_string(i % 600), "x");
  }
  send("b");
  open([](Batch batch, Lane& lane) {
    return batch.front().key == "ann" ? answer(batch, lane)
                                      : Outcome::retry(testing::broken(), std::chrono::hours(1));
  });
  world_.run_ok();
  ASSERT_GT(world_.committed(), 0);
  world_.processor.reset();
  open(answer);
  world_.run_ok(200);
  EXPECT_EQ(history(), "ab");
  EXPECT_EQ(history("s0"), Text(15, 'x'));
  EXPECT_EQ(world_.committed(), 9'002);
}

SessionTask book_unless_overtaken(Batch batch, Lane& lane) {
  for (int i = 0; i < 100; ++i) {
    if (lane.has_newer_record()) {
      co_return Outcome::ok();
    }
    [[maybe_unused]] const bool is_due = co_await lane.async().wait_for(milliseconds(10));
  }
  co_return answer(batch, lane);
}

TEST_F(SessionBatches, ARunningHandlerSeesANewerRecordOfItsOwnSession) {
  world_.processor = open_async_sessions(
                         world_.backend, world_.clock, world_.options,
                         typed_session_handler<Text, Text, Text, Text, Text>(book_unless_overtaken))
                         .value();
  world_.send("ann", "London");
  world_.send("bob", "Rome");
  world_.run_ok();
  world_.send("ann", "Paris");
  world_.run_ok(300);
  EXPECT_EQ(history(), "Paris");
  EXPECT_EQ(history("bob"), "Rome");
}

}  // namespace
}  // namespace weir::session_batches_test
