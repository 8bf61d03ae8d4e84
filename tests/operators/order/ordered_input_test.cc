#include "operators/task/ordered_input.h"

#include "operators/app/output_backlog.h"
#include "tests/support/size_of_run.h"

#include <weir/runtime/commit_metadata.h>
#include <weir/runtime/rng.h>

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <set>
#include <string>
#include <vector>

namespace weir::internal::ordered_input_test {
namespace {

// The example in docs/internals/formats/repartition.md.
TEST(StampHeader, HasTheDocumentedBytes) {
  const Place place{{1003, source_of(1, PartitionId(3)) + 200}, 6, false};
  std::string bytes;

  append_stamp_header(place, 1000, bytes);

  EXPECT_EQ(bytes, "\x06_wo\x0c\x06\x02\x03\xc8\x01\x0c");
  RecordView record{.timestamp = 1000, .headers = HeadersView(bytes, 1)};
  EXPECT_EQ(take_stamp_header(record), place);
  EXPECT_TRUE(record.headers.empty());
}

TEST(StampHeader, LeavesTheHeadersOfTheUser) {
  Headers users;
  users.add("_wo", ByteView("mine"));
  users.add("null", NullableBytes());
  Headers all = users;
  const Place place{{0, 7}, UINT32_MAX, true};
  add_stamp_header(place, INT64_MAX, all);
  RecordView record{.timestamp = INT64_MAX, .headers = all.view()};

  EXPECT_EQ(take_stamp_header(record), place);
  EXPECT_EQ(record.headers.encoded(), users.view().encoded());
  EXPECT_EQ(take_stamp_header(record).stamp, kUnstamped);
  EXPECT_EQ(record.headers.count(), 2U);
}

TEST(StampHeader, IsNotTakenFromAValueThatIsCutShort) {
  Headers headers;
  headers.add("_wo", ByteView("\x02\x01\x01\x01\x81"));
  RecordView record{.timestamp = 5, .headers = headers.view()};

  EXPECT_EQ(take_stamp_header(record).stamp, kUnstamped);
  EXPECT_EQ(record.headers.count(), 1U);
}

TEST(StampHeader, SurvivesKafkaWritingTheTimestampZeroAsOne) {
  Headers headers;
  add_stamp_header({.stamp = {0, 1}}, 0, headers);
  RecordView record{.timestamp = 1, .headers = headers.view()};

  EXPECT_EQ(take_stamp_header(record).stamp, (Stamp{0, 1}));
}

TEST(InputProgress, HasTheDocumentedBytes) {
  InputProgress progress{.next = {5, 2}, .last = {4, 1}};
  progress.cursor.add({Offset(9), {{4, 1}, 3, Offset(7)}});
  const std::string bytes = "\x0a\x02\x08\x01\x01\x01\x01\x12\x08\x01\x03\x0e";

  EXPECT_EQ(encode_input_progress(progress), bytes);
  EXPECT_EQ(progress_of({Offset(6), kNoLeaderEpoch, encode_commit_metadata({.order = bytes})}),
            progress);
  for (std::size_t size = 1; size < bytes.size(); ++size) {
    EXPECT_FALSE(decode_input_progress(ByteView(bytes).substr(0, size)).has_value()) << size;
  }
}

// A partition, a reader that crashes, and a sorted set of what the reader should hold.
class Model {
 public:
  explicit Model(std::uint64_t seed) : rng_(seed) {
    std::vector<Timestamp> times(3, 100);
    while (keys_.size() < 600) {
      const auto writer = static_cast<std::uint32_t>(rng_.below(times.size()));
      for (std::uint64_t left = 1 + rng_.below(20); left > 0; --left) {
        times[writer] += static_cast<Timestamp>(rng_.below(2 + (2 * writer)));
        const bool is_late = rng_.below(15) == 0;
        append({{is_late ? static_cast<Timestamp>(rng_.below(100)) : times[writer], 0}, writer});
      }
    }
    input_.start(Offset(0), kNoLeaderEpoch, {});
  }

  void run() {
    while (processed_.size() < keys_.size() && !::testing::Test::HasFailure()) {
      const std::uint64_t choice = rng_.below(40);
      if (choice == 0) {
        crash();
      } else if (choice < 5) {
        commit();
      } else if (choice < 15) {
        fetch();
      } else if (choice < 20) {
        frontier_.time += static_cast<Timestamp>(rng_.below(20));
      } else {
        process();
      }
    }
  }

 private:
  void append(const Place& place) {
    keys_.push_back({place.stamp, place.writer, Offset(std::ssize(keys_))});
    add_stamp_header(place, 50, headers_.emplace_back());
  }

  void fetch() {
    RecordBlock block;
    auto next = static_cast<std::size_t>(input_.fetched().value());
    for (std::uint64_t left = rng_.below(40); left > 0 && next < keys_.size(); --left, ++next) {
      block.records.push_back(
          {.offset = keys_[next].offset, .timestamp = 50, .headers = headers_[next].view()});
      if (!processed_.contains(keys_[next].offset)) {
        held_.insert(keys_[next]);
      }
    }
    block.next_offset = Offset(static_cast<std::int64_t>(next));
    input_.add(std::move(block));
    EXPECT_EQ(input_.held(), held_.size());
  }

