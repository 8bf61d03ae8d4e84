#include "apps/lib/export/core/decoded_batch.h"

#include <weir/runtime/crc32c.h>
#include <weir/runtime/endian.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::exporting {
namespace {

// The key of a change event has no envelope.
std::string key_format_of(const ExportOptions& options) {
  const bool follows_value = options.key_format == "auto" && options.value_format == "debezium";
  return follows_value || options.key_format == "debezium" ? "connect" : options.key_format;
}

// The document null is no SQL NULL.
void use_document_text(ExportValue& value, std::string_view text) {
  const bool is_string = value.kind == ExportValue::Kind::kString;
  value = {value.kind == ExportValue::Kind::kNull ? ExportValue::Kind::kObject : value.kind, text,
           is_string ? value.text : text};
}

}  // namespace

DecodedBatch::Typed::Typed(ExportTypes given, const ExportOptions& options)
    : types(std::move(given)),
      keys(RecordPart::kKey, types.key_format, options.schema_registry.get(), options.topic),
      values(RecordPart::kValue, types.value_format, options.schema_registry.get(), options.topic) {
  for (const char* name : {"window_start", "window_end"}) {
    window_columns.push_back(
        {.name = types.column_prefix + name, .type = SchemaField::Type::kTimestamp});
  }
}

DecodedBatch::DecodedBatch(const ExportOptions& options, bool keys_identify_rows)
    : keys_(RecordPart::kKey, key_format_of(options), options.schema_registry.get(), options.topic),
      values_(RecordPart::kValue, options.value_format, options.schema_registry.get(),
              options.topic),
      options_(options),
      keys_identify_rows_(keys_identify_rows) {}

void DecodedBatch::refuse_changed_forms(bool refuses) {
  keys_.refuse_changed_forms(refuses);
  values_.refuse_changed_forms(refuses);
}

void DecodedBatch::use_types(std::optional<ExportTypes> types) {
  typed_ = types ? std::make_unique<Typed>(*std::move(types), options_) : nullptr;
}

void DecodedBatch::continue_at(const ExportPosition& position) {
  deleted_keys_.clear();
  for (std::size_t i = 0; i < position.partitions.size(); ++i) {
    const ExportPosition::Partition& at = position.partitions[i];
    if (at.deleted_key && at.last < at.next) {  // unless the user has moved the position back
      deleted_keys_[PartitionId(static_cast<std::int32_t>(i))] = *at.deleted_key;
    }
  }
}

void DecodedBatch::load_columns(const ExportPosition& position) {
  renamed_fields_.add(position.protobuf_fields);
  values_.continue_with({position.source_columns, position.source_columns_ms});
}

void DecodedBatch::save_columns(ExportPosition& position) const {
  position.protobuf_fields = renamed_fields_.fields();
  position.source_columns = values_.source_columns().names;
  position.source_columns_ms = values_.source_columns().time;
}

std::optional<std::uint32_t> DecodedBatch::deleted_key(std::size_t index) const {
  const RecordView& record = original(index);
  if (keys_identify_rows_ || !records_[index].is_tombstone || record.value.is_null()) {
    return std::nullopt;
  }
  return crc32c(record.key.view_or_empty());
}

Status DecodedBatch::add(PartitionId partition, const RecordView& record) {
  ExportRecord decoded{.partition = partition,
                       .offset = record.offset,
                       .timestamp = record.timestamp,
                       .key = {},
                       .value = {},
                       .headers = record.headers};
  Entry entry{.original = &record, .key_begin = members_.size()};
  WEIR_TRY(decode_key(record, decoded));
  if (decoded.key.schema_format && !has_schema_id(ByteView(), record.headers, RecordPart::kKey)) {
    if (const ByteView key = record.key.view(); key.size() > sizeof(std::int32_t) && key[0] == 0) {
      decoded.key_schema_id = load_be<std::int32_t>(key.data() + 1);
    }
  }
  entry.value_begin = members_.size();
  if (decoded.window) {
    members_.push_back({typed_->window_columns[0].name, decoded.window->start});
    members_.push_back({typed_->window_columns[1].name, decoded.window->end});
  }
  WEIR_TRY_ASSIGN(const bool has_value,
                  decode(typed_ ? typed_->values : values_, record.value, record, decoded.value));
  if (decoded.window) {
    decoded.value.schema = with_window_columns(decoded.value.schema);
  }
  decoded.is_tombstone = !has_value;
  if (!keys_identify_rows_ && repeats_deletion(partition, record, decoded.is_tombstone)) {
    members_.resize(entry.key_begin);
    return {};
  }
  entry.end = members_.size();
  records_.push_back(decoded);
  entries_.push_back(entry);
  return {};
}

