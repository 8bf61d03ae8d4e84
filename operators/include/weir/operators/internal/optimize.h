#pragma once

#include <weir/operators/app.h>
#include <weir/operators/internal/flow.h>

#include <map>
#include <string>
#include <vector>

// The planner, which chooses every optimization (docs/adr/0074-one-planner.md). Its functions are
// pure, and take the passes that they may use from AppOptions::passes.

namespace weir::internal {

// What one pass has decided.
struct PassChoice {
  Pass pass;
  std::string subject;  // a topic or a store; empty: the whole topology
  bool is_taken = false;
  std::string reason;
};

// What a run on files or a replay knows of its input. A service knows nothing of the kind, because
// its input can grow.
struct RunFacts {
  struct File {
    bool is_sorted = true;          // by time
    bool has_key_function = false;  // of the program
    bool has_text_keys = false;     // a function takes them from the text of a row
  };

  std::multimap<std::string, File> files = {};  // by topic; empty in a replay
  std::string only_partition = {};              // in a replay: its topic, if there is just one
  bool shows_stores = false;                    // they are results of the run
};

struct ExecutionPlan {
  Topology topology;
  std::vector<PassChoice> choices = {};
  // The partitions that the input must have; 0: any number. `key_of` divides the rows among several.
  std::int32_t partitions = 0;
  KeyWriter key_of = {};
};

// The passes that change how the input reaches the operators. App runs the resulting topology.
ExecutionPlan optimize_input(const Topology& topology, const AppOptions& options,
                             const RunFacts& facts);

// The passes that apply to any run. They set PlanNode::choices, and change no topic, task or store.
ExecutionPlan optimize(const Topology& topology, const AppOptions& options);

// The plan that an application makes of `given`, and all choices with their reasons.
std::string explain(const ExecutionPlan& given, const AppOptions& options);

}  // namespace weir::internal
