#pragma once

#include "operators/plan/recorded_plan.h"
#include "operators/upgrade/accepted_changes.h"
#include "operators/upgrade/column_change.h"

#include <weir/operators/internal/plan_builder.h>

#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

namespace weir::internal {

// A store, or the session state of lanes.
struct RecordedState {
  std::string name;
  bool is_lanes = false;
  std::string changelog;
  RecordLayout serdes;  // serde names, which are compared if no layout was recorded
  RecordLayout layout;
  std::string group;
  std::vector<std::string> sources;
  std::int32_t tasks = 0;
  state::StoreSchema schema = {};
  std::vector<std::string> earlier_layouts = {};  // see RecordedPlan
  std::vector<ColumnMember> column_members = {};
  RecordedEmit emit = RecordedEmit::kUnknown;

  std::string label() const { return (is_lanes ? "lanes " : "store ") + name; }
};
std::vector<RecordedState> states_of(const RecordedPlan& plan);
// The consumer groups that read each source topic.
std::map<std::string, std::set<std::string>> groups_by_topic(const RecordedPlan& plan);

// What a changed program means for the data of the previous one. A `conflict` gives a cause and its
// remedies. It applies only if there is data; otherwise the topic is deleted.
struct PlanChanges {
  struct State {
    RecordedState before;
    std::optional<RecordedState> after = {};  // nullopt: the data is not carried over
    const StateUpgrade* upgrade = nullptr;
    std::string conflict = {};
    std::optional<ColumnChange> columns = {};  // if that changes data
    bool is_unused = false;                    // it belonged to columns that were removed
  };
  struct Repartition {
    std::string topic;
    std::set<std::string> readers;  // groups
    std::string conflict;
  };
  // A topic that other groups read from now on.
  struct Handover {
    std::string topic;
    std::set<std::string> before;
    std::set<std::string> after;
  };
  std::vector<State> states;  // every state of the previous program
  std::vector<Repartition> dropped_repartitions;
  std::vector<Handover> handovers;
};

// Pure. The result points into `upgrades`.
PlanChanges compare_plans(const RecordedPlan& before, const RecordedPlan& after,
                          std::span<const StateUpgrade> upgrades, const AcceptedChanges& accepted);

}  // namespace weir::internal
