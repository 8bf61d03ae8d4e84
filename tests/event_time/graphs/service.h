#pragma once

#include "tests/event_time/deployment.h"
#include "tests/event_time/graphs/run.h"
#include "tests/event_time/graphs/topics.h"

#include <weir/runtime/rng.h>

#include <cstdint>
#include <string>

namespace weir::test::graphs {

inline constexpr const char* kApplicationId = "graph";

// The program of a graph on a log in memory. It borrows the graph.
class Service {
 public:
  Service(const Graph& graph, const Run& run, const Topology& topology);

  // Call one of these, once. Both create the topics and store all input.
  Status store_only();
  Status run();

  Result<Results> results();
  Backend& log() { return deployment_.log(); }
  const event_time::Settings& settings() const { return settings_; }

 private:
  Status create_topics();
  Status store_until(std::size_t end);
  Status start_instances();
  Status disturb();
  Status end(const std::string& instance);
  void count_drops(const std::string& instance);

  const Graph& graph_;
  const Run run_;
  Rng rng_;
  event_time::Deployment deployment_;
  Topics topics_;
  event_time::Settings settings_;
  std::size_t stored_ = 0;
  std::uint64_t dropped_ = 0;
};

}  // namespace weir::test::graphs
