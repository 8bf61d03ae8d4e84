#include "operators/query/partitioned_rows.h"
#include "operators/query/store_registry.h"
#include "operators/query/timed_rows.h"

#include <weir/operators/read_only_store.h>
#include <weir/state/headers_value.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir {
namespace {

// The kind of handle that queries a store of this kind.
state::StoreKind query_kind(state::StoreKind kind) {
  if (kind == state::StoreKind::kWindowWithDuplicates) {
    return state::StoreKind::kWindow;
  }
  return kind == state::StoreKind::kKeyValueWithHeaders ? state::StoreKind::kKeyValue : kind;
}

Error wrong_store_kind(const std::string& name, state::StoreKind kind) {
  return {Errc::kInvalidArgument,
          fmt::format("store {} is a {} store; query it with the handle that the topology uses",
                      name, state::store_kind_name(kind))};
}

// One query on the stores of a running application.
class LiveRows final : public internal::PartitionedRows {
 public:
  LiveRows(internal::StoreRegistry& registry, const std::string& name, Duration timeout)
      : registry_(registry), name_(name), timeout_(timeout) {}

  // `query` is null for a key-value store.
  Status open(const TimedQuery* query = nullptr) {
    WEIR_TRY_ASSIGN(declared_, registry_.declaration(name_));
    if (declared_->schema.is_timed() != (query != nullptr)) {
      return wrong_store_kind(name_, kind());
    }
    query_ = query;
    if (declared_->session_value.has_value()) {
      select_session_value(*declared_->session_value);
    }
    return {};
  }
  state::StoreKind kind() const { return declared_->schema.kind; }
  state::KeyOrder key_order() const { return state::key_order_of(declared_->types.key.serde); }

  // Whether a key that the query did not find is really absent.
  Status check_absent(ByteView key) const {
    if (skipped_.empty()) {
      return {};
    }
    std::vector<std::int32_t> possible = skipped_;
    if (const std::optional<PartitionId> home = registry_.locate(name_, key, partitions_)) {
      std::erase_if(possible, [&](std::int32_t partition) { return partition != home->value(); });
    }
    if (!possible.empty()) {
      return registry_.remote_error(name_, possible);
    }
    registry_.note_denial(name_);
    return {};
  }

 private:
  template <class Reader>
  Status read_partition(std::int32_t partition, const Reader& reader) {
    bool is_local = false;
    WEIR_TRY(registry_.read(name_, partition, timeout_, [&](state::KeyValueStore& store) {
      is_local = true;
      return reader(store);
    }));
    if (!is_local) {
      skipped_.push_back(partition);
    }
    return {};
  }

  std::string without_headers(std::string value) const {
    if (kind() == state::StoreKind::kKeyValueWithHeaders) {
      return std::string(state::HeadersValue::parse(value).value);
    }
    return value;
  }

  Result<std::int32_t> partitions() override {
    WEIR_TRY_ASSIGN(partitions_, registry_.partitions(name_, timeout_));
    return partitions_;
  }

  Result<std::optional<Row>> get_in(std::int32_t partition, ByteView key) override {
    std::optional<Row> row;
    const auto reader = [&](state::KeyValueStore& store) -> Status {
      WEIR_TRY_ASSIGN(std::optional<state::OwnedValue> found, store.get_committed(key));
      if (found.has_value()) {
        row = Row{std::string(key), without_headers(std::move(found->value)), found->timestamp};
      }
      return {};
    };
    WEIR_TRY(read_partition(partition, reader));
    return row;
  }

  Result<std::vector<Row>> read_page(std::int32_t partition, const state::KeyRange& range,
                                     std::size_t limit) override {
    std::vector<Row> page;
    const auto reader = [&](state::KeyValueStore& store) -> Status {
      if (query_ != nullptr) {
        WEIR_TRY_ASSIGN(page, internal::read_timed_page(store, *query_, range, limit));
        return {};
      }
      WEIR_TRY_ASSIGN(const auto rows, store.scan_range(range, state::ReadView::kCommitted));
      for (; rows->valid() && page.size() < limit; rows->next()) {
        page.push_back({std::string(rows->key()), without_headers(std::string(rows->value())),
                        rows->timestamp()});
      }
      return rows->status();
    };
    WEIR_TRY(read_partition(partition, reader));
    return page;
  }

  internal::StoreRegistry& registry_;
  const std::string& name_;
  const Duration timeout_;
  const internal::StoreRegistry::Declaration* declared_ = nullptr;
  const TimedQuery* query_ = nullptr;
  std::int32_t partitions_ = 0;
  std::vector<std::int32_t> skipped_;  // were remote when their turn came
};

}  // namespace

Status ReadOnlyByteStore::check_types(const internal::StoreTypes& types,
                                      state::StoreKind kind) const {
  WEIR_TRY_ASSIGN(const auto* declared, registry_->declaration(name_));
  if (query_kind(declared->schema.kind) != kind) {
    return wrong_store_kind(name_, declared->schema.kind);
  }
  const internal::StoreTypes& actual = declared->types;
  if (actual.key.id == types.key.id && actual.value.id == types.value.id) {
    return {};
  }
  return Error(
      Errc::kInvalidArgument,
      fmt::format("store {} has types <{}, {}> but is queried as <{}, {}>; use the handle that "
                  "the topology uses",
                  name_, actual.key.serde, actual.value.serde, types.key.serde, types.value.serde));
}

Result<std::optional<ReadOnlyByteStore::Row>> ReadOnlyByteStore::get(ByteView key) const {
  LiveRows rows(*registry_, name_, timeout_);
  WEIR_TRY(rows.open());
  WEIR_TRY_ASSIGN(std::optional<Row> row, rows.get(key));
  if (!row.has_value()) {
    WEIR_TRY(rows.check_absent(key));
  }
  return row;
}

Status ReadOnlyByteStore::scan(const state::KeyRange& range, const Visitor& visit) const {
  LiveRows rows(*registry_, name_, timeout_);
  WEIR_TRY(rows.open());
  return rows.scan(range, rows.key_order(), visit);
}

Status ReadOnlyByteStore::scan_bytes(const state::KeyRange& range, const Visitor& visit) const {
  LiveRows rows(*registry_, name_, timeout_);
  WEIR_TRY(rows.open());
  return rows.scan(range, state::KeyOrder::kBytes, visit);
}

Status ReadOnlyByteStore::scan_timed(const TimedQuery& query, const TimedVisitor& visit) const {
  LiveRows rows(*registry_, name_, timeout_);
  WEIR_TRY(rows.open(&query));
  WEIR_TRY_ASSIGN(const state::KeyRange range, internal::timed_key_range(rows.kind(), query));
  bool is_empty = true;
  WEIR_TRY(rows.scan(range, state::KeyOrder::kBytes, [&](const Row& row) {
    is_empty = false;
    return visit(internal::decode_timed_row(rows.kind(), row), row.key);
  }));
  return is_empty && query.key.has_value() ? rows.check_absent(*query.key) : Status();
}

}  // namespace weir
