#include "operators/aggregate/decoded_rows.h"

#include <weir/runtime/logger.h>
#include <weir/state/row_key.h>
#include <weir/state/serde_text.h>

#include <cstdint>
#include <utility>

namespace weir::internal {

// An entry that is in the commit scope is neither evicted nor moved.
bool DecodedRows::add(Entry* entry, Timestamp timestamp, const Flow& flow) {
  if (entry->open_size == Entry::kNone || entry->open_size == Entry::kNull) {
    return false;
  }
  const std::size_t number = number_of(*entry);
  if ((number == rows_.size() || rows_[number].aggregate.get() == nullptr) &&
      !decode(entry, number)) {
    return false;
  }
  Row& row = rows_[number];
  const bool exists = row.aggregate->add();
  ++row.updates;
  entry->open.timestamp = exists ? timestamp : flow.record.timestamp;
  if (maker_.traits.can_grow) {
    memory_.add(row.aggregate.measure(flow, held_row(*entry)) * HeldMemory::kBytesPerEncodedByte);
  }
  if (!exists || memory_.is_full()) [[unlikely]] {
    write(row);
    release(row);
  } else if (row.updates == kUpdatesBetweenMoves && states_ != nullptr && states_->moves_values()) {
    write(row);
  }
  return true;
}

void DecodedRows::release(Row& row) {
  if (row.aggregate.get() != nullptr) {
    memory_.remove(bytes_of(row.aggregate.encoded_bytes()));
    row.aggregate = {};
  }
}

void DecodedRows::store(const Entry& entry) {
  if (const std::size_t number = rows_.empty() ? 0 : number_of(entry); number < rows_.size()) {
    write(rows_[number]);
  }
}

void DecodedRows::store_all() {
  if (rows_.empty()) {
    return;
  }
  for (Row& row : std::exchange(rows_, {})) {
    write(row);
    row.aggregate = {};
  }
  numbers_ = KeyNumbers();
  memory_.clear();
}

HeldRow DecodedRows::held_row(const Entry& entry) const {
  const state::StoreSchema& schema = store_.options().schema;
  const ByteView row = state::KeyValueStore::key(entry);
  return {site_, store_, schema.is_timed() ? state::parse_row_key(schema.kind, row).key : row};
}

std::size_t DecodedRows::number_of(const Entry& entry) {
  return numbers_.find("", reinterpret_cast<std::intptr_t>(&entry));
}

std::size_t DecodedRows::bytes_of(std::size_t encoded_bytes) const {
  return maker_.traits.object_bytes +
         (encoded_bytes * (maker_.traits.can_grow ? HeldMemory::kBytesPerEncodedByte : 1));
}

bool DecodedRows::decode(Entry* entry, std::size_t number) {
  const EncodedAggregate stored{
      state::KeyValueStore::value(*entry),
      states_ == nullptr ? ByteView() : states_->get(state::KeyValueStore::key(*entry))};
  const std::size_t size = stored.value.size() + stored.states.size();
  const bool is_new = number == rows_.size();
  const std::size_t bytes = bytes_of(size) + (is_new ? 3 * sizeof(Row) : 0);  // with its number
  memory_.add(bytes);
  if (memory_.is_full()) {
    memory_.remove(bytes);
    return false;
  }
  if (is_new) {
    numbers_.add("");
    rows_.push_back({entry});
  }
  rows_[number].aggregate = HeldAggregate(maker_, size);
  rows_[number].aggregate->load(stored);
  return true;
}

void DecodedRows::write(Row& row) {
  const std::size_t updates = std::exchange(row.updates, 0);
  if (updates == 0) {
    return;
  }
  Flow flow;
  flow.record.timestamp = state::KeyValueStore::timestamp(*row.entry);
  site_.guard(flow, [&] {
    const EncodedAggregate encoded = encode_held(*row.aggregate.get(), held_row(*row.entry));
    warn_of_growth(*row.entry, encoded.value.size(), updates);
    bounds_.make_room();
    if (Status done = store_.put(row.entry, encoded.value, flow.record.timestamp); !done.ok()) {
      site_.task.fail(std::move(done).error(), FailureKind::kInfrastructure);
      throw_returned(site_.task.status().error());
    }
    if (states_ != nullptr && states_->put(state::KeyValueStore::key(*row.entry), encoded.states,
                                           flow.record.timestamp)) {
      release(row);
    }
  });
}

// The store has such a warning too, but sees only one of these updates.
void DecodedRows::warn_of_growth(const Entry& entry, std::size_t new_size, std::size_t updates) {
  constexpr std::size_t kLargeBytes = 16U << 10U;
  constexpr std::size_t kAppendsMax = 100;
  if (new_size < kLargeBytes || new_size <= state::KeyValueStore::value(entry).size() ||
      large_appends_ >= kAppendsMax) {
    return;
  }
  large_appends_ += updates;
  if (large_appends_ >= kAppendsMax) {
    const state::StoreOptions& options = store_.options();
    WEIR_WARN(
        "a value keeps growing, and each commit rewrites all of it; keep a growing collection in "
        "a ListStore or a MapStore, and compute percentiles with Columns::quantile store={} key={} "
        "bytes={}",
        options.name, state::key_excerpt(options.key_layout, held_row(entry).key), new_size);
  }
}

}  // namespace weir::internal
