#include "operators/upgrade/migration_planner.h"

#include "operators/upgrade/column_change.h"
#include "operators/upgrade/companion_stores.h"
#include "operators/upgrade/emit_change.h"
#include "operators/upgrade/processed_input.h"

#include <weir/operators/internal/failed_rows.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace weir::internal {
namespace {

std::string repartition_remedy(const std::vector<std::string>& inputs) {
  return fmt::format(
      "Bring each key's records together with weir.upgrade.accept=repartition:{} (a key's records "
      "from different partitions arrive in no fixed order)",
      fmt::join(inputs, ",repartition:"));
}

std::string lost_changelog_conflict(const RecordedState& state) {
  return fmt::format(
      "changelog {} was deleted, so the state cannot be migrated. Run the previous program once to "
      "rewrite it",
      state.changelog);
}

// A paused release is stored in the offsets of its inputs, under the name of a store.
bool may_strand_release(const PlanChanges& changes) {
  const auto is_displaced = [](const PlanChanges::State& change) {
    return !change.after || change.after->name != change.before.name ||
           !std::ranges::is_permutation(change.after->sources, change.before.sources);
  };
  return !changes.handovers.empty() || std::ranges::any_of(changes.states, is_displaced);
}

}  // namespace

MigrationPlanner::MigrationPlanner(const MigrationParts& parts, const RecordedPlan& before,
                                   const RecordedPlan& after)
    : parts_(parts),
      before_(before),
      after_(after),
      changes_(compare_plans(before, after, parts.plan.upgrades, parts.accepted)),
      check_(parts, before, after, changes_) {}

Result<Migration> MigrationPlanner::run() {
  if (may_strand_release(changes_)) {
    WEIR_TRY_ASSIGN(const bool is_paused, has_paused_release(parts_.log, before_));
    if (is_paused) {
      conflicts_.emplace_back(
          "a large release is incomplete; run the previous program and stop it cleanly");
    }
  }
  for (const PlanChanges::Repartition& change : changes_.dropped_repartitions) {
    WEIR_TRY(drop_repartition(change));
  }
  for (const PlanChanges::Handover& change : changes_.handovers) {
    WEIR_TRY(hand_over(change));
  }
  std::set<std::string> carried;
  for (const PlanChanges::State& change : changes_.states) {
    if (change.after) {
      carried.insert(change.after->changelog);
      WEIR_TRY(carry_state(change));
      WEIR_TRY(carry_columns(change, *change.after));
    } else if (change.is_unused) {
      migration_.dropped_topics.insert(change.before.changelog);
    } else {
      WEIR_TRY(drop_state(change.before, change.conflict));
    }
  }
  WEIR_TRY(refuse_separated_stores());
  plan_stateless_splits();
  for (const RecordedState& state : states_of(after_)) {
    if (!carried.contains(state.changelog)) {
      WEIR_TRY(add_state(state));
    }
  }
  if (const Status gaps = gaps_.status(); !gaps.ok()) {
    conflicts_.push_back(gaps.error().message());
  }
  if (!conflicts_.empty()) {
    return Error(
        Errc::kInvalidConfig,
        fmt::format(
            "application {} cannot run safely on the existing data; nothing was changed: {}.{}",
            after_.application_id, fmt::join(conflicts_, "; "),
            before_.sub_topologies.empty() || needs_repartition_
                ? ""
                : fmt::format(" To delete all state and reprocess the input instead, run `weir app "
                              "reset {} --execute`",
                              after_.application_id)));
  }
  if (!parts_.accepted.kept.empty() || !parts_.accepted.discarded.empty()) {
    migration_.warnings.emplace_back(
        "remove the keep: and discard: entries from weir.upgrade.accept now, or they will also "
        "apply to future changes");
  }
  return std::move(migration_);
}

Status MigrationPlanner::drop_repartition(const PlanChanges::Repartition& change) {
  migration_.dropped_topics.insert(change.topic);
  for (const std::string& group : change.readers) {
    WEIR_TRY_ASSIGN(const bool is_unread, has_unread_records(parts_.log, group, change.topic));
    if (is_unread) {
      lose_data(change.topic, change.conflict);
      break;
    }
  }
  return {};
}

