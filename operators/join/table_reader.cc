#include "operators/join/table_reader.h"

#include "operators/plan/graph.h"
#include "operators/task/store_lateness.h"

#include <weir/operators/internal/failed_rows.h>
#include <weir/runtime/endian.h>
#include <weir/state/timed_store.h>
#include <weir/state/versioned_store.h>

#include <algorithm>
#include <utility>

namespace weir::internal {
namespace {

Result<state::NullableValue> find_row(state::KeyValueStore* store, ByteView key,
                                      Timestamp /*as_of*/) {
  return store->peek(key);
}

Result<state::NullableValue> find_row(state::VersionedByteStore& store, ByteView key,
                                      Timestamp as_of) {
  return store.get(key, as_of);
}

// A windowed key ends with the window's start, which for a session follows its end.
Timestamp pop_time(ByteView& key) {
  if (key.size() < sizeof(Timestamp)) {
    return INT64_MIN;
  }
  key.remove_suffix(sizeof(Timestamp));
  return load_be<Timestamp>(key.data() + key.size());
}

Result<state::NullableValue> find_row(state::WindowByteStore& store, ByteView key,
                                      Timestamp /*as_of*/) {
  const Timestamp start = pop_time(key);
  return store.get(key, start);
}

Result<state::NullableValue> find_row(state::SessionByteStore& store, ByteView key,
                                      Timestamp /*as_of*/) {
  const Timestamp start = pop_time(key);
  const Timestamp end = pop_time(key);
  return store.get(key, start, end);
}

template <class Store>
class StoredTableReader final : public TableReader {
 public:
  StoredTableReader(Store store, SerdeFactory value, TaskContext& task)
      : store_(std::move(store)), value_(value()), task_(task) {}

  Result<TableRow> get(const JoinKey& key, Timestamp as_of, const Flow& /*flow*/) override {
    WEIR_TRY_ASSIGN(const state::NullableValue found, find_row(store_, key.bytes, as_of));
    if (!found.has_value()) {
      if constexpr (std::is_same_v<Store, state::VersionedByteStore>) {
        if (as_of < store_.history_start()) {
          task_.late_records().add(lateness_in(store_.rows(), LateKind::kLookup, as_of));
          return TableRow{.doubt = TableRow::Doubt::kExpired};
        }
      }
      return TableRow();
    }
    WEIR_TRY_ASSIGN(const void* value, value_->read(found->value));
    return TableRow{value, found->timestamp, found->value};
  }
  state::KeyValueStore* hashed_store() override {
    if constexpr (std::is_pointer_v<Store>) {
      return store_;
    } else {
      return nullptr;
    }
  }
  state::KeyValueStore* store_of_rows() override { return hashed_store(); }

 private:
  Store store_;
  std::unique_ptr<ErasedSerde> value_;
  TaskContext& task_;
};

class MappedTableReader final : public TableReader {
 public:
  MappedTableReader(std::unique_ptr<TableReader> parent, std::unique_ptr<ErasedFunction> function)
      : parent_(std::move(parent)), function_(std::move(function)) {}

  Result<TableRow> get(const JoinKey& key, Timestamp as_of, const Flow& flow) override {
    WEIR_TRY_ASSIGN(TableRow row, parent_->get(key, as_of, flow));
    if (row.value != nullptr) {
      row.stored = {};
      row.value =
          function_->invoke(key.object, row.value, nullptr, result_flow(flow, key, row.timestamp));
    }
    return row.value == nullptr ? TableRow{.doubt = row.doubt} : row;
  }
  state::KeyValueStore* hashed_store() override { return parent_->hashed_store(); }

 private:
  std::unique_ptr<TableReader> parent_;
  std::unique_ptr<ErasedFunction> function_;
};

class ChangeTableReader final : public TableReader {
 public:
  ChangeTableReader(std::unique_ptr<TableReader> rows, state::KeyValueStore& failed)
      : rows_(std::move(rows)), failed_(failed) {}

