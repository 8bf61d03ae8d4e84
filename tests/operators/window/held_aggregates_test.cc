#include "operators/plan/recorded_plan.h"
#include "tests/operators/support/model_world.h"
#include "tests/support/size_of_run.h"
#include "tests/support/succeeds.h"
#include "tests/support/window_model.h"

#include <weir/state/json_serde.h>
#include <weir/weir.h>

#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <sstream>

// Aggregates that are held outside their store between commits, against plain loops.

namespace weir::held_aggregates_test {

using Text = std::string;
using Long = std::int64_t;

struct Row {
  Long count = 0;
  Long sum = 0;
  Long max = 0;
  Long first = 0;
  Long last = 0;
  double median = 0;
  double rounded = 0;
};
WEIR_JSON(Row, count, sum, max, first, last, median, rounded)

struct Sample {
  Text key;
  Long number = 0;
};

struct HalfStored {
  Text stored;
  Text omitted;
};
BOOST_DESCRIBE_STRUCT(HalfStored, (), (stored))

}  // namespace weir::held_aggregates_test

template <>
struct weir::Serde<weir::held_aggregates_test::HalfStored>
    : JsonSerde<weir::held_aggregates_test::HalfStored> {};

namespace weir::held_aggregates_test {
namespace {

using std::chrono::milliseconds;
using test::ModelRecord;
using testing::succeeds;
using window_model::Kind;
using Results = std::multiset<std::tuple<Text, Text, Timestamp>>;

template <class T>
struct Holder {
  std::vector<T> values;
};
static_assert(internal::is_lossless<
              std::map<Text, std::tuple<Row, Holder<Decimal<2>>, std::chrono::sys_seconds>>>());
static_assert(internal::is_lossless_json<std::array<Row, 1000>>());
static_assert(!internal::is_lossless<std::vector<Holder<HalfStored>>>());

constexpr Topic<Text, Text> kIn{"in"};
constexpr Long kSize = 240;
constexpr Long kAdvance = 70;

enum class Function { kCount, kTotals, kExactColumns, kRoundedColumns, kList, kMergedList };

struct Scenario {
  Kind kind = Kind::kHopping;
  Function function = Function::kTotals;
  Long grace = 0;
  bool regroups = false;
};

// A value is "NUMBER TIME KEY ".
Long number_of(const Text& value) {
  return std::stoll(value);
}
Text key_of(const Text& value) {
  return value.substr(value.size() - 2, 1);
}
// They are whole numbers, whose sum needs more digits than a double has.
double huge(Long number) {
  return static_cast<double>(number + 1) * 1e20 / 7;
}
Text no_text() {
  return {};
}
Text append(const Text& value, Text list) {
  return std::move(list) + value;
}
template <class T>
Text bytes_of(const T& value) {
  Text bytes;
  Serde<T>::write(value, bytes);
  return bytes;
}

Columns<Text, Row> columns_of(Function function) {
  auto columns =
      Columns<Text, Row>().count(&Row::count).sum(&Row::sum, number_of).max(&Row::max, number_of);
  if (function != Function::kTotals) {
    columns = columns.earliest(&Row::first, number_of)
                  .latest(&Row::last, number_of)
                  .quantile(&Row::median, number_of, 0.5);
  }
  return function == Function::kRoundedColumns
             ? columns.sum(&Row::rounded, [](const Text& value) { return huge(number_of(value)); })
             : columns;
}

// The stored value for the concatenated values of a row.
Text expected_value(Function function, const Text& list) {
  if (function == Function::kList || function == Function::kMergedList) {
    return list;
  }
  std::vector<std::pair<Long, Long>> records;
  std::istringstream in(list);
  Row row;
  Text key;
  __extension__ __int128 exact = 0;
  for (Long number = 0, time = 0; in >> number >> time >> key; ++row.count) {
    records.emplace_back(number, time);
    row.sum += number;
    row.max = std::max(row.max, number);
    exact += static_cast<decltype(exact)>(huge(number));
  }
  row.rounded = function == Function::kRoundedColumns ? static_cast<double>(exact) : 0;
  if (function != Function::kTotals) {
    std::ranges::stable_sort(records, {}, &std::pair<Long, Long>::second);
    row.first = records.front().first;
    row.last = records.back().first;
    std::ranges::sort(records);
    const Long median = records[(records.size() - 1) / 2].first;
    row.median = static_cast<double>(median);
  }
  return function == Function::kCount ? bytes_of(row.count) : bytes_of(row);
}

// Only columns of members are pre-aggregated unasked.
Topology regrouped_totals(Long grace, bool has_late_topic) {
  StreamBuilder builder;
  auto windows =
      builder.from(kIn)
          .map_values([](const Text& value) { return Sample{key_of(value), number_of(value)}; })
          .group_by(&Sample::key)
          .windowed_by(TimeWindows::hopping(milliseconds(kSize), milliseconds(kAdvance),
                                            Grace{milliseconds(grace)}))
          .emit(Emit::kOnClose);
  if (has_late_topic) {
    windows = windows.late_to(Topic<Text, Sample>{"late"});
  }
  windows
      .aggregate("s", Columns<Sample, Row>()
                          .count(&Row::count)
                          .sum(&Row::sum, &Sample::number)
                          .max(&Row::max, &Sample::number))
      .to("out");
  return std::move(builder).build();
}

Topology topology_of(const Scenario& scenario, bool has_late_topic = false) {
  if (scenario.regroups && scenario.function == Function::kTotals) {
    return regrouped_totals(scenario.grace, has_late_topic);
  }
  StreamBuilder builder;
  const auto in = builder.from(kIn);
  const Grace grace{milliseconds(scenario.grace)};
  auto windows = (scenario.regroups ? in.group_by(key_of) : in.group_by_key())
                     .windowed_by(scenario.kind == Kind::kSliding
                                      ? TimeWindows::sliding(milliseconds(kSize), grace)
                                      : TimeWindows::hopping(milliseconds(kSize),
                                                             milliseconds(kAdvance), grace))
                     .emit(Emit::kOnClose);
  if (scenario.function == Function::kCount) {
    windows.count("s").to("out");
  } else if (scenario.function == Function::kList) {
    windows.aggregate("s", no_text, append).to("out");
  } else if (scenario.function == Function::kMergedList) {
    windows.aggregate("s", no_text, append, std::plus<>()).to("out");
  } else {
    windows.aggregate("s", columns_of(scenario.function)).to("out");
  }
  return std::move(builder).build();
}

struct Pipeline : test::ModelWorld {
  explicit Pipeline(std::int32_t partition_count = 1, std::uint64_t variant = 0)
      : ModelWorld(test::model_seed(75) + variant,
                   {.partitions = partition_count, .stores = {}, .internal = {}, .outputs = {}}) {
    make_topic("out", 1);
    make_topic("late", 1);
  }

