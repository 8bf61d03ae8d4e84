#include "operators/join/value_history.h"

#include <weir/runtime/endian.h>
#include <weir/state/serde.h>

#include <algorithm>
#include <array>
#include <utility>

namespace weir::internal {
namespace {

constexpr std::size_t kExactTimeBytes = sizeof(Timestamp) + sizeof(std::int32_t);

void write_history_key(ByteView key, ExactTime time, std::string& out) {
  std::array<char, kExactTimeBytes> bytes{};
  store_be(bytes.data(), std::max<Timestamp>(time.timestamp, 0));
  store_be(bytes.data() + sizeof(Timestamp), time.nanos);
  out.clear();
  append_element(key, out);
  append_element(ByteView(bytes.data(), bytes.size()), out);
}

// What the rows of one record key share.
ByteView history_prefix(ByteView row_key) {
  return row_key.substr(0, row_key.size() - std::min(row_key.size(), kExactTimeBytes));
}

}  // namespace

Status ValueHistory::put(ByteView key, ExactTime time, ByteView value, Timestamp horizon) {
  write_history_key(key, time, row_key_);
  bounds_.make_room();
  WEIR_TRY(store_.put(row_key_, value, time.timestamp));
  return puts_++ % kPutsPerSweep == 0 ? sweep(horizon) : Status();
}

Result<NullableBytes> ValueHistory::find(ByteView key, ExactTime time) {
  write_history_key(key, time, row_key_);
  WEIR_TRY_ASSIGN(const auto rows, store_.scan_range({std::string(history_prefix(row_key_)),
                                                      state::KeyRange::after(row_key_), true}));
  if (!rows->valid()) {
    WEIR_TRY(rows->status());
    return NullableBytes();
  }
  found_ = rows->value();
  return NullableBytes(found_);
}

// A row is outdated if the next one of its key is before the horizon. The first sweep starts at a key
// that is in use, so that frequent restarts do not keep it at the lowest keys.
Status ValueHistory::sweep(Timestamp horizon) {
  const std::string from = swept_to_.value_or(std::string(history_prefix(row_key_)));
  WEIR_TRY_ASSIGN(const auto rows, store_.scan(from, std::nullopt));
  std::string previous;
  for (std::size_t i = 0; i < kRowsPerSweep && rows->valid(); ++i, rows->next()) {
    if (rows->timestamp() < horizon && history_prefix(previous) == history_prefix(rows->key())) {
      bounds_.make_room();
      WEIR_TRY(store_.put(previous, {}, rows->timestamp()));
    }
    previous = rows->key();
  }
  swept_to_ = rows->valid() ? std::move(previous) : std::string();
  return rows->status();
}

}  // namespace weir::internal
