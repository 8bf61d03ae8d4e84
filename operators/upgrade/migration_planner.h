#pragma once

#include "operators/commit/state_directory.h"
#include "operators/plan/plan.h"
#include "operators/upgrade/changelog_editor.h"
#include "operators/upgrade/key_placement.h"
#include "operators/upgrade/migration_lock.h"
#include "operators/upgrade/offset_handover.h"
#include "operators/upgrade/plan_comparison.h"

#include <weir/state/row_key.h>

#include <set>
#include <string>
#include <vector>

namespace weir::internal {

// The steps that take an application's data from the recorded plan to the current one.
struct Migration {
  struct State {
    RecordedState before;
    RecordedState after;
    const StateUpgrade* upgrade = nullptr;
    std::int32_t partitions = 0;  // of the changelog afterwards
    bool redistributes = false;
    bool leaves_input = false;  // its producers no longer decide where its keys are
  };
  std::set<std::string> dropped_topics;
  std::vector<State> states;
  std::vector<OffsetHandover> handovers;
  std::vector<std::string> warnings;    // logged once it is done
  std::unique_ptr<MigrationLock> lock;  // held if it changes data
};

inline ChangelogEditor changelog_editor(Backend& log, const RecordedState& recorded) {
  return {log, recorded.changelog,
          recorded.is_lanes ? ChangelogKind::kSessions : ChangelogKind::kStore,
          state::changelog_suffix_size(recorded.schema.kind)};
}

// Checks the changes of a plan against the data that exists. Only reads.
//
// Threading: confined to one thread. Borrows everything; used once.
class MigrationPlanner {
 public:
  struct Parts {
    Backend& log;
    StateDirectory& directory;
    const PlanRegistry& registry;
    const Plan& plan;
    const AppOptions& options;
    const AcceptedChanges& accepted;
  };
  MigrationPlanner(const Parts& parts, const RecordedPlan& before, const RecordedPlan& after)
      : parts_(parts), before_(before), after_(after) {}

  // Errors: kInvalidConfig that lists every conflict with its remedies; the log's.
  Result<Migration> run();

 private:
  Status drop_repartition(const PlanChanges::Repartition& change);
  Status hand_over(const PlanChanges::Handover& change);
  Status drop_state(const RecordedState& state, const std::string& conflict);
  void lose_data(const std::string& topic, const std::string& conflict);
  Status add_state(const RecordedState& state);
  Status refuse_state(const Migration::State& state, const std::string& conflict);
  Status refuse_separated_stores(const PlanChanges& changes);
  Status carry_state(Migration::State state);
  Status place_state(Migration::State state, std::int32_t partitions);
  Status check_empty_start(const RecordedState& state);
  Result<std::string> move_obstacle(const Migration::State& state, std::int32_t partitions) const;
  Result<bool> is_only_in_checkpoint(const RecordedState& state) const;
  bool is_keyed(const RecordedState& state) const;
  Result<std::string> foreign_partitioner(const std::vector<std::string>& inputs) const;
  UnreadInput unread(const TopicDescription& topic, const RecordedState& state) const;

  Parts parts_;
  const RecordedPlan& before_;
  const RecordedPlan& after_;
  std::map<std::string, std::string> previous_reader_;  // by topic that is handed over
  Migration migration_;
  std::vector<std::string> conflicts_;
  bool needs_repartition_ = false;  // an input has grown, so deleting the state would not help
};

}  // namespace weir::internal
