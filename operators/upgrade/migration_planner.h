#pragma once

#include "operators/upgrade/column_migration.h"
#include "operators/upgrade/migration_lock.h"
#include "operators/upgrade/move_check.h"
#include "operators/upgrade/offset_handover.h"
#include "operators/upgrade/task_inheritance.h"

#include <weir/operators/internal/gaps.h>

#include <set>
#include <string>
#include <vector>

namespace weir::internal {

// The steps that take an application's data from the recorded plan to the current one.
struct Migration {
  using State = StateMove;
  std::set<std::string> dropped_topics;
  std::vector<State> states;
  std::vector<ColumnMigration> columns;
  std::vector<OffsetHandover> handovers;
  std::vector<Succession> successions;
  std::vector<StoreRename> renames;
  std::vector<std::string> warnings;    // logged once it is done
  std::unique_ptr<MigrationLock> lock;  // held if it changes data
};

// Checks the changes of a plan against the data that exists. Only reads.
//
// Threading: confined to one thread. Borrows everything; used once.
class MigrationPlanner {
 public:
  MigrationPlanner(const MigrationParts& parts, const RecordedPlan& before,
                   const RecordedPlan& after);

  // Errors: kInvalidConfig that lists every conflict with its remedies; the log's.
  Result<Migration> run();

 private:
  Status drop_repartition(const PlanChanges::Repartition& change);
  Status hand_over(const PlanChanges::Handover& change);
  Status drop_state(const RecordedState& state, const std::string& conflict);
  void lose_data(const std::string& topic, const std::string& conflict);
  Status add_state(const RecordedState& state);
  Status check_new_state(const RecordedState& state);
  Status check_new_columns(const ColumnMigration& columns);
  Status refuse_state(const Migration::State& state, const std::string& conflict);
  Status refuse_separated_stores();
  Status carry_state(const PlanChanges::State& change);
  Status carry_columns(const PlanChanges::State& change, const RecordedState& after);
  Status place_state(Migration::State state);
  Result<std::string> move_remedies(const Migration::State& state);
  void plan_succession(const Migration::State& state);
  void plan_stateless_splits();
  void add_succession(Succession succession);
  Status check_empty_start(const RecordedState& state);
  Result<bool> is_only_in_checkpoint(const RecordedState& state) const;

  MigrationParts parts_;
  const RecordedPlan& before_;
  const RecordedPlan& after_;
  const PlanChanges changes_;
  MoveCheck check_;
  Migration migration_;
  std::vector<std::string> conflicts_;
  Gaps gaps_{parts_.options.accepted_changes};
  bool needs_repartition_ = false;  // an input has grown, so deleting the state would not help
};

}  // namespace weir::internal