  Result<TableRow> get(const JoinKey& key, Timestamp as_of, const Flow& flow) override {
    WEIR_TRY_ASSIGN(const state::NullableValue failure, failed_.peek(key.bytes));
    WEIR_TRY_ASSIGN(TableRow row, rows_->get(key, as_of, flow));
    row.doubt = failure.has_value() ? TableRow::Doubt::kFailed : row.doubt;
    return row;
  }
  state::KeyValueStore* hashed_store() override { return rows_->hashed_store(); }
  state::KeyValueStore* store_of_rows() override { return rows_->store_of_rows(); }

 private:
  std::unique_ptr<TableReader> rows_;
  state::KeyValueStore& failed_;
};

std::unique_ptr<TableReader> open_stored_table(state::KeyValueStore& store, SerdeFactory value,
                                               TaskContext& task) {
  const auto open = [value, &task]<class Store>(Store view) -> std::unique_ptr<TableReader> {
    return std::make_unique<StoredTableReader<Store>>(std::move(view), value, task);
  };
  switch (store.options().schema.kind) {
    case state::StoreKind::kVersioned:
      return open(state::VersionedByteStore(store));
    case state::StoreKind::kWindow:
      return open(state::WindowByteStore(store));
    case state::StoreKind::kSession:
      return open(state::SessionByteStore(store));
    default:
      return open(&store);
  }
}

bool holds_rows(const Plan& plan, const PlanNode& node) {
  return node.stores.empty() ? node.table.deferred_store.has_value()
                             : !plan.store(node.stores.front()).is_buffer;
}

bool delays_changes(const Plan& plan, NodeId table) {
  const PlanNode& node = plan.nodes[table];
  if (!node.stores.empty()) {
    const PlanStore& store = plan.store(node.stores.front());
    return store.is_buffer || (store.schema.is_timed() && !node.table.is_versioned);
  }
  return !holds_rows(plan, node) && std::ranges::any_of(node.parents, [&](NodeId parent) {
    return delays_changes(plan, parent);
  });
}

}  // namespace

std::unique_ptr<TableReader> open_table_reader(const Plan& plan, NodeId table, SerdeFactory value,
                                               Wiring& wiring) {
  const PlanNode& node = plan.nodes[table];
  if (holds_rows(plan, node)) {
    std::unique_ptr<TableReader> rows =
        open_stored_table(wiring.store(node.stores.front()).store(), value, wiring.task());
    if (!node.stores.back().ends_with(kFailedRowsSuffix)) {
      return rows;
    }
    return std::make_unique<ChangeTableReader>(std::move(rows),
                                               wiring.store(node.stores.back()).store());
  }
  if (node.op == Operator::kTableJoin) {
    return static_cast<const CombinedTable&>(*node.factory).open_reader(plan, table, wiring);
  }
  if (node.op == Operator::kMapTable) {
    const auto& mapped = static_cast<const MappedTableFactory&>(*node.factory);
    return std::make_unique<MappedTableReader>(
        open_table_reader(plan, node.parents.front(), mapped.input_serde(), wiring),
        mapped.make_function({wiring.task(), node.name}));
  }
  return open_table_reader(plan, node.parents.front(), value, wiring);
}

std::vector<NodeId> row_holders(const Plan& plan, NodeId table) {
  if (holds_rows(plan, plan.nodes[table])) {
    return {table};
  }
  std::vector<NodeId> holders;
  for (const NodeId parent : plan.nodes[table].parents) {
    std::ranges::copy(row_holders(plan, parent), std::back_inserter(holders));
  }
  return holders;
}

void bypass_caches(const Plan& plan, NodeId table, Wiring& wiring) {
  for (const NodeId holder : row_holders(plan, table)) {
    wiring.store(plan.nodes[holder].stores.front()).disable_caching();
  }
}

bool is_read_ahead(const Plan& plan, NodeId table, NodeId other) {
  const std::vector<NodeId> ancestors = upstream(plan, other, kWithinTask);
  return delays_changes(plan, table) ||
         std::ranges::any_of(row_holders(plan, table),
                             [&](NodeId holder) { return contains(ancestors, holder); });
}

}  // namespace weir::internal
