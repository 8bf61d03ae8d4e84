#include "operators/plan/plan.h"
#include "operators/task/store_bounds.h"

#include <weir/operators/internal/column_list.h>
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
  enum class Rows : std::uint8_t { kAll, kUnlessEmpty };

  StoredRowStates(Wiring& wiring, const std::string& name, Rows rows)
      : task_(wiring.task()),
        bounds_(store_bounds_of(wiring)),
        store_(wiring.store(name).store()),
        omits_empty_(rows == Rows::kUnlessEmpty) {
    if (store_.options().schema.is_timed()) {
      windows_.emplace(store_);
    }
  }

  bool has(ByteView row_key) override { return omits_empty_ || !find(row_key).is_null(); }

  ByteView get(ByteView row_key) override {
    const NullableBytes states = find(row_key);
    if (states.is_null() && !omits_empty_) [[unlikely]] {
      task_.fail(Error(Errc::kCorrupt,
                       fmt::format("store '{}' lacks the state of a row, so its columns would be "
                                   "wrong; reset the application",
                                   store_.options().name)));
      throw_returned(task_.status().error());
    }
    return states.view_or_empty();
  }

  bool put(ByteView row_key, NullableBytes states, Timestamp timestamp) override {
    if (!omits_empty_ || states.size() > 0) {
      check(write(row_key, states, timestamp));
    } else if (!find(row_key).is_null()) {
      check(write(row_key, {}, timestamp));
    }
    return false;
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

  void check(Status status) {
    if (!status.ok()) [[unlikely]] {
      task_.fail(std::move(status).error().with_context("store " + store_.options().name),
                 FailureKind::kInfrastructure);
      throw_returned(task_.status().error());
    }
  }

  TaskContext& task_;
  StoreBounds& bounds_;
  Store& store_;
  bool omits_empty_;
  std::optional<state::TimedStore> windows_;
};

void delete_with_expired_rows(RowStates& states, StoreCache& rows, TaskContext& task) {
  using Store = state::KeyValueStore;
  rows.watch_updates([&states, &task](const Store::Entry& row) {
    try {
      if (Store::value(row).is_null()) {
        states.put(Store::key(row), {}, Store::timestamp(row));
      }
    } catch (...) {
      if (!task.failed()) {  // otherwise the task has the error
        throw;
      }
    }
  });
}

}  // namespace

std::unique_ptr<RowStates> make_row_states(const NodeSlot& slot, Wiring& wiring) {
  const std::string name = slot.stores.front() + std::string(kRowStatesSuffix);
  if (std::ranges::count(slot.stores, name) == 0) {
    return nullptr;
  }
  const ColumnSummary& columns = *slot.plan->store(slot.stores.front()).columns;
  std::unique_ptr<RowStates> states = std::make_unique<StoredRowStates>(
      wiring, name,
      columns.has_states ? StoredRowStates::Rows::kAll : StoredRowStates::Rows::kUnlessEmpty);
  if (columns.wrap_states != nullptr) {
    states = columns.wrap_states(std::move(states), slot, wiring);
  }
  if (StoreCache& rows = wiring.store(slot.stores.front());
      !rows.store().options().schema.is_timed()) {
    delete_with_expired_rows(*states, rows, wiring.task());
  }
  return states;
}

std::unique_ptr<RowStates> make_value_rows(const NodeSlot& slot, Wiring& wiring) {
  const std::string name = slot.stores.front() + std::string(kQuantileValuesSuffix);
  if (std::ranges::count(slot.stores, name) == 0) {
    return nullptr;
  }
  return std::make_unique<StoredRowStates>(wiring, name, StoredRowStates::Rows::kUnlessEmpty);
}

}  // namespace weir::internal
