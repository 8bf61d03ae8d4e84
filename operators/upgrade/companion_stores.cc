#include "operators/upgrade/companion_stores.h"

#include "operators/commit/log_scan.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>

namespace weir::internal {
namespace {

// The store whose name ends with `suffix` needs the one with `needed` in its place.
struct StoreDependency {
  std::string_view suffix;
  std::string_view needed;
};

// Distinct values and column states do not need their rows, because a new row forgets them.
constexpr std::array<StoreDependency, 11> kStoreDependencies{{{"", "-distinct"},
                                                              {"", "-index"},
                                                              {"-index", ""},
                                                              {"", "-frame"},
                                                              {"-frame", ""},
                                                              {"", "-columns"},
                                                              {"", "-quantile-columns"},
                                                              {"-join-keys", "-join-records"},
                                                              {"-join-keys", "-join-expiry"},
                                                              {"-join-records", "-join-keys"},
                                                              {"-join-records", "-join-expiry"}}};

// Empty if the dependency is not about this store.
std::string companion_name(const std::string& store, const StoreDependency& dependency) {
  return store.ends_with(dependency.suffix)
             ? store.substr(0, store.size() - dependency.suffix.size()).append(dependency.needed)
             : std::string();
}

// A user's processor may have stores with any names.
bool are_companions(const Plan& plan, const std::string& store, const std::string& other) {
  return std::ranges::any_of(plan.nodes, [&](const PlanNode& node) {
    if (std::ranges::count(node.stores, store) == 0 ||
        std::ranges::count(node.stores, other) == 0) {
      return false;
    }
    if (node.op == Operator::kKeyedFunction || node.op == Operator::kRolling) {
      return plan.store(store).has_paired_keys != plan.store(other).has_paired_keys;
    }
    return plan.store(node.stores.back()).layout.key.starts_with("distinct<") ||
           plan.store(other).layout.value.starts_with("columns<") ||
           plan.store(node.stores.front()).layout.value.starts_with("join<");
  });
}

bool is_redistributed(const Migration& migration, const RecordedState& state) {
  return std::ranges::any_of(migration.states, [&](const Migration::State& step) {
    return step.redistributes && step.before.changelog == state.changelog;
  });
}

// The companion that does not follow the store; null if there is none.
const RecordedState* companion_left_behind(const Plan& plan, const PlanChanges& changes,
                                           const Migration& migration,
                                           const Migration::State& store,
                                           const StoreDependency& dependency) {
  const std::string old_name = companion_name(store.before.name, dependency);
  const std::string new_name = companion_name(store.after.name, dependency);
  const auto companion = std::ranges::find_if(changes.states, [&](const PlanChanges::State& one) {
    return !one.before.is_lanes && one.before.name == old_name;
  });
  if (companion == changes.states.end() || !are_companions(plan, store.after.name, new_name)) {
    return nullptr;
  }
  const std::optional<RecordedState>& successor = companion->after;
  const bool follows =
      successor.has_value() && successor->name == new_name &&
      !migration.dropped_topics.contains(companion->before.changelog) &&
      is_redistributed(migration, companion->before) == is_redistributed(migration, store.before);
  return follows ? nullptr : &companion->before;
}

// Empty if the store can be kept.
Result<std::string> separation_conflict(Backend& log, const Plan& plan, const PlanChanges& changes,
                                        const Migration& migration, const Migration::State& store) {
  for (const StoreDependency& dependency : kStoreDependencies) {
    const RecordedState* companion =
        companion_left_behind(plan, changes, migration, store, dependency);
    if (companion == nullptr) {
      continue;
    }
    WEIR_TRY_ASSIGN(const bool has_entries, has_live_entries(log, store.before.changelog));
    WEIR_TRY_ASSIGN(const bool loses_entries, has_live_entries(log, companion->changelog));
    if (has_entries && loses_entries) {
      return fmt::format(
          "it gives wrong results without the entries of store {}, which would be deleted or left "
          "behind. Keep or rename both stores, with unchanged partitions",
          companion->name);
    }
  }
  return std::string();
}

}  // namespace

Result<std::vector<SeparatedStore>> find_separated_stores(Backend& log, const Plan& plan,
                                                          const PlanChanges& changes,
                                                          const Migration& migration) {
  std::vector<SeparatedStore> found;
  for (const PlanChanges::State& change : changes.states) {
    if (!change.after.has_value() || change.before.is_lanes ||
        migration.dropped_topics.contains(change.before.changelog)) {
      continue;
    }
    const Migration::State store{change.before, *change.after};
    WEIR_TRY_ASSIGN(std::string conflict,
                    separation_conflict(log, plan, changes, migration, store));
    if (!conflict.empty()) {
      found.push_back({store, std::move(conflict)});
    }
  }
  return found;
}

}  // namespace weir::internal
