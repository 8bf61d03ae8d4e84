#include "operators/upgrade/migration_planner.h"

#include "operators/upgrade/companion_stores.h"

#include <fmt/core.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace weir::internal {
namespace {

// The sources whose records are placed by their producers rather than by this application.
std::vector<std::string> direct_inputs(const RecordedPlan& plan, const RecordedState& state) {
  std::vector<std::string> inputs = state.sources;
  std::erase_if(inputs,
                [&](const std::string& topic) { return plan.find_repartition(topic) != nullptr; });
  return inputs;
}

std::string repartition_remedy(const std::vector<std::string>& inputs) {
  return fmt::format(
      "Bring each key's records together with weir.upgrade.accept=repartition:{} (a key's records "
      "from different partitions arrive in no fixed order)",
      fmt::join(inputs, ",repartition:"));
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

Result<Migration> MigrationPlanner::run() {
  const PlanChanges changes = compare_plans(before_, after_, parts_.plan.upgrades, parts_.accepted);
  if (may_strand_release(changes)) {
    WEIR_TRY_ASSIGN(const bool is_paused, has_paused_release(parts_.log, before_));
    if (is_paused) {
      conflicts_.emplace_back(
          "a large release is incomplete; run the previous program and stop it cleanly");
    }
  }
  for (const PlanChanges::Repartition& change : changes.dropped_repartitions) {
    WEIR_TRY(drop_repartition(change));
  }
  for (const PlanChanges::Handover& change : changes.handovers) {
    WEIR_TRY(hand_over(change));
  }
  std::set<std::string> carried;
  for (const PlanChanges::State& change : changes.states) {
    if (change.after) {
      carried.insert(change.after->changelog);
      WEIR_TRY(carry_state({change.before, *change.after, change.upgrade}));
    } else {
      WEIR_TRY(drop_state(change.before, change.conflict));
    }
  }
  WEIR_TRY(refuse_separated_stores(changes));
  for (const RecordedState& state : states_of(after_)) {
    if (!carried.contains(state.changelog)) {
      WEIR_TRY(add_state(state));
    }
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
  previous_reader_[change.topic] = *change.before.begin();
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
    // Version 0.1 wrote it, and its plan is lost or no longer names it.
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
  if (!before_.sub_topologies.empty()) {
    migration_.warnings.push_back(fmt::format(
        "new state starts empty and omits records processed earlier name={}", state.name));
  }
  return check_empty_start(state);
}

Status MigrationPlanner::carry_state(Migration::State state) {
  const RecordedState& before = state.before;
  const RecordedState& after = state.after;
  WEIR_TRY_ASSIGN(const auto changelog, describe_if_exists(parts_.log.admin(), before.changelog));
  const std::int32_t partitions = changelog ? changelog->partitions : before.tasks;
  state.partitions = after.tasks > 0 ? after.tasks : partitions;
  const bool is_rerouted =
      direct_inputs(before_, before).empty() != direct_inputs(after_, after).empty() &&
      before.sources != after.sources;
  state.redistributes = state.partitions != partitions || (is_rerouted && partitions > 1) ||
                        parts_.registry.is_moving(before.changelog);
  state.leaves_input = before.sources != after.sources && !direct_inputs(before_, before).empty();
  const bool is_same_data = state.upgrade == nullptr && before.changelog == after.changelog;
  if (is_same_data && partitions == 0) {
    return check_empty_start(after);  // it has been waiting for its input
  }
  // Version 0.1 let lanes run on a recreated input with fewer partitions than their changelog.
  const bool was_oversized =
      before.is_lanes && before.tasks == after.tasks && after.tasks < partitions;
  if (is_same_data && (!state.redistributes || was_oversized)) {
    return {};
  }
  WEIR_TRY_ASSIGN(const bool is_lost, is_only_in_checkpoint(before));
  if (is_lost) {
    return refuse_state(state, fmt::format("changelog {} was deleted, so the state cannot be "
                                           "migrated. Run the previous program once to rewrite it",
                                           before.changelog));
  }
  WEIR_TRY_ASSIGN(const bool has_entries, has_live_entries(parts_.log, before.changelog));
  if (!has_entries) {
    migration_.dropped_topics.insert(before.changelog);
    return check_empty_start(after);
  }
  if (state.upgrade != nullptr) {
    WEIR_TRY(changelog_editor(parts_.log, before).check_conversion(*state.upgrade));
  }
  return place_state(std::move(state), partitions);
}

Status MigrationPlanner::refuse_state(const Migration::State& state, const std::string& conflict) {
  const RecordedState& before = state.before;
  if (parts_.accepted.discarded.contains(before.name)) {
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

Status MigrationPlanner::refuse_separated_stores(const PlanChanges& changes) {
  WEIR_TRY_ASSIGN(const std::vector<SeparatedStore> stores,
                  find_separated_stores(parts_.log, parts_.plan, changes, migration_));
  for (const SeparatedStore& store : stores) {
    std::erase_if(migration_.states, [&](const Migration::State& step) {
      return step.before.changelog == store.state.before.changelog;
    });
    WEIR_TRY(refuse_state(store.state, store.conflict));
  }
  return {};
}

Status MigrationPlanner::place_state(Migration::State state, std::int32_t partitions) {
  std::string obstacle;
  if (state.redistributes) {
    WEIR_TRY_ASSIGN(obstacle, move_obstacle(state, partitions));
  }
  const bool can_stay = state.partitions >= partitions;
  if (obstacle.empty() || (can_stay && parts_.accepted.kept.contains(state.before.name))) {
    state.redistributes = state.redistributes && obstacle.empty();
    migration_.states.push_back(std::move(state));
    return {};
  }
  const std::vector<std::string> inputs = direct_inputs(after_, state.after);
  needs_repartition_ = needs_repartition_ ||
                       (!inputs.empty() && state.partitions > partitions && is_keyed(state.after));
  const std::string difference =
      state.partitions == partitions
          ? std::string(
                "a repartition, or a repartition: entry of weir.upgrade.accept, was added or "
                "removed")
          : fmt::format("changelog {} has {} partitions, input {} has {}", state.before.changelog,
                        partitions, fmt::join(state.after.sources, ", "), state.partitions);
  return refuse_state(
      state,
      fmt::format(
          "its input is partitioned differently now ({}) and the state cannot follow: {}. {}{}",
          difference, obstacle,
          inputs.empty() ? "Restore the previous partitioning" : repartition_remedy(inputs),
          can_stay ? ", or leave every entry in its partition with weir.upgrade.accept=keep:" +
                         state.before.name
                   : ""));
}

Result<std::string> MigrationPlanner::move_obstacle(const Migration::State& state,
                                                    std::int32_t partitions) const {
  if (state.partitions < partitions && state.before.changelog == state.after.changelog) {
    return std::string("a changelog cannot shrink");
  }
  if (state.after.schema.kind == state::StoreKind::kVersioned) {
    return std::string("the history of a versioned store cannot be moved");
  }
  const bool is_buffer = !state.after.is_lanes && parts_.plan.store(state.after.name).is_buffer;
  if (is_buffer || (!is_keyed(state.after) && !state.after.schema.parameters.empty())) {
    return std::string("its rows depend on the event time of their partition");
  }
  if (!is_keyed(state.after)) {
    return std::string("a processor chooses its keys");
  }
  const std::vector<std::string> inputs = direct_inputs(after_, state.after);
  for (const std::string& name : inputs) {
    WEIR_TRY_ASSIGN(const auto topic, describe_if_exists(parts_.log.admin(), name));
    if (!topic) {
      continue;
    }
    WEIR_TRY_ASSIGN(std::string found, find_misplaced_key(parts_.log, unread(*topic, state.after)));
    if (!found.empty()) {
      return found;
    }
  }
  if (parts_.registry.is_moving(state.before.changelog)) {
    return std::string();  // checked before the move began
  }
  if (!inputs.empty() && direct_inputs(before_, state.before).empty() && state.partitions > 1) {
    WEIR_TRY_ASSIGN(std::string found, foreign_partitioner(inputs));
    if (!found.empty()) {
      return found;
    }
  }
  return changelog_editor(parts_.log, state.before)
      .placement_obstacle(inputs.empty() ? 0 : partitions);
}

// State downstream of a repartition says nothing about the producers; their earlier records do.
Result<std::string> MigrationPlanner::foreign_partitioner(
    const std::vector<std::string>& inputs) const {
  for (const std::string& name : inputs) {
    WEIR_TRY_ASSIGN(const auto topic, describe_if_exists(parts_.log.admin(), name));
    if (topic && !parts_.registry.has_grown(*topic)) {
      WEIR_TRY_ASSIGN(const std::string found, find_misplaced_key(parts_.log, {*topic, ""}));
      if (!found.empty()) {
        return fmt::format("topic {} is not written with the default partitioner", name);
      }
    }
  }
  return std::string();
}

Status MigrationPlanner::check_empty_start(const RecordedState& state) {
  if (state.tasks <= 1 || parts_.accepted.kept.contains(state.name)) {
    return {};
  }
  const std::vector<std::string> inputs = direct_inputs(after_, state);
  for (const std::string& name : inputs) {
    WEIR_TRY_ASSIGN(const TopicDescription topic, parts_.log.admin().describe_topic(name));
    std::string found;
    if (parts_.registry.has_grown(topic)) {
      WEIR_TRY_ASSIGN(found, find_misplaced_key(parts_.log, unread(topic, state)));
    }
    if (!found.empty()) {
      needs_repartition_ = true;
      conflicts_.push_back(
          fmt::format("{}: {}, as happens when partitions are added. {}, or accept separate state "
                      "per partition with weir.upgrade.accept=keep:{}",
                      state.label(), found, repartition_remedy(inputs), state.name));
      break;
    }
  }
  return {};
}

bool MigrationPlanner::is_keyed(const RecordedState& state) const {
  return state.is_lanes || parts_.plan.store(state.name).is_keyed_by_record;
}

UnreadInput MigrationPlanner::unread(const TopicDescription& topic,
                                     const RecordedState& state) const {
  const auto previous = previous_reader_.find(topic.name);
  return {topic, previous == previous_reader_.end() ? state.group : previous->second,
          uncommitted_start(parts_.options.auto_offset_reset)};
}

}  // namespace weir::internal
