#include "operators/aggregate/distinct_value.h"
#include "operators/task/store_bounds.h"

#include <weir/operators/internal/column_nodes.h>
#include <weir/state/timed_store.h>

#include <algorithm>
#include <array>
#include <bit>
#include <vector>

namespace weir::internal {
namespace {

// One row per value, with the bits of the counts that include it (docs/internals/formats/top.md).
class StoredDistinctValues final : public DistinctValues {
 public:
  StoredDistinctValues(const NodeSlot& slot, Wiring& wiring, std::size_t counts)
      : task_(wiring.task()),
        bounds_(store_bounds_of(wiring)),
        store_(wiring.store(slot.stores.back()).store()),
        new_values_(counts) {
    if (store_.options().schema.is_timed()) {
      windows_.emplace(store_);
    }
  }

  std::span<const std::int64_t> add(const AggregatedRow& row, ByteView values) override {
    return look_up(row, values, true);
  }
  std::span<const std::int64_t> count_new(const AggregatedRow& row, ByteView values) override {
    return look_up(row, values, false);
  }

  void begin_row(const AggregatedRow& row) override {
    set_prefix(row);
    check(forget_earlier_row(row.timestamp));
  }

 private:
  using Entry = state::KeyValueStore::Entry;
  static constexpr std::size_t kBatch = 16;

  void check(Status status) {
    if (!status.ok()) [[unlikely]] {
      task_.fail(std::move(status).error().with_context("store " + store_.options().name),
                 FailureKind::kInfrastructure);
      throw_returned(task_.status().error());
    }
  }

  // No value occurs twice in `values`.
  std::span<const std::int64_t> look_up(const AggregatedRow& row, ByteView values, bool adds) {
    std::ranges::fill(new_values_, 0);
    set_prefix(row);
    while (!values.empty()) {
      check(look_up_batch(values, row.timestamp, adds));
    }
    return new_values_;
  }

  void set_prefix(const AggregatedRow& row) {
    key_.clear();
    if (windows_.has_value()) {
      key_.resize(sizeof(Timestamp));
      state::TimedStore::store_time(key_.data(), row.start);
    }
    append_element(row.key, key_);
    prefix_size_ = key_.size();
  }

  ByteView key_of(const DistinctValue& value) {
    key_.resize(prefix_size_);
    return key_.append(value.column_and_value);
  }

  Status put(Entry* entry, NullableBytes value, Timestamp timestamp) {
    return windows_.has_value() ? windows_->put(entry, value, timestamp)
                                : store_.put(entry, value, timestamp);
  }

  // The lookups of a batch overlap their cache misses.
  Status look_up_batch(ByteView& values, Timestamp timestamp, bool adds) {
    bounds_.make_room();  // one partial row can have thousands of values
    std::size_t size = 0;
    for (; size < kBatch && !values.empty(); ++size) {
      WEIR_TRY_ASSIGN(batch_[size], DistinctValue::take(values));
      hashes_[size] = state::KeyValueStore::hash(key_of(batch_[size]));
      store_.prefetch(hashes_[size]);
    }
    for (std::size_t i = 0; i < size; ++i) {
      store_.prefetch_entry(hashes_[i]);
    }
    for (std::size_t i = 0; i < size; ++i) {
      WEIR_TRY_ASSIGN(Entry* const entry, store_.find_or_load(key_of(batch_[i]), hashes_[i]));
      WEIR_TRY(count_bits(entry, batch_[i].bits, timestamp, adds));
    }
    return {};
  }

  Status count_bits(Entry* entry, std::uint64_t bits, Timestamp timestamp, bool adds) {
    std::array<char, sizeof(bits)> value{};
    state::KeyValueStore::value(*entry).view_or_empty().copy(value.data(), value.size());
    const auto known = load_be<std::uint64_t>(value.data());
    if ((bits & ~known) == 0) {
      return {};
    }
    if (std::cmp_greater(std::bit_width(bits), new_values_.size())) {
      return Error(Errc::kCorrupt,
                   "a partial aggregate has more distinct counts than the program; run the "
                   "previous program until it has no lag");
    }
    for (std::uint64_t added = bits & ~known; added != 0; added &= added - 1) {
      ++new_values_[static_cast<std::size_t>(std::countr_zero(added))];
    }
    store_be(value.data(), known | bits);
    return adds ? put(entry, ByteView(value.data(), value.size()), timestamp) : Status();
  }

  // The earlier row may have expired, or its store may have been discarded. A marker under the
  // prefix alone saves a scan for rows that are really new.
  Status forget_earlier_row(Timestamp timestamp) {
    WEIR_TRY_ASSIGN(Entry* const marker,
                    store_.find_or_load(key_, state::KeyValueStore::hash(key_)));
    if (state::KeyValueStore::value(*marker).is_null()) {
      return put(marker, ByteView(""), timestamp);
    }
    WEIR_TRY_ASSIGN(const auto found, store_.scan_prefix(key_));
    for (; found->valid(); found->next()) {
      if (found->key().size() > prefix_size_) {
        bounds_.make_room();
        WEIR_TRY_ASSIGN(
            Entry* const entry,
            store_.find_or_load(found->key(), state::KeyValueStore::hash(found->key())));
        WEIR_TRY(put(entry, {}, timestamp));
      }
    }
    return found->status();
  }

  TaskContext& task_;
  StoreBounds& bounds_;
  state::KeyValueStore& store_;
  std::optional<state::TimedStore> windows_;
  std::vector<std::int64_t> new_values_;
  std::string key_;
  std::size_t prefix_size_ = 0;  // of the window and the key in key_
  std::array<DistinctValue, kBatch> batch_{};
  std::array<std::uint64_t, kBatch> hashes_{};
};

}  // namespace

std::unique_ptr<DistinctValues> make_distinct_values(const NodeSlot& slot, Wiring& wiring,
                                                     std::size_t counts) {
  return counts == 0 ? nullptr : std::make_unique<StoredDistinctValues>(slot, wiring, counts);
}

}  // namespace weir::internal
