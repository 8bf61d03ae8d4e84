#pragma once

#include "tests/event_time/deployment.h"
#include "tests/event_time/graphs/growing_inputs.h"
#include "tests/event_time/graphs/run.h"
#include "tests/event_time/graphs/topics.h"

#include <weir/runtime/rng.h>

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace weir::test::graphs {

inline constexpr const char* kApplicationId = "graph";

// The program of a graph on a log in memory. It borrows the graph.
class Service {
 public:
  // `topology` runs until the run changes the program.
  Service(const Graph& graph, const Run& run, Topology topology);

  // Call one of these, once. Both create the topics and store all input.
  Status store_only();
  // Errors: an instance's, a stall, or wrong results of the session processor.
  Status run();

  Result<Results> results();
  Backend& log() { return deployment_.log(); }
  const event_time::Settings& settings() const { return settings_; }
  // A line for each event so far, and their kinds.
  const std::string& history() const { return history_; }
  const std::set<std::string>& events() const { return events_; }

 private:
  static constexpr const char* kSessionResults = "session-results";

  using Fate = event_time::Deployment::Fate;
  using Entries = std::vector<std::string>;  // of weir.upgrade.accept

  event_time::Deployment::Options deployment_options();
  void note(const std::string& event, const std::string& detail = {});
  bool is_exactly_once() const;
  Status create_topics();
  Status store_some();
  Status store_rest();
  Status run_live();
  Status finish();
  Status start(const std::string& instance, Fate fate = Fate::kLives);
  Status start_instances();
  Status disturb();
  Status restart(const std::string& instance);
  Status end(const std::string& instance);
  Status end_instances(std::size_t remaining);
  void count_drops(const std::string& instance);

  Status maybe_grow();
  Status await_growth();
  Status check_task_count();
  Status maybe_upgrade();
  Status change_program();
  Status catch_up();
  Status redeploy(const Entries& accepted);
  Result<std::unique_ptr<SessionProcessor>> open_sessions(Backend& backend,
                                                          const Environment& environment,
                                                          const AppOptions& app);
  Status await_sessions();
  Status check_sessions();

  const Graph& graph_;
  const Run run_;
  Style style_;  // of the next instance that starts
  Topology topology_;
  Rng rng_;
  Rng optional_rng_;  // separate, so that a new kind of event keeps the runs that tests name
  event_time::Deployment deployment_;
  GraphTopics topics_;
  GrowingInputs inputs_;
  event_time::Settings settings_;
  std::size_t stored_ = 0;
  std::uint64_t dropped_ = 0;
  bool has_unsplit_growth_ = false;
  std::string history_;
  std::set<std::string> events_;
};

}  // namespace weir::test::graphs
