#include "log/coordinator/share/share_partition.h"

#include "tests/support/size_of_run.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <chrono>

// The worked examples are what Apache Kafka 4.3.1 answers.

namespace weir::log::share_partition_test {
namespace {

using enum AcknowledgeType;
using Verdict = SharePartition::Verdict;
using std::chrono::seconds;

constexpr LockHolder kAnn(1);
constexpr LockHolder kBob(2);

// "0-9x1 12-12x2": offsets and delivery counts.
std::string text_of(const std::vector<DeliveryRange>& ranges) {
  std::string text;
  for (const DeliveryRange& range : ranges) {
    text += fmt::format("{}{}-{}x{}", text.empty() ? "" : " ", range.first.value(),
                        range.last.value(), range.deliveries);
  }
  return text;
}

// Reads two runs at a time, or more to finish a batch.
struct Log {
  std::vector<DeliverableRecords::Run> runs;
  Offset end;

  void add_batch(std::int64_t count) {
    runs.push_back({end, end.plus(count - 1)});
    end = end.plus(count);
  }
  DeliverableRecords read(Offset from) const {
    DeliverableRecords found{from, end};
    for (const DeliverableRecords::Run& run : runs) {
      if (found.runs.size() >= 2 && run.starts_batch) {
        found.end = run.first;
        break;
      }
      if (run.last >= from) {
        found.runs.push_back(run);
      }
    }
    return found;
  }
  std::vector<DeliveryRange> fetch(SharePartition& partition, Acquisition fetch) const {
    for (int reads = 0; reads < 10'000; ++reads) {
      const std::optional<Offset> from = partition.next_offset();
      if (!from || *from >= end || (!partition.acquire(read(*from), fetch) && fetch.count > 0)) {
        return fetch.ranges;
      }
    }
    ADD_FAILURE() << "the fetch makes no progress";
    return {};
  }
};

struct SharePartitionTest : ::testing::Test {
  SharePartitionTest() {
    for (int i = 0; i < 3; ++i) {
      log.add_batch(10);
    }
  }
  std::string fetch(LockHolder holder, std::int64_t records_max, bool splits_batches = false) {
    return text_of(log.fetch(partition, {holder, records_max, splits_batches}));
  }
  Verdict ack(LockHolder holder, std::int64_t first, std::int64_t last, AcknowledgeType type) {
    const Acknowledgement one{Offset(first), Offset(last), type};
    return partition.acknowledge(holder, {&one, 1});
  }
  void at(Duration time) { partition.advance_time(MonotonicTime() + time); }

