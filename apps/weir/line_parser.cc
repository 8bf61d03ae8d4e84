#include "apps/weir/line_parser.h"

#include "apps/lib/cli/format_options.h"
#include "apps/lib/input/input_paths.h"
#include "apps/lib/input/iso_time.h"
#include "apps/lib/input/json_lines.h"
#include "apps/lib/input/parquet_input.h"
#include "apps/lib/input/text/escape.h"
#include "apps/lib/input/text_value.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

namespace weir::cli {
namespace {

std::optional<PartitionId> parse_partition_number(std::string_view text) {
  std::int32_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  const bool ok = error == std::errc() && end == text.data() + text.size() && value >= 0;
  return ok ? std::optional(PartitionId(value)) : std::nullopt;
}

bool has_named_fields(const ProduceOptions& options) {
  return !options.key_fields.empty() || options.timestamp_field;
}

bool has_time_options(const FileFormat& format) {
  return !format.date_format.empty() || !format.time_zone.empty() || !format.time_unit.empty();
}

bool names_csv_columns(const FileFormat& format) {
  return !format.columns.empty() && format.records.empty();
}

bool has_csv_options(const FileFormat& format) {
  return !format.delimiter.empty() || !format.decimal_mark.empty() || !format.quote.empty() ||
         names_csv_columns(format) || !format.round.empty() || !format.totals_row.empty();
}

bool has_csv_name(const ProduceOptions& options, const std::string& path) {
  const std::string extension = content_extension(path);
  return (extension == ".csv" || extension == ".tsv") && options.input_format.empty() &&
         !options.parse_key && !options.key_separator && !options.parse_partition;
}

// Unless an option needs their structure, the lines of a CSV file are stored as they are.
bool is_csv_input(const ProduceOptions& options, const std::string& path) {
  const FileFormat& format = options.format;
  return options.input_format == "csv" ||
         (options.input_format.empty() && names_csv_columns(format)) ||
         (has_csv_name(options, path) &&
          (has_named_fields(options) || has_csv_options(format) || has_time_options(format) ||
           (!format.encoding.empty() && format.encoding != kBinaryEncoding) ||
           !options.schemas.value.schema.empty()));
}

Status check_paths(const ProduceOptions& options, const std::vector<std::string>& paths,
                   const Notices& notices) {
  const bool is_csv = is_csv_input(options, paths.front());
  for (const std::string& path : paths) {
    if (is_csv_input(options, path) != is_csv) {
      return Error(Errc::kInvalidArgument,
                   fmt::format("only one of {} and {} is named like CSV; set --input-format, or "
                               "write them separately",
                               escaped(paths.front()), escaped(path)));
    }
  }
  if (!is_csv && has_csv_name(options, paths.front())) {
    notices.warn(fmt::format(
        "the lines of {} are written as text, including the header; pass --input-format csv for "
        "JSON objects, or --input-format text to confirm this",
        escaped(paths.front())));
  }
  return {};
}

}  // namespace

LineParser::LineParser(const ProduceOptions& options, const std::string& path)
    : options_(options),
      separator_(options.key_separator.value_or("\t")),
      parses_key_(options.parse_key || (options.key_separator && !options.parse_partition)),
      reads_json_(options.input_format == "json"),
      reads_fields_(options.input_format == "fields"),
      reads_csv_(is_csv_input(options, path)),
      named_fields_(options) {}

Status LineParser::check_field_options(const std::string& path) const {
  if ((reads_csv_ || has_named_fields(options_)) &&
      (parses_key_ || options_.parse_partition || reads_json_ || reads_fields_)) {
    return Error(
        Errc::kInvalidArgument,
        "CSV, --key-field and --timestamp-field take whole rows or lines; omit --parse-key, "
        "--key-separator, --parse-partition and any other --input-format");
  }
  if (!reads_csv_ && has_csv_options(options_.format)) {
    return Error(Errc::kInvalidArgument,
                 "--totals-row, --columns, --quote, --round, --delimiter and --decimal-mark apply "
                 "to CSV; add "
                 "--input-format csv");
  }
  if (!options_.format.round.empty() && !options_.schemas.is_used()) {
    return Error(Errc::kInvalidArgument,
                 "--round applies to the decimals of a schema; add --value-schema");
  }
  if (!options_.format.records.empty() &&
      (reads_csv_ || (!reads_json_ && (parses_key_ || reads_partitions())))) {
    return Error(Errc::kInvalidArgument,
                 "--records applies to JSON; omit it for CSV and for lines with separators");
  }
  const bool has_typed_parquet =
      !options_.schemas.value.schema.empty() &&
      (options_.input_format == "parquet" || content_extension(path) == ".parquet");
  if (!reads_csv_ && !has_typed_parquet && !options_.timestamp_field &&
      has_time_options(options_.format)) {
    return Error(
        Errc::kInvalidArgument,
        "--time-zone, --date-format and --time-unit apply to CSV or to one member of JSON "
        "Lines; add --input-format csv or --timestamp-field, or for Parquet --value-schema");
  }
  if (!options_.key_format.empty() && !options_.schemas.key.schema.empty()) {
    return Error(Errc::kInvalidArgument,
                 "--key-schema decides the type of keys; omit --key-format");
  }
  return check_format(options_.format);
}

LineInput::Options LineParser::line_options(std::size_t record_bytes_max) const {
  using Content = LineInput::Content;
  if (reads_json_) {  // which needs up to six characters for one byte
    return {Content::kObjects,
            6 * record_bytes_max,
            {"key", "value", "payload", "headers", "decodedKey", "decodedValue"}};
  }
  LineInput::Options how{Content::kText, record_bytes_max, {}, options_.null_marker};
  for (const SchemaField& field : csv_.values.fields) {
    how.members.push_back(field.name);
  }
  if (has_named_fields(options_)) {
    how.content = Content::kObjects;
  } else if (!options_.schemas.value.schema.empty() && !parses_key_ && !reads_partitions()) {
    how.content = how.members.empty() ? Content::kJson : Content::kObjects;
  }
  return how;
}

Result<bool> LineParser::reads_parquet(InputFile& file, const std::string& path) const {
  FileFormat format = options_.format;
  format.input_format = options_.input_format;
  WEIR_TRY_ASSIGN(const bool has_parquet, is_parquet(file, path, format));
  if (has_parquet && (parses_key_ || reads_partitions() || reads_csv_)) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("{} is Parquet, whose rows have no separators; name the key's column "
                             "with --key-field, and omit the options for text and CSV",
                             file.name()));
  }
  return has_parquet;
}