// Debezium follows the event of a deletion with a tombstone, which is no further change.
bool DecodedBatch::repeats_deletion(PartitionId partition, const RecordView& record,
                                    bool is_deletion) {
  if (is_deletion && !record.value.is_null()) {
    deleted_keys_[partition] = crc32c(record.key.view_or_empty());
    return false;
  }
  const auto deleted = deleted_keys_.extract(partition);
  return is_deletion && !deleted.empty() && deleted.mapped() == crc32c(record.key.view_or_empty());
}

Status DecodedBatch::decode_key(const RecordView& record, ExportRecord& decoded) {
  if (typed_ && typed_->types.split_key && !record.key.is_null()) {
    return decode_windowed_key(*typed_, record, decoded);
  }
  return decode(typed_ ? typed_->keys : keys_, record.key, record, decoded.key).status();
}

Status DecodedBatch::decode_windowed_key(Typed& typed, const RecordView& record,
                                         ExportRecord& decoded) {
  const std::optional<ExportTypes::WindowedKey> parts = typed.types.split_key(record.key.view());
  if (!parts) {
    return typed.keys.unreadable("it is too short for the window that the application recorded");
  }
  const std::size_t first_member = members_.size();
  WEIR_TRY(decode(typed.keys, parts->key, record, decoded.key).status());
  const ExportWindow window{keep_time(parts->start), keep_time(parts->end), parts->local_start};
  decoded.window = window;
  if (!keys_identify_rows_) {
    return {};
  }
  const std::string_view whole = arena_.keep(fmt::format(
      R"({{"key":{},"start":{}{}}})", decoded.key.whole.json, window.start.json,
      typed.types.has_sessions ? fmt::format(R"(,"end":{})", window.end.json) : std::string()));
  members_.resize(first_member);
  decoded.key = {};
  return split(typed.keys, {whole}, members_, decoded.key);
}

ExportValue DecodedBatch::keep_time(const std::string& text) {
  if (text.empty()) {
    return {};
  }
  const std::string_view json = arena_.keep('"' + text + '"');
  return {ExportValue::Kind::kString, json, json.substr(1, text.size())};
}

std::span<const SchemaField> DecodedBatch::with_window_columns(
    std::span<const SchemaField> schema) {
  const auto [entry, is_new] = typed_->schemas.try_emplace(schema.data(), typed_->window_columns);
  if (is_new) {
    entry->second.insert(entry->second.end(), schema.begin(), schema.end());
  }
  return entry->second;
}

Result<bool> DecodedBatch::decode(FieldConverter& converter, NullableBytes bytes,
                                  const RecordView& record, ExportField& field) {
  if (bytes.is_null()) {
    return false;
  }
  WEIR_TRY_ASSIGN(const FieldConverter::Converted converted,
                  converter.convert(bytes.view(), record.headers, arena_));
  if (converted.event != nullptr &&
      key_shifts_.loses_row(record.key.view_or_empty(), record.headers, *converted.event)) {
    WEIR_WARN("a transaction of topic {} {}", options_.topic, internal::KeyShiftWatch::kProblem);
  }
  if (converted.is_deleted) {
    return false;
  }
  if (converted.new_protobuf_schema != nullptr) {
    WEIR_TRY(renamed_fields_.observe(options_, *converted.new_protobuf_schema));
  }
  field.schema_format = converted.schema_format;
  const std::size_t first_member = members_.size();
  WEIR_TRY(split(converter, converted.form, members_, field));
  for (const auto& [column, text] : converted.documents) {
    const auto member =
        std::ranges::find(std::span(members_).subspan(first_member), column, &ExportMember::name);
    use_document_text(member->value, arena_.keep(text));
  }
  if (converted.other.json.empty()) {
    return true;
  }
  OtherForm& other = other_forms_.emplace_back();
  WEIR_TRY(split(converter, converted.other, other.members, other.field));
  other.field.members = other.members;
  other.field.schema_format = converted.schema_format;
  (converted.is_other_converted ? field.converted : field.unconverted) = &other.field;
  // A table identifies a row by the key's text with the bare numbers.
  if (&converter == &keys_ && field.unconverted != nullptr) {
    field.whole = other.field.whole;
  }
  return true;
}

Status DecodedBatch::split(const FieldConverter& converter, const FieldConverter::Form& form,
                           std::vector<ExportMember>& members, ExportField& field) {
  const Result<ExportValue> whole = splitter_.split(form.json, members);
  if (!whole.ok()) {
    return converter.unreadable(whole.error().message());
  }
  field.whole = *whole;
  field.schema = form.schema;
  if (whole->kind != ExportValue::Kind::kObject && whole->kind != ExportValue::Kind::kNull) {
    members.push_back({"value", *whole});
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
  other_forms_.clear();
  arena_.clear();
  keys_.trim_cache();
  values_.trim_cache();
  if (typed_ != nullptr) {
    typed_->schemas.clear();
    typed_->keys.trim_cache();
    typed_->values.trim_cache();
  }
}

}  // namespace weir::exporting
