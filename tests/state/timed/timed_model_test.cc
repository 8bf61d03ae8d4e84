#include "tests/state/store/store_world.h"
#include "tests/support/size_of_run.h"

#include <weir/state/versioned_store.h>

#include <algorithm>
#include <random>
#include <tuple>

namespace weir::state::testing {
namespace {

// Compares a timed store with a map that never deletes expired rows.
class TimedModel {
 public:
  static constexpr Timestamp kRetention = 300;

  TimedModel(const StoreCase& store_case, std::uint32_t seed)
      : world_(store_case), kind_(store_case.schema.kind), random_(seed) {}

  void step() {
    now_ += below(400) == 0 ? 2 * kRetention : below(3);
    const std::int64_t action = below(1000);
    if (action < 720) {
      write();
    } else if (action < 820) {
      check(ReadView::kOpenScope, open_);
    } else if (action < 880) {
      check(ReadView::kCommitted, committed_);
    } else if (action < 960) {
      ASSERT_TRUE(world_.commit().ok());
      committed_ = open_;
    } else if (action < 970) {
      abort();
    } else if (action < 980) {
      ASSERT_TRUE(world_.store->begin_checkpoint().ok());
    } else if (action < 994) {
      ASSERT_TRUE(world_.store->wait_checkpoint().ok());
    } else {
      restart();
    }
  }

 private:
  using Id = std::tuple<Timestamp, std::int64_t, std::string>;  // time, start or arrival, key
  using Row = std::tuple<Timestamp, std::string, Timestamp, std::string>;
  struct State {
    std::map<Id, std::optional<std::string>> rows;
    Timestamp observed = 0;
  };

  std::int64_t below(std::int64_t bound) { return static_cast<std::int64_t>(random_()) % bound; }
  // Each key is a prefix of the next, and the first is empty.
  std::string any_key() { return std::string(static_cast<std::size_t>(below(5) * 3), '\0'); }
  Timestamp any_time() { return (now_ - below(below(3) == 0 ? kRetention + 30 : 12)) / 3 * 3; }

  void write() {
    const std::string key = any_key();
    const Timestamp time = any_time();
    std::optional<std::string> value = std::to_string(++writes_) + any_key();
    if (time < open_.observed && below(5) == 0) {
      value.reset();
    }
    const NullableBytes bytes = value.has_value() ? NullableBytes(*value) : NullableBytes();
    bool is_accepted = time > open_.observed - kRetention;
    std::int64_t rank = kind_ == StoreKind::kWindowWithDuplicates ? writes_ : 0;
    if (kind_ == StoreKind::kVersioned) {
      is_accepted = time >= open_.observed - kRetention;
      const auto versions = versions_of(open_, key);
      const auto next = versions.upper_bound(time);
      if (!value.has_value() && next == versions.end() && versions.contains(time)) {
        return;  // retractions have their own test
      }
      const Timestamp end = next == versions.end() ? -1 : next->first;
      ASSERT_EQ(VersionedByteStore(*world_.store).put(key, bytes, time).value(),
                is_accepted ? end : INT64_MIN);
    } else if (kind_ == StoreKind::kSession) {
      rank = time - below(3) * 1000;
      ASSERT_EQ(SessionByteStore(*world_.store).put(key, rank, time, bytes, 1).value(),
                is_accepted);
    } else {
      ASSERT_EQ(WindowByteStore(*world_.store).put(key, time, bytes, 1).value(), is_accepted);
    }
    if (is_accepted) {
      open_.rows[{time, rank, key}] = value;
      open_.observed = std::max(open_.observed, time);
    }
  }

  static std::map<Timestamp, std::optional<std::string>> versions_of(const State& state,
                                                                     const std::string& key) {
    std::map<Timestamp, std::optional<std::string>> versions;
    for (const auto& [id, value] : state.rows) {
      if (std::get<2>(id) == key) {
        versions[std::get<0>(id)] = value;
      }
    }
    return versions;
  }

  void check_version(ReadView view, const State& state) {
    const std::string key = any_key();
    const Timestamp as_of = any_time();
    const auto versions = versions_of(state, key);
    const auto next = versions.upper_bound(as_of);
    std::optional<std::string> expected;
    if (next != versions.begin() &&
        (next == versions.end() || as_of >= state.observed - kRetention)) {
      expected = std::prev(next)->second;
    }
    VersionedByteStore store(*world_.store, view);
    ASSERT_EQ(store.get(key, as_of).value().value_or(ValueView{"none"}).value,
              expected.value_or("none"));
  }

