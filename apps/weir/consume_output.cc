#include "apps/weir/consume_output.h"

#include "apps/weir/serde_text.h"

#include <weir/runtime/json_text.h>

#include <utility>

namespace weir::cli {

bool has_key(const RecordFormat& format, const RecordView& record, const DecodedFields& decoded,
             const std::string& key) {
  if (record.key.is_null()) {
    return false;
  }
  const auto window =
      format.windowed_keys ? format.windowed_keys->split(record.key.view()) : std::nullopt;
  const ByteView bytes = window ? window->key : record.key.view();
  if (decoded.key || format.readable_keys) {
    const std::string json = decoded.key ? *decoded.key : format.readable_keys->of(bytes);
    return json == key || json == json_string(key);
  }
  return format.key_format == "string" ? bytes == key : field_text(bytes, format.key_format) == key;
}

bool ConsumeOutput::may_be_table() const {
  return form_ == Form::kText && format_.escapes && format_.separator == "\t";
}

// Values alone need no table.
void ConsumeOutput::begin_table(const RecordView& first) {
  RecordFormat& format = table_format_.emplace(format_);
  format.print_key = format.print_key || !first.key.is_null();
  format.has_labels = false;
  const bool has_windows = format.print_key && format.windowed_keys.has_value();
  Columns::Row heading;
  for (const auto& [is_shown, name] :
       {std::pair(format.print_timestamp, "TIMESTAMP"), std::pair(format.print_offset, "PARTITION"),
        std::pair(format.print_offset, "OFFSET"), std::pair(format.print_headers, "HEADERS"),
        std::pair(has_windows ? format.windowed_keys->has_key_column() : format.print_key, "KEY"),
        std::pair(has_windows, "WINDOW START"), std::pair(has_windows, "WINDOW END"),
        std::pair(true, "VALUE")}) {
    if (is_shown) {
      heading.emplace_back(name);
    }
  }
  if (heading.size() > 1) {
    table_.emplace(out_, std::move(heading));
  }
}

// Without a recorded type, add_csv() turns each key and value into JSON.
void ConsumeOutput::begin_csv(const std::string& topic) {
  using main_program::ResultForm;
  std::vector<std::string> leading;
  if (format_.print_timestamp) {
    leading.emplace_back("timestamp");
  }
  if (format_.print_offset) {
    leading.insert(leading.end(), {"partition", "offset"});
  }
  if (format_.print_headers) {
    leading.emplace_back("headers");
  }
  const ResultForm form(
      type_.value_or(internal::OutputType{"json", "json"}),
      format_.is_readable ? ResultForm::Style::kReadable : ResultForm::Style::kStored);
  csv_.emplace(main_program::ResultForms{{topic, form}},
               main_program::make_csv_format(exporting::CsvText::kGuarded), leading);
}

// Text that is a JSON object has members, which become columns.
std::string ConsumeOutput::csv_json(ByteView bytes, const std::string& format,
                                    const std::optional<std::string>& decoded) {
  if (decoded) {
    return *decoded;
  }
  if (format == "string" && bytes.starts_with('{') && objects_.split(bytes).ok()) {
    return std::string(bytes);
  }
  return format == "string" ? value_json(format, bytes) : json_string(field_text(bytes, format));
}

Status ConsumeOutput::add_csv(const TopicPartition& partition, RecordView record,
                              const DecodedFields& decoded) {
  std::vector<std::string> leading;
  if (format_.print_timestamp) {
    leading.push_back(timestamp_text(format_, record.timestamp));
  }
  if (format_.print_offset) {
    leading.push_back(std::to_string(partition.partition.value()));
    leading.push_back(std::to_string(record.offset.value()));
  }
  if (format_.print_headers) {
    leading.push_back(record.headers.empty() ? "" : headers_text(record.headers));
  }
  std::string key;
  std::string value;
  if (!type_ && !record.key.is_null()) {
    key = csv_json(record.key.view(), format_.key_format, decoded.key);
    record.key = ByteView(key);
  }
  if (!type_ && !record.value.is_null()) {
    value = csv_json(record.value.view(), format_.value_format, decoded.value);
    record.value = ByteView(value);
  }
  Status added = csv_->add(partition.topic, record, leading);
  return added.ok() ? Status()
                    : std::move(added).error().with_context(fmt::format(
                          "{} offset {}", partition.to_string(), record.offset.value()));
}

Status ConsumeOutput::print(const TopicPartition& partition, const RecordView& record,
                            const DecodedFields& decoded) {
  const bool is_first = !std::exchange(has_begun_, true);
  if (form_ == Form::kCsv) {
    if (is_first) {
      begin_csv(partition.topic);
    }
    return add_csv(partition, record, decoded);
  }
  if (is_first && may_be_table()) {
    begin_table(record);
  }
  if (table_) {
    table_->add(record_line(*table_format_, partition, record, decoded));
  } else {
    print_record(out_, form_ == Form::kJson ? Format::kJson : Format::kText, format_, partition,
                 record, decoded);
  }
  return {};
}

void ConsumeOutput::flush() {
  if (table_) {
    table_->flush();
  }
  out_.flush();
}

Status ConsumeOutput::finish() {
  WEIR_TRY(csv_ ? csv_->print(out_) : Status());
  flush();
  return {};
}

}  // namespace weir::cli
