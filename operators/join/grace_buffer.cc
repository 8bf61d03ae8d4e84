#include "operators/join/grace_buffer.h"

#include "operators/plan/time_plan.h"
#include "operators/task/byte_fields.h"
#include "operators/task/input_fractions.h"

#include <weir/runtime/assert.h>

#include <algorithm>
#include <utility>

namespace weir::internal {
namespace {

constexpr const char* kBufferedRecord = "a record in the grace buffer";
// A rank follows it. Only record keys that sort before it are stored without a rank.
constexpr std::string_view kRankMarker = "\xff\xff\xff\xff\xff\xff\xff\xff\xffrank";
// In place of a length, so that a release without ranks refuses the row instead of misreading it.
constexpr std::int32_t kRankedValue = INT32_MAX;

void write_time_prefix(Timestamp timestamp, std::string& out) {
  out.assign(1, '\0');
  append_number(std::max<Timestamp>(timestamp, 0), out);
}

// No row that is due at `due` or later has a lower key.
void write_due_prefix(Timestamp due, std::string& out) {
  write_time_prefix(due - 1, out);
  if (due > 0) {
    out.append(kRankMarker);
  }
}

struct BufferedKey {
  Timestamp timestamp = 0;
  ByteView key;
  bool has_rank = false;
  std::int32_t rank = 0;  // twice the fraction, plus 1 for kAfterFraction

