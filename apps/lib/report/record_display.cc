#include "apps/lib/report/record_display.h"

#include "apps/lib/report/json_values.h"

namespace weir::report {

std::size_t ShownRecord::text_bytes() const {
  const auto size = [](const std::optional<Field>& field) {
    return sizeof(Field) + (field ? field->text.size() : 0);
  };
  std::size_t bytes = size(key) + size(value);
  for (const auto& [name, field] : headers) {
    bytes += name.size() + size(field);
  }
  return bytes;
}

Json shown_record_json(const ShownRecord& record) {
  const auto header_json = [](const auto& header) {
    return Json{{"name", header.first}, {"value", field_json(header.second)}};
  };
  return {
      {"partition", record.partition},           {"offset", wide(record.offset)},
      {"timestamp", wide(record.timestamp)},     {"key", field_json(record.key)},
      {"value", field_json(record.value)},       {"headers", array_of(record.headers, header_json)},
      {"headersOmitted", record.headers_omitted}};
}

RecordDisplay::RecordDisplay(const RecordFormats& formats, SchemaRegistry* registry)
    : formats_(formats),
      keys_(formats.key, registry, RecordPart::kKey),
      values_(formats.value, registry, RecordPart::kValue) {
  keys_.use_recorded_type(formats.recorded);
  values_.use_recorded_type(formats.recorded);
  keys_.use_topic(formats.topic);
  values_.use_topic(formats.topic);
}

bool RecordDisplay::contains(const RecordFilter& filter, const RecordView& record) {
  const std::string_view text = filter.contains;
  if (text.empty() || (filter.in_value && values_.contains(record.value, record.headers, text)) ||
      (filter.in_key && keys_.contains(record.key, record.headers, text))) {
    return true;
  }
  bool is_found = false;
  for (const HeaderView& header : filter.in_headers ? record.headers : HeadersView()) {
    is_found = is_found || header.name.find(text) != ByteView::npos ||
               headers_.contains(header.value, {}, text);
  }
  return is_found;
}

Result<bool> RecordDisplay::matches(const RecordFilter& filter, const RecordView& record) {
  if ((!filter.key || keys_.equals(record.key, record.headers, *filter.key)) &&
      contains(filter, record)) {
    return true;
  }
  for (const FieldDecoder* decoder : {&keys_, &values_}) {
    if (const Status& failure = decoder->registry_failure();
        !failure.ok() && is_retriable(failure.error().code())) {
      return Error(failure.error())
          .with_context("cannot search decoded records (the format text needs no registry)");
    }
  }
  return false;
}

ShownRecord RecordDisplay::show(std::int32_t partition, const RecordView& record) {
  const std::size_t bytes_max = formats_.field_bytes_max;
  ShownRecord shown{.partition = partition,
                    .offset = record.offset,
                    .timestamp = record.timestamp,
                    .key = keys_.decode(record.key, record.headers, bytes_max),
                    .value = values_.decode(record.value, record.headers, bytes_max)};
  for (const HeaderView& header : record.headers) {
    if (shown.headers.size() < formats_.headers_max) {
      shown.headers.emplace_back(header.name, headers_.decode(header.value, {}, bytes_max));
    }
  }
  shown.headers_omitted = record.headers.count() - shown.headers.size();
  return shown;
}

const Status& RecordDisplay::registry_failure() const {
  return values_.registry_failure().ok() ? keys_.registry_failure() : values_.registry_failure();
}

}  // namespace weir::report