  std::vector<Row> select(const State& state, const std::string* key,
                          const TimeRange& range) const {
    std::vector<Row> rows;
    for (const auto& [id, value] : state.rows) {
      const auto& [time, rank, row_key] = id;
      if (time > state.observed - kRetention && time >= range.from && time <= range.to &&
          value.has_value() && (key == nullptr || *key == row_key)) {
        rows.emplace_back(time, row_key, kind_ == StoreKind::kSession ? rank : time, *value);
      }
    }
    if (range.reverse) {
      std::ranges::reverse(rows);
    }
    return rows;
  }

  void check(ReadView view, const State& state) {
    if (kind_ == StoreKind::kVersioned) {
      check_version(view, state);
      return;
    }
    const TimeRange range{.from = below(3) == 0 ? INT64_MIN : any_time(),
                          .to = below(2) == 0 ? INT64_MAX : any_time(),
                          .reverse = below(2) == 0};
    std::vector<Row> rows;
    const auto collect = [&](const TimedRow& row) {
      rows.emplace_back(row.time, row.key, row.start, row.value);
      return true;
    };
    TimedStore store(*world_.store, view);
    const std::string key = any_key();
    const bool is_scan = below(4) == 0;
    ASSERT_TRUE((is_scan ? store.scan(range, collect) : store.fetch(key, range, collect)).ok());
    std::vector<Row> expected = select(state, is_scan ? nullptr : &key, range);
    if (is_scan && kind_ == StoreKind::kWindowWithDuplicates) {
      // A restart preserves the order of arrival only within a key.
      std::ranges::sort(rows);
      std::ranges::sort(expected);
    }
    ASSERT_EQ(rows, expected);
  }

  void abort() {
    ChangelogSink aborted;
    ASSERT_TRUE(world_.store->write_changelog(aborted, 0, PartitionId(0)).ok());
    world_.store->roll_back();
    open_ = committed_;
  }

  void restart() {
    world_.crash();
    open_ = committed_;
    KeyValueStore& store = *world_.store;
    if (below(5) == 0) {
      ASSERT_TRUE(store.clear().ok());
    }
    auto at =
        static_cast<std::size_t>(store.position().value_or(position_at(0)).next_offset.value());
    while (at < world_.sink.log.size()) {
      const std::size_t end = std::min(at + 100, world_.sink.log.size());
      ASSERT_TRUE(store.restore(world_.sink.views(at, end), position_at(end)).ok());
      at = end;
    }
    ASSERT_TRUE(store.finish_restore(position_at(at)).ok());
    ASSERT_TRUE(store.warm_some(below(2) == 0 ? 5 : SIZE_MAX).ok());
  }

  StoreWorld world_;
  StoreKind kind_;
  std::mt19937 random_;
  State open_;
  State committed_;
  Timestamp now_ = 1000;
  std::int64_t writes_ = 0;
};

void run_timed_model(StoreKind kind, bool is_aligned = false) {
  std::uint32_t seed = 0;
  for (StoreCase store_case :
       {StoreCase{.name = "hot"}, StoreCase{.name = "spilling", .hot_bytes_max = 2048},
        StoreCase{.name = "rocksdb", .hot_bytes_max = 8192, .rocksdb = true},
        StoreCase{.name = "direct", .mode = StoreMode::kDirect},
        StoreCase{.name = "memory", .mode = StoreMode::kMemory},
        StoreCase{.name = "budget", .memory_max_bytes = 8192}}) {
    store_case.schema = {.kind = kind,
                         .retention_ms = TimedModel::kRetention,
                         .is_aligned = is_aligned,
                         .has_strict_retention = true};
    TimedModel model(store_case, ++seed);
    for (int step = 0; step < weir::testing::rounds(1000, 30000); ++step) {
      ASSERT_NO_FATAL_FAILURE(model.step()) << store_case.name << ", step " << step;
    }
  }
}

TEST(TimedStoreModel, Windows) {
  run_timed_model(StoreKind::kWindow);
}
TEST(TimedStoreModel, AlignedWindows) {
  run_timed_model(StoreKind::kWindow, true);
}
TEST(TimedStoreModel, Duplicates) {
  run_timed_model(StoreKind::kWindowWithDuplicates);
}
TEST(TimedStoreModel, Sessions) {
  run_timed_model(StoreKind::kSession);
}
TEST(TimedStoreModel, Versions) {
  run_timed_model(StoreKind::kVersioned);
}

}  // namespace
}  // namespace weir::state::testing
