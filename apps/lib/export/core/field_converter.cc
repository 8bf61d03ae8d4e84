#include "apps/lib/export/core/field_converter.h"

#include "apps/lib/export/core/cell_text.h"

#include <weir/export/export.h>
#include <weir/runtime/endian.h>
#include <weir/runtime/json_text.h>
#include <weir/runtime/logger.h>
#include <weir/state/internal/type_layout.h>
#include <weir/state/schemas/protobuf_json_changes.h>
#include <weir/state/serde_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::exporting {
namespace {

using Type = SchemaField::Type;

struct NumberFormat {
  std::string_view name;
  Type type;
};
constexpr NumberFormat kNumberFormats[] = {
    {"short", Type::kInt32},  {"integer", Type::kInt32}, {"long", Type::kInt64},
    {"float", Type::kFloat},  {"double", Type::kDouble}, {"int8", Type::kInt32},
    {"bool", Type::kBoolean}, {"uint8", Type::kInt32},   {"uint16", Type::kInt32},
    {"uint32", Type::kInt64}, {"uint64", Type::kDecimal}};

// Ids start at 1, so five zeros begin a small `long`, about which no registry needs to be asked.
bool is_registered(ByteView bytes, HeadersView headers, RecordPart part) {
  constexpr ByteView kIdZero("\0\0\0\0\0", 5);
  return has_schema_id(bytes.starts_with(kIdZero) ? ByteView() : bytes, headers, part);
}

bool needs_no_escape(char byte) {
  return byte >= 0x20 && byte < 0x7f && byte != '"' && byte != '\\';
}

internal::ConnectContent connect_content(std::string_view format) {
  using Content = internal::ConnectContent;
  if (format == "debezium") {
    return Content::kChangeEvent;
  }
  return format == "connect" ? Content::kRow : Content::kUnits;
}

}  // namespace

FieldConverter::FieldConverter(RecordPart part, std::string format, SchemaRegistry* registry,
                               std::string_view topic)
    : part_(part),
      format_(std::move(format)),
      detects_schema_(format_ == "auto"),
      connect_(connect_content(format_), registry) {
  const std::map<std::string_view, Kind> kinds = {
      {"auto", part == RecordPart::kKey ? Kind::kString : Kind::kJson},
      {"json", Kind::kJson},
      {"string", Kind::kString},
      {"hex", Kind::kHex},
      {"windowed", Kind::kWindow},
      {"session_windowed", Kind::kSession},
      {"schema", Kind::kSchema},
      {"connect", Kind::kConnect},
      {"debezium", Kind::kConnect}};
  if (const auto found = kinds.find(format_); found != kinds.end()) {
    kind_ = found->second;
  }
  for (const NumberFormat& number : kNumberFormats) {
    if (number.name == format_) {
      declared_.push_back({.name = "value", .type = number.type});
    }
  }
  if (registry != nullptr) {
    decoder_.emplace(*registry, part, topic);
  }
}

Result<FieldConverter::Converted> FieldConverter::convert(ByteView bytes, HeadersView headers,
                                                          TextArena& arena) {
  json_.clear();
  switch (detects_schema_ && is_registered(bytes, headers, part_) ? Kind::kSchema : kind_) {
    case Kind::kJson:
      return Converted{{bytes}};
    case Kind::kString:
      WEIR_TRY(append_string(bytes));
      break;
    case Kind::kHex:
      json_.append("\"").append(hex_text(bytes)).append("\"");
      break;
    case Kind::kLayout:
      WEIR_TRY(append_by_layout(bytes));
      break;
    case Kind::kWindow:
    case Kind::kSession:
      WEIR_TRY(append_window(bytes));
      break;
    case Kind::kSchema:
      return convert_registered(bytes, headers, arena);
    case Kind::kConnect:
      return is_registered(bytes, headers, part_) ? convert_registered(bytes, headers, arena)
                                                  : convert_connect(bytes, nullptr, arena);
  }
  return Converted{{arena.keep(json_), declared_}};
}

Error FieldConverter::unreadable(std::string_view reason) const {
  return Error(
      Errc::kInvalidRecord,
      fmt::format("cannot read the {0} in format {1}: {2}; if the topic has another format, "
                  "set --{0}-format, for example to {3}, long or hex",
                  part_ == RecordPart::kKey ? "key" : "value", format_, reason,
                  part_ == RecordPart::kKey ? "windowed" : "string"));
}

void FieldConverter::trim_cache() {
  constexpr std::size_t kSchemasMax = 1000;
  if (schemas_.size() > kSchemasMax) {
    schemas_.clear();
  }
  connect_.trim_cache();
}

Status FieldConverter::append_string(ByteView bytes) {
  if (std::ranges::all_of(bytes, needs_no_escape)) {
    json_.append("\"").append(bytes).append("\"");
    return {};
  }
  // Binary numbers and windows are often valid UTF-8, but they nearly always contain a zero.
  if (!is_utf8(bytes) || (detects_schema_ && bytes.find('\0') != ByteView::npos)) {
    return unreadable("it is not UTF-8 text");
  }
  json_ += json_string(bytes);
  return {};
}

Status FieldConverter::append_by_layout(ByteView bytes) {
  json_ += state::value_json(format_, bytes);
  if (json_.starts_with('{') && json_ == fmt::format(R"({{"hex":"{}"}})", hex_text(bytes))) {
    return unreadable(fmt::format("it has {} bytes", bytes.size()));
  }
  return {};
}

