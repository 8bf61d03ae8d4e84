#include "operators/plan/plan.h"

#include <weir/operators/internal/pre_aggregation.h>
#include <weir/state/key_value_store.h>

#include <algorithm>
#include <bit>

namespace weir::internal {
namespace {

constexpr std::size_t kCombinerSlotsMin = 64;

}  // namespace

CombinerCore::CombinerCore(const NodeSite& site, SinkBuffer& sink)
    : site_(site), sink_(sink), slots_(kCombinerSlotsMin) {
  marker_.add(kPartialHeader, NullableBytes());
}

std::size_t CombinerCore::find(ByteView key) {
  const auto hash = static_cast<std::uint32_t>(state::KeyValueStore::hash(key) >> 32U);
  const std::size_t mask = slots_.size() - 1;
  for (std::size_t i = hash & mask;; i = (i + 1) & mask) {
    found_ = &slots_[i];
    if (found_->key == 0) {
      found_->hash = hash;
      return keys_.size();
    }
    if (found_->hash == hash && bytes_of(keys_[found_->key - 1]) == key) {
      return found_->key - 1;
    }
  }
}

void CombinerCore::added(ByteView key, const Flow& flow) {
  if (found_->key != 0) {
    Timestamp& latest = keys_[found_->key - 1].timestamp;
    latest = std::max(latest, flow.record.timestamp);
  } else {
    keys_.push_back({static_cast<std::uint32_t>(key_bytes_.size()),
                     static_cast<std::uint32_t>(key.size()), flow.record.timestamp});
    key_bytes_.append(key);
    found_->key = static_cast<std::uint32_t>(keys_.size());
    if (keys_.size() * 2 > slots_.size()) {
      grow();
    }
  }
  if (++records_ >= kRecordsMax || keys_.size() >= kKeysMax || key_bytes_.size() >= kKeyBytesMax) {
    flush_buffered(flow.record.stream_time, true);
  }
}

void CombinerCore::grow() {
  const std::vector<Slot> old = std::exchange(slots_, std::vector<Slot>(slots_.size() * 2));
  const std::size_t mask = slots_.size() - 1;
  for (const Slot& slot : old) {
    if (slot.key == 0) {
      continue;
    }
    std::size_t i = slot.hash & mask;
    while (slots_[i].key != 0) {
      i = (i + 1) & mask;
    }
    slots_[i] = slot;
  }
}

void CombinerCore::flush_buffered(Timestamp stream_time, bool /*early*/) {
  if (keys_.empty()) {
    return;
  }
  Flow flow;
  flow.record.stream_time = stream_time;
  flow.record.headers = marker_.view();
  std::string& out = sink_.bytes();
  for (std::size_t number = 0; number < keys_.size(); ++number) {
    flow.record.timestamp = keys_[number].timestamp;
    const SinkMark mark{.begin = out.size(), .key_end = out.size() + keys_[number].size};
    out.append(bytes_of(keys_[number]));
    if (site_.guard(flow, [&] { write_partial(number, out); }, ErrorStage::kProduction)) {
      sink_.add(mark, flow);
    } else {
      out.resize(mark.begin);
    }
  }
  slots_.assign(std::max(kCombinerSlotsMin, std::bit_ceil(keys_.size() * 2)), Slot());
  keys_.clear();
  key_bytes_.clear();
  records_ = 0;
  clear_partials();
}

NodeId plan_pre_aggregation(PlanBuilder& builder, GroupId group, const PreAggregation& parts) {
  // Partial aggregates cannot share a topic with other aggregations of the group. The first
  // aggregation gets the group's name; otherwise the topic is named after the store.
  const GroupId own = builder.add_group(builder.group(group).parent, true, false);
  if (!builder.group(group).shared_repartition.has_value()) {
    builder.group(own).name = std::exchange(builder.group(group).name, {});
  }
  const RecordLayout& stored = parts.store.layout;
  const NodeId node = builder.add_aggregation(
      own, parts.is_reduce, parts.store,
      {.make_sink = parts.make_combiner,
       .source = parts.source,
       .layout = {stored.key, compose_layout("partial", {parts.input_layout, stored.value})}},
      parts.merger);
  builder.set_order_use(node, OrderUse::kNone);
  return node;
}

}  // namespace weir::internal
