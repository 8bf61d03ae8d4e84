#pragma once

#include "tests/event_time/graphs/graph.h"

#include <cstdint>
#include <string>

namespace weir::test::simulation {

inline constexpr const char* kApplicationId = "graph";

struct Pipeline {
  graphs::Graph graph;
  std::int32_t partitions = 2;  // of each input
  bool has_cache = false;
};

// The id of a plan's `pipeline`. A name is its own id. For a number, it searches for a graph whose
// results the manual determines, which takes too long to repeat in each process.
std::string find_pipeline(const std::string& number_or_name);
// Throws for an unknown name.
Pipeline pipeline_of(const std::string& id);

}  // namespace weir::test::simulation
