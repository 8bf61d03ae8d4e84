#include "operators/upgrade/plan_comparison.h"

#include "operators/migrate/earlier_plans.h"

#include <weir/operators/internal/row_states.h>
#include <weir/state/layout_compatibility.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>

namespace weir::internal {
namespace {

// A type as a plan describes it.
struct RecordedType {
  std::string serde;
  std::string layout;  // empty if it was not recorded

  const std::string& text() const { return layout.empty() ? serde : layout; }

  bool matches(const RecordedType& current) const {
    return layout.empty() ? matches_serde_name(serde, current.serde, current.layout)
                          : is_same_layout(layout, current.layout);
  }

  // JSON with known members matches only exactly, so that converted values are not converted again.
  bool is_input_of(const StateUpgrade& upgrade) const {
    if (layout.find("json<") != std::string::npos) {
      return layout == upgrade.from_layout;
    }
    return layout != upgrade.to_layout && matches({upgrade.from_serde, upgrade.from_layout});
  }

  bool is_readable_as(const RecordedType& current) const {
    return layout.empty() ? matches(current) : is_readable_layout(layout, current.layout);
  }
};

RecordedType key_type_of(const RecordedState& state) {
  return {state.serdes.key, state.layout.key};
}
RecordedType value_type_of(const RecordedState& state) {
  return {state.serdes.value, state.layout.value};
}

std::string key_conflict(const RecordedState& state, const RecordedState& next) {
  const RecordedType before = key_type_of(state);
  if (!before.matches(key_type_of(next))) {
    return fmt::format("the key type changed from {} to {}. Restore the type{}", before.text(),
                       next.layout.key,
                       has_avro(before.text()) && has_avro(next.layout.key)
                           ? " (the fields and names of an Avro key cannot change; avro::Traits "
                             "keeps a name when the C++ name changes)"
                           : "");
  }
  if (may_respell_enums(before.text(), next.layout.key)) {
    return fmt::format(
        "the key type changed from {0} to {1}, and an enum is a name with Boost.Describe but "
        "usually a number with nlohmann-json. Restore the type, confirm that both write the same "
        "names with weir.upgrade.accept=keep:{2}",
        before.text(), next.layout.key, state.name);
  }
  return {};
}

std::string value_conflict(const RecordedState& state, const RecordedState& next) {
  const auto reason = [&](const std::string& layout) {
    const std::string obstacle = avro_obstacle(layout, next.layout.value);
    return obstacle.empty() ? "" : fmt::format(" ({})", obstacle);
  };
  if (!value_type_of(state).is_readable_as(value_type_of(next))) {
    return fmt::format(
        "the value type changed from {} to {}{}. Convert the values with "
        "StreamBuilder::upgrade<OldType>()",
        value_type_of(state).text(), next.layout.value, reason(state.layout.value));
  }
  for (const std::string& earlier : state.earlier_layouts) {
    if (!is_readable_layout(earlier, next.layout.value)) {
      return fmt::format(
          "it may hold values of the earlier type {}, which {} cannot read{}. Change the type, "
          "convert the values with StreamBuilder::upgrade<OldType>() from the previous program's "
          "type",
          earlier, next.layout.value, reason(earlier));
    }
  }
  return {};
}

bool is_generated_name(const std::string& name) {
  return name.find("STATE-STORE-0000") != std::string::npos ||
         (name.find("KSTREAM-") != std::string::npos && name.find("-0000") != std::string::npos);
}

// The input topics whose records reach `topics`.
std::set<std::string> upstream_inputs(const RecordedPlan& plan, std::vector<std::string> topics) {
  std::set<std::string> seen;
  while (!topics.empty()) {
    const std::string topic = std::move(topics.back());
    topics.pop_back();
    if (!seen.insert(topic).second) {
      continue;
    }
    for (const RecordedPlan::SubTopology& writer : plan.sub_topologies) {
      if (std::ranges::count(writer.sink_topics, topic) > 0) {
        topics.insert(topics.end(), writer.source_topics.begin(), writer.source_topics.end());
      }
    }
  }
  std::erase_if(seen,
                [&](const std::string& topic) { return plan.find_repartition(topic) != nullptr; });
  return seen;
}

// If this differs between two plans, a generated name may denote another operator.
std::map<std::string, std::set<std::string>> generated_names(const RecordedPlan& plan) {
  std::map<std::string, std::set<std::string>> inputs;
  for (const RecordedState& state : states_of(plan)) {
    inputs[state.name] = upstream_inputs(plan, state.sources);
  }
  for (const RecordedPlan::Repartition& topic : plan.repartitions) {
    inputs[topic.topic] = upstream_inputs(plan, {topic.topic});
  }
  std::erase_if(inputs, [](const auto& entry) { return !is_generated_name(entry.first); });
  return inputs;
}

// A topic that the application adds cuts a sub-topology, whose parts then have fewer inputs.
bool have_names_shifted(const RecordedPlan& before, const RecordedPlan& after) {
  const bool may_be_cut = std::ranges::any_of(after.repartitions, [&](const auto& added) {
    return before.find_repartition(added.topic) == nullptr;
  });
  return !std::ranges::equal(
      generated_names(before), generated_names(after), [&](const auto& old, const auto& now) {
        return old.first == now.first && (may_be_cut ? std::ranges::includes(old.second, now.second)
                                                     : old.second == now.second);
      });
}

const RecordedState* find_recorded_state(const std::vector<RecordedState>& states,
                                         const RecordedState& kind, const std::string& name) {
  const auto found = std::ranges::find_if(states, [&](const RecordedState& state) {
    return state.is_lanes == kind.is_lanes && state.name == name;
  });
  return found == states.end() ? nullptr : &*found;
}

std::string schema_text(const state::StoreSchema& schema) {
  return fmt::format("a {} store{}{}", state::store_kind_name(schema.kind),
                     schema.parameters.empty() ? "" : " for ", schema.parameters);
}

// Retention may change freely. `is_kept` accepts other parameters, but no other format.
std::string schema_conflict(const RecordedState& before, const RecordedState& after,
                            bool is_converted, bool is_kept) {
  const state::StoreSchema& old = before.schema;
  const state::StoreSchema& now = after.schema;
  const bool has_same_meaning =
      old.parameters == now.parameters &&
      (old.kind != state::StoreKind::kWindow || old.window_size_ms == now.window_size_ms);
  if (old.kind != now.kind || old.is_aligned != now.is_aligned || (!has_same_meaning && !is_kept)) {
    if (schema_text(old) == schema_text(now) && !has_same_meaning) {
      return fmt::format("the window size changed from {} ms to {} ms. Restore it",
                         old.window_size_ms, now.window_size_ms);
    }
    return fmt::format("it changed from {} to {}. Restore the previous definition",
                       schema_text(old), schema_text(now));
  }
  // A migration rewrites only the last changelog record of each key, and replaces its headers.
  const bool is_versioned = old.kind == state::StoreKind::kVersioned;
  if (is_converted && (is_versioned || old.kind == state::StoreKind::kKeyValueWithHeaders)) {
    return fmt::format("the values of {} cannot be converted. Restore the type", schema_text(old));
  }
  return is_versioned && before.name != after.name && !is_kept
             ? fmt::format(
                   "a rename copies only the latest version of each key. Confirm that by adding "
                   "keep:{} to weir.upgrade.accept",
                   before.name)
             : "";
}

class PlanComparison {
 public:
  PlanComparison(const RecordedPlan& before, const RecordedPlan& after,
                 std::span<const StateUpgrade> upgrades, const AcceptedChanges& accepted)
      : before_(before),
        after_(after),
        upgrades_(upgrades),
        accepted_(accepted),
        old_states_(states_of(before)),
        new_states_(states_of(after)),
        have_names_shifted_(have_names_shifted(before, after)) {
    for (const RecordedState& state : old_states_) {
      follow_columns(state);
    }
  }

