#include "operators/task/trace_cause.h"

#include "operators/task/byte_fields.h"

#include <utility>

namespace weir::internal {
namespace {

constexpr std::string_view kCauseHeader = "__weir.cause";

}  // namespace

void set_cause_header(const TraceCause& cause, Headers& headers) {
  std::string bytes;
  append_number(std::to_underlying(cause.kind), bytes);
  append_number(cause.moment, bytes);
  append_number(cause.place.timestamp, bytes);
  append_number(cause.place.offset.value(), bytes);
  append_number(cause.place.partition.partition.value(), bytes);
  bytes += cause.place.partition.topic;
  headers.remove(kCauseHeader);
  headers.add(kCauseHeader, ByteView(bytes));
}

TraceCause cause_of_record(RecordPlace place, HeadersView headers) {
  ByteFieldReader fields(headers.last(kCauseHeader).value_or(NullableBytes()).view_or_empty());
  TraceCause cause{.kind = static_cast<TraceCause::Kind>(fields.number<std::uint8_t>())};
  cause.moment = fields.number<Timestamp>();
  cause.place.timestamp = fields.number<Timestamp>();
  cause.place.offset = Offset(fields.number<std::int64_t>());
  cause.place.partition.partition = PartitionId(fields.number<std::int32_t>());
  cause.place.partition.topic = fields.all_but(0);
  if (fields.is_valid() && cause.kind <= TraceCause::Kind::kRelease) {
    return cause;
  }
  const Timestamp time = place.timestamp;
  return {place.offset == kNoOffset ? TraceCause::Kind::kRelease : TraceCause::Kind::kRecord,
          std::move(place), time};
}

}  // namespace weir::internal
