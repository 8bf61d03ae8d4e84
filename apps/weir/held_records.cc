#include "apps/weir/held_records.h"

#include "apps/lib/main/row_fields.h"

#include <utility>

namespace weir::cli {

// The spool sorts only a key and a value, so all the rest is packed into the value.
Status HeldRecords::add(const ParsedLine& parsed) {
  const log::ProducerRecord& record = parsed.record;
  shared_.topic = record.topic;
  shared_.partition = record.partition;
  packed_.clear();
  for (const std::uint64_t number :
       {parsed.file, parsed.line, parsed.text_bytes, std::uint64_t{record.headers.count()}}) {
    main_program::append_unsigned(packed_, number);
  }
  main_program::append_nullable_field(packed_, record.headers.encoded());
  main_program::append_nullable_field(packed_, record.value);
  return records_.append({record.key, ByteView(packed_), record.timestamp, {}},
                         order_ == Order::kByTimestamp ? internal::ExactTime{record.timestamp}
                                                       : internal::ExactTime());
}

Status HeldRecords::drain(const std::function<Status(const ParsedLine&)>& visit) && {
  using main_program::take_nullable_field, main_program::take_unsigned;
  return std::move(records_).drain([&](const RecordView& held, internal::ExactTime /*time*/) {
    ByteView packed = held.value.view();
    ParsedLine parsed{shared_, take_unsigned(packed), take_unsigned(packed), take_unsigned(packed)};
    const auto header_count = static_cast<std::uint32_t>(take_unsigned(packed));
    parsed.record.headers = HeadersView(take_nullable_field(packed).view_or_empty(), header_count);
    parsed.record.value = take_nullable_field(packed);
    parsed.record.key = held.key;
    parsed.record.timestamp = held.timestamp;
    return visit(parsed);
  });
}

}  // namespace weir::cli
