#include "tests/operators/support/model_world.h"
#include "tests/support/captured_log.h"
#include "tests/support/succeeds.h"

#include <weir/runtime/commit_metadata.h>
#include <weir/runtime/memory_budget.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <utility>

// A release that takes several commits has the results of one that takes one, in the same order.
namespace weir::test::release_pieces_test {
namespace {

using std::chrono::milliseconds;
using testing::succeeds;
using Texts = Stream<Text, Text>;

constexpr Topic<Text, Text> kIn{"in"};
constexpr Topic<Text, Text> kOther{"other"};
constexpr Topic<Text, Text> kOut{"out"};
constexpr milliseconds kTen{10};
constexpr std::int64_t kSmallBytes = 1000;

Text joined(const Text& left, const Text& right) {
  return left + right;
}
Text maybe_joined(const Text& left, const Text* right) {
  return left + (right == nullptr ? "-" : *right);
}
Text key_of(const Windowed<Text>& window, const Text& /*value*/) {
  return window.key;
}

// The copy fills a store while the results are released.
template <class Key>
Texts copied(const Stream<Key, Text>& results) {
  return results.to_table(KvStore<Key, Text>{"copy"})
      .to_stream(kUpdatesAsEvents)
      .map([](const Key& window, const Text& value) {
        return std::pair(window.key, std::to_string(window.start) + " " + value);
      });
}
template <class Key, class Value>
Stream<Key, Text> stream_of(const Table<Key, Value>& table) {
  return table.to_stream().map_values(
      [](const Value& value) { return std::optional<Text>(value).value_or("null"); });
}
template <class Shape>
auto closed(const Texts& in, const Shape& shape, std::string_view store = "w") {
  return stream_of(
      in.group_by_key().windowed_by(shape).emit(Emit::kOnClose).reduce({store}, joined));
}
TimeWindows tens() {
  return TimeWindows::tumbling(kTen, kNoGrace);
}
auto suppressed(StreamBuilder& builder) {
  return builder.from(kIn)
      .group_by_key()
      .windowed_by(tens())
      .reduce({"w"}, joined)
      .suppress(Suppressed::until_window_closes().named("held"));
}
// All results meet in one key, whose value shows their order.
Texts under_one_key(const Texts& results) {
  return results.map([](const Text& key, const Text& /*value*/) { return std::pair(Text(), key); });
}

class Alarm final : public Processor<Text, Text> {
 public:
  static constexpr TimerStore<Text> kTimers{"alarms"};

  void init(Context& context) override {
    auto timers = context.timers(kTimers, [&context](const Text& key, Timestamp time) {
      context.forward({key, std::to_string(time)});
    });
    set_ = [timers](const Record<Text, Text>& record) mutable {
      timers.set(record.key, record.timestamp + 10);
    };
  }
  void process(const Record<Text, Text>& record) override { set_(record); }