void MigrationPlanner::lose_data(const std::string& topic, const std::string& conflict) {
  if (conflict.empty()) {
    migration_.warnings.push_back(
        fmt::format("data discarded as weir.upgrade.accept allows topic={}", topic));
  } else {
    conflicts_.push_back(conflict);
  }
}

Status MigrationPlanner::hand_over(const PlanChanges::Handover& change) {
  WEIR_TRY_ASSIGN(const bool is_exact,
                  migration_.handovers.emplace_back(parts_.log, change).prepare());
  if (!is_exact && !parts_.accepted.kept.contains(change.topic)) {
    conflicts_.push_back(fmt::format(
        "the groups that read topic {0} change from {1} to {2}, but processing did not stop at a "
        "single offset. Run the previous program until `weir app describe {3}` shows no lag, or "
        "accept repeated or skipped records with weir.upgrade.accept=keep:{0}",
        change.topic, fmt::join(change.before, ", "), fmt::join(change.after, ", "),
        after_.application_id));
  }
  return {};
}

// The changelog was deleted and has not been rewritten from the checkpoint yet.
Result<bool> MigrationPlanner::is_only_in_checkpoint(const RecordedState& state) const {
  if (state.is_lanes) {
    return false;
  }
  WEIR_TRY_ASSIGN(const auto changelog, describe_if_exists(parts_.log.admin(), state.changelog));
  WEIR_TRY_ASSIGN(const std::vector<Uuid> ids,
                  parts_.directory.checkpointed_changelogs(state.name));
  return std::ranges::any_of(ids,
                             [&](const Uuid& id) { return !changelog || id != changelog->id; });
}

Status MigrationPlanner::drop_state(const RecordedState& state, const std::string& conflict) {
  migration_.dropped_topics.insert(state.changelog);
  WEIR_TRY_ASSIGN(const bool has_entries, has_live_entries(parts_.log, state.changelog));
  WEIR_TRY_ASSIGN(const bool has_checkpoint, is_only_in_checkpoint(state));
  if (has_entries || has_checkpoint) {
    lose_data(state.changelog, conflict);
  }
  return {};
}

Status MigrationPlanner::add_state(const RecordedState& state) {
  WEIR_TRY_ASSIGN(const auto changelog, describe_if_exists(parts_.log.admin(), state.changelog));
  const bool is_vacated =
      before_.obsolete_topics.contains(state.changelog) ||
      std::ranges::count(states_of(before_), state.changelog, &RecordedState::changelog) > 0;
  if (changelog && !is_vacated) {
    // The plan that described it is lost, or no longer names it.
    const bool has_changed_type =
        state.layout.value.find('@') != std::string::npos ||
        std::ranges::count(parts_.plan.upgrades, state.name, &StateUpgrade::name) > 0;
    if (has_changed_type && !parts_.accepted.kept.contains(state.name)) {
      return refuse_state(
          {state, state},
          fmt::format("its type has several versions, and none is recorded for the existing "
                      "changelog. Start the program once with the stored type, confirm the current "
                      "type with weir.upgrade.accept=keep:{}",
                      state.name));
    }
    if (state.schema.is_timed() && !parts_.accepted.kept.contains(state.name)) {
      WEIR_TRY_ASSIGN(const bool has_entries, has_live_entries(parts_.log, state.changelog));
      if (has_entries) {
        return refuse_state(
            {state, state},
            fmt::format("no store kind is recorded for the existing changelog. Confirm that this "
                        "operator wrote it with weir.upgrade.accept=keep:{}",
                        state.name));
      }
    }
    migration_.warnings.push_back(
        fmt::format("no types are recorded for this state; assuming the program's changelog={}",
                    state.changelog));
    return carry_state({state, state});
  }
  // State that replaces some of the same name has either lost nothing or been discarded.
  WEIR_TRY(is_vacated ? Status() : check_new_state(state));
  return check_empty_start(state);
}