  Log log;
  SharePartition partition{{.start = Offset(0)}, {}};
};

TEST_F(SharePartitionTest, AcquiresWholeBatchesUnlessTheLimitIsStrict) {
  EXPECT_EQ(fetch(kAnn, 3), "0-9x1");
  EXPECT_EQ(fetch(kBob, 3, true), "10-12x1");
  EXPECT_EQ(fetch(kAnn, 8), "13-29x1");
  EXPECT_EQ(fetch(kAnn, 8), "");
  EXPECT_FALSE(partition.has_changes());
}

TEST_F(SharePartitionTest, RefusesAcknowledgementsOfRecordsThatTheMemberDoesNotHold) {
  fetch(kAnn, 10);
  EXPECT_EQ(ack(kBob, 0, 0, kAccept), Verdict::kNotHeld);
  EXPECT_EQ(ack(kAnn, 20, 21, kAccept), Verdict::kNeverFetched);
  EXPECT_EQ(ack(kAnn, 5, 5, kAccept), Verdict::kOk);
  EXPECT_EQ(ack(kAnn, 5, 5, kAccept), Verdict::kNotHeld);
  const std::vector<Acknowledgement> mixed{{Offset(0), Offset(1)}, {Offset(5), Offset(5)}};
  EXPECT_EQ(partition.acknowledge(kAnn, mixed), Verdict::kNotHeld);
  EXPECT_EQ(partition.start(), Offset(0));
  EXPECT_EQ(ack(kAnn, 0, 4, kReject), Verdict::kOk);
  EXPECT_EQ(partition.start(), Offset(6));
  EXPECT_EQ(ack(kBob, 0, 5, kAccept), Verdict::kOk);  // below the start
}

TEST_F(SharePartitionTest, ALockExpiresUnlessItIsRenewed) {
  fetch(kAnn, 10);
  at(seconds(20));
  EXPECT_EQ(ack(kAnn, 0, 3, kRenew), Verdict::kOk);
  at(seconds(30));
  EXPECT_EQ(ack(kAnn, 4, 4, kAccept), Verdict::kNotHeld);
  EXPECT_EQ(fetch(kBob, 1), "4-9x2");
  EXPECT_EQ(partition.next_expiry(), MonotonicTime() + seconds(50));
  at(seconds(50));
  EXPECT_EQ(fetch(kBob, 1), "0-3x2");
}

TEST_F(SharePartitionTest, DeliveriesShrinkSoThatOneBadRecordIsArchivedAlone) {
  std::vector<std::string> with_bad_record;
  while (partition.start() < Offset(10)) {
    const std::vector<DeliveryRange> got = log.fetch(partition, {kAnn, 10});
    ASSERT_FALSE(got.empty());
    if (got.front().first == Offset(0)) {
      with_bad_record.push_back(text_of(got));
      partition.release_all(kAnn);
    } else {
      for (const DeliveryRange& range : got) {
        ASSERT_EQ(ack(kAnn, range.first.value(), range.last.value(), kAccept), Verdict::kOk);
      }
    }
  }
  EXPECT_EQ(with_bad_record,
            (std::vector<std::string>{"0-9x1", "0-9x2", "0-9x3", "0-4x4", "0-0x5"}));
}

TEST_F(SharePartitionTest, AFullWindowStopsNewRecordsButNotRedeliveries) {
  partition.set_limits({.window_max = 15});
  EXPECT_EQ(fetch(kAnn, 100), "0-19x1");
  ack(kAnn, 1, 18, kAccept);
  EXPECT_EQ(fetch(kBob, 100), "");
  ack(kAnn, 19, 19, kRelease);
  EXPECT_EQ(fetch(kBob, 100), "19-19x2");
  ack(kAnn, 0, 0, kAccept);
  EXPECT_EQ(fetch(kBob, 100), "20-29x1");
}

TEST_F(SharePartitionTest, AFullWindowThatCompactionHasEmptiedDoesNotBlock) {
  partition.set_limits({.window_max = 15});
  fetch(kAnn, 100);
  partition.release_all(kAnn);
  log.runs.erase(log.runs.begin(), log.runs.begin() + 2);
  EXPECT_EQ(fetch(kAnn, 100), "20-29x1");
  EXPECT_EQ(partition.start(), Offset(20));
}

TEST_F(SharePartitionTest, AfterACrashOnlyAcquisitionsAreForgotten) {
  fetch(kAnn, 10);
  ack(kAnn, 0, 1, kAccept);
  ack(kAnn, 3, 3, kRelease);
  ack(kAnn, 4, 4, kReject);
  ack(kAnn, 6, 6, kAccept);
  partition = SharePartition(partition.take_changes(), {});
  EXPECT_EQ(fetch(kBob, 1), "2-2x1 3-3x2 5-5x1 7-9x1");
}

// The rules of KIP-932, with one entry for each offset.
class Model {
 public:
  explicit Model(std::uint64_t seed)
      : rng_(seed),
        limits_{seconds(30), static_cast<std::int16_t>(rng_.between(2, 6)), rng_.between(5, 60)},
        partition_(stored_, limits_) {}

