#include "operators/join/unmatched_records.h"

#include "operators/task/byte_fields.h"

#include <weir/runtime/assert.h>

#include <algorithm>
#include <utility>

namespace weir::internal {
namespace {

constexpr const char* kUnmatchedRow = "a row of the shared join store";
constexpr char kListFormat = 1;
constexpr char kPartsFormat = 2;
constexpr std::size_t kListBytesMax = 8U << 10U;  // each record rewrites its row

// The row of a list.
struct UnmatchedHead {
  std::uint32_t parts = 0;  // rows with earlier values, some of which may have been deleted
  ByteView list;            // empty if all values are in those

  static UnmatchedHead parse(ByteView row) {
    constexpr std::size_t kPrefixBytes = 1 + sizeof(std::uint32_t);
    return row.size() >= kPrefixBytes && row.front() == kPartsFormat
               ? UnmatchedHead{load_be<std::uint32_t>(&row[1]), row.substr(kPrefixBytes)}
               : UnmatchedHead{0, row};
  }
};

void prepend_parts(std::uint32_t parts, std::string& list) {
  if (parts > 0) {
    std::string prefix(1, kPartsFormat);
    append_number(parts, prefix);
    list.insert(0, prefix);
  }
}

std::string unmatched_part_key(const UnmatchedKey& key, std::uint32_t part) {
  std::string bytes;
  append_number(key.timestamp, bytes);
  bytes.push_back(static_cast<char>(static_cast<char>(key.side) + kUnmatchedPartFlag));
  append_number(part, bytes);
  return bytes.append(key.key);
}

}  // namespace

std::string encode_unmatched_key(const UnmatchedKey& key) {
  std::string bytes;
  append_number(key.timestamp, bytes);
  bytes.push_back(static_cast<char>(key.side));
  bytes.append(key.key);
  return bytes;
}

Result<UnmatchedKey> parse_unmatched_key(ByteView bytes) {
  ByteFieldReader fields(bytes);
  const auto timestamp = fields.number<Timestamp>();
  const auto flags = fields.number<char>();
  fields.bytes((flags & kUnmatchedPartFlag) != 0 ? sizeof(std::uint32_t) : 0);
  const UnmatchedKey key{timestamp, static_cast<JoinSide>(flags & ~kUnmatchedPartFlag),
                         fields.all_but(0)};
  fields.require(key.side == kLeftSide || key.side == kRightSide);
  WEIR_TRY(fields.status(kUnmatchedRow));
  return key;
}

void append_unmatched_value(JoinSide side, ByteView value, std::string& list) {
  if (list.empty()) {
    list.push_back(kListFormat);
    append_number(std::uint32_t{0}, list);
  }
  store_be(&list[1], load_be<std::uint32_t>(&list[1]) + 1);
  append_number(static_cast<std::uint32_t>(value.size() + 1), list);
  list.push_back(static_cast<char>(side));
  list.append(value);
}

Result<std::vector<ByteView>> parse_unmatched_values(ByteView list) {
  const UnmatchedHead head = UnmatchedHead::parse(list);
  std::vector<ByteView> values;
  if (head.parts > 0 && head.list.empty()) {
    return values;
  }
  ByteFieldReader fields(head.list);
  fields.require(fields.number<char>() == kListFormat);
  for (auto count = fields.number<std::int32_t>(); count > 0 && fields.is_valid(); --count) {
    const auto size = fields.number<std::uint32_t>();
    fields.bytes(1);
    values.push_back(fields.bytes(size - 1));
  }
  WEIR_TRY(fields.status(kUnmatchedRow));
  return values;
}

Status UnmatchedRecords::load(Timestamp trigger) {
  WEIR_TRY_ASSIGN(const auto rows, store_.scan({}, std::nullopt));
  for (; rows->valid(); rows->next()) {
    WEIR_TRY_ASSIGN(const UnmatchedKey key, parse_unmatched_key(rows->key()));
    WEIR_TRY_ASSIGN(const auto values, parse_unmatched_values(rows->value()));
    counts_[key.side][key.timestamp] += values.size();
    trigger_ = std::min(trigger_, key.timestamp);
  }
  trigger_ = trigger < 0 ? trigger_ : trigger;
  return rows->status();
}

Status UnmatchedRecords::add(const UnmatchedKey& key, ByteView value) {
  const std::string row = encode_unmatched_key(key);
  WEIR_TRY_ASSIGN(auto* entry, store_.find_or_load(row, state::KeyValueStore::hash(row)));
  auto [parts, list] = UnmatchedHead::parse(state::KeyValueStore::value(*entry).view_or_empty());
  list_ = list;
  if (!list_.empty() && list_.size() + value.size() > kListBytesMax) {
    WEIR_TRY(store_.put(unmatched_part_key(key, parts++), ByteView(list_), key.timestamp));
    WEIR_TRY_ASSIGN(entry, store_.find_or_load(row, state::KeyValueStore::hash(row)));
    list_.clear();
  }
  append_unmatched_value(key.side, value, list_);
  prepend_parts(parts, list_);
  Counts& counts = counts_[key.side];
  ++counts.try_emplace(counts.end(), key.timestamp)->second;
  trigger_ = std::min(trigger_, key.timestamp);
  return store_.put(entry, ByteView(list_), key.timestamp);
}

Status UnmatchedRecords::drop_selected(const UnmatchedKey& key, ByteView list,
                                       const Selector& selects) {
  WEIR_TRY_ASSIGN(const auto values, parse_unmatched_values(list));
  list_.clear();
  for (const ByteView value : values) {
    if (!selects(value)) {
      append_unmatched_value(key.side, value, list_);
    } else if (--counts_[key.side][key.timestamp] == 0) {
      counts_[key.side].erase(key.timestamp);
    }
  }
  return {};
}

Status UnmatchedRecords::remove(const UnmatchedKey& key, Timestamp now, const Selector& selects) {
  if (!counts_[key.side].contains(key.timestamp)) {
    return {};
  }
  const std::string row = encode_unmatched_key(key);
  WEIR_TRY_ASSIGN(const state::NullableValue found, store_.peek(row));
  if (!found.has_value()) {
    return {};
  }
  const std::string head(found->value);
  const auto replace = [&](ByteView row_key, std::size_t old_size) -> Status {
    if (list_.empty()) {
      return store_.put(row_key, {}, now);
    }
    return list_.size() == old_size ? Status()
                                    : store_.put(row_key, ByteView(list_), key.timestamp);
  };
  const std::uint32_t parts = UnmatchedHead::parse(head).parts;
  bool has_parts = false;
  for (std::uint32_t part = 0; part < parts; ++part) {
    const std::string part_key = unmatched_part_key(key, part);
    WEIR_TRY_ASSIGN(const state::NullableValue list, store_.peek(part_key));
    if (list.has_value()) {
      WEIR_TRY(drop_selected(key, list->value, selects));
      has_parts = has_parts || !list_.empty();
      WEIR_TRY(replace(part_key, list->value.size()));
    }
  }
  WEIR_TRY(drop_selected(key, head, selects));
  prepend_parts(has_parts ? parts : 0, list_);
  return replace(row, head.size());
}

bool UnmatchedRecords::is_release_due(JoinSide side, Timestamp time) const {
  return trigger_ != INT64_MAX && shift_time(trigger_, wait_ms_[side]) < time;
}

bool UnmatchedRecords::has_closed(JoinSide side, Timestamp time) const {
  return !counts_[side].empty() && shift_time(first(side), wait_ms_[side]) < time;
}

// Kafka Streams scans its store until it has passed an open window on each side, and the last
// record that it reads decides when it scans again. The counters give the same time without a scan.
void UnmatchedRecords::begin_release(Timestamp time) {
  std::optional<Timestamp> last;
  for (const Counts& counts : counts_) {
    if (!counts.empty()) {
      last = std::max(last.value_or(INT64_MIN), counts.rbegin()->first);
    }
  }
  take_closed(time);
  const bool has_both = !counts_[kLeftSide].empty() && !counts_[kRightSide].empty();
  trigger_ = has_both ? time_after_both_firsts() : last.value_or(INT64_MAX);
}

void UnmatchedRecords::take_closed(Timestamp time) {
  while (has_closed(kLeftSide, time) || has_closed(kRightSide, time)) {
    const bool is_left = !has_closed(kRightSide, time) ||
                         (has_closed(kLeftSide, time) && first(kLeftSide) < first(kRightSide));
    const JoinSide side = is_left ? kLeftSide : kRightSide;
    closed_.push_back({first(side), side});
    counts_[side].erase(counts_[side].begin());
  }
}

Timestamp UnmatchedRecords::time_after_both_firsts() const {
  WEIR_ASSERT(!counts_[kLeftSide].empty() && !counts_[kRightSide].empty());
  const JoinSide later = first(kLeftSide) >= first(kRightSide) ? kLeftSide : kRightSide;
  const auto [time, count] = *counts_[later].begin();
  if (count > 1 || (later == kRightSide && counts_[kLeftSide].contains(time))) {
    return time;
  }
  std::optional<Timestamp> next;
  for (const Counts& counts : counts_) {
    if (const auto found = counts.upper_bound(time); found != counts.end()) {
      next = std::min(next.value_or(INT64_MAX), found->first);
    }
  }
  return next.value_or(time);
}

Status UnmatchedRecords::release(Timestamp time, std::optional<Timestamp> now, const Pauses& pauses,
                                 const Visitor& visit) {
  WEIR_ASSERT(resume_at_.empty() || !closed_.empty());
  take_closed(time);  // a release that was paused in an earlier run has not begun in this one
  for (; !closed_.empty(); closed_.pop_front()) {
    state::KeyRange range = state::KeyRange::with_prefix(encode_unmatched_key(closed_.front()));
    if (!resume_at_.empty()) {
      range.from = std::exchange(resume_at_, {});
    }
    WEIR_TRY_ASSIGN(const auto rows, store_.scan_range(std::move(range)));
    for (; rows->valid(); rows->next()) {
      if (pauses()) {
        resume_at_ = rows->key();
        return {};
      }
      WEIR_TRY_ASSIGN(const UnmatchedKey key, parse_unmatched_key(rows->key()));
      const std::string head(rows->value());
      WEIR_TRY(store_.put(rows->key(), {}, now.value_or(key.timestamp)));
      WEIR_TRY(release_list(key, head, now.value_or(key.timestamp), visit));
    }
    WEIR_TRY(rows->status());
  }
  return {};
}

Status UnmatchedRecords::release_list(const UnmatchedKey& key, ByteView row, Timestamp now,
                                      const Visitor& visit) {
  const auto visit_all = [&](ByteView list) -> Status {
    WEIR_TRY_ASSIGN(const auto values, parse_unmatched_values(list));
    for (const ByteView value : values) {
      WEIR_TRY(visit(key, value));
    }
    return {};
  };
  for (std::uint32_t part = 0; part < UnmatchedHead::parse(row).parts; ++part) {
    const std::string part_key = unmatched_part_key(key, part);
    WEIR_TRY_ASSIGN(const state::NullableValue found, store_.peek(part_key));
    if (found.has_value()) {
      const std::string list(found->value);
      WEIR_TRY(store_.put(part_key, {}, now));
      WEIR_TRY(visit_all(list));
    }
  }
  return visit_all(row);
}

Timestamp UnmatchedRecords::next_release_time() const {
  Timestamp time = INT64_MAX;
  for (const JoinSide side : {kLeftSide, kRightSide}) {
    if (!counts_[side].empty()) {
      time = std::min(time, shift_time(first(side), wait_ms_[side] + 1));
    }
  }
  return time;
}

Timestamp UnmatchedRecords::closing_time() const {
  Timestamp time = kNoTimestamp;
  for (const JoinSide side : {kLeftSide, kRightSide}) {
    if (!counts_[side].empty()) {
      time = std::max(
          {time, Timestamp{0}, shift_time(counts_[side].rbegin()->first, wait_ms_[side] + 1)});
    }
  }
  return time;
}

}  // namespace weir::internal
