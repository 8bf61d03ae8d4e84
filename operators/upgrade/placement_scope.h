#pragma once

#include "operators/commit/state_topics.h"
#include "operators/plan/plan.h"
#include "operators/upgrade/row_attribution.h"

#include <weir/operators/app.h>

#include <string>
#include <vector>

namespace weir::internal {

// Input topics whose records must reach the same partition if they have the same key, and the state
// that depends on it.
struct PlacementScope {
  struct Changelog {
    std::string topic;
    ChangelogKind kind = ChangelogKind::kStore;
    RecordKeyPlace key = {};
  };
  enum class Keys {
    kOfRecords,
    kOfProcessor,  // a processor chooses them, so a key in two partitions may be harmless
    kExtracted,    // sessions, which only the handler's thread knows
  };

  std::string group;
  std::string plans_owner;          // as for plans_topic_of()
  std::vector<std::string> topics;  // written by others; at least one
  std::vector<Changelog> changelogs;
  Keys keys = Keys::kOfRecords;
  bool requires_murmur2 = false;  // a repartition topic feeds the same state
  bool accepts_split = false;     // keep:
  std::string auto_offset_reset;
  std::int32_t replication_factor = -1;
  std::string remedy;  // how to continue before a key's state is split
  std::string repair;  // what to do afterwards
};

// Sets the remedies of an application. `inputs`: the topics that the sub-topology reads directly.
void set_application_remedies(PlacementScope& scope, const std::vector<std::string>& inputs);

// The scopes of a plan's stores; lanes have their own. Pure. Requires: valid accepted_changes.
std::vector<PlacementScope> placement_scopes(const Plan& plan, const AppOptions& options);

}  // namespace weir::internal