Status MigrationPlanner::check_new_state(const RecordedState& state) {
  // The other stores of columns are judged with their rows.
  const auto completes_rows = [&](const PlanNode& node) {
    return std::ranges::count(node.stores, state.name) > 0 && node.stores.front() != state.name &&
           parts_.plan.store(node.stores.front()).columns != nullptr;
  };
  if (state.name.ends_with(kFailedRowsSuffix) ||
      std::ranges::any_of(parts_.plan.nodes, completes_rows)) {
    return {};
  }
  WEIR_TRY_ASSIGN(const std::string processed,
                  find_processed_input(parts_.log.admin(), before_, after_, state.name));
  if (!processed.empty()) {
    gaps_.add(state.name,
              fmt::format("the new state of {} would omit {}", state.label(), processed));
  }
  return {};
}

Status MigrationPlanner::check_new_columns(const ColumnMigration& columns) {
  const std::vector<std::string> added = columns.change.added();
  if (added.empty() ||
      before_.conversions.contains(column_conversion_key(columns.before.changelog))) {
    return {};
  }
  WEIR_TRY_ASSIGN(const std::string processed,
                  find_processed_input(parts_.log.admin(), before_, after_, columns.after.name));
  gaps_.add(columns.after.name,
            fmt::format("the new column {} of {} would omit {}", fmt::join(added, " and "),
                        columns.after.label(),
                        processed.empty() ? "the records in its rows" : processed));
  return {};
}

void MigrationPlanner::add_succession(Succession succession) {
  const auto known = std::ranges::find_if(migration_.successions, [&](const Succession& other) {
    return other.from == succession.from && other.to == succession.to &&
           other.to_group == succession.to_group;
  });
  if (known == migration_.successions.end()) {
    migration_.successions.push_back(std::move(succession));
  } else {
    known->families = std::max(known->families, succession.families);
  }
}

void MigrationPlanner::plan_stateless_splits() {
  for (const auto& [topic, groups] : groups_by_topic(after_)) {
    const RecordedPlan::SourceTopic* old = before_.find_source(topic);
    const RecordedPlan::SourceTopic* now = after_.find_source(topic);
    if (!parts_.accepted.split.contains(topic) || old == nullptr || now == nullptr ||
        old->partitions <= 0 || now->partitions <= old->partitions ||
        now->partitions % old->partitions != 0) {
      continue;
    }
    for (const std::string& group : groups) {
      add_succession({{topic}, {topic}, old->partitions, group, group});
    }
  }
}

// Another input has a time of its own, but a repartition topic continues that of its input.
void MigrationPlanner::plan_succession(const Migration::State& state) {
  const RecordedState& before = state.before;
  const RecordedState& after = state.after;
  const auto is_recreated = [&](const std::string& topic) {
    return migration_.dropped_topics.contains(topic);
  };
  const bool has_other_repartition =
      before.sources == after.sources
          ? std::ranges::any_of(after.sources, is_recreated)
          : direct_inputs(before_, before).empty() || direct_inputs(after_, after).empty();
  if (state.tasks_before() > 0 && after.tasks > 0 &&
      (state.partitions != state.tasks_before() || has_other_repartition)) {
    add_succession({before.sources, after.sources, state.families, before.group, after.group});
  }
}