 private:
  std::function<void(const Record<Text, Text>&)> set_;
};

enum class Pauses { kForRecords, kOnlyForRecords, kOnlyAtTheEnd, kNeverInOffsets };

struct Scenario {
  const char* name;
  Texts (*build)(StreamBuilder&);
  Pauses pauses = Pauses::kForRecords;
  std::int32_t partitions = 1;  // with several, a crash during finish_input() changes the order
  std::int64_t cache_bytes = 0;
  internal::PassSet passes = {};
};
// NOLINTNEXTLINE(readability-identifier-naming): GoogleTest's name
void PrintTo(const Scenario& scenario, std::ostream* out) {
  *out << scenario.name;
}

Texts tumbling(StreamBuilder& builder) {
  return copied(closed(builder.from(kIn), tens()));
}

const Scenario kScenarios[] = {
    {"Tumbling", tumbling},
    {"Sliding",
     [](StreamBuilder& b) {
       return copied(closed(b.from(kIn), TimeWindows::sliding(kTen, kNoGrace)));
     }},
    {"Sessions",
     [](StreamBuilder& b) {
       return copied(closed(b.from(kIn), SessionWindows::with_gap(kTen, kNoGrace)));
     }},
    {"Top",
     [](StreamBuilder& b) {
       return copied(
           b.from(kIn)
               .flat_map_values([](const Text& v) { return std::vector{v + "a", v + "bb"}; })
               .group_by_key()
               .windowed_by(tens())
               .top("top", Top::highest(2), [](const Text& value) { return value.size(); })
               .map_values([](const Ranked<Text>& row) { return std::to_string(row.rank); })
               .assume_partitioned());
     }},
    {"Suppress", [](StreamBuilder& b) { return copied(stream_of(suppressed(b))); }},
    {.name = "SuppressAfterACache",
     .build = [](StreamBuilder& b) { return stream_of(suppressed(b)).select_key(key_of); },
     .cache_bytes = 1 << 20},
    {"LeftJoin",
     [](StreamBuilder& b) {
       return b.from(kIn).left_join(b.from(kOther), JoinWindows{kTen, kTen, milliseconds(5)},
                                    maybe_joined, {"j"});
     }},
    {"GraceBuffer",
     [](StreamBuilder& b) {
       const auto versions = b.table_from(kOther, VersionedStore<Text, Text>{"t", 2 * kTen});
       return b.from(kIn).left_join(versions, maybe_joined, {"g", kTen});
     }},
    {"TableTtl",
     [](StreamBuilder& b) {
       return stream_of(b.table_from(kIn, KvStore<Text, Text>{"t"}).expire_after(kTen));
     },
     Pauses::kOnlyForRecords},
    {"Timers",
     [](StreamBuilder& b) {
       return b.from(kIn).process([] { return std::make_unique<Alarm>(); }, Alarm::kTimers);
     },
     Pauses::kOnlyAtTheEnd},
    {"MergedWithItsInput",
     [](StreamBuilder& b) {
       const Texts in = b.from(kIn);
       return closed(in, tens()).select_key(key_of).merge(in);
     },
     Pauses::kNeverInOffsets},
    {"CopiedAndMergedWithItsInput",
     [](StreamBuilder& b) {
       const Texts in = b.from(kIn);
       return copied(closed(in, tens())).merge(in);
     }},
    {"BeforeAnOrderedTopic",
     [](StreamBuilder& b) {
       return stream_of(under_one_key(tumbling(b)).group_by_key().reduce({"all"}, joined));
     },
     // Each partition closes its windows at its own next record, so no commit or wave may end there.
     Pauses::kForRecords, 2, 0, kWithoutWaves},
    {"BetweenOrderedTopics",
     [](StreamBuilder& b) {
       const Texts results = copied(closed(b.from(kIn).repartition({.name = "sorted"}), tens()));
       return stream_of(under_one_key(results).group_by_key().reduce({"all"}, joined));
     },
     Pauses::kForRecords, 2},
    {"WindowOverWindow",
     [](StreamBuilder& b) {
       const TimeWindows wide = TimeWindows::tumbling(5 * kTen, Grace{2 * kTen});
       return closed(under_one_key(tumbling(b)), wide, "wide").select_key(key_of);
     },
     Pauses::kForRecords, 2},
};

// The lives of one application on one input.
class Lives {
 public:
  Lives(const Scenario& scenario, int keys)
      : world_(model_seed(43),
               {.partitions = scenario.partitions, .stores = {}, .internal = {}, .outputs = {}}),
        scenario_(scenario) {
    world_.make_topic("other", scenario.partitions);
    world_.make_topic("out", 1);
    options.processing_guarantee = "exactly_once_v2";
    options.statestore_cache_max_bytes = scenario.cache_bytes;
    options.task_timeout_ms = 0;
    options.passes = scenario.passes;
    for (const Timestamp first : {100, 1000}) {
      for (int i = 0; i < keys; ++i) {
        send(i, first + (3 * i / keys));
      }
    }
  }

  Topology topology() {
    StreamBuilder builder;
    scenario_.build(builder).peek([this](const Text&, const Text&) { on_result(); }).to(kOut);
    return std::move(builder).build();
  }

