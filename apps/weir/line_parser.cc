#include "apps/weir/line_parser.h"

#include "apps/cli/escape.h"
#include "apps/cli/iso_time.h"

#include <fmt/core.h>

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

}  // namespace

LineParser::LineParser(const ProduceOptions& options)
    : options_(options),
      separator_(options.key_separator.value_or("\t")),
      parses_key_(options.parse_key || (options.key_separator && !options.parse_partition)),
      reads_json_(options.input_format == "json"),
      reads_fields_(options.input_format == "fields") {}

Result<LineParser> LineParser::create(const ProduceOptions& options) {
  LineParser parser(options);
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
  const SchemaInputOptions& schemas = options.schemas;
  if (!schemas.is_used() && (schemas.id_in_header || !schemas.registry.url.empty() ||
                             !schemas.registry.config_file.empty())) {
    return Error(Errc::kInvalidArgument,
                 "the options for a schema registry need --value-schema or --key-schema; "
                 "--value-schema latest uses the topic's registered schema");
  }
  if (!schemas.key.schema.empty() && !parser.parses_key_ && options.input_format == "text") {
    return Error(Errc::kInvalidArgument, "--key-schema needs keys in the input; add --parse-key");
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
    WEIR_TRY_ASSIGN(schemas_, SchemaInput::open(options_.schemas, options_.topic, log));
  }
  return {};
}

Result<log::ProducerRecord> LineParser::parse(std::string_view line) {
  log::ProducerRecord record;
  record.topic = options_.topic;
  record.timestamp = timestamp_;
  record.headers = headers_.view();
  if (options_.partition) {
    record.partition = PartitionId(*options_.partition);
  }
  if (reads_fields_) {
    WEIR_TRY(parse_fields(line, record));
  } else {
    WEIR_TRY(reads_json_ ? parse_json(line, record) : parse_text(line, record));
  }
  if (schemas_) {
    WEIR_TRY(schemas_->encode(record.key, record.value, record.headers,
                              {json_.key_json, json_.value_json}));
  }
  return record;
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
    // A file with CRLF line ends leaves the CR behind the number.
    record.partition = parse_partition_number(line.substr(0, line.find_last_not_of('\r') + 1));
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
  if (json_.timestamp != kNoTimestamp) {
    record.timestamp = json_.timestamp;
  }
  if (is_in_1970(json_.timestamp) && !std::exchange(warned_of_1970_, true)) {
    say("{}: warning: the timestamp {} is read as milliseconds, which is a time in 1970, so "
        "retention may delete such records at once; multiply seconds by 1000\n",
        kProgram, json_.timestamp);
  }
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
