#include "log/client/common/sender_lanes.h"

#include "tests/support/size_of_run.h"

#include <weir/runtime/rng.h>

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>
#include <vector>

namespace weir::log::sender_lanes_test {
namespace {

constexpr RetryPolicy kPolicy{.backoff_base = std::chrono::milliseconds(100),
                              .backoff_max = std::chrono::seconds(1),
                              .jitter = 0};

MonotonicTime at(std::int64_t milliseconds) {
  return MonotonicTime(std::chrono::milliseconds(milliseconds));
}

constexpr Duration kTimeout = std::chrono::hours(1);

OutgoingRecord outgoing(const std::string& session, const std::string& value) {
  return {.topic = "chat", .key = session, .value = value};
}

const Status kFull = Error(Errc::kNoSpace, "the disk is full");

// What a lane may write now.
std::vector<std::string> values(const SenderLanes::Lane& lane) {
  std::vector<std::string> all;
  for (const ProducerRecord& record : SenderLanes::head(lane, 100)) {
    all.emplace_back(record.value.view());
  }
  return all;
}

TEST(SenderLanes, HoldsASessionBackBehindARefusedRecordAndNoOther) {
  SenderLanes lanes(kPolicy, kTimeout, 1);
  lanes.add(outgoing("a", "a1"), at(0));
  SenderLanes::Lane* a = lanes.next(at(0));
  ASSERT_NE(a, nullptr);
  lanes.took(*a, 1, at(0));
  lanes.add(outgoing("a", "a2"), at(0));
  lanes.add(outgoing("b", "b1"), at(0));

  EXPECT_FALSE(lanes.answer(*a, kFull, at(0)).has_value());
  EXPECT_TRUE(lanes.answered(*a, at(0)));

  SenderLanes::Lane* b = lanes.next(at(0));
  ASSERT_NE(b, nullptr);
  EXPECT_EQ(values(*b), (std::vector<std::string>{"b1"}));
  EXPECT_EQ(lanes.next(at(99)), nullptr);
  EXPECT_EQ(lanes.next_due(), at(100));
  a = lanes.next(at(100));
  ASSERT_NE(a, nullptr);
  EXPECT_EQ(values(*a), (std::vector<std::string>{"a1", "a2"}));
}

TEST(SenderLanes, GivesUpARecordBehindItsDeadlineAndGoesOn) {
  SenderLanes lanes(kPolicy, std::chrono::milliseconds(50), 1);
  lanes.add(outgoing("a", "a1"), at(0));
  lanes.add(outgoing("a", "a2"), at(40));  // when there was room for it
  SenderLanes::Lane* lane = lanes.next(at(40));
  lanes.took(*lane, 2, at(40));

  const std::optional<OutgoingRecord> lost = lanes.answer(*lane, kFull, at(60));
  ASSERT_TRUE(lost.has_value());
  EXPECT_EQ(lost->value, "a1");
  EXPECT_FALSE(lanes.answered(*lane, at(60)));
  EXPECT_FALSE(lanes.answer(*lane, kFull, at(60)).has_value());
  EXPECT_TRUE(lanes.answered(*lane, at(60)));

  lane = lanes.next(at(160));
  ASSERT_NE(lane, nullptr);
  EXPECT_EQ(values(*lane), (std::vector<std::string>{"a2"}));
}

// Its callback would come before that of the one that is tried again.
TEST(SenderLanes, ADeadlineBetweenTheAnswersOfABatchTurnsNothingRound) {
  SenderLanes lanes(kPolicy, std::chrono::milliseconds(50), 1);
  lanes.add(outgoing("a", "a1"), at(0));
  lanes.add(outgoing("a", "a2"), at(0));
  SenderLanes::Lane* lane = lanes.next(at(0));
  lanes.took(*lane, 2, at(0));

  EXPECT_FALSE(lanes.answer(*lane, kFull, at(49)).has_value());
  EXPECT_FALSE(lanes.answered(*lane, at(49)));
  EXPECT_FALSE(lanes.answer(*lane, kFull, at(50)).has_value());
  EXPECT_TRUE(lanes.answered(*lane, at(50)));

  lane = lanes.next(at(150));
  ASSERT_NE(lane, nullptr);
  EXPECT_EQ(values(*lane), (std::vector<std::string>{"a1", "a2"}));
}

// However many wait: a producer that is closed takes none of them.
TEST(SenderLanes, ClosedOnesAreGivenUpWhole) {
  SenderLanes lanes(kPolicy, kTimeout, 1);
  for (const char* value : {"a1", "a2", "a3", "a4"}) {
    lanes.add(outgoing("a", value), at(0));
  }
  lanes.add(outgoing("b", "b1"), at(0));
  SenderLanes::Lane* a = lanes.next(at(0));
  lanes.took(*a, 2, at(0));
  EXPECT_FALSE(lanes.answer(*a, kFull, at(0)).has_value());
  EXPECT_FALSE(lanes.answered(*a, at(0)));
  lanes.close();
  SenderLanes::Lane* b = lanes.next(at(0));
  ASSERT_NE(b, nullptr);
  EXPECT_EQ(lanes.give_up(*b).size(), 1U);
  EXPECT_EQ(lanes.next(at(0)), nullptr);
  EXPECT_FALSE(lanes.answer(*a, kFull, at(0)).has_value());
  EXPECT_TRUE(lanes.answered(*a, at(0)));

  a = lanes.next(at(0));
  ASSERT_NE(a, nullptr);
  std::vector<std::string> left;
  for (const OutgoingRecord& record : lanes.give_up(*a)) {
    left.push_back(record.value.value());
  }
  EXPECT_EQ(left, (std::vector<std::string>{"a1", "a2", "a3", "a4"}));
  EXPECT_EQ(lanes.size(), 0U);
}

TEST(SenderLanes, NeverRepeatsWhatMayBeWritten) {
  for (const Errc code : {Errc::kTimedOut, Errc::kIo, Errc::kClosed}) {
    SenderLanes lanes(kPolicy, kTimeout, 1);
    lanes.add(outgoing("a", "a1"), at(0));
    SenderLanes::Lane* lane = lanes.next(at(0));
    lanes.took(*lane, 1, at(0));

    EXPECT_TRUE(lanes.answer(*lane, Error(code, "who knows"), at(0)).has_value());
    EXPECT_TRUE(lanes.answered(*lane, at(0)));

    EXPECT_EQ(lanes.size(), 0U);
  }
}

// A log that refuses batches at random, between sends, answers and time in any order.
class RefusingLog {
 public:
  explicit RefusingLog(std::uint64_t seed)
      : rng_(seed), lanes_(kPolicy, std::chrono::hours(10'000), seed) {}

  void step(bool may_send) {
    switch (rng_.below(4)) {
      case 0:
        if (may_send) {
          const std::uint64_t session = rng_.below(5);
          lanes_.add(outgoing(std::to_string(session), std::to_string(sent_[session]++)), now_);
        }
        break;
      case 1:
        take_batch();
        break;
      case 2:
        if (!on_their_way_.empty()) {
          answer_batch(rng_.below(on_their_way_.size()));
        }
        break;
      default:
        now_ += std::chrono::milliseconds(rng_.below(100));
    }
  }
  bool is_done() const { return lanes_.size() == 0; }

  // By session.
  std::map<std::uint64_t, std::int64_t> sent_;
  std::map<std::uint64_t, std::vector<std::string>> written_;
  std::map<std::uint64_t, std::vector<std::string>> finished_;
  int refused_ = 0;

 private:
  struct Batch {
    SenderLanes::Lane* lane;
    std::uint64_t session;
    std::vector<std::string> values;
  };

  void take_batch() {
    SenderLanes::Lane* lane = lanes_.next(now_);
    if (lane == nullptr) {
      return;
    }
    const std::uint64_t session =
        std::stoull(std::string(SenderLanes::head(*lane, 1)[0].key.view()));
    std::vector<std::string> batch = values(*lane);
    batch.resize(1 + rng_.below(batch.size()));
    lanes_.took(*lane, batch.size(), now_);
    on_their_way_.push_back({lane, session, std::move(batch)});
  }
  void answer_batch(std::size_t index) {
    const Batch batch = on_their_way_[index];
    on_their_way_.erase(on_their_way_.begin() + static_cast<std::ptrdiff_t>(index));
    const bool is_refused = rng_.chance(1, 2);
    refused_ += is_refused ? 1 : 0;
    for (const std::string& value : batch.values) {
      if (!is_refused) {
        written_[batch.session].push_back(value);
      }
      if (const auto record = lanes_.answer(*batch.lane, is_refused ? kFull : Status(), now_)) {
        finished_[batch.session].push_back(record->value.value());
      }
      lanes_.answered(*batch.lane, now_);
    }
  }

  Rng rng_;
  SenderLanes lanes_;
  MonotonicTime now_{};
  std::vector<Batch> on_their_way_;
};

TEST(SenderLanes, KeepEachSessionsOrderWhateverIsRefused) {
  for (std::uint64_t seed = 1; seed <= weir::testing::rounds<std::uint64_t>(300, 10'000); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    RefusingLog log(seed);
    for (int i = 0; i < 600; ++i) {
      log.step(true);
    }
    for (int i = 0; i < 100'000 && !log.is_done(); ++i) {
      log.step(false);
    }

    ASSERT_TRUE(log.is_done());
    EXPECT_GT(log.refused_, 0);
    for (const auto& [session, count] : log.sent_) {
      std::vector<std::string> all;
      for (std::int64_t i = 0; i < count; ++i) {
        all.push_back(std::to_string(i));
      }
      ASSERT_EQ(log.written_[session], all) << "session " << session;
      ASSERT_EQ(log.finished_[session], all) << "session " << session;
    }
  }
}

}  // namespace
}  // namespace weir::log::sender_lanes_test
