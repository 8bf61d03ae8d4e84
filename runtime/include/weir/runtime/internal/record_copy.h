#pragma once

#include <weir/runtime/record.h>

#include <algorithm>
#include <memory>
#include <string>

namespace weir::internal {

// Moves `to` behind the copy.
inline NullableBytes copy_field(NullableBytes bytes, char*& to) {
  if (bytes.is_null()) {
    return {};
  }
  const char* const from = to;
  to += bytes.view().copy(to, bytes.size());
  return ByteView(from, bytes.size());
}

// `to` has room for the record's key, value and headers, and is moved behind them.
inline RecordView copy_record_to(RecordView record, char*& to) {
  record.key = copy_field(record.key, to);
  record.value = copy_field(record.value, to);
  record.headers =
      HeadersView(copy_field(record.headers.encoded(), to).view_or_empty(), record.headers.count());
  return record;
}

// A block that owns a copy of the record. `*also`, if given, is copied too and then borrows from it.
inline RecordBlock copy_record(const RecordView& record, NullableBytes* also = nullptr) {
  const auto bytes = std::make_shared<std::string>(record.key.size() + record.value.size() +
                                                       record.headers.encoded().size() +
                                                       (also != nullptr ? also->size() : 0),
                                                   '\0');
  char* to = bytes->data();
  RecordBlock block;
  block.owner = bytes;
  block.records.push_back(copy_record_to(record, to));
  if (also != nullptr) {
    *also = copy_field(*also, to);
  }
  return block;
}

}  // namespace weir::internal
