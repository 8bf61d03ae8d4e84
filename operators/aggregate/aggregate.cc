#include "operators/aggregate/decoded_rows.h"

#include <weir/operators/internal/aggregate.h>
#include <weir/operators/internal/partial_counts.h>
#include <weir/runtime/endian.h>

#include <algorithm>

namespace weir::internal {

// A key that its serde cannot read would be skipped as one record.
std::size_t CountCore::partial_counts_max() const {
  const bool may_skip_key =
      checks_keys() && site_.task.response(ErrorStage::kDeserialization) != ErrorResponse::kFail;
  // They all enter the store before the next commit.
  constexpr std::size_t kRowBytes = 256;
  const std::size_t rows_max = std::max<std::size_t>(1024, store_.memory_limit() / kRowBytes);
  return may_skip_key ? 0 : std::min(cache_.results_max(), rows_max);
}

StoreOperator::Applied CountCore::apply(Entry* entry, NullableBytes stored, const Input& input,
                                        const Flow& flow) {
  std::int64_t count = 0;
  if (stored.size() == sizeof(count)) [[likely]] {
    count = load_be<std::int64_t>(stored.view().data());
  } else if (!stored.is_null()) {
    site_.task.fail(Error(Errc::kCorrupt, "a count in store " + store_.options().name + " has " +
                                              std::to_string(stored.size()) +
                                              " bytes instead of 8"));
    return {};
  }
  const Timestamp timestamp = later(*entry, stored, flow);
  char bytes[sizeof(count)];
  store_be(bytes,
           count + (flow.has_partial_counts ? PartialCounts::count_of(input.value.view()) : 1));
  if (!put(entry, ByteView(bytes, sizeof(bytes)), timestamp)) [[unlikely]] {
    return {};
  }
  return {.has_result = true, .timestamp = timestamp};
}

CombineCore::CombineCore(const NodeSite& site, StoreCache& cache, const RawChecks& checks)
    : StoreOperator(site, cache, checks) {}

CombineCore::~CombineCore() = default;

void CombineCore::connect(const NodeSlot& slot, Wiring& wiring, AggregateMaker& maker) {
  aggregate_ = maker.make_aggregate();
  states_ = make_row_states(slot, wiring);
  if ((!maker.traits.is_cheap || states_ != nullptr) &&
      store_.options().schema.kind != state::StoreKind::kVersioned &&
      may_hold_objects(slot, maker.traits)) {
    decoded_ =
        std::make_unique<DecodedRows>(site_, maker, store_, states_.get(), store_bounds_of(wiring));
  }
}

StoreOperator::Applied CombineCore::apply(Entry* entry, NullableBytes stored, const Input& input,
                                          const Flow& flow) {
  input_ = &input;
  flow_ = &flow;
  const Timestamp timestamp = later(*entry, stored, flow);
  if (decoded_ != nullptr && cache_.is_caching() && decoded_->add(entry, timestamp, flow)) {
    return {.has_result = true, .timestamp = timestamp};
  }
  aggregate_->load(
      {stored, states_ == nullptr || stored.is_null() ? ByteView() : states_->get(input.key)});
  const bool exists = aggregate_->add();
  const EncodedAggregate encoded = aggregate_->encode();
  if (states_ != nullptr) {
    states_->put(input.key, encoded.states, timestamp);
  }
  // A tombstone has the time of the record that caused it.
  return {.has_result = put(entry, encoded.value, exists ? timestamp : flow.record.timestamp),
          .timestamp = timestamp};
}

void CombineCore::emit(const Entry& entry, NullableBytes old_value, Flow& flow) {
  if (decoded_ != nullptr) {
    decoded_->store(entry);
  }
  StoreOperator::emit(entry, old_value, flow);
}

void CombineCore::store_decoded_rows() {
  if (decoded_ != nullptr) {
    decoded_->store_all();
  }
}

}  // namespace weir::internal