Status MigrationPlanner::carry_state(const PlanChanges::State& change) {
  WEIR_TRY_ASSIGN(Migration::State state, check_.describe(change));
  plan_succession(state);
  const RecordedState& before = state.before;
  const RecordedState& after = state.after;
  if (before.name != after.name && !after.is_lanes) {
    migration_.renames.push_back({before.name, after.name, after.sources});
  }
  if (!parts_.accepted.kept.contains(before.name)) {
    WEIR_TRY_ASSIGN(EmitChange emit,
                    check_emit_change(parts_.log, parts_.plan, before_, before, after));
    if (!emit.conflict.empty()) {
      return refuse_state(state, emit.conflict);
    }
    if (!emit.warning.empty()) {
      migration_.warnings.push_back(std::move(emit.warning));
    }
    if (std::string warning = unchecked_order_warning(before, after); !warning.empty()) {
      migration_.warnings.push_back(std::move(warning));
    }
  }
  const std::int32_t partitions = state.partitions_before;
  const bool is_same_data = state.upgrade == nullptr && before.changelog == after.changelog;
  if (is_same_data && partitions == 0) {
    return check_empty_start(after);  // it has been waiting for its input
  }
  // Lanes that have run on fewer partitions than their changelog has keep their state in place.
  const bool was_oversized =
      before.is_lanes && before.tasks == after.tasks && after.tasks < partitions;
  if (is_same_data && (!state.redistributes || was_oversized)) {
    return {};
  }
  WEIR_TRY_ASSIGN(const bool is_lost, is_only_in_checkpoint(before));
  if (is_lost) {
    return refuse_state(state, lost_changelog_conflict(before));
  }
  WEIR_TRY_ASSIGN(const bool has_entries, has_live_entries(parts_.log, before.changelog));
  if (!has_entries) {
    migration_.dropped_topics.insert(before.changelog);
    return check_empty_start(after);
  }
  if (state.upgrade != nullptr) {
    WEIR_TRY(state.editor(parts_.log, before).check_conversion(*state.upgrade));
  }
  return place_state(std::move(state));
}

Status MigrationPlanner::carry_columns(const PlanChanges::State& change,
                                       const RecordedState& after) {
  const RecordedState& before = change.before;
  if (!change.columns.has_value() || migration_.dropped_topics.contains(before.changelog)) {
    return {};
  }
  WEIR_TRY_ASSIGN(const bool is_lost, is_only_in_checkpoint(before));
  if (is_lost) {
    return refuse_state({before, after}, lost_changelog_conflict(before));
  }
  WEIR_TRY_ASSIGN(const bool has_entries, has_live_entries(parts_.log, before.changelog));
  if (!has_entries) {
    return {};
  }
  const ColumnSummary& columns = *parts_.plan.store(after.name).columns;
  for (const std::size_t column : columns.need_values) {
    if (change.upgrade == nullptr && !change.columns->sources[column].has_value()) {
      return refuse_state({before, after},
                          fmt::format("the new column {} would take the default of its member for "
                                      "a value of the stored rows. Make the member a std::optional",
                                      change.columns->after[column].label()));
    }
  }
  migration_.columns.push_back(
      {before, after, *change.columns, change.upgrade == nullptr ? &columns : nullptr});
  WEIR_TRY(migration_.columns.back().check(parts_.log));
  if (change.columns->kept().size() < change.columns->before.size()) {
    migration_.warnings.push_back(migration_.columns.back().warning());
  }
  return check_new_columns(migration_.columns.back());
}

Status MigrationPlanner::refuse_state(const Migration::State& state, const std::string& conflict) {
  const RecordedState& before = state.before;
  if (parts_.accepted.discarded.contains(before.name)) {
    std::erase_if(migration_.renames,
                  [&](const auto& rename) { return rename.from == before.name; });
    WEIR_TRY(drop_state(before, {}));
    return check_empty_start(state.after);
  }
  if (needs_repartition_) {
    conflicts_.push_back(fmt::format("{}: {}", before.label(), conflict));
    return {};
  }
  conflicts_.push_back(
      fmt::format("{}: {}, or delete the state with weir.upgrade.accept=discard:{}", before.label(),
                  conflict, before.name));
  return {};
}

Status MigrationPlanner::refuse_separated_stores() {
  WEIR_TRY_ASSIGN(const std::vector<SeparatedStore> stores,
                  find_separated_stores(parts_.log, parts_.plan, changes_, migration_));
  for (const SeparatedStore& store : stores) {
    std::erase_if(migration_.states, [&](const Migration::State& step) {
      return step.before.changelog == store.state.before.changelog;
    });
    std::erase_if(migration_.columns, [&](const ColumnMigration& step) {
      return step.before.changelog == store.state.before.changelog;
    });
    WEIR_TRY(refuse_state(store.state, store.conflict));
  }
  return {};
}

