#include "tests/state/store/store_world.h"

#include <weir/state/expiry_sweep.h>
#include <weir/state/versioned_store.h>

#include <algorithm>
#include <random>
#include <set>
#include <thread>

namespace weir::state::testing {
namespace {

// Commits one row for each of 100 keys.
void commit_rows_at(StoreWorld& world, Timestamp time) {
  const std::string value = std::to_string(time);
  for (int i = 0; i < 100; ++i) {
    const std::string key = std::to_string(i);
    ASSERT_TRUE(world.case_.schema.kind == StoreKind::kVersioned
                    ? VersionedByteStore(*world.store).put(key, ByteView(value), time).ok()
                    : WindowByteStore(*world.store).put(key, time, ByteView(value), time).ok());
  }
  ASSERT_TRUE(world.commit().ok());
}

TEST(TimedStoreExpiry, MemoryCheckpointAndChangelogStayBounded) {
  for (const StoreKind kind : {StoreKind::kWindow, StoreKind::kVersioned}) {
    for (const std::size_t bound : {std::size_t{1} << 30U, std::size_t{4096}}) {
      StoreWorld world(
          {.name = "", .hot_bytes_max = bound, .schema = {.kind = kind, .retention_ms = 3}});
      for (Timestamp time = 0; time < 60; ++time) {
        commit_rows_at(world, time);
        ASSERT_LE(world.store->entries(), 2000U);
        ASSERT_LE(world.checkpoints->estimated_keys(), 2 * 700U);  // rows and index entries
      }
      EXPECT_LE(world.sink.fold().size(), 400U);
    }
  }
}

std::multiset<Timestamp> logged_times(const StoreWorld& world) {
  std::multiset<Timestamp> times;
  for (const auto& [key, row] : world.sink.fold()) {
    times.insert(row.second);
  }
  return times;
}

// The segments are [-100, 0), [0, 100) and so on.
TEST(TimedStoreExpiry, ASegmentOfDuplicatesExpiresWhenItsLastMillisecondHas) {
  StoreWorld world(
      {.name = "", .schema = {.kind = StoreKind::kWindowWithDuplicates, .retention_ms = 400}});
  WindowByteStore rows(*world.store);
  const auto commit_row = [&](Timestamp time) {
    EXPECT_TRUE(rows.put("key", time, ByteView("value"), time + 1000).value());
    EXPECT_TRUE(world.commit().ok());
    return *logged_times(world).begin() - 1000;
  };
  for (const Timestamp time : {-100, -1, 0, 99, 100, 399}) {
    EXPECT_EQ(commit_row(time), -100);
  }
  EXPECT_EQ(commit_row(400), 0);
  EXPECT_EQ(commit_row(499), 0);
  EXPECT_EQ(commit_row(500), 100);
  EXPECT_EQ(commit_row(2000), 2000);
}

TEST(TimedStoreExpiry, SegmentsExpireAcrossEvictionsRollbacksAndRestarts) {
  constexpr Timestamp kRetention = 2000;
  for (const std::int64_t budget : {0, 400'000}) {
    StoreWorld world(
        {.name = "",
         .schema = {.kind = StoreKind::kWindowWithDuplicates, .retention_ms = kRetention},
         .memory_max_bytes = budget});
    std::mt19937 random(7);
    std::multiset<Timestamp> expected;
    std::size_t peak = 0;
    for (Timestamp now = 100; now <= 12'000; now += 100) {
      std::vector<Timestamp> times = {now};
      std::generate_n(std::back_inserter(times), 150,
                      [&] { return now - static_cast<Timestamp>(random() % 100); });
      for (const Timestamp time : times) {
        const std::string key = std::to_string(random() % 2000);
        ASSERT_TRUE(WindowByteStore(*world.store).put(key, time, ByteView("v"), time).value());
      }
      if (random() % 8 == 0) {
        ChangelogSink aborted;
        ASSERT_TRUE(world.store->write_changelog(aborted, 0, PartitionId(0)).ok());
        world.store->roll_back();
        continue;
      }
      ASSERT_TRUE(world.commit().ok());
      peak = std::max(peak, world.store->bytes_used());
      expected.insert(times.begin(), times.end());
      expected.erase(expected.begin(), expected.lower_bound((now - kRetention) / 500 * 500));
      if (now % 500 == 400) {  // a pass that has stopped at the budget has had time to finish
        ASSERT_EQ(logged_times(world), expected) << now;
      }
      if (random() % 16 == 0) {
        ASSERT_TRUE(world.store->wait_checkpoint().ok());
        ASSERT_TRUE(world.store->begin_checkpoint().ok());
        ASSERT_TRUE(world.store->wait_checkpoint().ok());
        world.crash();
        ASSERT_TRUE(world.store->finish_restore(position_at(world.sink.log.size())).ok());
        ASSERT_TRUE(world.store->warm_some(1000).ok());
      }
    }
    EXPECT_LT(peak, budget == 0 ? 1'500'000 : budget);
  }
}

TEST(TimedStoreExpiry, ARestoreExpiresVersions) {
  StoreWorld world({.name = "",
                    .mode = StoreMode::kMemory,
                    .schema = {.kind = StoreKind::kVersioned, .retention_ms = 1}});
  for (Timestamp time = 0; time < 10; ++time) {
    commit_rows_at(world, time);
  }
  world.crash();
  ASSERT_TRUE(world.store->restore(world.sink.views(0, 1000), position_at(1000)).ok());
  EXPECT_EQ(world.store->entries(), 300U);  // the times 7, 8 and 9
}

TEST(TimedStoreExpiry, RetainedRowsOutliveTheRetention) {
  StoreWorld world({.name = "", .schema = {.kind = StoreKind::kWindow, .retention_ms = 5}});
  WindowByteStore windows(*world.store);
  windows.retain_from(2);
  for (const Timestamp time : {1, 2, 100}) {
    commit_rows_at(world, time);
  }
  EXPECT_EQ(windows.next_time(0).value(), 2);
  windows.retain_from(kLatestTime);
  commit_rows_at(world, 100);
  EXPECT_EQ(windows.next_time(0).value(), 100);
}

TEST(TimedStoreExpiry, CompactionKeepsTheLatestVersion) {
  StoreWorld world({.name = "", .schema = {.kind = StoreKind::kVersioned}});
  commit_rows_at(world, 20);
  commit_rows_at(world, 10);
  EXPECT_EQ(world.sink.fold().at("7").first, "20");
}

// Kafka Streams gives these results for the same four writes.
TEST(TimedStoreRestore, ARetractedVersionStaysRetracted) {
  StoreWorld world({.name = "", .schema = {.kind = StoreKind::kVersioned}});
  VersionedByteStore versions(*world.store);
  ASSERT_TRUE(versions.put("b", {}, 11).ok());
  ASSERT_TRUE(versions.put("b", ByteView("v"), 75).ok());
  ASSERT_TRUE(versions.put("b", {}, 75).ok());
  EXPECT_EQ(versions.put("b", ByteView("w"), 64).value(), VersionedByteStore::kLatest);
  ASSERT_TRUE(world.commit().ok());
  EXPECT_EQ(world.sink.fold().at("b").first, "w");
  world.crash();
  ASSERT_TRUE(world.store->restore(world.sink.views(0, 3), position_at(3)).ok());
  EXPECT_EQ(VersionedByteStore(*world.store).get("b").value()->timestamp, 64);
}

TEST(TimedStoreExpiry, QueriesSeeCommittedRowsWhileOthersExpire) {
  StoreWorld world({.name = "",
                    .hot_bytes_max = 40'000,
                    .schema = {.kind = StoreKind::kWindow, .retention_ms = 5}});
  const std::jthread reader([&](const std::stop_token& stop) {
    TimedStore committed(*world.store, ReadView::kCommitted);
    while (!stop.stop_requested()) {
      const Status fetched = committed.fetch("7", {}, [](const TimedRow& row) {
        EXPECT_EQ(row.value, std::to_string(row.time));
        return true;
      });
      EXPECT_TRUE(fetched.ok());
      std::this_thread::yield();
    }
  });
  for (Timestamp time = 0; time < 20; ++time) {
    commit_rows_at(world, time);
  }
}

TEST(TimedStoreRestore, RejectsRecordsOfAnotherKindOfStore) {
  StoreWorld world({.name = "", .schema = {.kind = StoreKind::kSession}});
  world.sink.log.push_back({"short", "value", 1});
  const Status restored = world.store->restore(world.sink.views(0, 1), position_at(1));
  ASSERT_FALSE(restored.ok());
  EXPECT_EQ(restored.error().code(), Errc::kCorrupt);
}

TEST(DeletedKeys, StayDeletedWhenTheirEntriesAreFreed) {
  StoreWorld world({});
  world.put("0", "checkpointed");
  for (int round = 0; round < 2; ++round) {
    ASSERT_TRUE(world.commit().ok());
    EXPECT_EQ(world.store->entries(), 1U);
    ASSERT_TRUE(world.store->begin_checkpoint().ok());
    ASSERT_TRUE(world.store->wait_checkpoint().ok());
    for (int i = 0; i < 2000; ++i) {
      world.remove(std::to_string(i));
    }
  }
  world.crash();
  EXPECT_EQ(world.get("0"), std::nullopt);
}

TEST(ExpirySweeps, ResumeWhereTheyStopped) {
  StoreWorld world({});
  world.put("a", "", 1);
  world.put("b", "", 5);
  world.put("c", "", 4);
  ExpirySweep sweep;
  EXPECT_EQ(sweep.next(*world.store, 5, 2).value(), std::vector<std::string>{"a"});
  EXPECT_TRUE(sweep.in_progress());
  EXPECT_EQ(sweep.next(*world.store, 5, 2).value(), std::vector<std::string>{"c"});
  EXPECT_FALSE(sweep.in_progress());
}

TEST(DroppedStorePartition, IsGoneAndReopensEmpty) {
  for (const bool rocksdb : {false, true}) {
    StoreWorld world({.name = "", .rocksdb = rocksdb});
    ASSERT_TRUE(world.checkpoints->write({}, position_at(3)).ok());
    ASSERT_TRUE(world.checkpoints->flush().ok());
    ASSERT_TRUE(world.database->drop_store_partition("counts-0").ok());
    ASSERT_TRUE(world.database->drop_store_partition("unknown-0").ok());
    EXPECT_TRUE(world.database->list_stores().value().empty());
    world.crash();
    EXPECT_FALSE(world.store->position().has_value());
  }
}

}  // namespace
}  // namespace weir::state::testing
