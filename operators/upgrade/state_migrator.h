#pragma once

#include "operators/upgrade/migration_planner.h"
#include "operators/upgrade/task_split.h"

namespace weir::internal {

// The internal topics that an application creates only when it needs them: for lane maps, and for
// assigning the tasks of a grown input.
std::set<std::string> optional_topics(const RecordedPlan& plan);

// Owns the recorded plan, and changes it together with the data that it describes. After a crash at
// any step, the plan still describes the data, and the next start completes the migration.
//
// Threading: confined to one thread. Borrows everything.
class StateMigrator {
 public:
  StateMigrator(Backend& log, StateDirectory& directory, const AppOptions& options)
      : log_(log),
        directory_(directory),
        options_(options),
        registry_(log, options.application_id,
                  static_cast<std::int32_t>(options.replication_factor)),
        schemas_(log, options.application_id,
                 static_cast<std::int32_t>(options.replication_factor)) {}

  // Reads the plan from the log, or else from the state directory. The first call aborts
  // the transactions that the previous run left open, unless another instance runs.
  Status load();
  // Has no sub-topologies if the application has never run.
  const RecordedPlan& recorded() const { return recorded_; }

  const PlanRegistry& registry() const { return registry_; }

  // Null unless a split: entry names an input that may have fewer tasks than partitions. Otherwise it
  // waits for an instance that is splitting, and loads again. Errors: MigrationLock's, the log's.
  Result<std::unique_ptr<MigrationLock>> lock_for_split();
  // The split: entries that can take effect now; logs why the others cannot. Changes no data.
  // Requires: the lock.
  Result<std::set<std::string>> choose_splits(const Plan& plan,
                                              const PlanWithSplits& plan_with) const;

  // `lock` may be null. Changes no data. Errors: those of MigrationPlanner::run(); kLocked if data must change while
  // another instance runs or its transaction is open.
  Result<Migration> check(const Plan& plan, const RecordedPlan& next,
                          std::unique_ptr<MigrationLock> lock);
  // `topics`: the internal topics of `next`.
  Status apply(const Migration& migration, RecordedPlan next, std::span<const TopicSpec> topics);
  // The client id of a group member in another instance.
  Result<std::optional<std::string>> find_other_instance() const;
  std::vector<std::string> recorded_groups() const;

 private:
  Result<Migration> plan_migration(const Plan& plan, const RecordedPlan& next);
  bool changes_data(const Migration& migration, const RecordedPlan& next) const;
  Result<std::unique_ptr<MigrationLock>> lock_and_load();
  Status abort_open_transactions();
  Status end_unlisted_transactions();
  Status clear_checkpoints(const std::string& changelog);
  Status clear_stale_checkpoints();
  void assign_generations(const Migration& migration, RecordedPlan& next) const;
  void keep_earlier_layouts(const Migration& migration, RecordedPlan& next) const;
  Status record(const RecordedPlan& plan);
  Status delete_obsolete_topics();
  Status migrate(const Migration::State& state);
  Status migrate_states(const Migration& migration, std::span<const TopicSpec> topics);
  Status add_companion(const ColumnMigration& columns, TopicSpec spec);
  Status inherit(const Migration& migration, std::span<const TopicSpec> topics, RecordedPlan& next);
  Status replace_repartition(TopicSpec spec, RecordedPlan& next);
  Status note_grown_inputs(const RecordedPlan& next);

  Backend& log_;
  StateDirectory& directory_;
  const AppOptions& options_;
  PlanRegistry registry_;
  SchemaArchive schemas_;
  RecordedPlan recorded_;
  std::optional<RecordedPlan> in_directory_;
  bool has_loaded_ = false;
};

}  // namespace weir::internal
