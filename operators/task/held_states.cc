#include "operators/task/held_states.h"

#include <utility>

namespace weir::internal {

AggregateObject* HeldStates::find(ByteView key) {
  current_ = states_.empty() ? 0 : numbers_.find(key);
  return current_ < states_.size() ? states_[current_].object.get() : nullptr;
}

AggregateObject* HeldStates::hold(const state::KeyValueStore::Entry& entry) {
  using Store = state::KeyValueStore;
  constexpr std::size_t kLargeBytes = 256;
  const NullableBytes stored = Store::value(entry);
  const bool is_busy = entry.open_size != Store::Entry::kNone && !maker_.traits.is_cheap;
  if (stored.is_null() || (!is_busy && stored.size() < kLargeBytes)) {
    return nullptr;
  }
  const ByteView key = Store::key(entry);
  current_ = numbers_.find(key);
  const bool is_new = current_ == states_.size();
  const std::size_t bytes =
      bytes_of(stored.size()) + (is_new ? (3 * sizeof(State)) + key.size() : 0);
  memory_.add(bytes);
  if (memory_.is_full()) {
    memory_.remove(bytes);
    return nullptr;
  }
  if (is_new) {
    numbers_.add(key);
    states_.emplace_back();
  }
  State& state = states_[current_];
  state = {HeldAggregate(maker_, stored.size()), Store::timestamp(entry)};
  state.object->load({stored});
  return state.object.get();
}

void HeldStates::used(Timestamp timestamp, const Flow& flow) {
  State& state = states_[current_];
  state.timestamp = timestamp;
  if (maker_.traits.can_grow) {
    const HeldRow row{site_, store_, numbers_.key(current_)};
    memory_.add(state.object.measure(flow, row) * HeldMemory::kBytesPerEncodedByte);
  }
  if (memory_.is_full()) [[unlikely]] {
    memory_.remove(bytes_of(state.object.encoded_bytes()));
    store(current_);
  }
}

void HeldStates::store_all() {
  if (states_.empty()) {
    return;
  }
  for (std::size_t number = 0; number < states_.size(); ++number) {
    Flow flow;
    flow.record.timestamp = states_[number].timestamp;
    site_.guard(flow, [&] { store(number); });
  }
  states_ = std::vector<State>();
  numbers_ = KeyNumbers();
  memory_.clear();
}

std::size_t HeldStates::bytes_of(std::size_t encoded_bytes) const {
  return maker_.traits.object_bytes +
         (encoded_bytes * (maker_.traits.can_grow ? HeldMemory::kBytesPerEncodedByte : 1));
}

void HeldStates::store(std::size_t number) {
  const State state = std::exchange(states_[number], {});
  if (state.object.get() == nullptr) {
    return;
  }
  const ByteView key = numbers_.key(number);
  const NullableBytes value = encode_held(*state.object.get(), {site_, store_, key}).value;
  bounds_.make_room();
  const auto entry = store_.find_or_load(key, state::KeyValueStore::hash(key));
  Status done =
      entry.ok() ? put_if_changed(store_, *entry, value, state.timestamp) : entry.status();
  if (!done.ok()) {
    site_.task.fail(std::move(done).error().with_context("store " + store_.options().name),
                    FailureKind::kInfrastructure);
    throw_returned(site_.task.status().error());
  }
}

Status put_if_changed(state::KeyValueStore& store, state::KeyValueStore::Entry* entry,
                      NullableBytes value, Timestamp timestamp) {
  const NullableBytes stored = state::KeyValueStore::value(*entry);
  const bool is_same =
      stored.is_null() == value.is_null() && stored.view_or_empty() == value.view_or_empty();
  return is_same ? Status() : store.put(entry, value, timestamp);
}

}  // namespace weir::internal
