#include "apps/lib/export/core/decoded_batch.h"

namespace weir::exporting {

DecodedBatch::DecodedBatch(const ExportOptions& options)
    : keys_(RecordPart::kKey, options.key_format, options.schema_registry.get()),
      values_(RecordPart::kValue, options.value_format, options.schema_registry.get()) {}

Status DecodedBatch::add(PartitionId partition, const RecordView& record) {
  ExportRecord decoded{.partition = partition,
                       .offset = record.offset,
                       .timestamp = record.timestamp,
                       .is_tombstone = record.value.is_null(),
                       .key = {},
                       .value = {},
                       .headers = record.headers};
  Entry entry{.original = &record, .key_begin = members_.size()};
  WEIR_TRY(decode(keys_, record.key, record.headers, decoded.key));
  entry.value_begin = members_.size();
  WEIR_TRY(decode(values_, record.value, record.headers, decoded.value));
  entry.end = members_.size();
  records_.push_back(decoded);
  entries_.push_back(entry);
  return {};
}

Status DecodedBatch::decode(FieldConverter& converter, NullableBytes bytes, HeadersView headers,
                            ExportField& field) {
  if (bytes.is_null()) {
    return {};
  }
  WEIR_TRY_ASSIGN(const FieldConverter::Converted converted,
                  converter.convert(bytes.view(), headers, arena_));
  const Result<ExportValue> whole = splitter_.split(converted.json, members_);
  if (!whole.ok()) {
    return converter.unreadable(whole.error().message());
  }
  field.whole = *whole;
  field.schema = converted.schema;
  field.schema_format = converted.schema_format;
  if (whole->kind != ExportValue::Kind::kObject && whole->kind != ExportValue::Kind::kNull) {
    members_.push_back({"value", *whole});
  }
  return {};
}

bool DecodedBatch::is_full() const {
  constexpr std::size_t kRecordsMax = 16'384;
  constexpr std::size_t kMembersMax = 262'144;
  constexpr std::size_t kTextBytesMax = 8U << 20U;
  return records_.size() >= kRecordsMax || members_.size() >= kMembersMax ||
         arena_.bytes() >= kTextBytesMax;
}

std::span<const ExportRecord> DecodedBatch::records() {
  const std::span<const ExportMember> members = members_;
  for (std::size_t i = 0; i < records_.size(); ++i) {
    const Entry& entry = entries_[i];
    records_[i].key.members = members.subspan(entry.key_begin, entry.value_begin - entry.key_begin);
    records_[i].value.members = members.subspan(entry.value_begin, entry.end - entry.value_begin);
  }
  return records_;
}

void DecodedBatch::clear() {
  records_.clear();
  entries_.clear();
  members_.clear();
  arena_.clear();
  keys_.trim_cache();
  values_.trim_cache();
}

}  // namespace weir::exporting
