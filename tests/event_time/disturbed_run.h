#pragma once

#include "tests/event_time/deployment.h"
#include "tests/event_time/growing_inputs.h"
#include "tests/event_time/model/results.h"
#include "tests/event_time/model/scenario.h"
#include "tests/event_time/model/scenario_topics.h"
#include "tests/event_time/model/topology.h"

#include <weir/runtime/rng.h>

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

namespace weir::test::event_time {

// The settings that a scenario needs.
Settings settings_of(const Scenario& scenario);

// What happens in a run besides stops and crashes. `has_threads` allows only `settings`.
struct Disturbances {
  bool has_threads = false;
  bool is_interrupted = false;  // instances run, die and hang inside each other's calls to the log
  bool is_shared = false;       // see Deployment::Options
  bool has_sessions = false;    // each instance also runs a session processor on topic 0
  Growth growth = Growth::kNone;
  bool splits = false;  // a start with `split:` may follow a growth
  bool changes_program = false;
  Settings settings = {};

  // By the scenario's seed, among those under which its results are promised.
  static Disturbances draw(const Scenario& scenario);
};

// One run of a scenario, which it borrows, with random settings, instances and disturbances.
class DisturbedRun {
 public:
  DisturbedRun(const Scenario& scenario, const Disturbances& disturbances);

  // Runs once. Errors: an instance's, a stall, or the first difference from the expected results.
  Status check(const Results& expected);

  Backend& log() { return deployment_.log(); }
  bool is_exactly_once() const { return is_exactly_once_; }
  const std::string& history() const { return history_; }
  // The kinds of event that have happened.
  const std::set<std::string>& events() const { return events_; }

 private:
  using Fate = Deployment::Fate;
  using Entries = std::vector<std::string>;  // of weir.upgrade.accept

  Deployment::Options deployment_options();
  Result<std::unique_ptr<SessionProcessor>> open_sessions(Backend& backend,
                                                          const Environment& environment,
                                                          const AppOptions& app);
  void maybe_set(const std::string& name, std::int64_t value);
  void note(const std::string& event, const std::string& detail = {});

  Status run();
  Status run_live(std::size_t end);
  Status run_behind(std::size_t end);
  Status store_some(std::size_t end);
  Status await_growth();
  Status await_sessions();
  Status check_task_count();

  Status start(const std::string& name, Fate fate = Fate::kLives);
  Status start_instances();
  Status end(const std::string& name);
  Status end_instances(std::size_t remaining);
  std::string any_instance();
  Status restart();
  Status maybe_interrupt();

  Status maybe_upgrade();
  Status change_program();
  Status catch_up();
  Status redeploy(const Entries& accepted);

  const Scenario& scenario_;
  const Scenario sessions_;
  const Disturbances disturbances_;
  Rng rng_;
  Rng optional_rng_;  // for Disturbances, so that a seed without them keeps the run that tests name
  Program program_;
  Deployment deployment_;
  ScenarioTopics topics_;
  GrowingInputs inputs_;
  Settings settings_;
  bool is_exactly_once_;
  std::int64_t instances_max_;
  std::size_t stored_ = 0;
  bool has_unsplit_growth_ = false;
  std::string history_;
  std::set<std::string> events_;
};

}  // namespace weir::test::event_time