SchemaLayout LineParser::parquet_columns() const {
  SchemaLayout layout = csv_.values;
  std::vector<std::string> named = options_.key_fields;
  if (options_.timestamp_field) {
    named.push_back(*options_.timestamp_field);
  }
  for (const std::string& name : named) {
    if (!layout.fields.empty() &&
        std::ranges::count(layout.fields, name, &SchemaField::name) == 0) {
      layout.fields.push_back({name});
    }
  }
  return layout;
}

bool LineParser::skips(std::string_view line) const {
  const bool needs_content =
      (parses_key_ && !reads_fields_) || options_.parse_partition || options_.schemas.is_used();
  return needs_content && line != options_.null_marker &&
         line.find_first_not_of(" \t") == std::string_view::npos &&
         line.find(separator_) == std::string_view::npos;
}

Result<LineParser> LineParser::create(const ProduceOptions& options,
                                      const std::vector<std::string>& paths, Notices& notices) {
  LineParser parser(options, paths.front());
  if (parser.separator_.empty()) {
    return Error(Errc::kInvalidArgument, "--key-separator cannot be empty");
  }
  if (parser.reads_json_ && (options.parse_key || options.key_separator || options.null_marker)) {
    return Error(Errc::kInvalidArgument,
                 "--parse-key, --key-separator and --null-marker apply to text input; omit them "
                 "with --input-format json");
  }
  if (parser.reads_fields_ && (options.parse_key || options.parse_partition)) {
    return Error(Errc::kInvalidArgument,
                 "--input-format fields finds the key and the partition itself; omit --parse-key "
                 "and --parse-partition");
  }
  WEIR_TRY(parser.check_field_options(paths.front()));
  WEIR_TRY(check_paths(options, paths, notices));
  parser.csv_.format = options.format;
  if (options.null_marker) {
    parser.csv_.format.null_markers = {*options.null_marker};
  }
  parser.csv_.times = TimeSpelling::of(options.format, notices);
  parser.csv_.key_fields = options.key_fields;
  parser.csv_.timestamp_field = options.timestamp_field;
  if (options.timestamp_field) {
    parser.times_.emplace(std::vector{*options.timestamp_field}, parser.csv_.times, notices);
  }
  const SchemaInputOptions& schemas = options.schemas;
  if (!schemas.is_used() && (schemas.id_in_header || !schemas.registry.url.empty() ||
                             !schemas.registry.config_file.empty())) {
    return Error(Errc::kInvalidArgument,
                 "the options for a schema registry need --value-schema or --key-schema; "
                 "--value-schema latest uses the topic's registered schema");
  }
  if (!schemas.key.schema.empty() && !parser.parses_key_ && options.key_fields.empty() &&
      !parser.reads_json_ && !parser.reads_fields_) {
    return Error(Errc::kInvalidArgument,
                 "--key-schema needs keys in the input; add --parse-key or --key-field");
  }
  for (const std::string_view header : options.headers) {
    const std::size_t equals = header.find('=');
    if (equals == std::string_view::npos) {
      return Error(Errc::kInvalidArgument,
                   fmt::format("invalid header '{}'; write it as name=value", escaped(header)));
    }
    parser.headers_.add(header.substr(0, equals), parser.value_of(header.substr(equals + 1)));
  }
  if (options.timestamp) {
    WEIR_TRY_ASSIGN(parser.timestamp_, parse_time(*options.timestamp));
    if (parser.timestamp_ < 0) {
      return Error(Errc::kInvalidArgument, "--timestamp cannot be before 1970");
    }
  }
  return parser;
}

