#include "operators/task/store_bounds.h"

#include <weir/operators/internal/row_states.h>
#include <weir/operators/internal/store_cache.h>
#include <weir/state/timed_store.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::internal {
namespace {

// The second store has the keys and the schema of the first, so their rows expire together.
class StoredRowStates final : public RowStates {
 public:
  StoredRowStates(Wiring& wiring, StoreCache& rows, state::KeyValueStore& store)
      : task_(wiring.task()), bounds_(store_bounds_of(wiring)), store_(store) {
    if (store_.options().schema.is_timed()) {
      windows_.emplace(store_);
      return;
    }
    rows.watch_updates([this](const Store::Entry& row) {
      if (Store::value(row).is_null()) {  // it has expired
        succeeds(write(Store::key(row), {}, Store::timestamp(row)));
      }
    });
  }

  bool has(ByteView row_key) override { return !find(row_key).is_null(); }

  ByteView get(ByteView row_key) override {
    const NullableBytes states = find(row_key);
    if (states.is_null()) [[unlikely]] {
      task_.fail(Error(Errc::kCorrupt,
                       fmt::format("store '{}' lacks the state of a row, so its columns would be "
                                   "wrong; reset the application",
                                   store_.options().name)));
      throw_returned(task_.status().error());
    }
    return states.view();
  }

  void put(ByteView row_key, NullableBytes states, Timestamp timestamp) override {
    check(write(row_key, states, timestamp));
  }

  void retain_from(Timestamp time) override {
    if (windows_.has_value()) {
      windows_->retain_from(time);
    }
  }

 private:
  using Store = state::KeyValueStore;

  NullableBytes find(ByteView row_key) {
    const Result<Store::Entry*> entry = store_.find_or_load(row_key, Store::hash(row_key));
    check(entry.status());
    return Store::value(**entry);
  }

  Status write(ByteView row_key, NullableBytes states, Timestamp timestamp) {
    bounds_.make_room();  // one record may add many rows
    WEIR_TRY_ASSIGN(Store::Entry* const entry, store_.find_or_load(row_key, Store::hash(row_key)));
    return windows_.has_value() ? windows_->put(entry, states, timestamp)
                                : store_.put(entry, states, timestamp);
  }

  bool succeeds(Status status) {
    if (status.ok()) [[likely]] {
      return true;
    }
    task_.fail(std::move(status).error().with_context("store " + store_.options().name),
               FailureKind::kInfrastructure);
    return false;
  }

  void check(Status status) {
    if (!succeeds(std::move(status))) {
      throw_returned(task_.status().error());
    }
  }

  TaskContext& task_;
  StoreBounds& bounds_;
  Store& store_;
  std::optional<state::TimedStore> windows_;
};

}  // namespace

std::unique_ptr<RowStates> make_row_states(const NodeSlot& slot, Wiring& wiring) {
  const std::string name = slot.stores.front() + std::string(kRowStatesSuffix);
  if (std::ranges::count(slot.stores, name) == 0) {
    return nullptr;
  }
  return std::make_unique<StoredRowStates>(wiring, wiring.store(slot.stores.front()),
                                           wiring.store(name).store());
}

}  // namespace weir::internal