  // Returns whether the application got there, instead of dying.
  bool run(const std::function<Status(App&)>& steps) {
    DyingBackend backend(world_.memory);
    world_.backend = dying = &backend;
    {
      const std::unique_ptr<App> app = world_.make_app(topology(), options);
      outcome = app->start();
      outcome = outcome.ok() ? steps(*app) : outcome;
    }
    world_.files.process_crash();
    EXPECT_TRUE(succeeds(backend.is_dead() ? Status() : outcome));
    return !backend.is_dead();
  }
  Status drain(App& app) { return test::drain(world_, app); }
  Status finish(App& app) {
    WEIR_TRY_ASSIGN(const auto watch, app.finish_input());
    Result<bool> done = false;
    WEIR_TRY(step_until(world_, app, [&] { return done = watch->done(), !done.ok() || *done; }));
    return done.status();
  }
  void run_to_end() {
    run([this](App& app) { return finish(app); });
  }

  // Kills the application in or near a commit between two pieces, later in each life. Returns how
  // often it left a paused release.
  int run_with_kills(Status (Lives::*steps)(App&)) {
    int pauses = 0;
    int left = 0;
    on_result = [&] {
      if (--left <= 0 && (is_paused() || scenario_.pauses == Pauses::kNeverInOffsets)) {
        const bool must_stay_paused = pauses == 0 && scenario_.pauses == Pauses::kOnlyForRecords;
        dying->die_at(dying->calls() + (must_stay_paused ? 0 : world_.rng.below(8)));
        left = INT32_MAX;
      }
    };
    int results = 0;
    do {
      pauses += is_paused() ? 1 : 0;
      left = results += 10;
    } while (!run([&](App& app) { return (this->*steps)(app); }));
    on_result = [] {};
    return pauses;
  }

  bool is_paused() {
    const std::vector<PartitionOffset> offsets = world_.memory.admin().group_offsets("m").value();
    return std::ranges::any_of(offsets, [](const PartitionOffset& committed) {
      const auto names = decode_commit_metadata(committed.second.metadata).value().processors;
      return std::ranges::any_of(
          names, [](const auto& name) { return name.first.starts_with("weir:paused:"); });
    });
  }
  std::vector<ModelRecord> results() const { return world_.read("out", 0); }
  ModelWorld& world() { return world_; }

  // Results of windows and joins have the headers of the record that releases them.
  void send(int number, Timestamp time) {
    const Text key = "k" + std::to_string(1000 + number);
    Headers headers;
    headers.add(key, ByteView("h"));
    world_.produce("in", number % scenario_.partitions,
                   {{ByteView(key), ByteView("v"), time, headers.view()}});
  }

 private:
  ModelWorld world_;
  const Scenario& scenario_;

 public:
  AppOptions options = world_.options("m");
  std::function<void()> on_result = [] {};
  DyingBackend* dying = nullptr;  // only in run()
  Status outcome;
};

std::vector<ModelRecord> results_in_memory(const Scenario& scenario, int keys) {
  Lives lives(scenario, keys);
  lives.options.store_mode = "memory";
  lives.run_to_end();
  return lives.results();
}

class ReleaseInPieces : public ::testing::TestWithParam<Scenario> {};

TEST_P(ReleaseInPieces, HasTheSameResultsAfterKills) {
  constexpr int kKeys = 40;
  const testing::CapturedLog quiet;
  const Scenario& scenario = GetParam();
  const std::vector<ModelRecord> expected = results_in_memory(scenario, kKeys);
  ASSERT_FALSE(expected.empty());

  Lives lives(scenario, kKeys);
  lives.options.store_hot_max_bytes = kSmallBytes;
  const int pauses_for_records = lives.run_with_kills(&Lives::drain);
  if (scenario.partitions > 1) {
    lives.run_to_end();
  } else {
    const int pauses_at_the_end = lives.run_with_kills(&Lives::finish);
    EXPECT_EQ(pauses_for_records > 0,
              scenario.pauses == Pauses::kForRecords || scenario.pauses == Pauses::kOnlyForRecords);
    EXPECT_EQ(pauses_at_the_end > 0,
              scenario.pauses == Pauses::kForRecords || scenario.pauses == Pauses::kOnlyAtTheEnd);
  }
  EXPECT_EQ(lives.results(), expected);
  EXPECT_FALSE(lives.is_paused());
}

INSTANTIATE_TEST_SUITE_P(Operators, ReleaseInPieces, ::testing::ValuesIn(kScenarios),
                         ::testing::PrintToStringParamName());

// The most results that one commit has had, given the last stable offset at each result.
class LargestCommit {
 public:
  void count(Lives& lives) {
    const Offset stable =
        lives.world().memory.admin().offsets({"out", PartitionId(0)})->last_stable;
    current_ = std::exchange(stable_, stable) == stable ? current_ + 1 : 1;
    results = std::max(results, current_);
  }
  std::size_t results = 0;