  void send(Long count) {
    Headers headers;
    headers.add("trace", ByteView("1"));
    for (Long i = 0; i < count; ++i) {
      now += rng.chance(1, 300) ? 2 * kSize : rng.between(0, 6);
      const Long delay =
          rng.chance(1, 4) ? rng.between(0, rng.chance(1, 4) ? disorder : disorder / 20) : 0;
      const Timestamp time = std::max<Long>(0, now - delay);
      const Text key(1, "aaaabbc"[rng.below(7)]);
      const Text value =
          std::to_string(rng.below(50)) + " " + std::to_string(time) + " " + key + " ";
      records.push_back({key, value, time});
      produce("in", static_cast<std::int32_t>(rng.between(0, partitions("in") - 1)),
              {{partitions("in") == 1 ? NullableBytes(key) : NullableBytes(), ByteView(value), time,
                headers.view()}});
    }
  }

  // Commits, aborted commits and crashes fall between random records.
  void run_with_crashes(const Topology& topology) {
    for (int life = 0; life < (testing::is_full_run() ? 30 : 3); ++life) {
      AppOptions changed = settings;
      changed.commit_interval_ms = rng.between(1, 80);
      changed.store_hot_max_bytes = life % 3 == 1 ? 60'000 : changed.store_hot_max_bytes;
      changed.statestore_cache_max_bytes = life % 3 == 2 ? 300 : 1 << 20;
      std::unique_ptr<App> app = make_app(topology, changed);
      ASSERT_TRUE(succeeds(app->start()));
      for (int round = 0; round < 2; ++round) {
        send(rng.between(1, 150));
        if (rng.chance(1, 5)) {
          memory.fail_next(testing::MemoryBackend::FaultPoint::kCommit,
                           Error(Errc::kUnavailable, "a fault of the test"));
          ASSERT_TRUE(succeeds(test::drain(*this, *app)));
        }
        Long steps = rng.between(0, 20);
        ASSERT_TRUE(succeeds(test::step_until(*this, *app, [&] { return --steps < 0; })));
      }
      app.reset();
      files.process_crash();
    }
  }