// The layouts of Serde<Windowed<std::string>> and Serde<SessionWindowed<std::string>>.
Status FieldConverter::append_window(ByteView bytes) {
  const auto window = state::WindowedLayout{"string", kind_ == Kind::kSession}.split(bytes);
  if (!window) {
    return unreadable(fmt::format("it has {} bytes", bytes.size()));
  }
  json_ += R"({"key":)";
  WEIR_TRY(append_string(window->key));
  if (window->start < 0 || window->end.value_or(0) < 0) {
    return unreadable("the window is before 1970");
  }
  append_iso_time(window->start, json_ += R"(,"start":")");
  if (window->end) {
    append_iso_time(*window->end, json_ += R"(","end":")");
  }
  json_ += R"("})";
  return {};
}

Result<FieldConverter::Converted> FieldConverter::convert_registered(ByteView bytes,
                                                                     HeadersView headers,
                                                                     TextArena& arena) {
  if (!decoder_) {
    return unreadable("it has a schema id, but the export has no schema registry");
  }
  const auto writer = decoder_->to_json(bytes, headers, json_);
  if (!writer.ok()) {
    return writer.error().code() == Errc::kCorrupt ? unreadable(writer.error().message())
                                                   : writer.error();
  }
  if (kind_ == Kind::kConnect) {
    return convert_connect(json_, *writer, arena);
  }
  const SchemaFormat format = (*writer)->parsed->format();
  auto entry = schemas_.find(*writer);
  const bool is_new = entry == schemas_.end();
  if (is_new) {
    WEIR_TRY_ASSIGN(const bool names_units, connect_.names_units(*writer));
    CachedSchema cached{
        (*writer)->parsed->fields((*writer)->message_indexes), names_units,
        format == SchemaFormat::kProtobuf && internal::has_protobuf_json_changed(**writer, part_)};
    entry = schemas_.emplace(*writer, std::move(cached)).first;
  }
  if (refuses_changed_forms_ && entry->second.has_changed_json) {
    return changed_form(
        "the JSON of its Protobuf schema has changed for optional fields, enums, groups and "
        "extensions of proto2, and for Any and Value");
  }
  Converted plain{{arena.keep(json_), entry->second.fields}, format};
  if (is_new && part_ == RecordPart::kValue && format == SchemaFormat::kProtobuf) {
    plain.new_protobuf_schema = entry->first.get();
  }
  return entry->second.names_units ? convert_units(plain, *writer, arena) : plain;
}

Result<FieldConverter::Converted> FieldConverter::convert_units(
    Converted plain, const std::shared_ptr<const WriterSchema>& writer, TextArena& arena) {
  Result<Converted> converted = convert_connect(json_, writer, arena);
  if (refuses_changed_forms_) {
    if (!converted.ok() && converted.error().code() != Errc::kInvalidRecord) {
      return converted;
    }
    if (!converted.ok() || converted->form.json != plain.form.json) {
      return changed_form(
          "the fields that have a connect.name in its Avro schema are now converted");
    }
    return plain;
  }
  if (part_ == RecordPart::kKey && plain.form.schema.empty()) {
    plain.other = converted.ok() ? converted->form : Form();
    plain.is_other_converted = true;
    return plain;
  }
  if (converted.ok()) {
    converted->other = plain.form;
  }
  return converted;
}

Error FieldConverter::changed_form(std::string_view cause) const {
  return Error(Errc::kInvalidConfig,
               fmt::format("release 0.3 began this export, and the next {} would be written in "
                           "another form than the earlier ones: {}; export to a new destination",
                           part_ == RecordPart::kKey ? "key" : "value", cause));
}

Result<FieldConverter::Converted> FieldConverter::convert_connect(
    std::string_view json, const std::shared_ptr<const WriterSchema>& writer, TextArena& arena) {
  row_.clear();
  Result<internal::ConnectDecoder::Row> row = connect_.read(json, writer, row_);
  if (!row.ok() && row.error().code() != Errc::kCorrupt) {
    return row.error();
  }
  if (!row.ok()) {
    return Error(Errc::kInvalidRecord, fmt::format("cannot read the {} in format {}: {}",
                                                   part_ == RecordPart::kKey ? "key" : "value",
                                                   format_, row.error().message()));
  }
  if (part_ == RecordPart::kValue && !row->has_schema && !row->is_deleted &&
      !std::exchange(warned_of_no_schema_, true)) {
    WEIR_WARN(
        "the records have no schema, so dates and times may be exported as bare numbers, "
        "decimals and bytes as Base64, and JSON as strings; set the converter's schemas.enable to "
        "true");
  }
  event_ = std::move(row->notes);
  // Bytes have the form that they have in Avro, whatever the converter.
  return Converted{{arena.keep(row_), row->fields},
                   row->has_schema ? std::optional(SchemaFormat::kAvro) : std::nullopt,
                   row->is_deleted,
                   {},
                   false,
                   std::move(row->documents),
                   nullptr,
                   &event_};
}

}  // namespace weir::exporting

std::vector<std::string> weir::export_formats() {
  std::vector<std::string> names = {"auto",    "json",     "schema",           "string",
                                    "hex",     "windowed", "session_windowed", "connect",
                                    "debezium"};
  for (const exporting::NumberFormat& number : exporting::kNumberFormats) {
    names.emplace_back(number.name);
  }
  return names;
}
