#pragma once

#include "apps/lib/main/output_comparison.h"
#include "apps/lib/main/replay.h"

#include <weir/operators/application_state.h>

#include <functional>
#include <map>
#include <string>
#include <vector>

namespace weir::main_program {

// The results of a replay beside those that a live application has stored.
struct ReplayComparison {
  struct Output {
    OutputComparison records;
    OutputComparison::Rules rules = {};
  };
  using Visitor = std::function<void(const std::string& topic, const Difference&)>;

  // Visits the differences and forgets the records.
  Result<ComparisonCounts> drain(const Visitor& visit);

  std::map<std::string, Output> outputs;
  RunLosses losses;
  // What besides a changed program can explain a difference, as clauses.
  std::vector<std::string> other_causes;
  std::vector<std::string> dropped_outputs;  // only the application writes them
  bool is_application_running = false;
};

// Sees each record that is compared. It may be null.
using ComparisonTap =
    std::function<Status(const std::string& topic, const ReplayComparison::Output&,
                         const RecordView&, OutputComparison::Side)>;

// Opens and runs the replay. Errors: its own, and those of LiveApplication and of the stored records'
// serdes.
Result<ReplayComparison> compare_with_live(Replay& replay, Backend& log,
                                           const ApplicationFolder& application,
                                           const cli::Notices& notices,
                                           const ComparisonTap& tap = {});

}  // namespace weir::main_program
