#include "operators/query/timed_rows.h"

#include <weir/runtime/endian.h>
#include <weir/state/row_key.h>
#include <weir/state/versioned_store.h>

#include <algorithm>
#include <utility>

namespace weir::internal {
namespace {

constexpr Timestamp kNoEnd = INT64_MIN;

class TimedPage {
 public:
  TimedPage(state::KeyValueStore& store, state::KeyRange range, std::size_t limit)
      : rows_(store, state::ReadView::kCommitted),
        versions_(store, state::ReadView::kCommitted),
        kind_(store.options().schema.kind),
        range_(std::move(range)),
        limit_(limit) {}

  Status read_key(ByteView key, state::TimeRange times) {
    times.from = std::max(times.from, state::TimedStore::load_time(range_.from.data()));
    if (range_.to.has_value()) {
      // A version that starts before times.from may still be valid then.
      times.to =
          std::min(times.to, std::max(times.from, state::TimedStore::load_time(range_.to->data())));
    }
    if (kind_ == state::StoreKind::kSession && !times.includes_expired) {
      times.from = std::max(times.from, first_visible_time());
      times.includes_expired = true;
    }
    const auto add_any = [this](const auto& row) { return this->add(row); };
    return kind_ == state::StoreKind::kVersioned ? versions_.history(key, times, add_any)
                                                 : rows_.fetch(key, times, add_any);
  }

  Status read_all(const state::TimeRange& times) {
    const bool is_versioned = kind_ == state::StoreKind::kVersioned;
    if (!is_versioned && !times.includes_expired) {
      range_.from = std::max(range_.from, state::row_keys_in({.from = first_visible_time()}).from);
    }
    WEIR_TRY_ASSIGN(const auto found, rows_.rows().scan_range(range_, state::ReadView::kCommitted));
    for (; found->valid() && page_.size() < limit_; found->next()) {
      state::TimedRow row = state::parse_row_key(kind_, found->key());
      row.value = found->value();
      row.timestamp = found->timestamp();
      if (!is_versioned) {
        add(row);
        continue;
      }
      WEIR_TRY_ASSIGN(const std::optional<state::Version> version,
                      versions_.version_of(row, times));
      if (version.has_value()) {
        add(*version);
      }
    }
    return found->status();
  }

  std::vector<ReadOnlyByteStore::Row> take() { return std::move(page_); }

 private:
  // The gap of a session aggregation is inclusive, so with the default retention its oldest open
  // session ends exactly one retention period before the latest. That row is never deleted.
  Timestamp first_visible_time() const {
    const state::StoreSchema& schema = rows_.schema();
    return kind_ == state::StoreKind::kSession && !schema.parameters.empty()
               ? state::time_before(rows_.observed_time(), schema.retention_ms)
               : rows_.visible_from();
  }

  // These return false when the page is full.
  bool add(const state::Version& version) {
    return add({.key = version.key,
                .time = version.valid_from,
                .value = version.value,
                .timestamp = version.valid_from},
               version.valid_to.value_or(kNoEnd));
  }
  bool add(const state::TimedRow& row) {
    if (kind_ == state::StoreKind::kSession) {
      return add(row, row.time);
    }
    const std::int64_t size = rows_.schema().window_size_ms;
    return add(row, size > 0 ? std::min(row.time, state::kLatestTime - size) + size : kNoEnd);
  }
  bool add(const state::TimedRow& row, Timestamp end) {
    std::string key;
    state::append_row_key(kind_, row, key);
    if (key >= range_.from && (!range_.to.has_value() || key < *range_.to)) {
      std::string value(sizeof(end), '\0');
      store_be(value.data(), end);
      value += row.value;
      page_.push_back({std::move(key), std::move(value), row.timestamp});
    }
    return page_.size() < limit_;
  }

  state::TimedStore rows_;
  state::VersionedByteStore versions_;
  const state::StoreKind kind_;
  state::KeyRange range_;
  const std::size_t limit_;
  std::vector<ReadOnlyByteStore::Row> page_;
};

}  // namespace

Result<state::KeyRange> timed_key_range(state::StoreKind kind, const TimedQuery& query) {
  state::TimeRange times = query.times;
  if (kind == state::StoreKind::kVersioned) {
    times.from = state::kEarliestTime;
  }
  state::KeyRange range = state::row_keys_in(times);
  if (query.cursor.empty()) {
    return range;
  }
  if (query.cursor.size() < state::row_prefix_size(kind) ||
      state::TimedStore::load_time(query.cursor.data()) < state::kEarliestTime) {
    return Error(Errc::kInvalidArgument,
                 "invalid cursor; pass one that a query of this store returned");
  }
  if (!range.reverse) {
    range.from = std::max(range.from, query.cursor);
  } else if (!range.to.has_value() || query.cursor < *range.to) {
    range.to = state::KeyRange::after(query.cursor);
  }
  return range;
}

Result<std::vector<ReadOnlyByteStore::Row>> read_timed_page(state::KeyValueStore& store,
                                                            const TimedQuery& query,
                                                            const state::KeyRange& range,
                                                            std::size_t limit) {
  TimedPage page(store, range, limit);
  WEIR_TRY(query.key.has_value() ? page.read_key(*query.key, query.times)
                                 : page.read_all(query.times));
  return page.take();
}

ReadOnlyByteStore::TimedRow decode_timed_row(state::StoreKind kind,
                                             const ReadOnlyByteStore::Row& row) {
  const state::TimedRow id = state::parse_row_key(kind, row.key);
  const auto end = load_be<Timestamp>(row.value.data());
  return {std::string(id.key), id.start, end == kNoEnd ? std::nullopt : std::optional(end),
          row.value.substr(sizeof(end)), row.timestamp};
}

}  // namespace weir::internal