 private:
  Offset stable_ = kNoOffset;
  std::size_t current_ = 0;
};

// A store reports its size only while it has room, but each result adds an entry until the commit.
TEST(LargeAdvance, KeepsTheStoresWithinTheBudget) {
  constexpr std::size_t kKeys = 4000;
  constexpr std::size_t kBudget = 96U << 10U;
  Lives lives(kScenarios[0], 0);
  for (std::size_t i = 0; i < kKeys; ++i) {
    lives.send(static_cast<int>(i), 100);
  }
  lives.run([&](App& app) { return lives.drain(app); });
  lives.send(0, 1000);
  lives.options.memory_max_bytes = kBudget;
  LargestCommit largest;
  std::size_t peak = 0;
  lives.on_result = [&] {
    largest.count(lives);
    peak = std::max(peak, MemoryBudget::process().used(MemoryUse::kStores));
  };
  lives.run([&](App& app) { return lives.drain(app); });
  EXPECT_EQ(lives.results().size(), kKeys);
  EXPECT_LT(largest.results * sizeof(state::KeyValueStore::Entry), kBudget);
  EXPECT_LT(peak, 2 * kBudget);
}

TEST(LargeAdvance, CommitsBeforeASlowReleaseTimesOut) {
  constexpr std::size_t kKeys = 400;
  Lives lives(kScenarios[0], kKeys);
  lives.options.transaction_timeout_ms = 2000;
  LargestCommit largest;
  lives.on_result = [&] {
    lives.world().clock.advance(kTen);
    largest.count(lives);
  };
  lives.run([&](App& app) { return lives.drain(app); });
  EXPECT_EQ(lives.results().size(), kKeys);
  EXPECT_LT(largest.results, 2000U / kTen.count());
}

TEST(LargeAdvance, ByIdleTimeHasTheSameResults) {
  constexpr int kKeys = 40;
  const auto idle_results = [](const char* mode) {
    Lives lives(kScenarios[0], kKeys);
    lives.options.store_mode = mode;
    lives.options.store_hot_max_bytes = mode == Text("hot") ? kSmallBytes : 1 << 20;
    lives.options.idle_advance_ms = 100;
    lives.run([&](App& app) {
      return step_until(lives.world(), app,
                        [&] { return lives.results().size() >= std::size_t{2} * kKeys; });
    });
    return lives.results();
  };
  EXPECT_EQ(idle_results("hot"), idle_results("memory"));
}

class KilledBetweenPieces : public ::testing::Test {
 protected:
  static constexpr int kKeys = 40;

  void SetUp() override {
    lives_.options.store_hot_max_bytes = kSmallBytes;
    lives_.on_result = [this] {
      if (lives_.is_paused()) {
        lives_.dying->die_at(lives_.dying->calls());
      }
    };
    ASSERT_FALSE(lives_.run([this](App& app) { return lives_.drain(app); }));
    lives_.on_result = [] {};
    world_.backend = &world_.memory;
  }

  testing::CapturedLog quiet_;
  Lives lives_{kScenarios[0], kKeys};
  ModelWorld& world_ = lives_.world();
};

TEST_F(KilledBetweenPieces, RefusesAProgramWithoutThePausedOperator) {
  StreamBuilder builder;
  copied(closed(builder.from(kIn), tens(), "renamed")).to(kOut);
  AppOptions changed = lives_.options;
  changed.accepted_changes = "discard:w";
  const Status refused = world_.make_app(std::move(builder).build(), changed)->start();
  ASSERT_FALSE(refused.ok());
  EXPECT_THAT(refused.error().message(), ::testing::HasSubstr("run the previous program"));

  lives_.run_to_end();
  EXPECT_EQ(lives_.results().size(), 2U * kKeys);
}

}  // namespace
}  // namespace weir::test::release_pieces_test