  Status finish(const Topology& topology) {
    const std::unique_ptr<App> app = make_app(topology, settings);
    WEIR_TRY(app->start());
    WEIR_TRY_ASSIGN(const auto finished, app->finish_input());
    return test::step_until(*this, *app, [&] {
      const Result<bool> done = finished->done();
      return done.ok() && *done;
    });
  }

  void expect_windows(const Scenario& scenario) const {
    window_model::Rules rules{scenario.kind, kSize, kAdvance, scenario.grace, true};
    rules.initial = "";
    rules.add = [](const auto& list, const auto& input) { return *list + *input.value; };
    window_model::Aggregation model(rules);
    Results expected;
    const auto add = [&](const window_model::Update& update) {
      expected.emplace(update.window.key + bytes_of(update.window.start),
                       expected_value(scenario.function, *update.value), update.time);
    };
    for (const window_model::Input& record : records) {
      std::ranges::for_each(model.process(record).results, add);
    }
    for (const auto& [window, update] : model.open()) {
      add(update);
    }
    Results results;
    for (const ModelRecord& record : read("out", 0)) {
      results.emplace(*record.key, *record.value, record.timestamp);
    }
    EXPECT_GT(expected.size(), 10U);
    EXPECT_EQ(results, expected);
  }

  // A key's list, which `step` changes for each of its records.
  void expect_table(Function function, const std::function<void(Text&, const Text&)>& step) const {
    test::ModelRows expected;
    for (const window_model::Input& record : records) {
      test::ModelRow& row = expected[*record.key];
      const Text before = row.value;
      step(row.value, *record.value);
      row.timestamp = row.value == before ? row.timestamp : std::max(row.timestamp, record.time);
      if (row.value.empty()) {
        expected.erase(*record.key);
      }
    }
    for (auto& [key, row] : expected) {
      row.value = expected_value(function, row.value);
    }
    EXPECT_EQ(last("out"), expected);
    EXPECT_EQ(last(changelog("s")), expected);
  }

  // Leaves the choice that version 0.6 recorded for a new application with eight partitions.
  void record_partials() {
    internal::RecordedPlan plan;
    plan.application_id = "m";
    plan.repartitions = {{"m-s-repartition", "", "partial<>"}};
    ASSERT_TRUE(succeeds(files.create_directories("/state/m")));
    ASSERT_TRUE(succeeds(replace_file(files, "/state/m/plan.binpb", encode_recorded_plan(plan))));
    settings.passes = test::kWithoutWaves;
  }