  void step() {
    const std::uint64_t choice = rng_.below(100);
    const LockHolder holder(1 + rng_.below(3));
    if (choice < 12) {
      produce();
    } else if (choice < 45) {
      fetch(holder);
    } else if (choice < 80) {
      acknowledge(holder);
    } else if (choice < 84) {
      partition_.release_all(holder);
      release_if([holder](const Entry& entry) { return entry.holder == holder; });
    } else if (choice < 89) {
      now_ += seconds(rng_.between(1, 20));
      partition_.advance_time(now_);
      release_if([this](const Entry& entry) { return entry.expiry <= now_; });
    } else if (choice < 97) {
      store();
    } else if (choice < 99) {
      crash();
    } else {
      log_start_ = std::min(log_.end, std::max(log_start_, partition_.start().plus(3)));
      follow_log_start();
    }
    for (Offset offset; offset < partition_.start(); offset = offset.next()) {
      ASSERT_TRUE(!at(offset).exists || is_finished(at(offset).now.state)) << offset.value();
    }
  }

  void drain() {
    partition_.advance_time(now_ += seconds(60));
    release_if([](const Entry& /*entry*/) { return true; });
    while (!::testing::Test::HasFailure() && fetch(kAnn) > 0) {
      partition_.release_all(kAnn);
      release_if([](const Entry& /*entry*/) { return true; });
    }
    store();
    EXPECT_EQ(stored_, ShareProgress{.start = log_.end});
  }

 private:
  struct Delivery {
    DeliveryState state = DeliveryState::kAvailable;
    std::int16_t count = 0;
  };
  struct Entry {
    bool exists = true;
    Delivery now = {};
    Delivery settled = {};  // without the current acquisition
    Delivery durable = {};
    LockHolder holder = {};
    MonotonicTime expiry = {};
  };
  Entry& at(Offset offset) { return entries_.at(static_cast<std::size_t>(offset.value())); }

  // A batch with holes, or a control batch.
  void produce() {
    const bool is_control = rng_.chance(1, 5);
    const bool has_holes = rng_.chance(1, 4);
    const std::size_t before = log_.runs.size();
    for (std::int64_t left = rng_.between(1, 12); left > 0; --left, log_.end = log_.end.next()) {
      entries_.push_back({.exists = !is_control && (!has_holes || rng_.chance(1, 2))});
      if (!entries_.back().exists) {
        continue;
      }
      if (log_.runs.size() > before && log_.runs.back().last.next() == log_.end) {
        log_.runs.back().last = log_.end;
      } else {
        log_.runs.push_back({log_.end, log_.end, log_.runs.size() == before});
      }
    }
  }

  std::optional<Offset> first_available(Offset from) {
    for (; from < log_.end; from = from.next()) {
      if (at(from).exists && at(from).now.state == DeliveryState::kAvailable) {
        return from;
      }
    }
    return std::nullopt;
  }

  std::int64_t fetch(LockHolder holder) {
    const Acquisition asked{holder, rng_.between(1, 25), rng_.chance(1, 2)};
    std::int64_t count = 0;
    bool has_last_attempt = false;
    for (const DeliveryRange& range : log_.fetch(partition_, asked)) {
      for (Offset offset = range.first; offset <= range.last; offset = offset.next(), ++count) {
        EXPECT_EQ(first_available(Offset(0)), offset);
        Entry& entry = at(offset);
        EXPECT_EQ(range.deliveries, entry.now.count + 1);
        EXPECT_LT(offset.value() - partition_.start().value(), limits_.window_max + 100);
        entry.now = {DeliveryState::kAcquired, range.deliveries};
        entry.holder = holder;
        entry.expiry = now_ + limits_.lock_duration;
      }
      has_last_attempt = has_last_attempt || range.deliveries == limits_.deliveries_max;
    }
    EXPECT_LE(count, asked.records_max + (asked.splits_batches ? 0 : 11));
    EXPECT_TRUE(count == 1 || !has_last_attempt || limits_.deliveries_max == 2);
    if (const std::optional<Offset> left = first_available(Offset(0)); left && count == 0) {
      EXPECT_GE(left->value() - partition_.start().value(), limits_.window_max);
    }
    return count;
  }

