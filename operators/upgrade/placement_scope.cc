#include "operators/upgrade/placement_scope.h"

#include "operators/upgrade/accepted_changes.h"

#include <weir/state/row_key.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <functional>
#include <set>

namespace weir::internal {
namespace {

// Sources that share stores, directly or through other sources.
struct SourceGroup {
  std::set<NodeId> sources;
  std::set<std::string> stores;
};

// Windowed aggregations have record keys even if their rows cannot move.
bool has_record_keys(const PlanStore& store) {
  return store.is_keyed_by_record || store.has_paired_keys ||
         (!store.is_buffer && !store.schema.parameters.empty());
}

// The partitioned stores that the records of a source write or look up.
std::set<std::string> stores_reached(const Plan& plan, const SubTopology& part, NodeId source) {
  std::set<NodeId> reached{source};
  std::set<std::string> stores;
  for (const NodeId id : part.nodes) {
    const PlanNode& node = plan.nodes[id];
    if (reached.contains(id) && node.op != Operator::kPartitionClaim) {
      reached.insert(node.children.begin(), node.children.end());
      stores.insert(node.stores.begin(), node.stores.end());
      stores.insert(node.read_stores.begin(), node.read_stores.end());
    }
  }
  std::erase_if(
      stores, [&](const std::string& name) { return std::ranges::count(part.stores, name) == 0; });
  return stores;
}

std::vector<SourceGroup> group_sources(const Plan& plan, const SubTopology& part) {
  std::vector<SourceGroup> groups;
  for (const NodeId id : part.nodes) {
    if (plan.nodes[id].kind != NodeKind::kSource) {
      continue;
    }
    SourceGroup merged{{id}, stores_reached(plan, part, id)};
    // A processor's store matters only to a source that reaches no other.
    const auto is_keyed = [&](const std::string& name) {
      return has_record_keys(plan.store(name));
    };
    if (std::ranges::any_of(merged.stores, is_keyed)) {
      std::erase_if(merged.stores, std::not_fn(is_keyed));
    }
    for (auto other = groups.begin(); other != groups.end();) {
      if (std::ranges::find_first_of(merged.stores, other->stores) == merged.stores.end()) {
        ++other;
        continue;
      }
      merged.sources.merge(other->sources);
      merged.stores.merge(other->stores);
      other = groups.erase(other);
    }
    groups.push_back(std::move(merged));
  }
  return groups;
}

PlacementScope scope_of(const Plan& plan, const SourceGroup& group, const AppOptions& options) {
  const AcceptedChanges accepted = AcceptedChanges::parse(options.accepted_changes).value();
  PlacementScope scope;
  scope.group = options.application_id;
  scope.plans_owner = options.application_id;
  scope.keys = PlacementScope::Keys::kOfProcessor;
  scope.auto_offset_reset = options.auto_offset_reset;
  scope.replication_factor = static_cast<std::int32_t>(options.replication_factor);
  std::set<std::string_view> key_serdes;
  for (const NodeId id : group.sources) {
    key_serdes.insert(plan.nodes[id].key.serde);
    for (const std::string& topic : plan.nodes[id].topics) {
      if (plan.is_repartition_topic(topic)) {
        scope.requires_murmur2 = scope.requires_murmur2 || !plan.nodes[id].input.follows_left_rows;
      } else {
        scope.topics.push_back(topic);
        scope.accepts_split = scope.accepts_split || accepted.kept.contains(topic);
      }
    }
  }
  for (const std::string& name : group.stores) {
    const PlanStore& store = plan.store(name);
    scope.accepts_split = scope.accepts_split || accepted.kept.contains(name);
    if (has_record_keys(store)) {
      scope.keys = PlacementScope::Keys::kOfRecords;
    }
    // Other keys, such as windowed ones, say nothing about the partition of a record.
    if (store.has_paired_keys || key_serdes.contains(store.key.serde)) {
      scope.changelogs.push_back({internal_topic_name(scope.group, changelog_name(name)),
                                  ChangelogKind::kStore,
                                  {.suffix = state::changelog_suffix_size(store.schema.kind),
                                   .is_first_of_pair = store.has_paired_keys}});
    }
  }
  std::ranges::sort(scope.topics);
  return scope;
}

}  // namespace

void set_application_remedies(PlacementScope& scope, const std::vector<std::string>& inputs) {
  const std::string setting =
      fmt::format("weir.upgrade.accept=repartition:{}", fmt::join(inputs, ",repartition:"));
  scope.remedy = fmt::format(
      "Start again with {} and leave it set, to bring each key's records together. Only if keys "
      "may have separate state per partition, so that aggregates are partial and joins miss "
      "matches, use weir.upgrade.accept=keep:{}",
      setting, scope.topics.front());
  scope.repair = "For one state per key, reset the application and set " + setting;
}

std::vector<PlacementScope> placement_scopes(const Plan& plan, const AppOptions& options) {
  std::vector<PlacementScope> scopes;
  for (const SubTopology& part : plan.sub_topologies) {
    std::vector<std::string> inputs = part.source_topics;
    std::erase_if(inputs,
                  [&](const std::string& topic) { return plan.is_repartition_topic(topic); });
    for (const SourceGroup& group : group_sources(plan, part)) {
      PlacementScope scope = scope_of(plan, group, options);
      if (!scope.topics.empty() && !scope.changelogs.empty()) {
        set_application_remedies(scope, inputs);
        scopes.push_back(std::move(scope));
      }
    }
  }
  return scopes;
}

}  // namespace weir::internal