Status LineParser::open_schemas(Backend& log) {
  if (options_.schemas.is_used()) {
    WEIR_TRY_ASSIGN(SchemaInput schemas, SchemaInput::open(options_.schemas, options_.topic, log));
    if (!options_.key_fields.empty()) {
      WEIR_TRY_ASSIGN(csv_.keys, schemas.layout(RecordPart::kKey));
    }
    if (!reads_json_ && !parses_key_ && !reads_partitions()) {
      WEIR_TRY_ASSIGN(csv_.values, schemas.layout(RecordPart::kValue));
    }
    schemas_ = std::move(schemas);
  }
  return {};
}

log::ProducerRecord LineParser::new_record() const {
  log::ProducerRecord record;
  record.topic = options_.topic;
  record.timestamp = timestamp_;
  record.headers = headers_.view();
  if (options_.partition) {
    record.partition = PartitionId(*options_.partition);
  }
  return record;
}

Result<log::ProducerRecord> LineParser::parse(std::string_view line, std::uint64_t number) {
  log::ProducerRecord record = new_record();
  if (reads_fields_) {
    WEIR_TRY(parse_fields(line, record));
  } else {
    WEIR_TRY(reads_json_ ? parse_json(line, record) : parse_text(line, record));
  }
  WEIR_TRY(times_ ? take_time(line, number, record) : take_named_fields(line, record));
  if (Status encoded = encode(record); !encoded.ok()) {
    const bool is_array = line.starts_with("[{") && encoded.error().code() == Errc::kInvalidRecord;
    return is_array ? Error(Errc::kInvalidRecord,
                            fmt::format("{}; {}", encoded.error().message(), kJsonArrayAdvice))
                    : encoded.error();
  }
  return record;
}

Result<log::ProducerRecord> LineParser::parse(const CsvRow& row) {
  log::ProducerRecord record = new_record();
  record.value = ByteView(row.value);
  WEIR_TRY(take_named_fields(row.fields, record));
  WEIR_TRY(encode(record));
  return record;
}

// Whoever reads the value needs to know what the options say about its time.
Status LineParser::take_time(std::string_view line, std::uint64_t number,
                             log::ProducerRecord& record) {
  const Result<std::string_view> object = times_->convert(line, number);
  if (!object.ok()) {
    return Error(Errc::kInvalidRecord, object.error().message());
  }
  if (has_time_options(options_.format) && !record.value.is_null()) {
    record.value = *object;
  }
  return take_named_fields(*object, record);
}

