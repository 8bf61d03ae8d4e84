#pragma once

#include <weir/operators/internal/aggregate_object.h>
#include <weir/runtime/memory_budget.h>
#include <weir/state/key_value_store.h>

#include <cstddef>
#include <memory>
#include <string_view>

// What the operators share that hold aggregates outside their store until a commit.

namespace weir::internal {

// Whether holding the node's aggregates as objects changes no result.
inline bool may_hold_objects(const NodeSlot& slot, const AggregateTraits& traits) {
  return slot.choices.holds_objects && traits.is_lossless;
}

// For the exception that is being handled, thrown by the serde of an aggregate that several records
// have changed. Throws it again with the key. `holder` names the store or the operator.
[[noreturn]] void rethrow_for_held(TaskContext& task, std::string_view holder,
                                   std::string_view key_layout, ByteView key);

// Where an aggregate will be stored.
struct HeldRow {
  const NodeSite& site;
  const state::KeyValueStore& store;
  ByteView key;  // of its records
};
// On an error, it fails the task and throws. Requires: may_hold_objects().
EncodedAggregate encode_held(AggregateObject& object, const HeldRow& row);

// An object and an estimate of its size.
class HeldAggregate {
 public:
  HeldAggregate() = default;
  explicit HeldAggregate(AggregateMaker& maker, std::size_t encoded_bytes = 0)
      : object_(maker.make_aggregate()), encoded_bytes_(encoded_bytes) {}

  AggregateObject* get() const { return object_.get(); }
  AggregateObject* operator->() const { return get(); }
  // The most that was measured.
  std::size_t encoded_bytes() const { return encoded_bytes_; }
  // Call after adding a record. Returns the increase of encoded_bytes(). The object is encoded
  // whenever its input has doubled, so that the total cost is linear.
  std::size_t measure(const Flow& flow, const HeldRow& row);

 private:
  std::unique_ptr<AggregateObject> object_;
  std::size_t encoded_bytes_ = 0;
  std::size_t input_bytes_ = 0;
  std::size_t measured_at_ = 0;
};

// Charges the aggregates that one operator holds to the memory budget.
//
// Bounds:    `bytes_max`, a quarter of the store's limit, and an eighth of the budget for all
//            operators. Beyond that, is_full() tells the operator to write them to the store.
// Threading: confined to the task.
class HeldMemory {
 public:
  // Covers spare capacity and the growth since the last measurement.
  static constexpr std::size_t kBytesPerEncodedByte = 4;

  // Limits the time that a commit spends on the rows of deferred records.
  static constexpr std::size_t kDeferredBytesMax = 128U << 20U;

  explicit HeldMemory(const state::KeyValueStore& store, std::size_t bytes_max = SIZE_MAX)
      : store_(store), bytes_max_(bytes_max) {}
  HeldMemory(const HeldMemory&) = delete;
  HeldMemory& operator=(const HeldMemory&) = delete;
  ~HeldMemory() { clear(); }

  void add(std::size_t bytes) { bytes_ += bytes; }
  void remove(std::size_t bytes) { bytes_ -= bytes; }
  bool is_full() { return bytes_ > charge_.bytes() && !grow(); }
  void clear();

 private:
  bool grow();

  const state::KeyValueStore& store_;
  std::size_t bytes_max_;
  std::size_t bytes_ = 0;
  MemoryCharge charge_{MemoryUse::kStores};
};

}  // namespace weir::internal