  PlanChanges run() const {
    PlanChanges changes;
    for (const RecordedState& state : old_states_) {
      changes.states.push_back(compare_state(state));
    }
    const auto new_groups = groups_by_topic(after_);
    for (const auto& [topic, groups] : groups_by_topic(before_)) {
      if (const std::string cause = repartition_change(topic); !cause.empty()) {
        changes.dropped_repartitions.push_back(
            {topic, groups,
             accepted_.discarded.contains(topic)
                 ? ""
                 : fmt::format("repartition topic {0} has unread records, but {1}. Run the "
                               "previous program until `weir app describe {2}` shows no lag, or "
                               "drop the records with weir.upgrade.accept=discard:{0}",
                               topic, cause, before_.application_id)});
      } else if (const auto found = new_groups.find(topic);
                 found != new_groups.end() && found->second != groups) {
        changes.handovers.push_back({topic, groups, found->second});
      }
    }
    return changes;
  }

 private:
  // From here on, a store whose columns can continue and its companions have the new ones.
  void follow_columns(const RecordedState& rows) {
    const RecordedState* next = successor(rows);
    if (next == nullptr) {
      return;
    }
    std::optional<ColumnChange> change = compare_columns(
        rows, *next, {accepted_.kept.contains(rows.name), find_upgrade(rows, *next) != nullptr});
    if (!change.has_value()) {
      return;
    }
    const auto needs = [&](std::string_view suffix) {
      return find_recorded_state(new_states_, rows, next->name + std::string(suffix)) != nullptr;
    };
    const std::string states = rows.name + std::string(kRowStatesSuffix);
    change->keeps_states =
        needs(kRowStatesSuffix) && find_recorded_state(old_states_, rows, states) != nullptr;
    columns_.emplace(rows.name, *change);
    if (!change->conflict.empty()) {
      return;
    }
    for (RecordedState& state : old_states_) {
      for (const std::string_view suffix :
           {std::string_view(), kRowStatesSuffix, kQuantileValuesSuffix, kDistinctValuesSuffix}) {
        if (state.name != rows.name + std::string(suffix) || state.is_lanes != rows.is_lanes) {
          continue;
        }
        state.schema.parameters = with_columns_of(state.schema.parameters, next->schema.parameters);
        if (!needs(suffix)) {
          unused_.insert(state.name);
        }
      }
    }
  }

