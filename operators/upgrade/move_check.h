#pragma once

#include "operators/commit/state_directory.h"
#include "operators/upgrade/changelog_editor.h"
#include "operators/upgrade/key_placement.h"
#include "operators/upgrade/plan_comparison.h"

#include <weir/operators/app.h>

#include <map>
#include <span>
#include <string>
#include <vector>

namespace weir::internal {

// What the checks of a migration read.
struct MigrationParts {
  Backend& log;
  StateDirectory& directory;
  const PlanRegistry& registry;
  const Plan& plan;
  const AppOptions& options;
  const AcceptedChanges& accepted;
};

// The step that takes one state from the recorded plan to the current one.
struct StateMove {
  RecordedState before;
  RecordedState after;
  const StateUpgrade* upgrade = nullptr;
  std::int32_t partitions_before = 0;  // of the changelog; an interrupted move may have raised it
  std::int32_t partitions = 0;         // of the changelog afterwards
  bool redistributes = false;
  bool leaves_input = false;  // its producers no longer decide where its keys are
  RowAttribution rows = {};
  KeyHash hash = KeyHash::kMurmur2;  // places its keys afterwards
  // A key keeps the number of its task modulo this.
  std::int32_t families = 1;

  std::int32_t tasks_before() const;
  // Each task gets all its keys from one earlier task.
  bool has_single_parents() const { return families == tasks_before(); }
  bool keeps_partitions() const { return has_single_parents() && partitions == tasks_before(); }
  ChangelogEditor editor(Backend& log, const RecordedState& of) const;
};

// The sources whose records are placed by their producers rather than by the application.
std::vector<std::string> direct_inputs(const RecordedPlan& plan, const RecordedState& state);

// Finds out whether and how state can follow its keys to other partitions. Only reads.
//
// Threading: confined to one thread. Borrows everything.
class MoveCheck {
 public:
  MoveCheck(const MigrationParts& parts, const RecordedPlan& before, const RecordedPlan& after,
            const PlanChanges& changes)
      : parts_(parts), before_(before), after_(after), changes_(changes) {}

  Result<StateMove> describe(const PlanChanges::State& change);
  // Why the entries cannot be redistributed; empty if they can.
  Result<std::string> obstacle(const StateMove& move) const;
  // An unread record of a state that starts empty, which growth has separated from its key.
  Result<std::string> find_separated_record(const RecordedState& state) const;
  // Whether every entry that shares its inputs with `state` is where a repartition would put it.
  Result<bool> fits_repartition(const RecordedState& state);
  // A partition count of `topic` with which the state could stay as it is, because no record has
  // been placed among the current count; 0 if there is none.
  Result<std::int32_t> next_multiple(const StateMove& move, const std::string& topic) const;

 private:
  RowAttribution rows_of(const RecordedState& state) const;
  bool is_new_bypass(const std::string& topic) const;
  Result<bool> stays_after_cut(const StateMove& move) const;
  Result<std::string> foreign_partitioner(const std::vector<std::string>& inputs,
                                          std::int32_t partitions) const;
  UnreadInput unread(const TopicDescription& topic, const RecordedState& state) const;

  MigrationParts parts_;
  const RecordedPlan& before_;
  const RecordedPlan& after_;
  const PlanChanges& changes_;
  std::map<std::vector<std::string>, bool> fits_repartition_;  // by sources
};

}  // namespace weir::internal
