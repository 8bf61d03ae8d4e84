#include <weir/runtime/assert.h>
#include <weir/state/row_key.h>
#include <weir/state/timed_store.h>

#include <algorithm>

namespace weir::state {

std::size_t row_prefix_size(StoreKind kind) {
  if (kind == StoreKind::kSession) {
    return 16;
  }
  return kind == StoreKind::kWindowWithDuplicates ? 12 : 8;
}

std::size_t changelog_suffix_size(StoreKind kind) {
  if (kind == StoreKind::kSession) {
    return 16;
  }
  return kind == StoreKind::kWindow || kind == StoreKind::kWindowWithDuplicates ? 12 : 0;
}

void append_row_key(StoreKind kind, const TimedRow& row, std::string& out) {
  char prefix[16] = {};
  TimedStore::store_time(prefix, row.time);
  if (kind == StoreKind::kSession) {
    TimedStore::store_time(prefix + 8, row.start);
  } else {
    store_be(prefix + 8, row.sequence);
  }
  out.append(prefix, row_prefix_size(kind)).append(row.key);
}

TimedRow parse_row_key(StoreKind kind, ByteView row_key) {
  WEIR_ASSERT(row_key.size() >= row_prefix_size(kind));
  TimedRow row{.key = row_key.substr(row_prefix_size(kind)),
               .time = TimedStore::load_time(row_key.data())};
  row.start = kind == StoreKind::kSession ? TimedStore::load_time(row_key.data() + 8) : row.time;
  if (kind == StoreKind::kWindowWithDuplicates) {
    row.sequence = load_be<std::uint32_t>(row_key.data() + 8);
  }
  return row;
}

KeyRange row_keys_in(const TimeRange& range) {
  const auto first_key_at = [](Timestamp time) {
    std::string key(sizeof(Timestamp), '\0');
    TimedStore::store_time(key.data(), std::max(time, kEarliestTime));
    return key;
  };
  KeyRange keys{.from = first_key_at(range.from), .reverse = range.reverse};
  if (range.to < kLatestTime) {
    keys.to = first_key_at(range.to + 1);
  }
  return keys;
}

}  // namespace weir::state
