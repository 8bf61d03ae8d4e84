#include "operators/window/standings.h"

#include <weir/operators/internal/top_nodes.h>

#include <algorithm>

namespace weir::internal {
namespace {

// An item of an index ends with the slot of its row and the number of its insertion.
constexpr std::size_t kTopSlotSize = sizeof(std::uint16_t);
constexpr std::size_t kTopItemSuffixSize = kTopSlotSize + sizeof(std::uint32_t);

ByteView top_items_in(ByteView index) {
  return index.substr(std::min(index.size(), sizeof(std::uint64_t)));
}

ByteView top_slot_of(ByteView item) {
  return item.substr(item.size() - kTopItemSuffixSize, kTopSlotSize);
}

Result<ByteView> take_top_item(ByteView& rest) {
  WEIR_TRY_ASSIGN(const ByteView item, take_bytes(rest));
  if (item.size() < kTopItemSuffixSize) {
    return malformed_value("item of a top-N", item);
  }
  return item;
}

// Best first.
Status split_top_index(ByteView index, std::vector<ByteView>& items) {
  items.clear();
  for (ByteView rest = top_items_in(index); !rest.empty();) {
    WEIR_TRY_ASSIGN(const ByteView item, take_top_item(rest));
    items.push_back(item);
  }
  std::ranges::reverse(items);
  return {};
}

// Does not load the row into the store's memory, because one record can move all ranks.
Result<state::ValueView> read_top_row(state::KeyValueStore& store, ByteView key,
                                      std::optional<state::OwnedValue>& loaded) {
  if (const StoreCache::Entry* row = store.find(key, state::KeyValueStore::hash(key))) {
    return state::ValueView{state::KeyValueStore::value(*row).view_or_empty(),
                            state::KeyValueStore::timestamp(*row)};
  }
  WEIR_TRY_ASSIGN(loaded, store.get_committed(key));
  if (!loaded.has_value()) {
    return malformed_value("index of a top-N", key);
  }
  return state::ValueView{loaded->value, loaded->timestamp};
}

}  // namespace

TopList::TopList(const NodeSlot& slot, Wiring& wiring)
    : site_{wiring.task(), slot.name}, cache_(wiring.store(slot.stores.front())) {
  cache_.set_emission(*this, false, true);
}

void TopList::check(Status status) {
  if (!status.ok()) [[unlikely]] {
    site_.task.fail(
        std::move(status).error().with_context("store " + cache_.store().options().name),
        FailureKind::kInfrastructure);
  }
}

void TopList::add(TopInput& input, Flow& flow) {
  check(insert(input, flow));
}

Result<StoreCache::Entry*> TopList::row_of(ByteView index_key, ByteView item) {
  row_key_.assign(index_key).append(top_slot_of(item));
  return cache_.store().find_or_load(row_key_, state::KeyValueStore::hash(row_key_));
}

Result<bool> TopList::is_better(TopInput& input, ByteView item) {
  const int order =
      input.score_and_time().compare(item.substr(0, item.size() - kTopItemSuffixSize));
  if (order != 0) [[likely]] {
    return order < 0;
  }
  WEIR_TRY_ASSIGN(const StoreCache::Entry* row, row_of(index_key_, item));
  return input.value() < state::KeyValueStore::value(*row).view_or_empty();
}

Status TopList::insert(TopInput& input, Flow& flow) {
  state::KeyValueStore& store = cache_.store();
  index_key_.clear();
  append_element(input.key(), index_key_);
  WEIR_TRY_ASSIGN(StoreCache::Entry* const entry,
                  store.find_or_load(index_key_, state::KeyValueStore::hash(index_key_)));
  const ByteView stored = state::KeyValueStore::value(*entry).view_or_empty();
  ByteView kept = top_items_in(stored);
  const std::uint64_t insertions = kept.empty() ? 0 : load_be<std::uint64_t>(stored.data());
  auto slot = static_cast<std::uint16_t>(insertions);
  if (insertions >= input.top().ranks()) {
    WEIR_TRY_ASSIGN(const ByteView worst, take_top_item(kept));
    WEIR_TRY_ASSIGN(const bool enters, is_better(input, worst));
    if (!enters) {
      return {};
    }
    slot = load_be<std::uint16_t>(top_slot_of(worst).data());
  }
  ByteView better = kept;
  for (ByteView rest = kept; !rest.empty(); better = rest) {
    WEIR_TRY_ASSIGN(const ByteView next, take_top_item(rest));
    WEIR_TRY_ASSIGN(const bool passes, is_better(input, next));
    if (!passes) {
      break;
    }
  }
  item_.assign(input.score_and_time());
  Serde<std::uint16_t>::write(slot, item_);
  Serde<std::uint32_t>::write(static_cast<std::uint32_t>(insertions), item_);
  index_.clear();
  Serde<std::uint64_t>::write(insertions + 1, index_);
  index_.append(kept.substr(0, kept.size() - better.size()));
  append_element(ByteView(item_), index_);
  index_.append(better);
  old_index_.assign(cache_.wants_old_value() ? stored : ByteView());

  const Timestamp time = flow.record.timestamp;
  WEIR_TRY_ASSIGN(StoreCache::Entry* const row, row_of(index_key_, item_));
  WEIR_TRY(store.put(row, input.value(), time));
  WEIR_TRY(store.put(entry, ByteView(index_), time));
  Flow updated = flow;
  updated.record.headers = {};
  cache_.updated(entry, ByteView(old_index_), time, updated);
  return {};
}

void TopList::emit(const StoreCache::Entry& entry, NullableBytes old_value, Flow& flow) {
  check(forward_changes(entry, old_value.view_or_empty(), flow));
}

Status TopList::forward_changes(const StoreCache::Entry& index, ByteView old_index,
                                const Flow& cause) {
  const ByteView index_key = state::KeyValueStore::key(index);
  ByteView rest = index_key;
  WEIR_TRY_ASSIGN(const ByteView key, take_bytes(rest));
  WEIR_TRY(split_top_index(state::KeyValueStore::value(index).view_or_empty(), items_));
  WEIR_TRY(split_top_index(old_index, old_items_));
  std::optional<state::OwnedValue> loaded;
  for (std::size_t i = 0; i < items_.size() && !site_.task.failed(); ++i) {
    if (i < old_items_.size() && old_items_[i] == items_[i]) {
      continue;
    }
    row_key_.assign(index_key).append(top_slot_of(items_[i]));
    WEIR_TRY_ASSIGN(const state::ValueView row, read_top_row(cache_.store(), row_key_, loaded));
    Flow flow{.record = cause.record, .key_bytes = key, .has_key_bytes = true};
    flow.record.timestamp = row.timestamp;
    const WindowResult result{
        .key = key, .value = row.value, .rank = static_cast<std::int64_t>(i) + 1};
    site_.guard(flow, [&] { forward(result, flow); });
  }
  return {};
}

}  // namespace weir::internal
