#include "operators/query/partitioned_rows.h"
#include "operators/query/store_registry.h"

#include <weir/operators/read_only_store.h>

#include <fmt/core.h>

namespace weir {
namespace {

// One query on the stores of a running application.
class LiveRows final : public internal::PartitionedRows {
 public:
  LiveRows(internal::StoreRegistry& registry, const std::string& name, Duration timeout)
      : registry_(registry), name_(name), timeout_(timeout) {}

 private:
  Result<std::int32_t> partitions() override { return registry_.partitions(name_, timeout_); }

  Result<std::optional<Row>> get_in(std::int32_t partition, ByteView key) override {
    std::optional<Row> row;
    const auto reader = [&](state::KeyValueStore& store) -> Status {
      WEIR_TRY_ASSIGN(std::optional<state::OwnedValue> found, store.get_committed(key));
      if (found.has_value()) {
        row = Row{std::string(key), std::move(found->value), found->timestamp};
      }
      return {};
    };
    WEIR_TRY(registry_.read(name_, partition, timeout_, reader));
    return row;
  }

  Result<std::vector<Row>> read_page(std::int32_t partition, const state::KeyRange& range,
                                     std::size_t limit) override {
    std::vector<Row> page;
    const auto reader = [&](state::KeyValueStore& store) -> Status {
      WEIR_TRY_ASSIGN(const auto rows, store.scan_range(range, state::ReadView::kCommitted));
      for (; rows->valid() && page.size() < limit; rows->next()) {
        page.push_back({std::string(rows->key()), std::string(rows->value()), rows->timestamp()});
      }
      return rows->status();
    };
    WEIR_TRY(registry_.read(name_, partition, timeout_, reader));
    return page;
  }

  internal::StoreRegistry& registry_;
  const std::string& name_;
  const Duration timeout_;
};

}  // namespace

Status ReadOnlyByteStore::check_types(const internal::StoreTypes& types) const {
  WEIR_TRY_ASSIGN(const internal::StoreTypes actual, registry_->types(name_));
  if (actual.key.id == types.key.id && actual.value.id == types.value.id) {
    return {};
  }
  return Error(
      Errc::kInvalidArgument,
      fmt::format("store {} has types <{}, {}> but is queried as <{}, {}>; use the KvStore that "
                  "the topology uses",
                  name_, actual.key.serde, actual.value.serde, types.key.serde, types.value.serde));
}

Result<std::optional<ReadOnlyByteStore::Row>> ReadOnlyByteStore::get(ByteView key) const {
  return LiveRows(*registry_, name_, timeout_).get(key);
}

Status ReadOnlyByteStore::scan(const state::KeyRange& range, const Visitor& visit) const {
  WEIR_TRY_ASSIGN(const internal::StoreTypes types, registry_->types(name_));
  return LiveRows(*registry_, name_, timeout_)
      .scan(range, state::key_order_of(types.key.serde), visit);
}

Status ReadOnlyByteStore::scan_bytes(const state::KeyRange& range, const Visitor& visit) const {
  return LiveRows(*registry_, name_, timeout_).scan(range, state::KeyOrder::kBytes, visit);
}

}  // namespace weir
