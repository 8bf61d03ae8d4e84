#include "operators/join/keyed_records.h"

#include "operators/task/byte_fields.h"

#include <weir/runtime/assert.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::internal {

Status KeyedRecords::select(ByteView key) {
  key_ = key;
  queues_ = {};
  WEIR_TRY_ASSIGN(const state::NullableValue found, keys_.peek(key));
  if (!found.has_value()) {
    return {};
  }
  ByteFieldReader fields(found->value);
  for (Queue& queue : queues_) {
    queue.first = fields.number<std::uint32_t>();
    queue.size = fields.number<std::uint32_t>();
  }
  return fields.status("the row of a join key");
}

ByteView KeyedRecords::row_key(JoinSide side, std::uint32_t position) {
  row_key_.assign(key_);
  row_key_ += side == kLeftSide ? 'l' : 'r';
  append_number<std::uint32_t>(queues_[side].first + position, row_key_);
  return row_key_;
}

Result<KeyedRecords::Row> KeyedRecords::get(JoinSide side, std::uint32_t position) {
  WEIR_ASSERT(position < size(side));
  WEIR_TRY_ASSIGN(const state::NullableValue found, rows_.peek(row_key(side, position)));
  if (!found.has_value() || found->value.size() < sizeof(Timestamp)) {
    return Error(Errc::kCorrupt,
                 fmt::format("store {} lacks a record that store {} lists; rename or reset the "
                             "stores of a join together",
                             rows_.options().name, keys_.options().name));
  }
  ByteFieldReader fields(found->value);
  Row row{found->timestamp, fields.number<Timestamp>(), {}};
  if (row.end == kHasFractions) {
    row.nanos = fields.number<std::int32_t>();
    row.end_nanos = fields.number<std::int32_t>();
    row.end = fields.number<Timestamp>();
  }
  row.value = fields.all_but(0);
  return row;
}

Status KeyedRecords::write(JoinSide side, std::uint32_t position, const Row& row) {
  WEIR_ASSERT(position <= size(side));
  value_.clear();
  if (row.nanos != 0 || row.end_nanos != ExactTime::kNanosMax) {
    append_number(kHasFractions, value_);
    append_number(row.nanos, value_);
    append_number(row.end_nanos, value_);
  }
  append_number(row.end, value_);
  value_.append(row.value);
  return rows_.put(row_key(side, position), ByteView(value_), row.timestamp);
}

Status KeyedRecords::write_queues(Timestamp timestamp) {
  if (size(kLeftSide) == 0 && size(kRightSide) == 0) {
    return keys_.put(key_, {}, timestamp);
  }
  value_.clear();
  for (const Queue& queue : queues_) {
    append_number(queue.first, value_);
    append_number(queue.size, value_);
  }
  return keys_.put(key_, ByteView(value_), timestamp);
}

Status KeyedRecords::push_back(JoinSide side, const Row& row) {
  if (size(side) == UINT32_MAX) {
    return Error(Errc::kNoSpace, fmt::format("store {} holds {} records of one key; use a join "
                                             "with bounds, or keys with fewer records",
                                             rows_.options().name, size(side)));
  }
  WEIR_TRY(write(side, size(side), row));
  ++queues_[side].size;
  return write_queues(row.timestamp);
}

Status KeyedRecords::erase(JoinSide side, std::uint32_t position) {
  WEIR_ASSERT(position < size(side));
  WEIR_TRY_ASSIGN(const Row front, get(side, 0));
  if (position != 0) {
    WEIR_TRY(write(side, position, front));
  }
  WEIR_TRY(rows_.put(row_key(side, 0), {}, front.timestamp));
  ++queues_[side].first;
  --queues_[side].size;
  return write_queues(front.timestamp);
}

// Old rows have left the processor's cache. Their slots and entries are requested for
// the whole batch, so that the misses overlap.
void KeyedRecords::prefetch_front(JoinSide side) {
  const std::uint32_t count = std::min(size(side), kEraseBatch);
  std::array<std::uint64_t, kEraseBatch> hashes{};
  for (std::uint32_t i = 0; i < count; ++i) {
    hashes[i] = state::KeyValueStore::hash(row_key(side, i));
    rows_.prefetch(hashes[i]);
  }
  for (std::uint32_t i = 0; i < count; ++i) {
    rows_.prefetch_entry(hashes[i]);
  }
}

Result<std::optional<KeyedRecords::Row>> KeyedRecords::erase_front(JoinSide side,
                                                                   Timestamp horizon) {
  prefetch_front(side);
  std::optional<Timestamp> erased_at;
  std::optional<Row> front;
  for (std::uint32_t erased = 0; size(side) > 0; ++erased) {
    WEIR_TRY_ASSIGN(const Row row, get(side, 0));
    if (row.end >= horizon || erased == kEraseBatch) {
      front = row;
      break;
    }
    WEIR_TRY(rows_.put(row_key(side, 0), {}, row.timestamp));
    erased_at = row.timestamp;
    ++queues_[side].first;
    --queues_[side].size;
  }
  WEIR_ASSERT(front.has_value() == (size(side) > 0));
  if (erased_at.has_value()) {
    WEIR_TRY(write_queues(*erased_at));
  }
  return front;
}

}  // namespace weir::internal
