#pragma once

#include "tests/event_time/graphs/results.h"

#include <weir/operators/app.h>

#include <cstdint>
#include <map>
#include <string>

// The ways to run a graph.
namespace weir::test::graphs {

enum class Mode { kFiles, kService, kReplay };
enum class Growth {
  kNone,
  kOrdered,
  kByOtherTools,  // at once and without cuts, as by `kafka-topics --alter`
};

struct Run {
  Mode mode = Mode::kFiles;
  Style style = {};
  std::int32_t partitions = 1;  // a run on files chooses them itself
  int threads = 1;              // of an instance
  int instances = 1;
  bool has_live_input = false;  // otherwise it is stored before the service starts
  bool has_crashes = false;
  std::uint64_t seed = 0;  // of the settings and the disturbances
  internal::PassSet passes = {};
  bool has_visitors = false;  // a further instance joins and leaves

  // The rest applies only to a service.
  bool has_threads = false;     // real ones, and the system's clock; see Deployment::Options
  bool is_shared = false;       // see Deployment::Options
  bool is_interrupted = false;  // instances also die inside their calls to the log
  // More happens during the input, and each start has its own number of threads. If the run is
  // interrupted, instances also hang, and die while they stop.
  bool is_restless = false;
  bool has_outage = false;    // most of the live input is stored while no instance runs
  bool has_sessions = false;  // each instance also runs a session processor on the first source
  Repeats repeats = Repeats::kRefused;  // kAllowed: at-least-once, even with crashes
  Growth growth = Growth::kNone;        // of the inputs
  bool splits = false;                  // a start with `split:` may follow a growth
  bool changes_program = false;
  // They replace those that the service draws. An empty value stands for the default.
  std::map<std::string, std::string> settings = {};

  std::string describe() const;
};

// Of the three runs of a seed, some name their operators and some do not.
Run draw_run(std::uint64_t seed, Mode mode);
// A restless service with crashes, and often with growth and changes of its program.
Run draw_operated_run(const Graph& graph);

}  // namespace weir::test::graphs