  Timestamp due() const { return add_or_max(timestamp, rank > 0 ? 1 : 0); }
};

Result<BufferedKey> parse_buffered_key(ByteView bytes) {
  ByteFieldReader fields(bytes);
  fields.bytes(1);
  BufferedKey key{fields.number<Timestamp>(), fields.all_but(sizeof(std::int32_t))};
  WEIR_TRY(fields.status(kBufferedRecord));
  if (const ByteView plain = without_buffer_rank(key.key); plain.size() != key.key.size()) {
    key = {key.timestamp, plain, true, load_be<std::int32_t>(key.key.data() + kRankMarker.size())};
  }
  return key;
}

void write_buffered_key(const BufferedKey& row, std::uint32_t sequence, std::string& out) {
  write_time_prefix(row.timestamp, out);
  if (row.has_rank) {
    out.append(kRankMarker);
    append_number(row.rank, out);
  }
  out.append(row.key);
  append_number(sequence, out);
}

Result<Timestamp> due_time_of(const state::StoreIterator& rows) {
  if (!rows.valid()) {
    WEIR_TRY(rows.status());
    return kNoTimestamp;
  }
  WEIR_TRY_ASSIGN(const BufferedKey row, parse_buffered_key(rows.key()));
  return row.due();
}

void write_buffered_value(const BufferedKey& row, NullableBytes value, const RecordContext& context,
                          std::string& out) {
  out.clear();
  append_number(context.timestamp, out);
  append_number(context.offset.value(), out);
  append_with_length(ByteView(context.topic), out);
  append_number(context.partition.value(), out);
  append_number(context.headers.count(), out);
  for (const HeaderView& header : context.headers) {
    append_with_length(header.name, out);
    append_with_length(header.value, out);
  }
  append_number(row.has_rank ? kRankedValue : -1, out);
  append_with_length({}, out);
  append_with_length(value, out);
  append_number(std::int64_t{0}, out);
}

Status visit_buffered(const BufferedKey& row, ByteView bytes, const Flow& cause,
                      const GraceBuffer::Visitor& visit) {
  ByteFieldReader fields(bytes);
  Flow flow;
  RecordContext& context = flow.record;
  context.timestamp = fields.number<Timestamp>();
  context.offset = Offset(fields.number<std::int64_t>());
  context.topic = fields.with_length().view_or_empty();
  context.partition = PartitionId(fields.number<std::int32_t>());
  Headers headers;
  for (auto count = fields.number<std::int32_t>(); count > 0 && fields.is_valid(); --count) {
    const ByteView name = fields.with_length().view_or_empty();
    headers.add(name, fields.with_length());
  }
  context.headers = headers.view();
  if (row.has_rank) {
    fields.require(fields.number<std::int32_t>() == kRankedValue);
    context.exact = {context.timestamp, row.rank / 2};
  } else {
    fields.with_length();
  }
  fields.with_length();
  const NullableBytes value = fields.with_length();
  WEIR_TRY(fields.status(kBufferedRecord));
  RecordView source{row.key, value, context.offset, context.timestamp, context.headers};
  std::string as_read;  // a dead letter must keep the fraction for its redrive
  if (context.exact.nanos != 0) {
    append_fraction_header(context.exact.nanos, as_read);
    source.headers = {as_read.append(context.headers.encoded()), context.headers.count() + 1};
  }
  context.stream_time = cause.record.stream_time;
  flow.key_bytes = row.key;
  flow.has_key_bytes = true;
  flow.source = &source;
  return visit(flow);
}

}  // namespace

ByteView without_buffer_rank(ByteView key) {
  constexpr std::size_t kBytes = kRankMarker.size() + sizeof(std::int32_t);
  return key.size() >= kBytes && key.starts_with(kRankMarker) ? key.substr(kBytes) : key;
}

Status GraceBuffer::add(ByteView key, NullableBytes value, const RecordContext& context, Rank by) {
  BufferedKey row{context.timestamp, key};
  if (by != Rank::kNone) {
    row.rank = (2 * context.exact.at(row.timestamp).nanos) + (by == Rank::kAfterFraction ? 1 : 0);
  }
  row.has_rank = row.rank > 0 || key >= kRankMarker;
  state::KeyValueStore::Entry* entry = nullptr;
  // The counter restarts if the application's offsets are reset.
  while (entry == nullptr || !state::KeyValueStore::value(*entry).is_null()) {
    write_buffered_key(row, static_cast<std::uint32_t>(++arrivals_ + 1), key_);
    WEIR_TRY_ASSIGN(entry, store_.find_or_load(key_, state::KeyValueStore::hash(key_)));
  }
  write_buffered_value(row, value, context, value_);
  earliest_ = std::min(earliest_, row.due());
  return store_.put(entry, ByteView(value_), context.timestamp);
}

Status GraceBuffer::release(Timestamp until, const Flow& cause, Release& release,
                            const Visitor& visit) {
  WEIR_ASSERT(!release.is_paused());
  release.begin();
  if (earliest_ > until) {
    return {};
  }
  write_due_prefix(earliest_, key_);
  if (!resume_at_.empty()) {
    key_ = std::exchange(resume_at_, {});
  }
  WEIR_TRY_ASSIGN(const auto rows, store_.scan(key_, std::nullopt));
  for (; rows->valid(); rows->next()) {
    WEIR_TRY_ASSIGN(const BufferedKey row, parse_buffered_key(rows->key()));
    earliest_ = row.due();
    if (earliest_ > until) {
      return {};
    }
    if (release.should_pause() && release.pause(cause)) {
      resume_at_ = rows->key();
      return {};
    }
    WEIR_TRY(store_.put(rows->key(), {}, row.timestamp));
    // Those with a rank are of the millisecond before.
    release.begin_row(row.key, row.rank > 0 ? static_cast<std::uint32_t>(row.rank) : UINT32_MAX);
    WEIR_TRY(visit_buffered(row, rows->value(), cause, visit));
  }
  earliest_ = INT64_MAX;
  return rows->status();
}

Result<Timestamp> GraceBuffer::first_due() {
  if (earliest_ != 0) {
    return earliest_ == INT64_MAX ? kNoTimestamp : earliest_;
  }
  WEIR_TRY_ASSIGN(const auto rows, store_.scan({}, std::nullopt));  // nothing was released yet
  return due_time_of(*rows);
}

Result<Timestamp> GraceBuffer::latest_due() {
  state::KeyRange range;
  write_due_prefix(earliest_, range.from);
  range.reverse = true;
  WEIR_TRY_ASSIGN(const auto rows, store_.scan_range(std::move(range)));
  return due_time_of(*rows);
}

}  // namespace weir::internal