Status MigrationPlanner::place_state(Migration::State state) {
  std::string obstacle;
  if (state.redistributes) {
    WEIR_TRY_ASSIGN(obstacle, check_.obstacle(state));
  }
  if (obstacle.empty()) {
    migration_.states.push_back(std::move(state));
    return {};
  }
  const bool can_stay = state.partitions >= state.partitions_before;
  if (can_stay && parts_.accepted.kept.contains(state.before.name)) {
    state.redistributes = false;
    if (state.rows.needs_task_time) {  // a later time would skip its rows
      state.families = state.tasks_before();
      plan_succession(state);
    }
    migration_.states.push_back(std::move(state));
    return {};
  }
  const std::string difference =
      state.partitions == state.partitions_before
          ? std::string(
                "a repartition, or a repartition: entry of weir.upgrade.accept, was added or "
                "removed")
          : fmt::format("changelog {} has {} partitions, input {} has {}", state.before.changelog,
                        state.partitions_before, fmt::join(state.after.sources, ", "),
                        state.partitions);
  WEIR_TRY_ASSIGN(std::string remedies, move_remedies(state));
  if (std::ranges::any_of(conflicts_, [&](const std::string& conflict) {
        return conflict.find(remedies) != std::string::npos;
      })) {
    remedies = "Use the same remedy";
  }
  return refuse_state(
      state,
      fmt::format(
          "its input is partitioned differently now ({}) and the state cannot follow: {}. {}{}",
          difference, obstacle, remedies,
          can_stay ? ", or leave every entry in its partition with weir.upgrade.accept=keep:" +
                         state.before.name
                   : ""));
}

Result<std::string> MigrationPlanner::move_remedies(const Migration::State& state) {
  const std::vector<std::string> inputs = direct_inputs(after_, state.after);
  if (inputs.empty()) {
    return std::string("Restore the previous partitioning");
  }
  if (state.partitions <= state.partitions_before) {
    return repartition_remedy(inputs);
  }
  needs_repartition_ = true;
  std::string remedy = repartition_remedy(inputs);
  if (state.rows.needs_task_time || state.after.schema.kind == state::StoreKind::kVersioned) {
    WEIR_TRY_ASSIGN(const bool fits, check_.fits_repartition(state.before));
    remedy += fits ? ""
                   : fmt::format(" after `weir app reset {} --execute`, which deletes all state",
                                 after_.application_id);
  }
  if (!state.rows.obstacle.empty()) {
    remedy += fmt::format(", adding keep:{} if the producers use murmur2", state.before.name);
  }
  std::vector<std::string> commands;
  for (const std::string& topic : inputs) {
    WEIR_TRY_ASSIGN(const std::int32_t count, check_.next_multiple(state, topic));
    if (count == 0) {
      return remedy;
    }
    commands.push_back(fmt::format("`weir topic alter {} --partitions {}`", topic, count));
  }
  return fmt::format(
      "No record has been placed among the new count yet, so the state can stay as it is if you "
      "stop the producers and run {}. Otherwise: {}",
      fmt::join(commands, " and "), remedy);
}

Status MigrationPlanner::check_empty_start(const RecordedState& state) {
  if (state.tasks <= 1 || parts_.accepted.kept.contains(state.name)) {
    return {};
  }
  WEIR_TRY_ASSIGN(const std::string found, check_.find_separated_record(state));
  if (!found.empty()) {
    needs_repartition_ = true;
    conflicts_.push_back(fmt::format(
        "{}: {}, as happens when partitions are added. {}, or accept separate state "
        "per partition with weir.upgrade.accept=keep:{}",
        state.label(), found, repartition_remedy(direct_inputs(after_, state)), state.name));
  }
  return {};
}

}  // namespace weir::internal