  bool has_partials() const {
    for (std::int32_t partition = 0; partition < partitions("m-s-repartition"); ++partition) {
      for (const ModelRecord& record : read("m-s-repartition", partition)) {
        if (std::ranges::count(record.headers, "_wp") > 0) {
          return true;
        }
      }
    }
    return false;
  }

  AppOptions settings = options("m");
  std::vector<window_model::Input> records;
  Timestamp now = 0;
  Long disorder = 2 * kSize;
};

class HeldWindows : public ::testing::TestWithParam<std::tuple<Kind, Function, Long>> {};

TEST_P(HeldWindows, MatchTheModelAcrossCrashes) {
  const auto [kind, function, grace] = GetParam();
  const Scenario scenario{kind, function, grace};
  Pipeline pipeline(1, static_cast<std::uint64_t>(function) + static_cast<std::uint64_t>(grace));
  ASSERT_NO_FATAL_FAILURE(pipeline.run_with_crashes(topology_of(scenario)));
  ASSERT_TRUE(succeeds(pipeline.finish(topology_of(scenario))));
  pipeline.expect_windows(scenario);
}

INSTANTIATE_TEST_SUITE_P(
    Operators, HeldWindows,
    ::testing::Combine(::testing::Values(Kind::kHopping, Kind::kSliding),
                       ::testing::Values(Function::kCount, Function::kExactColumns,
                                         Function::kRoundedColumns, Function::kList,
                                         Function::kMergedList),
                       ::testing::Values(0, 100)));

TEST(HeldAggregates, AddARecordToFewOfItsOverlappingWindows) {
  for (const TimeWindows& windows :
       {TimeWindows::hopping(milliseconds(6000), milliseconds(100), kNoGrace),
        TimeWindows::sliding(milliseconds(6000), kNoGrace)}) {
    Pipeline pipeline;
    pipeline.now = 100'000;
    pipeline.disorder = 0;
    pipeline.send(500);
    Long calls = 0;
    StreamBuilder builder;
    builder.from(kIn)
        .group_by_key()
        .windowed_by(windows)
        .emit(Emit::kOnClose)
        .aggregate(
            "s", Columns<Text, Row>().count(&Row::count, [&](const Text&) { return ++calls > 0; }));
    ASSERT_TRUE(succeeds(pipeline.finish(std::move(builder).build())));
    EXPECT_LT(calls, 6 * 500);
  }
}

Topology list_table(const std::function<std::optional<Text>(const Text&, Text)>& function) {
  StreamBuilder builder;
  builder.from(kIn).group_by_key().aggregate("s", no_text, function).to("out");
  return std::move(builder).build();
}

TEST(HeldAggregates, KeepATableWithDeletesAcrossCrashes) {
  const Topology topology = list_table([](const Text& value, Text list) {
    return number_of(value) == 7 ? std::nullopt : std::optional(append(value, std::move(list)));
  });
  Pipeline pipeline;
  ASSERT_NO_FATAL_FAILURE(pipeline.run_with_crashes(topology));
  ASSERT_TRUE(succeeds(pipeline.finish(topology)));
  pipeline.expect_table(Function::kList, [](Text& list, const Text& value) {
    list = number_of(value) == 7 ? "" : list + value;
  });
}

TEST(HeldAggregates, KeepATableOfColumnsAcrossCrashes) {
  StreamBuilder builder;
  builder.from(kIn).group_by_key().aggregate("s", columns_of(Function::kRoundedColumns)).to("out");
  const Topology topology = std::move(builder).build();
  Pipeline pipeline;
  ASSERT_NO_FATAL_FAILURE(pipeline.run_with_crashes(topology));
  ASSERT_TRUE(succeeds(pipeline.finish(topology)));
  pipeline.expect_table(Function::kRoundedColumns,
                        [](Text& list, const Text& value) { list += value; });
}

TEST(HeldAggregates, AreUnchangedByAFunctionThatThrows) {
  const Topology topology = list_table([](const Text& value, Text list) {
    list += value;
    if (number_of(value) == 7) {
      throw std::runtime_error("seven");
    }
    return list;
  });
  Pipeline pipeline;
  pipeline.send(800);
  EXPECT_FALSE(pipeline.finish(topology).ok());
  pipeline.settings.processing_exception_handler = "continue";
  ASSERT_TRUE(succeeds(pipeline.finish(topology)));
  pipeline.expect_table(Function::kList, [](Text& list, const Text& value) {
    list += number_of(value) == 7 ? "" : value;
  });
}

TEST(HeldAggregates, AreCurrentForAJoin) {
  StreamBuilder builder;
  const auto in = builder.from(kIn);
  const auto lists = in.group_by_key().aggregate("s", no_text, append);
  in.join(lists, [](const Text& /*value*/, const Text& list) { return list; }).to("out");
  Pipeline pipeline;
  pipeline.send(50);
  ASSERT_TRUE(succeeds(pipeline.finish(std::move(builder).build())));
  const std::vector<ModelRecord> joined = pipeline.read("out", 0);
  ASSERT_EQ(joined.size(), 50U);
  std::map<Text, Text> expected;
  for (std::size_t i = 0; i < joined.size(); ++i) {
    EXPECT_EQ(joined[i].value, expected[*pipeline.records[i].key] += *pipeline.records[i].value);
  }
}

TEST(PlannedPreAggregation, IsNotChosenForANewApplication) {
  const Scenario scenario{.grace = 100, .regroups = true};
  Pipeline pipeline(8);
  pipeline.settings.passes = test::kWithoutWaves;
  pipeline.send(200);
  ASSERT_TRUE(succeeds(pipeline.finish(topology_of(scenario))));
  EXPECT_FALSE(pipeline.has_partials());
  pipeline.expect_windows(scenario);
}

TEST(PlannedPreAggregation, MatchesTheModelAcrossCrashesAndAGrowth) {
  for (const Function function : {Function::kCount, Function::kTotals}) {
    const Scenario scenario{.function = function, .grace = 100, .regroups = true};
    Pipeline pipeline(8);
    pipeline.disorder = scenario.grace;
    pipeline.record_partials();
    ASSERT_NO_FATAL_FAILURE(pipeline.run_with_crashes(topology_of(scenario)));
    EXPECT_TRUE(pipeline.has_partials());
    pipeline.settings.passes =
        function == Function::kCount ? test::kWithoutWaves : internal::PassSet();
    ASSERT_TRUE(
        succeeds(pipeline.memory.admin().alter_topic("in", {{"weir.key.hash", "murmur2"}}, {})));
    ASSERT_TRUE(succeeds(pipeline.memory.admin().grow_topic("in", 16)));
    pipeline.send(200);
    ASSERT_TRUE(succeeds(pipeline.finish(topology_of(scenario))));
    pipeline.expect_windows(scenario);
  }
}

// A topic for late records prevents the pre-aggregation.
TEST(PlannedPreAggregation, KeepsLateRecordsAndHeaders) {
  std::vector<std::multiset<ModelRecord>> results;
  for (const bool has_late_topic : {false, true}) {
    Pipeline pipeline(8);
    pipeline.record_partials();
    pipeline.send(600);
    ASSERT_TRUE(succeeds(pipeline.finish(topology_of({.regroups = true}, has_late_topic))));
    EXPECT_NE(pipeline.has_partials(), has_late_topic);
    const std::vector<ModelRecord> written = pipeline.read("out", 0);
    EXPECT_FALSE(written.empty());
    results.emplace_back(written.begin(), written.end());
  }
  EXPECT_EQ(results[0], results[1]);
}

TEST(PlannedPreAggregation, CallsNoFunctionForALateRecord) {
  EXPECT_FALSE(
      internal::hides_pre_aggregation(columns_of(Function::kTotals).list_for<Text>("s").summary));
}

}  // namespace
}  // namespace weir::held_aggregates_test