  void process() {
    if (input_.empty() || input_.is_refetching() || input_.head_stamp() >= frontier_) {
      return;
    }
    const OrderedInput::Released released = input_.release(frontier_);
    if (unfinished_ == 0) {  // later arrivals do not overtake a release that has begun
      auto expected = held_.begin();
      for (const RecordView& record : released.records) {
        EXPECT_EQ(record.offset, (expected++)->offset);
      }
    }
    const std::size_t count = 1 + rng_.below(released.records.size());
    for (const RecordView& record : released.records.first(count)) {
      const OrderKey& key = keys_[static_cast<std::size_t>(record.offset.value())];
      EXPECT_LT(key.stamp, frontier_);
      EXPECT_TRUE(processed_.insert(key.offset).second);
      held_.erase(key);
    }
    unfinished_ = released.records.size() - count;
    input_.take(count);
  }

  void commit() {
    Offset oldest = input_.fetched();
    for (const OrderKey& key : held_) {
      oldest = std::min(oldest, key.offset);
    }
    EXPECT_EQ(input_.position(), oldest);
    committed_ = {input_.position(), encode_input_progress({.cursor = input_.cursor()}),
                  processed_};
  }

  void crash() {
    input_.start(committed_.offset, kNoLeaderEpoch,
                 decode_input_progress(committed_.progress).value().cursor);
    processed_ = committed_.processed;
    held_.clear();
    unfinished_ = 0;
  }

  struct Commit {
    Offset offset{0};
    std::string progress;
    std::set<Offset> processed;
  };

  Rng rng_;
  std::vector<OrderKey> keys_;  // by offset
  std::deque<Headers> headers_;
  OrderedInput input_;
  Stamp frontier_;
  std::set<OrderKey> held_;
  std::set<Offset> processed_;
  std::size_t unfinished_ = 0;
  Commit committed_;
};

TEST(OrderedInput, ReleasesEachRecordOnceAndInOrderThroughCrashesAndLateRecords) {
  const std::uint64_t first = testing::seed_of_run();
  for (std::uint64_t seed = first; seed < first + testing::rounds<std::uint64_t>(50, 5000);
       ++seed) {
    SCOPED_TRACE("WEIR_TEST_SEED=" + std::to_string(seed));
    Model(seed).run();
  }
}

TEST(Cursor, DoesNotCoverOffsetsThatTheLogHasLost) {
  Cursor cursor;
  cursor.add({Offset(10), {{100, 0}, 0, Offset(3)}});
  EXPECT_TRUE(cursor.covers({{50, 0}, 0, Offset(8)}));

  cursor.cut(Offset(8));

  EXPECT_FALSE(cursor.covers({{50, 0}, 0, Offset(8)}));
  EXPECT_TRUE(cursor.covers({{50, 0}, 0, Offset(7)}));
}

TEST(OutputBacklog, PausesOnlyWritersAboveTheStampThatExceedsTheAllowance) {
  OutputBacklog backlog(1000);
  backlog.add({900, 0}, 600);
  backlog.add({10, 0}, 400);
  EXPECT_EQ(backlog.limit(), kStampMax);

  backlog.add({20, 0}, 400);
  EXPECT_EQ(backlog.limit(), (Stamp{900, 0}));
  backlog.add({30, 0}, 400);
  EXPECT_EQ(backlog.limit(), (Stamp{30, 0}));
}

TEST(OutputBacklog, ForgetsOnlyCommittedOutputThatTheReadersHavePassed) {
  OutputBacklog backlog(1000);
  backlog.add({10, 0}, 1001);
  EXPECT_FALSE(backlog.acknowledge(kStampMax, backlog.commits()));

  backlog.committed();

  EXPECT_FALSE(backlog.acknowledge({10, 0}, backlog.commits()));
  EXPECT_EQ(backlog.limit(), (Stamp{10, 0}));
  EXPECT_TRUE(backlog.acknowledge({10, 1}, backlog.commits()));
  EXPECT_EQ(backlog.limit(), kStampMax);
  EXPECT_FALSE(backlog.needs_readers());
}

TEST(OutputBacklog, CountsTheAllowanceOfAnEarlierRunAsUsed) {
  OutputBacklog backlog(1000);
  backlog.inherit(kUnstamped);
  EXPECT_EQ(backlog.limit(), kStampMax);

  backlog.inherit({10, 0});

  EXPECT_EQ(backlog.limit(), (Stamp{10, 0}));
}

TEST(OutputBacklog, PausesOnlyAtTheLowestAndHighestStampOfAnEarlierRun) {
  OutputBacklog backlog(1000);
  for (const Timestamp time : {30, 50, 20, 10, 40}) {
    backlog.inherit({time, 0});
  }

  for (const Timestamp time : {10, 50}) {
    EXPECT_EQ(backlog.limit(), (Stamp{time, 0}));
    EXPECT_TRUE(backlog.acknowledge({time, 1}, backlog.commits()));
  }
  EXPECT_FALSE(backlog.needs_readers());
}

}  // namespace
}  // namespace weir::internal::ordered_input_test
