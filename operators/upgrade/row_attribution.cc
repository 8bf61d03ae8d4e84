#include "operators/upgrade/row_attribution.h"

#include "operators/join/grace_buffer.h"
#include "operators/join/unmatched_records.h"
#include "operators/plan/record_path.h"

#include <weir/state/row_key.h>
#include <weir/state/serde.h>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

namespace weir::internal {
namespace {

// The bytes that windows add to the innermost key of a layout.
std::size_t window_bytes_of(std::string_view layout) {
  constexpr std::array<std::pair<std::string_view, std::size_t>, 8> kWrappers{
      {{"windowed<", sizeof(Timestamp)},
       {"session_windowed<", 2 * sizeof(Timestamp)},
       {"join<", 0},
       {"top<", 0},
       {"distinct<", 0},
       {"ordered<", 0},
       {"pair<", 0},
       {"optional<", 0}}};
  const auto* wrapper = std::ranges::find_if(
      kWrappers, [&](const auto& one) { return layout.starts_with(one.first); });
  return wrapper == kWrappers.end()
             ? 0
             : wrapper->second + window_bytes_of(layout.substr(wrapper->first.size()));
}

bool writes_store(const PlanNode& node, const std::string& store) {
  return std::ranges::count(node.stores, store) > 0;
}

// All sources that feed one store have the same type of key, except for broadcasts, which come first.
std::string source_key_layout(const Plan& plan, const std::string& store) {
  const PlanNode* node = &*std::ranges::find_if(
      plan.nodes, [&](const PlanNode& one) { return writes_store(one, store); });
  while (!node->parents.empty()) {
    node = &plan.nodes[node->op == Operator::kKeyedFunction ? node->parents.back()
                                                            : node->parents.front()];
  }
  if (!node->is_internal) {
    return node->layout.key;
  }
  const auto topic =
      std::ranges::find(plan.repartition_topics, node->topics.front(), &RepartitionTopic::name);
  return topic == plan.repartition_topics.end() ? std::string() : topic->layout.key;
}

// Operators describe their other stores by parameters. A processor's timers have some too.
bool is_of_processor(const PlanStore& store) {
  return !store.is_keyed_by_record && !store.has_paired_keys &&
         !store.layout.value.starts_with("join<") &&
         !store.layout.value.starts_with("suppressed<") &&
         (store.is_buffer || store.schema.parameters.empty());
}

// The layouts are in docs/internals/formats/joins.md.
void attribute_join_rows(const PlanStore& store, RowAttribution& rows) {
  constexpr std::size_t kTimeAndFlag = sizeof(Timestamp) + 1;
  if (store.is_buffer) {
    rows.key.prefix = kTimeAndFlag;
    rows.key.suffix = sizeof(std::int32_t);
    rows.key.may_have_rank = true;
  } else if (store.name.ends_with("-join-records")) {
    rows.key.suffix = 1 + sizeof(std::uint32_t);
  } else if (store.layout.value.starts_with("join<either<") &&
             !store.name.ends_with("-subscription-store")) {
    rows.key.prefix = kTimeAndFlag;
    rows.key.may_be_part = true;
  } else {
    rows.obstacle = "its rows refer to the partitions of another table";
  }
}

}  // namespace

NullableBytes RecordKeyPlace::find_in(ByteView key) const {
  if (key.size() < prefix + suffix) {
    return {};
  }
  const bool is_part = may_be_part && (key[prefix - 1] & kUnmatchedPartFlag) != 0;
  key = key.substr(prefix, key.size() - prefix - suffix);
  key.remove_prefix(is_part ? std::min(key.size(), sizeof(std::uint32_t)) : 0);
  key = may_have_rank ? without_buffer_rank(key) : key;
  if (is_first_of_pair) {
    const Result<NullableBytes> first = take_element(key);
    if (!first.ok() || first->is_null()) {
      return {};
    }
    key = first->view();
  }
  return key.size() < window_suffix ? NullableBytes()
                                    : NullableBytes(key.substr(0, key.size() - window_suffix));
}

RowAttribution attribute_rows(const Plan& plan, const std::string& store,
                              const AcceptedChanges& accepted) {
  const PlanStore& of = plan.store(store);
  const std::string source_key = source_key_layout(plan, store);
  const std::size_t window_bytes = window_bytes_of(of.layout.key);
  RowAttribution rows;
  rows.key = {.suffix = state::changelog_suffix_size(of.schema.kind),
              .is_first_of_pair = of.has_paired_keys,
              .window_suffix = window_bytes - std::min(window_bytes, window_bytes_of(source_key))};
  rows.needs_task_time =
      of.is_buffer ||
      (!of.is_keyed_by_record && (of.schema.is_timed() || of.layout.value.starts_with("join<")));
  if (stores_behind_claims(plan).contains(store)) {
    rows.obstacle = "it follows assume_partitioned(), so its keys are not those of the input";
  } else if (of.layout.key.starts_with("join<")) {
    attribute_join_rows(of, rows);
  } else if (is_of_processor(of) && accepted.keyed.contains(store)) {
    // The rows of a list or a map begin with its key.
    rows.key.is_first_of_pair = of.layout.key.starts_with(fmt::format("pair<{},", source_key));
  } else if (is_of_processor(of)) {
    rows.obstacle = fmt::format(
        "a processor chooses its keys (if they are the keys of its input records, add keyed:{} to "
        "weir.upgrade.accept)",
        store);
  }
  return rows;
}

}  // namespace weir::internal
