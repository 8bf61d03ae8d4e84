#include "apps/lib/cli/bell.h"
#include "tests/event_time/main/own_process.h"
#include "tests/event_time/model/reference.h"
#include "tests/event_time/model/scenario_topics.h"
#include "tests/event_time/model/topology.h"
#include "tests/support/size_of_run.h"

#include <weir/log/embedded_log.h>
#include <weir/main.h>
#include <weir/operators/internal/user_topics.h>
#include <weir/runtime/internal/temporary_directory.h>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <fstream>
#include <map>
#include <set>

// Generated topologies give the results of a serial reference through run_main() and run_files().
namespace weir::test::event_time::generated_topologies_test {
namespace {

using NumberTopic = Topic<std::string, std::int64_t>;

constexpr Timestamp kMidnight = 1'699'920'000'000;

AppOptions options_of(const Scenario& scenario) {
  AppOptions options{.application_id = scenario.application_id()};
  if (!scenario.has_cache) {
    options.statestore_cache_max_bytes = 0;
  }
  return options;
}

// Stores the input in a new data directory, which is closed while `run` processes it.
Result<Results> on_directory(const Scenario& scenario,
                             const std::function<Status(const std::string&)>& run) {
  internal::TemporaryDirectory directory;
  WEIR_TRY_ASSIGN(const std::string root, directory.create("weir-generated"));
  const std::string path = root + "/data";
  {
    WEIR_TRY_ASSIGN(const auto log, log::EmbeddedLog::open(path));
    ScenarioTopics topics(scenario, *log);
    WEIR_TRY(topics.create());
    WEIR_TRY(topics.store(0, scenario.inputs.size(), ScenarioTopics::Storing::kTogether));
    WEIR_TRY(log->close());
  }
  WEIR_TRY(run(path));
  WEIR_TRY_ASSIGN(const auto log, log::EmbeddedLog::open(path));
  return ScenarioTopics(scenario, *log).read_results();
}

Result<Results> results_of_app(const Scenario& scenario, const Program& program) {
  return on_directory(scenario, [&](const std::string& path) -> Status {
    WEIR_TRY_ASSIGN(const auto log, log::EmbeddedLog::open(path, {.offsets_partitions = 1,
                                                                  .transaction_partitions = 1}));
    AppOptions options = options_of(scenario);
    options.state_dir = path + "-state";
    const auto executor = make_asio_executor(1);
    App app(build_topology(scenario, program), options, *log,
            {system_clock(), posix_file_system(), *executor});
    WEIR_TRY(app.start());
    WEIR_TRY_ASSIGN(const auto watch, app.finish_input());
    for (bool is_done = false; !is_done;) {
      cli::Bell().wait(std::chrono::milliseconds(5));
      WEIR_TRY(app.error());
      WEIR_TRY_ASSIGN(is_done, watch->done());
    }
    WEIR_TRY(app.stop(std::chrono::minutes(5)));
    return log->close();
  });
}

// The steps that the reference leaves open must have the results of a plain App.
Result<Results> expected_results(const Scenario& scenario, const Program& program) {
  Results expected = serial_results(scenario);
  const Step& first = scenario.steps.front();
  for (const Input& input : scenario.inputs) {
    if (program.shares_lanes_input && input.topic == 0) {
      const std::string key =
          first.rekey == Rekey::kNone ? input.key : new_key(input.value, 1, first.keys);
      expected.front().push_back({input.time, kCopyPrefix + key, input.value});
    }
  }
  if (!scenario.is_specified()) {
    WEIR_TRY_ASSIGN(const Results replayed, results_of_app(scenario, program));
    for (std::size_t index = 0; index < expected.size(); ++index) {
      if (!scenario.steps[index].is_specified) {
        expected[index] = replayed[index];
      }
    }
  }
  return expected;
}

Status compare(const Scenario& scenario, const Results& expected, const Results& actual) {
  const std::string difference = find_difference(scenario, expected, actual, Repeats::kRefused);
  return difference.empty() ? Status() : Error(Errc::kCorrupt, difference);
}

Status check_run_main(const Scenario& generated, const Program& program) {
  const Scenario scenario = with_tombstones(generated);
  const auto run = [&](const std::string& path) {
    return call_run_main(
        build_topology(scenario, program), options_of(scenario),
        {"--data", path, "--finish", "--threads", std::to_string(1 + (scenario.seed % 2))});
  };
  WEIR_TRY_ASSIGN(const Results actual, on_directory(scenario, run));
  WEIR_TRY_ASSIGN(const Results expected, expected_results(scenario, program));
  return compare(scenario, expected, actual);
}

// A line of a file is only a value. Makes the values unique, so that they determine key and time.
std::map<std::int64_t, Input> index_by_value(Scenario& scenario) {
  std::map<std::int64_t, Input> inputs;
  for (Input& input : scenario.inputs) {
    while (inputs.contains(input.value)) {
      ++input.value;
    }
    inputs[input.value] = input;
  }
  return inputs;
}

// The order of equal timestamps and the time of an operator depend on the number of partitions,
// which a run on files chooses itself.
Scenario with_partitions_of_files(Scenario scenario, const Program& program) {
  scenario.partitions =
      internal::user_topics(build_topology(scenario, program)).merges_partitions ? 1 : 4;
  std::int32_t partitions = scenario.partitions;
  const auto rekeys = [](const Step& step) { return step.rekey != Rekey::kNone; };
  const auto reads_file = [](const Step& step) {
    return step.has_side() && step.side == Side::kTopic;
  };
  for (auto step = scenario.steps.begin(); step != scenario.steps.end(); ++step) {
    const auto task_end = std::find_if(step + 1, scenario.steps.end(), rekeys);
    if (step->rekey == Rekey::kExplicit) {
      partitions = step->partitions;
    } else if (step->rekey == Rekey::kImplicit && std::any_of(step, task_end, reads_file)) {
      partitions = scenario.partitions;
    }
    step->partitions = partitions;
    step->side_partitions = reads_file(*step) ? partitions : scenario.partitions;
  }
  return scenario;
}

Result<Results> results_of_files(Scenario scenario, const Program& program, int threads) {
  internal::TemporaryDirectory directory;
  WEIR_TRY_ASSIGN(const std::string root, directory.create("weir-generated"));
  const auto inputs = index_by_value(scenario);
  std::map<std::string, std::string> texts;
  for (const Input& input : scenario.inputs) {
    texts[scenario.input_topic(input.topic)] += fmt::format("{}\n", input.value);
  }
  std::vector<FileInput> files;
  for (const auto& [topic, text] : texts) {
    files.emplace_back(NumberTopic::named(topic), join_path(root, topic),
                       [&inputs](std::int64_t value) { return inputs.at(value).key; });
    std::ofstream(files.back().path) << text;
  }
  AppOptions options = options_of(scenario);
  options.num_stream_threads = threads;
  std::cerr << "run_files() with " << threads << " thread(s)\n";
  WEIR_TRY_ASSIGN(const FileRun run, run_files(build_topology(scenario, program), files, options));
  Results results(scenario.steps.size());
  for (const auto& record : run.read_all(NumberTopic::named(scenario.results_topic()))) {
    const std::string& key = record.key.value();
    results.at(std::stoul(key) - 1)
        .push_back({record.timestamp, key.substr(key.find(' ') + 1), record.value.value()});
  }
  return results;
}

Status check_files_with_times(Scenario scenario, Program program) {
  const auto inputs = index_by_value(scenario);
  program.time_of = [&inputs](std::int64_t value) { return inputs.at(value).time; };
  scenario = with_partitions_of_files(scenario, program);
  Scenario sorted = scenario;
  std::ranges::stable_sort(sorted.inputs, {}, [&](const Input& input) {
    return input.topic > 0 && scenario.steps[input.topic - 1].loads_first ? 0 : input.time;
  });
  WEIR_TRY_ASSIGN(const Results expected, expected_results(sorted, program));
  for (const int threads : {1, 2}) {
    WEIR_TRY_ASSIGN(const Results actual, results_of_files(scenario, program, threads));
    WEIR_TRY(compare(scenario, expected, actual));
  }
  return {};
}

// Each row is a millisecond later than the previous one. The results of the lanes show the start.
Status check_files_without_times(Scenario scenario, const Program& program) {
  index_by_value(scenario);
  scenario = with_partitions_of_files(scenario, program);
  std::ranges::stable_sort(scenario.inputs, {}, &Input::topic);
  for (const int threads : {1, 2}) {
    WEIR_TRY_ASSIGN(const Results actual, results_of_files(scenario, program, threads));
    Timestamp time = actual.front().empty() ? kMidnight : std::ranges::min(actual.front()).time;
    for (Input& input : scenario.inputs) {
      input.time = time++;
    }
    WEIR_TRY_ASSIGN(const Results expected, expected_results(scenario, program));
    WEIR_TRY(compare(scenario, expected, actual));
  }
  return {};
}

bool starts_with_lanes(const Scenario& scenario, Rekey rekey) {
  return scenario.steps.front().op == Op::kLanes && scenario.steps.front().rekey == rekey;
}

// Lanes read a topic directly only if it has no time function.
Status check_run_files(const Scenario& scenario, const Program& program) {
  WEIR_TRY(check_files_with_times(scenario, program));
  return starts_with_lanes(scenario, Rekey::kNone) ? check_files_without_times(scenario, program)
                                                   : Status();
}

// A given seed runs alone, except in a full run. Lanes are rare, so each kind of their input is added.
std::set<std::uint64_t> seeds_from(std::uint64_t first, std::uint64_t count) {
  if (testing::given_seed().has_value() && !testing::is_full_run()) {
    return {first};
  }
  std::set<std::uint64_t> seeds;
  while (seeds.size() < count) {
    seeds.insert(first + seeds.size());
  }
  for (const Rekey rekey : {Rekey::kNone, Rekey::kImplicit, Rekey::kExplicit}) {
    std::uint64_t seed = first;
    while (!starts_with_lanes(generate_scenario(seed, kMidnight), rekey)) {
      ++seed;
    }
    seeds.insert(seed);
  }
  return seeds;
}

// The processes of the checks inherit the first seed, because a full run draws it at random.
std::uint64_t first_seed() {
  const std::uint64_t seed = testing::seed_of_run();
  if (testing::is_full_run()) {
    // NOLINTNEXTLINE(concurrency-mt-unsafe): only the checks start threads
    ::setenv("WEIR_TEST_SEED", std::to_string(seed).c_str(), 1);
  }
  return seed;
}

void check_seeds(std::uint64_t count, Status (*check)(const Scenario&, const Program&)) {
  for (const std::uint64_t seed : seeds_from(first_seed(), count)) {
    const Scenario scenario = generate_scenario(seed, kMidnight);
    SCOPED_TRACE(fmt::format("WEIR_TEST_SEED={}: {}", seed, scenario.describe()));
    expect_in_own_process([&] { return check(scenario, {}); });
    if (scenario.steps.front().op == Op::kLanes) {
      SCOPED_TRACE("the lanes share their input");
      expect_in_own_process(
          [&] { return check(scenario, {.has_extra_store = true, .shares_lanes_input = true}); });
    }
  }
}

TEST(GeneratedTopologies, GiveTheSerialResultsThroughRunMain) {
  check_seeds(testing::rounds<std::uint64_t>(12, 300), check_run_main);
}

TEST(GeneratedTopologies, GiveTheSerialResultsThroughRunFiles) {
  check_seeds(testing::rounds<std::uint64_t>(12, 300), check_run_files);
}

}  // namespace
}  // namespace weir::test::event_time::generated_topologies_test
