#include "operators/join/grace_buffer.h"

#include "operators/task/byte_fields.h"

#include <algorithm>
#include <utility>

namespace weir::internal {
namespace {

constexpr const char* kBufferedRecord = "a record in the grace buffer";

void write_time_prefix(Timestamp timestamp, std::string& out) {
  out.assign(1, '\0');
  append_number(std::max<Timestamp>(timestamp, 0), out);
}

struct BufferedKey {
  Timestamp timestamp = 0;
  ByteView key;
};

Result<BufferedKey> parse_buffered_key(ByteView bytes) {
  ByteFieldReader fields(bytes);
  fields.bytes(1);
  const BufferedKey key{fields.number<Timestamp>(), fields.all_but(sizeof(std::int32_t))};
  WEIR_TRY(fields.status(kBufferedRecord));
  return key;
}

void write_buffered_value(NullableBytes value, const RecordContext& context, std::string& out) {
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
  append_with_length({}, out);
  append_with_length({}, out);
  append_with_length(value, out);
  append_number(std::int64_t{0}, out);
}

Status visit_buffered(ByteView key, ByteView bytes, const Flow& cause,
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
  fields.with_length();
  fields.with_length();
  const NullableBytes value = fields.with_length();
  WEIR_TRY(fields.status(kBufferedRecord));
  const RecordView source{key, value, context.offset, context.timestamp, context.headers};
  context.stream_time = cause.record.stream_time;
  flow.key_bytes = key;
  flow.has_key_bytes = true;
  flow.source = &source;
  return visit(flow);
}

}  // namespace

Status GraceBuffer::add(ByteView key, NullableBytes value, const RecordContext& context) {
  state::KeyValueStore::Entry* entry = nullptr;
  // The counter restarts if the application's offsets are reset.
  while (entry == nullptr || !state::KeyValueStore::value(*entry).is_null()) {
    write_time_prefix(context.timestamp, key_);
    key_.append(key);
    append_number(static_cast<std::uint32_t>(++arrivals_ + 1), key_);
    WEIR_TRY_ASSIGN(entry, store_.find_or_load(key_, state::KeyValueStore::hash(key_)));
  }
  write_buffered_value(value, context, value_);
  earliest_ = std::min(earliest_, context.timestamp);
  return store_.put(entry, ByteView(value_), context.timestamp);
}

Status GraceBuffer::release(Timestamp until, const Flow& cause, const std::function<bool()>& pauses,
                            const Visitor& visit) {
  if (earliest_ > until) {
    return {};
  }
  write_time_prefix(earliest_, key_);
  if (!resume_at_.empty()) {
    key_ = std::exchange(resume_at_, {});
  }
  WEIR_TRY_ASSIGN(const auto rows, store_.scan(key_, std::nullopt));
  for (; rows->valid(); rows->next()) {
    WEIR_TRY_ASSIGN(const BufferedKey row, parse_buffered_key(rows->key()));
    earliest_ = row.timestamp;
    if (row.timestamp > until) {
      return {};
    }
    if (pauses()) {
      resume_at_ = rows->key();
      return {};
    }
    WEIR_TRY(store_.put(rows->key(), {}, row.timestamp));
    WEIR_TRY(visit_buffered(row.key, rows->value(), cause, visit));
  }
  earliest_ = INT64_MAX;
  return rows->status();
}

Result<Timestamp> GraceBuffer::first_timestamp() {
  if (earliest_ != 0) {
    return earliest_ == INT64_MAX ? kNoTimestamp : earliest_;
  }
  WEIR_TRY_ASSIGN(const auto rows, store_.scan({}, std::nullopt));  // nothing was released yet
  return rows->valid() ? rows->timestamp() : kNoTimestamp;
}

Result<Timestamp> GraceBuffer::latest_timestamp() {
  state::KeyRange range;
  write_time_prefix(earliest_, range.from);
  range.reverse = true;
  WEIR_TRY_ASSIGN(const auto rows, store_.scan_range(std::move(range)));
  return rows->valid() ? rows->timestamp() : kNoTimestamp;
}

}  // namespace weir::internal