Status LineParser::encode(log::ProducerRecord& record) {
  if (!options_.key_format.empty() && !record.key.is_null()) {
    WEIR_TRY_ASSIGN(key_, bytes_of_text(options_.key_format, record.key.view()));
    record.key = ByteView(key_);
  }
  return schemas_ ? schemas_->encode(record.key, record.value, record.headers,
                                     {json_.key_json, json_.value_json})
                  : Status();
}

Status LineParser::take_named_fields(std::string_view object, log::ProducerRecord& record) {
  if (!has_named_fields(options_)) {
    return {};
  }
  const NamedFieldForm form{.is_positional = reads_csv_,
                            .key_is_object = !csv_.keys.fields.empty()};
  // In JSON Lines, the conversion of the time has split the object.
  std::span<const ExportMember> members;
  if (times_ && !reads_csv_) {
    members = times_->members();
  }
  if (members.empty()) {
    WEIR_TRY_ASSIGN(members, named_fields_.split(object));
  }
  WEIR_TRY(named_fields_.read(members, form, json_));
  record.key = json_.key ? NullableBytes(*json_.key) : NullableBytes();
  set_timestamp(json_.timestamp, record);
  return {};
}

void LineParser::set_timestamp(Timestamp time, log::ProducerRecord& record) {
  if (time != kNoTimestamp) {
    record.timestamp = time;
  }
  if (is_in_1970(time) && !std::exchange(warned_of_1970_, true)) {
    say("{}: warning: the timestamp {} is read as milliseconds, which is a time in 1970, so "
        "retention may delete such records at once; multiply seconds by 1000\n",
        kProgram, time);
  }
}

Status LineParser::parse_text(std::string_view line, log::ProducerRecord& record) const {
  if (options_.parse_partition) {
    const std::optional<std::string_view> text = take_field(line);
    record.partition = text ? parse_partition_number(*text) : std::nullopt;
    if (!record.partition) {
      return Error(Errc::kInvalidRecord,
                   fmt::format("it does not begin with a partition number and the separator '{}'",
                               escaped(separator_)));
    }
  }
  if (parses_key_) {
    const std::optional<std::string_view> key = take_field(line);
    if (!key) {
      return Error(
          Errc::kInvalidRecord,
          fmt::format("it has no key separator '{}'; check --key-separator and --parse-key",
                      escaped(separator_)));
    }
    record.key = value_of(*key);
  }
  record.value = value_of(line);
  return {};
}

Status LineParser::parse_fields(std::string_view line, log::ProducerRecord& record) const {
  if (const std::optional<std::string_view> key = take_field(line)) {
    record.key = value_of(*key);
  }
  const std::optional<std::string_view> value = take_field(line);
  record.value = value_of(value.value_or(line));
  if (value) {
    record.partition = parse_partition_number(line);
    if (!record.partition) {
      return Error(Errc::kInvalidRecord,
                   fmt::format("its third field is not a partition number; if the value contains "
                               "'{}', choose another --key-separator",
                               escaped(separator_)));
    }
  }
  return {};
}

Status LineParser::parse_json(std::string_view line, log::ProducerRecord& record) {
  WEIR_TRY_ASSIGN(json_, parse_json_record(line, schemas_ ? JsonFieldForms::kBytesAndJson
                                                          : JsonFieldForms::kBytes));
  if (options_.parse_partition) {
    if (!json_.partition) {
      return Error(Errc::kInvalidRecord,
                   "--parse-partition requires a partition number in the field partition");
    }
    record.partition = json_.partition;
  }
  set_timestamp(json_.timestamp, record);
  for (const HeaderView& header : headers_.view()) {
    json_.headers.add(header.name, header.value);
  }
  record.headers = json_.headers.view();
  record.key = json_.key ? NullableBytes(*json_.key) : NullableBytes();
  record.value = json_.value ? NullableBytes(*json_.value) : NullableBytes();
  return {};
}

std::optional<std::string_view> LineParser::take_field(std::string_view& rest) const {
  const std::size_t at = rest.find(separator_);
  if (at == std::string_view::npos) {
    return std::nullopt;
  }
  const std::string_view field = rest.substr(0, at);
  rest.remove_prefix(at + separator_.size());
  return field;
}

NullableBytes LineParser::value_of(std::string_view text) const {
  return options_.null_marker && text == *options_.null_marker ? NullableBytes()
                                                               : NullableBytes(text);
}

}  // namespace weir::cli
