#pragma once

#include "operators/upgrade/migration_planner.h"

namespace weir::internal {

// The topics in which the lanes of a plan may keep lane maps.
std::set<std::string> lane_map_topics(const RecordedPlan& plan);

// Owns the recorded plan, and changes it together with the data that it describes. After a crash at
// any step, the plan still describes the data, and the next start completes the migration.
//
// Threading: confined to one thread. Borrows everything.
class StateMigrator {
 public:
  StateMigrator(Backend& log, StateDirectory& directory, const AppOptions& options)
      : log_(log), directory_(directory), options_(options), registry_(log) {}

  // Reads the plan from the log, or else from the state directory. The first call aborts
  // the transactions that the previous run left open.
  Status load();
  // Has no sub-topologies if the application has never run.
  const RecordedPlan& recorded() const { return recorded_; }

  // Writes nothing. Errors: those of MigrationPlanner::run().
  Result<Migration> check(const Plan& plan, const RecordedPlan& next) const;
  Status apply(const Migration& migration, RecordedPlan next);

 private:
  Status abort_open_transactions();
  Status record(const RecordedPlan& plan);
  Status delete_obsolete_topics();
  Status migrate(const Migration::State& state);
  Status note_grown_inputs(const RecordedPlan& next);

  Backend& log_;
  StateDirectory& directory_;
  const AppOptions& options_;
  PlanRegistry registry_;
  RecordedPlan recorded_;
  std::optional<RecordedPlan> in_directory_;
  bool has_loaded_ = false;
};

}  // namespace weir::internal