  std::string columns_conflict(const RecordedState& state) const {
    const auto change = columns_.find(state.name);
    const auto begun = before_.conversions.find(column_conversion_key(state.changelog));
    if (begun != before_.conversions.end() &&
        (change == columns_.end() || change->second.text() != begun->second)) {
      return "a change of its columns was interrupted. Start the program that began it";
    }
    return change == columns_.end() ? "" : change->second.conflict;
  }

  // The partial aggregates in a repartition topic have the states of their columns by position.
  bool has_reader_moved_columns(const std::string& topic) const {
    return std::ranges::any_of(old_states_, [&](const RecordedState& state) {
      const auto change = columns_.find(state.name);
      return change != columns_.end() && change->second.changes_data() &&
             std::ranges::count(state.sources, topic) > 0;
    });
  }

  PlanChanges::State compare_state(const RecordedState& state) const {
    const RecordedState* next = successor(state);
    if (next == nullptr && unused_.contains(state.name)) {
      return {.before = state, .is_unused = true};
    }
    const StateUpgrade* upgrade = next == nullptr ? nullptr : find_upgrade(state, *next);
    const std::string conflict =
        next == nullptr ? removal_conflict(state) : state_conflict(state, *next, upgrade);
    if (next != nullptr && conflict.empty()) {
      const auto columns = columns_.find(state.name);
      const bool changes_columns = columns != columns_.end() && columns->second.changes_data();
      return {.before = state,
              .after = *next,
              .upgrade = upgrade,
              .columns = changes_columns ? std::optional(columns->second) : std::nullopt};
    }
    if (accepted_.discarded.contains(state.name)) {
      return {.before = state};
    }
    return {
        .before = state,
        .conflict = fmt::format("{}: {}, or delete the state with weir.upgrade.accept=discard:{}",
                                state.label(), conflict, state.name)};
  }

