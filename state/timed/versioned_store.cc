#include "state/store/retention.h"
#include "state/store/version_flags.h"

#include <weir/state/row_key.h>
#include <weir/state/versioned_store.h>

namespace weir::state {

Timestamp VersionedByteStore::history_start() const {
  return time_before(observed_time(), schema().retention_ms);
}

Status VersionedByteStore::fetch_versions(ByteView key, const TimeRange& range,
                                          const RowVisitor& visit) {
  return fetch(key, range, [&](const TimedRow& row) {
    return has_version_flag(row.value, kRetractedVersion) || visit(row);
  });
}

// Kafka Streams remembers a deletion as the end of the preceding history entry. If a deletion has
// the timestamp of the latest value and no entry ends there, nothing remains of either, and an
// older write becomes the latest value. Join results depend on this.
Result<unsigned> VersionedByteStore::flags_for(const TimedRow& replaced, bool is_deletion,
                                               bool is_latest) {
  const bool is_vacant =
      replaced.value.empty() || has_version_flag(replaced.value, kRetractedVersion);
  const bool is_unlinked_value = version_flags(replaced.value) == kPresentVersion;
  if (!is_deletion) {
    return is_vacant || is_unlinked_value ? kPresentVersion : kPresentVersion | kLinkedVersion;
  }
  if (!is_latest || !is_unlinked_value) {
    return is_latest ? 0U : kLinkedVersion;
  }
  unsigned flags = kRetractedVersion;
  const TimeRange earlier{.to = replaced.time - 1, .reverse = true, .includes_expired = true};
  WEIR_TRY(fetch_versions(replaced.key, earlier, [&](const TimedRow& previous) {
    flags = version_flags(previous.value) == 0 ? kRetractedVersion : 0U;
    return false;
  }));
  return flags;
}

Result<std::optional<Timestamp>> VersionedByteStore::next_version(ByteView key, Timestamp after) {
  std::optional<Timestamp> next;
  if (after < observed_time()) {
    WEIR_TRY(fetch_versions(key, {.from = after + 1, .includes_expired = true},
                            [&](const TimedRow& row) {
                              next = row.time;
                              return false;
                            }));
  }
  return next;
}

Result<Timestamp> VersionedByteStore::put(ByteView key, NullableBytes value, Timestamp timestamp) {
  if (timestamp < 0 || timestamp < history_start()) {
    return kRejected;
  }
  written_.assign(1, '\0');
  written_ += value.view_or_empty();
  WEIR_TRY_ASSIGN(const std::optional<Timestamp> next, next_version(key, timestamp));
  WEIR_TRY_ASSIGN(Entry * entry, entry_of({.key = key, .time = timestamp}));
  WEIR_TRY_ASSIGN(const unsigned flags,
                  flags_for(row_of(*entry), value.is_null(), !next.has_value()));
  written_.front() = static_cast<char>(flags);
  WEIR_TRY(TimedStore::put(entry, ByteView(written_), timestamp));
  if (next.has_value() || flags == kRetractedVersion) {
    retention().on_out_of_order_version(key);
  }
  return next.value_or(kLatest);
}

Result<NullableValue> VersionedByteStore::get(ByteView key, Timestamp as_of) {
  const TimeRange range{.to = as_of < history_start() ? kLatestTime : as_of,
                        .reverse = true,
                        .includes_expired = true};
  NullableValue found;
  WEIR_TRY(fetch_versions(key, range, [&](const TimedRow& row) {
    if (has_version_flag(row.value, kPresentVersion)) {
      read_ = row.value.substr(1);
      found = ValueView{read_, row.time};
    }
    return false;
  }));
  return found.has_value() && found->timestamp <= as_of ? found : NullableValue();
}

Result<std::optional<Version>> VersionedByteStore::version_of(const TimedRow& row,
                                                              const TimeRange& range) {
  std::optional<Version> version;
  if (!has_version_flag(row.value, kPresentVersion) || row.time > range.to ||
      range.from > range.to) {
    return version;
  }
  WEIR_TRY_ASSIGN(const std::optional<Timestamp> end, next_version(row.key, row.time));
  if (!end.has_value() ||
      (*end > range.from && (range.includes_expired || *end > history_start()))) {
    version = Version{row.key, row.value.substr(1), row.time, end};
  }
  return version;
}

Status VersionedByteStore::history(ByteView key, const TimeRange& range, const Visitor& visit) {
  TimeRange starts{
      .from = range.from, .to = range.to, .reverse = range.reverse, .includes_expired = true};
  WEIR_TRY(fetch_versions(key, {.to = range.from, .reverse = true, .includes_expired = true},
                          [&](const TimedRow& row) {
                            starts.from = row.time;
                            return false;
                          }));
  Status read;
  WEIR_TRY(fetch_versions(key, starts, [&](const TimedRow& row) {
    const Result<std::optional<Version>> version = version_of(row, range);
    read = version.status();
    return version.ok() && (!version->has_value() || visit(**version));
  }));
  return read;
}

}  // namespace weir::state