  void settle(Entry& entry, DeliveryState state) const {
    const bool is_exhausted =
        state == DeliveryState::kAvailable && entry.now.count >= limits_.deliveries_max;
    entry.now.state = is_exhausted ? DeliveryState::kArchived : state;
    entry.settled = entry.now;
  }

  template <class Matches>
  void release_if(const Matches& matches) {
    for (Entry& entry : entries_) {
      if (entry.now.state == DeliveryState::kAcquired && matches(entry)) {
        settle(entry, DeliveryState::kAvailable);
      }
    }
  }

  // Mostly for records that the member holds.
  void acknowledge(LockHolder holder) {
    const bool is_careless = rng_.chance(1, 10);
    std::vector<Acknowledgement> all;
    bool is_valid = true;
    for (Offset offset = partition_.start(); offset < log_.end; offset = offset.next()) {
      const bool holds =
          at(offset).now.state == DeliveryState::kAcquired && at(offset).holder == holder;
      if (holds ? rng_.chance(1, 5) : !is_careless || rng_.chance(9, 10)) {
        continue;
      }
      is_valid = is_valid && holds;
      if (!all.empty() && all.back().last.next() == offset && rng_.chance(2, 3)) {
        all.back().last = offset;
      } else {
        all.push_back({offset, offset, static_cast<AcknowledgeType>(rng_.below(5))});
      }
    }
    ASSERT_EQ(partition_.acknowledge(holder, all) == Verdict::kOk, is_valid);
    for (std::size_t i = 0; is_valid && i < all.size(); ++i) {
      apply(all[i]);
    }
  }

  void apply(const Acknowledgement& one) {
    for (Offset offset = one.first; offset <= one.last; offset = offset.next()) {
      if (one.type == kRenew) {
        at(offset).expiry = now_ + limits_.lock_duration;
      } else {
        settle(at(offset),
               one.type == kRelease ? DeliveryState::kAvailable : DeliveryState::kArchived);
      }
    }
  }

  void follow_log_start() {
    partition_.follow_log_start(log_start_);
    for (Offset offset; offset < log_start_; offset = offset.next()) {
      settle(at(offset), DeliveryState::kArchived);
    }
  }

  // An earlier change may arrive again.
  void store() {
    changes_.push_back(partition_.take_changes());
    stored_.merge(changes_.back());
    stored_.merge(changes_[rng_.below(changes_.size())]);
    for (Entry& entry : entries_) {
      entry.durable = entry.settled;
    }
  }

  void crash() {
    partition_ = SharePartition(stored_, limits_);
    partition_.advance_time(now_);
    for (Entry& entry : entries_) {
      entry.now = entry.settled = entry.durable;
    }
    follow_log_start();
  }

  Rng rng_;
  const ShareLimits limits_;
  ShareProgress stored_{.start = Offset(0)};
  SharePartition partition_;
  std::vector<ShareProgress> changes_;
  Log log_;
  Offset log_start_;
  MonotonicTime now_ = {};
  std::vector<Entry> entries_;
};

TEST(SharePartitionModel, AgreesWithAStateForEachRecord) {
  const std::uint64_t first = weir::testing::seed_of_run();
  const std::uint64_t count = weir::testing::rounds<std::uint64_t>(40, 5000);
  for (std::uint64_t seed = first; seed < first + count && !HasFailure(); ++seed) {
    SCOPED_TRACE(fmt::format("WEIR_TEST_SEED={}", seed));
    Model model(seed);
    for (int step = 0; step < 300 && !HasFailure(); ++step) {
      model.step();
    }
    model.drain();
  }
}

}  // namespace
}  // namespace weir::log::share_partition_test
