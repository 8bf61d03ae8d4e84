#include "apps/lib/main/replay_comparison.h"
#include "tests/event_time/disturbed_run.h"
#include "tests/event_time/model/reference.h"
#include "tests/support/captured_log.h"
#include "tests/support/size_of_run.h"
#include "tests/support/succeeds.h"

#include <weir/main/replay.h>
#include <weir/runtime/internal/temporary_directory.h>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gmock/gmock.h>

#include <algorithm>
#include <set>

// A replay of a generated topology has the results of its live run, whatever disturbed that.
namespace weir::test::event_time::replay_test {
namespace {

using main_program::ComparisonCounts;
using main_program::Difference;
using testing::succeeds;
using NumberTopic = Topic<std::string, std::int64_t>;

struct Compared {
  ComparisonCounts counts;
  std::multiset<std::int64_t> stored;  // the values of the differences
  std::multiset<std::int64_t> replayed;
  std::string causes;
};

void add_value(const std::optional<FileRun::Output>& side, std::multiset<std::int64_t>& values) {
  if (side.has_value()) {
    values.insert(Serde<std::int64_t>::read(side->value.value()).value());
  }
}

Result<Compared> compare(const Scenario& scenario, const Program& program, DisturbedRun& live) {
  internal::TemporaryDirectory directory;
  WEIR_TRY_ASSIGN(const std::string path, directory.create("weir-replay"));
  Settings settings = settings_of(scenario);
  settings["processing.guarantee"] = live.is_exactly_once() ? "exactly_once_v2" : "at_least_once";
  WEIR_TRY_ASSIGN(
      const auto replay,
      main_program::Replay::prepare(path, build_topology(scenario, program),
                                    AppOptions::parse(settings).value(), {.runs_lanes = true}));
  const cli::Notices notices([](const std::string& /*text*/) {});
  WEIR_TRY_ASSIGN(
      main_program::ReplayComparison comparison,
      compare_with_live(*replay, live.log(), {path + "/none", scenario.application_id()}, notices));
  Compared compared;
  WEIR_TRY_ASSIGN(compared.counts,
                  comparison.drain([&](const std::string& /*topic*/, const Difference& difference) {
                    add_value(difference.stored, compared.stored);
                    add_value(difference.replayed, compared.replayed);
                  }));
  compared.causes = fmt::format("{}", fmt::join(comparison.other_causes, "\n"));
  return compared;
}

// Results of one key and time cannot be paired exactly if one of them is left out as pending.
void expect_only_the_change(const Compared& same, const Compared& changed) {
  for (const std::int64_t value : changed.stored) {
    EXPECT_NE(changed_result(value), value);
  }
  std::multiset<std::int64_t> unpaired = changed.replayed;
  for (const std::int64_t value : changed.stored) {
    if (const auto found = unpaired.find(changed_result(value)); found != unpaired.end()) {
      unpaired.erase(found);
    }
  }
  EXPECT_LE(unpaired.size(), changed.counts.pending);
  EXPECT_EQ(changed.counts.differences(), changed.counts.changed);
  EXPECT_EQ(changed.counts.equal + changed.counts.changed, same.counts.equal);
}

// Returns the number of results that the changed program changes.
std::uint64_t check_comparison(const Scenario& scenario) {
  Disturbances disturbances = Disturbances::draw(scenario);
  disturbances.has_sessions = disturbances.changes_program = disturbances.splits = false;
  // A live run orders ties and disorder across a growth by their arrival.
  disturbances.growth = scenario.timing == Timing::kRising ? Growth::kOrdered : Growth::kNone;
  const testing::CapturedLog log;
  DisturbedRun live(scenario, disturbances);
  EXPECT_TRUE(succeeds(live.check(serial_results(scenario))));
  const Compared same = compare(scenario, {}, live).value();
  // The results topic has the updates of a table as a stream.
  if (std::ranges::any_of(scenario.steps, &Step::is_table) && same.counts.differences() > 0) {
    EXPECT_THAT(same.causes, ::testing::HasSubstr("results can depend on timing"));
    return 0;
  }
  EXPECT_EQ(same.counts.differences(), 0U) << live.history();
  if (same.counts.repeated > 0) {  // the copies of a changed result are missing too
    return 0;
  }
  const Compared changed = compare(scenario, {.changes_results = true}, live).value();
  expect_only_the_change(same, changed);
  return changed.counts.changed;
}

// Those whose results the manual determines.
std::vector<Scenario> scenarios(std::size_t count) {
  std::vector<Scenario> all;
  for (std::uint64_t seed = testing::seed_of_run(); all.size() < count; ++seed) {
    if (const Scenario scenario = generate_scenario(seed, kMidnight); scenario.is_specified()) {
      all.push_back(with_tombstones(scenario));
    }
  }
  return all;
}

TEST(Comparisons, FindOnlyAChangedFunctionAfterCrashesAndGrowth) {
  std::uint64_t changed = 0;
  for (const Scenario& scenario : scenarios(testing::rounds<std::size_t>(15, 400))) {
    SCOPED_TRACE(fmt::format("WEIR_TEST_SEED={}: {}", scenario.seed, scenario.describe()));
    changed += check_comparison(scenario);
  }
  EXPECT_GT(changed, 0U);
}

Results replayed_results(const Scenario& scenario, Backend& log, const ReplayOptions& options) {
  const FileRun run = run_replay(build_topology(scenario), log,
                                 AppOptions::parse(settings_of(scenario)).value(), options)
                          .value();
  Results results(scenario.steps.size());
  for (const auto& record : run.read_all(NumberTopic::named(scenario.results_topic()))) {
    const std::string& key = record.key.value();
    results.at(std::stoul(key) - 1)
        .push_back({record.timestamp, key.substr(key.find(' ') + 1), record.value.value()});
  }
  return results;
}

// The last update of a table in a range depends on the cache, so its steps are left out.
Results streams_within(const Scenario& scenario, Results results, Timestamp from, Timestamp to) {
  for (std::size_t index = 0; index < results.size(); ++index) {
    std::erase_if(results[index], [&](const Row& row) {
      return scenario.steps[index].is_table || row.time < from || row.time >= to;
    });
  }
  return results;
}

void check_ranges(const Scenario& scenario) {
  const testing::CapturedLog log;
  Deployment deployment({.seed = scenario.seed, .has_threads = true},
                        [&] { return build_topology(scenario); });
  ScenarioTopics topics(scenario, deployment.log());
  ASSERT_TRUE(succeeds(topics.create()));
  ASSERT_TRUE(
      succeeds(topics.store(0, scenario.inputs.size(), ScenarioTopics::Storing::kTogether)));
  Rng rng(scenario.seed);
  const auto any_time = [&] { return scenario.inputs[rng.below(scenario.inputs.size())].time; };
  const Timestamp first = any_time();
  const Timestamp second = any_time();
  for (const auto& [from, to] : {std::pair<Timestamp, Timestamp>(0, INT64_MAX),
                                 {std::min(first, second), std::max(first, second) + 1}}) {
    const Results replayed = replayed_results(scenario, deployment.log(), {from, to, true});
    EXPECT_EQ(
        find_difference(scenario, streams_within(scenario, serial_results(scenario), from, to),
                        streams_within(scenario, replayed, 0, INT64_MAX), Repeats::kRefused),
        "")
        << from << " to " << to;
  }
}

TEST(Replays, GiveTheSerialResultsOfAnyRange) {
  for (const Scenario& scenario : scenarios(testing::rounds<std::size_t>(15, 400))) {
    SCOPED_TRACE(fmt::format("WEIR_TEST_SEED={}: {}", scenario.seed, scenario.describe()));
    check_ranges(scenario);
  }
}

}  // namespace
}  // namespace weir::test::event_time::replay_test
