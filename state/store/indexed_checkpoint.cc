#include "state/store/indexed_checkpoint.h"

#include <weir/runtime/endian.h>

#include <algorithm>
#include <utility>

namespace weir::state {
namespace {

struct IndexChange {
  IndexChange(StoreKind kind, const StoreChange& row)
      : key(IndexedCheckpoint::index_key(kind, parse_row_key(kind, row.key))),
        is_delete(row.value.is_null()) {}
  StoreChange view() const {
    return {key, is_delete ? NullableBytes() : NullableBytes(ByteView(""))};
  }

  std::string key;
  bool is_delete;
};

}  // namespace

std::string IndexedCheckpoint::index_key(StoreKind kind, TimedRow row) {
  char size[4];
  store_be(size, static_cast<std::uint32_t>(row.key.size()));
  std::string key(kIndexPrefix);
  key.reserve(key.size() + sizeof(size) + row.key.size() + row_prefix_size(kind));
  key.append(size, sizeof(size)).append(std::exchange(row.key, {}));
  append_row_key(kind, row, key);
  return key;
}

Status IndexedCheckpoint::ingest(const std::function<bool(StoreChange&)>& next,
                                 const StorePosition& position) {
  std::vector<IndexChange> index;
  std::size_t written = 0;
  bool has_rows = true;
  const auto rows_then_index = [&](StoreChange& change) {
    if (has_rows && next(change)) {
      index.emplace_back(kind_, change);
      return true;
    }
    if (std::exchange(has_rows, false)) {
      std::ranges::sort(index, {}, &IndexChange::key);
    }
    if (written == index.size()) {
      return false;
    }
    change = index[written++].view();
    return true;
  };
  return rows_.ingest(rows_then_index, position);
}

Status IndexedCheckpoint::write(const std::vector<StoreChange>& changes,
                                const StorePosition& position) {
  std::vector<IndexChange> index;
  index.reserve(changes.size());  // `all` points into it
  std::vector<StoreChange> all = changes;
  for (const StoreChange& change : changes) {
    all.push_back(index.emplace_back(kind_, change).view());
  }
  return rows_.write(all, position);
}

}  // namespace weir::state
