#include "operators/upgrade/move_check.h"

#include "operators/plan/graph.h"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>
#include <set>

namespace weir::internal {

std::int32_t StateMove::tasks_before() const {
  return before.tasks > 0 ? std::min(before.tasks, partitions_before) : partitions_before;
}

ChangelogEditor StateMove::editor(Backend& log, const RecordedState& of) const {
  return {log, of.changelog, of.is_lanes ? ChangelogKind::kSessions : ChangelogKind::kStore,
          rows.key, hash};
}

std::vector<std::string> direct_inputs(const RecordedPlan& plan, const RecordedState& state) {
  std::vector<std::string> inputs = state.sources;
  std::erase_if(inputs,
                [&](const std::string& topic) { return plan.find_repartition(topic) != nullptr; });
  return inputs;
}

RowAttribution MoveCheck::rows_of(const RecordedState& state) const {
  return state.is_lanes ? RowAttribution()
                        : attribute_rows(parts_.plan, state.name, parts_.accepted);
}

bool MoveCheck::is_new_bypass(const std::string& topic) const {
  return before_.find_repartition(topic) == nullptr &&
         std::ranges::any_of(parts_.plan.repartition_topics, [&](const RepartitionTopic& added) {
           return added.is_bypass &&
                  topic_on_log(parts_.plan, after_.application_id, added.name) == topic;
         });
}

// Whether the application has only cut the store's sub-topology, and the store's records reach the
// same tasks as before. Those of a bypass do if it places them as their producers did.
Result<bool> MoveCheck::stays_after_cut(const StateMove& move) const {
  const Plan& plan = parts_.plan;
  const auto is_added = [&](const RecordedPlan::Repartition& topic) {
    return is_new_bypass(topic.topic);
  };
  const auto is_explained = [&](const std::string& topic) {
    return is_new_bypass(topic) || std::ranges::count(move.before.sources, topic) > 0;
  };
  if (std::ranges::none_of(after_.repartitions, is_added) ||
      !std::ranges::all_of(move.after.sources, is_explained)) {
    return false;
  }
  std::set<NodeId> bypasses;
  for (NodeId id = 0; id < plan.nodes.size(); ++id) {
    if (std::ranges::count(plan.nodes[id].stores, move.after.name) == 0) {
      continue;
    }
    for (const NodeId source : upstream(plan, id, kWithinTask)) {
      const PlanNode& node = plan.nodes[source];
      if (node.kind == NodeKind::kSource &&
          is_new_bypass(topic_on_log(plan, after_.application_id, node.topics.front()))) {
        bypasses.insert(topic_ends(plan, node.topics.front(), NodeKind::kSink).front());
      }
    }
  }
  const auto changes_keys = [&](NodeId sink) {
    return any_node(plan, upstream(plan, sink, kWithinTask),
                    [](const PlanNode& node) { return node.traits.changes_keys; });
  };
  if (bypasses.empty() || std::ranges::any_of(bypasses, changes_keys)) {
    return bypasses.empty();
  }
  WEIR_TRY_ASSIGN(const std::string foreign,
                  foreign_partitioner(direct_inputs(before_, move.before), move.partitions));
  return foreign.empty() && !move.rows.obstacle.empty();  // other rows are checked one by one
}

Result<StateMove> MoveCheck::describe(const PlanChanges::State& change) {
  StateMove move{change.before, change.after.value_or(change.before), change.upgrade};
  const RecordedState& before = move.before;
  const RecordedState& after = move.after;
  WEIR_TRY_ASSIGN(const auto changelog, describe_if_exists(parts_.log.admin(), before.changelog));
  move.partitions_before = changelog ? changelog->partitions : before.tasks;
  move.partitions = after.tasks > 0 ? after.tasks : move.partitions_before;
  move.rows = rows_of(after);
  const std::int32_t tasks = move.tasks_before();
  const std::vector<std::string> inputs = direct_inputs(after_, after);
  const bool was_direct = !direct_inputs(before_, before).empty();
  WEIR_TRY_ASSIGN(const bool stays, stays_after_cut(move));
  const bool is_rerouted =
      was_direct == inputs.empty() && before.sources != after.sources && !stays;
  move.redistributes = move.partitions != move.partitions_before || move.partitions != tasks ||
                       (is_rerouted && move.partitions > 1) ||
                       parts_.registry.is_moving(before.changelog);
  move.leaves_input = before.sources != after.sources && was_direct;
  move.families = std::gcd(tasks, move.partitions);
  if (move.leaves_input && move.redistributes) {
    WEIR_TRY_ASSIGN(const bool fits, fits_repartition(before));
    move.families = fits && move.partitions == tasks ? tasks : 1;
  } else if (const auto begun = parts_.registry.hash_of_move(before.changelog);
             begun && was_direct) {
    move.hash = *begun;
  } else if (move.partitions > tasks && move.has_single_parents() && was_direct &&
             inputs == after.sources) {
    WEIR_TRY_ASSIGN(const std::vector<KeyHash> hashes, find_key_hashes(parts_.log, inputs));
    move.hash = hashes.empty() ? KeyHash::kMurmur2 : hashes.front();
  }
  return move;
}

// The stores of a task share its times, so one that mixes the keys of tasks affects them all.
Result<bool> MoveCheck::fits_repartition(const RecordedState& state) {
  if (const auto known = fits_repartition_.find(state.sources); known != fits_repartition_.end()) {
    return known->second;
  }
  bool fits = true;
  for (const PlanChanges::State& change : changes_.states) {
    if (!fits || !change.after || change.before.sources != state.sources) {
      continue;
    }
    const StateMove other{.before = change.before, .after = {}, .rows = rows_of(*change.after)};
    fits = !before_.moves.contains(change.before.changelog);
    if (fits && other.rows.obstacle.empty() && state.tasks > 1) {
      WEIR_TRY_ASSIGN(const std::string found,
                      other.editor(parts_.log, change.before).placement_obstacle(state.tasks));
      fits = found.empty();
    }
  }
  return fits_repartition_[state.sources] = fits;
}

Result<std::string> MoveCheck::obstacle(const StateMove& move) const {
  if (move.partitions < move.partitions_before && move.before.changelog == move.after.changelog) {
    return std::string("a changelog cannot shrink");
  }
  if (move.after.schema.kind == state::StoreKind::kVersioned && !move.keeps_partitions()) {
    return std::string("the history of a versioned store cannot be moved");
  }
  if (move.rows.needs_task_time && !move.has_single_parents()) {
    return std::string("its rows depend on the event time of their partition");
  }
  if (!move.rows.obstacle.empty()) {
    return move.rows.obstacle;
  }
  const std::vector<std::string> inputs = direct_inputs(after_, move.after);
  for (const std::string& name : inputs) {
    WEIR_TRY_ASSIGN(const auto topic, describe_if_exists(parts_.log.admin(), name));
    if (!topic) {
      continue;
    }
    UnreadInput input = unread(*topic, move.after);
    input.hash = move.hash;
    WEIR_TRY_ASSIGN(std::string found, find_misplaced_key(parts_.log, input));
    if (!found.empty()) {
      return found;
    }
  }
  if (parts_.registry.is_moving(move.before.changelog)) {
    return std::string();  // checked before the move began
  }
  if (direct_inputs(before_, move.before).empty() && move.partitions > 1) {
    WEIR_TRY_ASSIGN(std::string found, foreign_partitioner(inputs, move.partitions));
    if (!found.empty()) {
      return found;
    }
  }
  return move.editor(parts_.log, move.before)
      .placement_obstacle(inputs.empty() ? 0 : move.partitions_before);
}

// State downstream of a repartition says nothing about the producers; their earlier records do.
Result<std::string> MoveCheck::foreign_partitioner(const std::vector<std::string>& inputs,
                                                   std::int32_t partitions) const {
  for (const std::string& name : inputs) {
    WEIR_TRY_ASSIGN(const auto topic, describe_if_exists(parts_.log.admin(), name));
    if (topic && !parts_.registry.has_grown(*topic)) {
      WEIR_TRY_ASSIGN(
          const std::string found,
          find_misplaced_key(parts_.log, {.topic = *topic, .group = "", .families = partitions}));
      if (!found.empty()) {
        return fmt::format("topic {} is not written with the default partitioner", name);
      }
    }
  }
  return std::string();
}

Result<std::string> MoveCheck::find_separated_record(const RecordedState& state) const {
  for (const std::string& name : direct_inputs(after_, state)) {
    WEIR_TRY_ASSIGN(const TopicDescription topic, parts_.log.admin().describe_topic(name));
    const std::int32_t least = parts_.registry.partitions_min(topic);
    if (least == topic.partitions || least % state.tasks == 0) {
      continue;
    }
    WEIR_TRY_ASSIGN(const std::vector<KeyHash> hashes, find_key_hashes(parts_.log, {name}));
    UnreadInput input = unread(topic, state);
    input.hash = hashes.empty() ? KeyHash::kMurmur2 : hashes.front();
    WEIR_TRY_ASSIGN(std::string found, find_misplaced_key(parts_.log, input));
    if (!found.empty()) {
      return found;
    }
  }
  return std::string();
}

Result<std::int32_t> MoveCheck::next_multiple(const StateMove& move,
                                              const std::string& topic) const {
  Admin& admin = parts_.log.admin();
  const std::int32_t tasks = move.tasks_before();
  WEIR_TRY_ASSIGN(const auto input, describe_if_exists(admin, topic));
  if (!input || tasks != move.partitions_before || input->partitions < tasks ||
      input->partitions % tasks == 0) {
    return 0;
  }
  // The application has read the partitions that the topic had before this growth.
  std::int32_t previous = tasks;
  WEIR_TRY_ASSIGN(const auto commits, admin.group_offsets(move.before.group));
  for (const auto& [partition, committed] : commits) {
    while (partition.topic == topic && partition.partition.value() >= previous) {
      previous += tasks;
    }
  }
  for (std::int32_t p = previous; p < input->partitions; ++p) {
    WEIR_TRY_ASSIGN(const PartitionOffsets added, admin.offsets({topic, PartitionId(p)}));
    if (added.high_watermark > Offset(0)) {
      return 0;
    }
  }
  UnreadInput records = unread(*input, move.before);
  records.families = tasks;
  for (const KeyHash hash : {KeyHash::kMurmur2, KeyHash::kCrc32}) {
    records.hash = hash;
    WEIR_TRY_ASSIGN(const std::string found, find_misplaced_key(parts_.log, records));
    if (found.empty()) {
      return ((input->partitions / previous) + 1) * previous;
    }
  }
  return 0;
}

// A topic that is handed over has been read by another group so far. The partitions that were added
// to a known input are read from their start.
UnreadInput MoveCheck::unread(const TopicDescription& topic, const RecordedState& state) const {
  const auto handover =
      std::ranges::find(changes_.handovers, topic.name, &PlanChanges::Handover::topic);
  return {topic, handover == changes_.handovers.end() ? state.group : *handover->before.begin(),
          before_.find_source(topic.name) != nullptr
              ? UncommittedStart::kEarliest
              : uncommitted_start(parts_.options.auto_offset_reset),
          state.tasks};
}

}  // namespace weir::internal