  // A rename never overwrites other state, and has no effect once it is recorded.
  const RecordedState* successor(const RecordedState& state) const {
    const RecordedState* same = find_recorded_state(new_states_, state, state.name);
    const auto renamed = accepted_.renamed.find(state.name);
    if (renamed == accepted_.renamed.end() ||
        find_recorded_state(old_states_, state, renamed->second) != nullptr) {
      return same;
    }
    const RecordedState* other = find_recorded_state(new_states_, state, renamed->second);
    return other != nullptr ? other : same;
  }

  const StateUpgrade* find_upgrade(const RecordedState& state, const RecordedState& next) const {
    const auto found = std::ranges::find_if(upgrades_, [&](const StateUpgrade& upgrade) {
      return upgrade.name == next.name && upgrade.is_lanes == next.is_lanes &&
             value_type_of(state).is_input_of(upgrade);
    });
    return found == upgrades_.end() ? nullptr : &*found;
  }

  std::string removal_conflict(const RecordedState& state) const {
    std::vector<std::string> added;
    for (const RecordedState& other : new_states_) {
      if (other.is_lanes == state.is_lanes &&
          find_recorded_state(old_states_, other, other.name) == nullptr) {
        added.push_back(other.name);
      }
    }
    if (added.empty()) {
      return "the program no longer uses this state. Restore the operator";
    }
    return fmt::format(
        "the program no longer uses this state and adds {}. If it was renamed, set "
        "weir.upgrade.accept=rename:{}={}",
        fmt::join(added, ", "), state.name, added.size() == 1 ? added.front() : "NEW");
  }

  std::string state_conflict(const RecordedState& state, const RecordedState& next,
                             const StateUpgrade* upgrade) const {
    if (const auto begun = before_.conversions.find(state.changelog);
        begun != before_.conversions.end() &&
        (upgrade == nullptr || upgrade->to_layout != begun->second)) {
      return fmt::format(
          "its upgrade to {} was interrupted. Start the program that declares this upgrade",
          begun->second);
    }
    if (const auto begun = before_.moves.find(state.changelog);
        begun != before_.moves.end() && begun->second != next.sources) {
      return fmt::format(
          "its move to the partitions of {} was interrupted. Start the program that began the "
          "move, with the same weir.upgrade.accept",
          fmt::join(begun->second, ", "));
    }
    if (std::string conflict = columns_conflict(state); !conflict.empty()) {
      return conflict;
    }
    const bool is_kept = accepted_.kept.contains(state.name);
    if (std::string conflict = schema_conflict(state, next, upgrade != nullptr, is_kept);
        is_kept || !conflict.empty()) {
      return conflict;
    }
    if (have_names_shifted_ && state.name == next.name && is_generated_name(state.name)) {
      return fmt::format(
          "generated names have shifted, so this one may now denote another operator. Name the "
          "store and set weir.upgrade.accept=rename:{0}=NEW, confirm that it is the same operator "
          "with weir.upgrade.accept=keep:{0}",
          state.name);
    }
    if (std::string conflict = key_conflict(state, next); !conflict.empty()) {
      return conflict;
    }
    return upgrade == nullptr ? value_conflict(state, next) : "";
  }

  // If a repartition topic has no recorded types, those of the reader's state are a proxy.
  bool has_reader_changed_type(const std::string& topic) const {
    return std::ranges::any_of(old_states_, [&](const RecordedState& state) {
      const RecordedState* next = successor(state);
      return next != nullptr && std::ranges::count(state.sources, topic) > 0 &&
             (find_upgrade(state, *next) != nullptr ||
              !key_type_of(state).matches(key_type_of(*next)) ||
              !value_type_of(state).matches(value_type_of(*next)));
    });
  }

  // Why the topic cannot be reused. Empty if it can, or if it is not a repartition topic.
  std::string repartition_change(const std::string& topic) const {
    const RecordedPlan::Repartition* old = before_.find_repartition(topic);
    const RecordedPlan::Repartition* now = after_.find_repartition(topic);
    if (old == nullptr || after_.find_source(topic) != nullptr) {
      return {};
    }
    if (now == nullptr) {
      return "the program no longer reads it";
    }
    if (old->partitions > 0 && now->partitions > 0 && old->partitions != now->partitions) {
      return fmt::format("its partition count changed from {} to {}", old->partitions,
                         now->partitions);
    }
    if (old->value_layout.starts_with("partial<") && has_reader_moved_columns(topic)) {
      return "they are partial aggregates of other columns";
    }
    if (accepted_.kept.contains(topic)) {
      return {};
    }
    if (have_names_shifted_ && is_generated_name(topic)) {
      return "its generated name may now denote another operator";
    }
    if (old->key_layout.empty()) {
      return has_reader_changed_type(topic) ? "the operator that reads it has other types" : "";
    }
    // A pre-aggregation also reads the single records of a program without one.
    if (old->key_layout == now->key_layout &&
        now->value_layout.starts_with("partial<" + old->value_layout + ",")) {
      return {};
    }
    if (!is_same_layout(old->key_layout, now->key_layout) ||
        may_respell_enums(old->key_layout, now->key_layout) ||
        !is_readable_layout(old->value_layout, now->value_layout)) {
      return fmt::format("its types changed from ({}, {}) to ({}, {})", old->key_layout,
                         old->value_layout, now->key_layout, now->value_layout);
    }
    return {};
  }

  const RecordedPlan& before_;
  const RecordedPlan& after_;
  std::span<const StateUpgrade> upgrades_;
  const AcceptedChanges& accepted_;
  std::vector<RecordedState> old_states_;
  std::vector<RecordedState> new_states_;
  bool have_names_shifted_;
  std::map<std::string, ColumnChange> columns_;  // by the old name of the store
  std::set<std::string> unused_;                 // companions that the new columns do not need
};

}  // namespace

std::vector<RecordedState> states_of(const RecordedPlan& plan) {
  std::vector<RecordedState> states;
  for (const RecordedPlan::Store& store : plan.stores) {
    for (const RecordedPlan::SubTopology& owner : plan.sub_topologies) {
      if (std::ranges::count(owner.stores, store.name) > 0) {
        states.push_back({.name = store.name,
                          .changelog = store.changelog_topic,
                          .serdes = {store.key_serde, store.value_serde},
                          .layout = {store.key_layout, store.value_layout},
                          .group = plan.application_id,
                          .sources = owner.source_topics,
                          .tasks = owner.tasks,
                          .schema = store.schema,
                          .column_members = store.column_members,
                          .emit = store.emit});
      }
    }
  }
  for (const RecordedPlan::Lanes& lanes : plan.lanes) {
    const RecordedPlan::SubTopology& owner = plan.sub_topologies[lanes.sub_topology];
    if (!lanes.changelog_topic.empty()) {
      states.push_back({.name = lanes.name,
                        .is_lanes = true,
                        .changelog = lanes.changelog_topic,
                        .serdes = {"", lanes.state_serde},
                        .layout = {lanes.session_layout, lanes.state_layout},
                        .group = lanes.group,
                        .sources = owner.source_topics,
                        .tasks = owner.tasks});
    }
  }
  for (RecordedState& one : states) {
    if (const auto found = plan.earlier_layouts.find(one.changelog);
        found != plan.earlier_layouts.end()) {
      one.earlier_layouts = found->second;
    }
  }
  return states;
}

std::map<std::string, std::set<std::string>> groups_by_topic(const RecordedPlan& plan) {
  std::map<std::string, std::set<std::string>> groups;
  for (std::uint32_t i = 0; i < plan.sub_topologies.size(); ++i) {
    const auto lanes = std::ranges::find(plan.lanes, i, &RecordedPlan::Lanes::sub_topology);
    for (const std::string& topic : plan.sub_topologies[i].source_topics) {
      groups[topic].insert(lanes == plan.lanes.end() ? plan.application_id : lanes->group);
    }
  }
  return groups;
}

PlanChanges compare_plans(const RecordedPlan& before, const RecordedPlan& after,
                          std::span<const StateUpgrade> upgrades, const AcceptedChanges& accepted) {
  return PlanComparison(before, after, upgrades, accepted).run();
}

}  // namespace weir::internal
