#include "apps/weir/record_text.h"

#include "apps/lib/cli/json_text.h"
#include "apps/lib/input/text/escape.h"
#include "apps/lib/report/field_decoder.h"
#include "apps/weir/serde_text.h"

#include <weir/state/schemas/record_converter.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::cli {
namespace {

using report::kNumberFormats;
using report::NumberFormat;

// "key" and "value" always hold the stored bytes, so a decoded field gets its own name.
void add_decoded_field(std::string& object, std::string_view name, const NullableBytes& bytes,
                       const std::string& format, const std::optional<std::string>& decoded) {
  if (format != "string" || decoded) {
    object.pop_back();
    const std::string json = decoded ? *decoded : value_json(format, bytes.view_or_empty());
    object += fmt::format(R"(,"{}":{}}})", name, bytes.is_null() ? "null" : json);
  }
}

std::optional<internal::OutputKeys::Window> window_of(const RecordFormat& text,
                                                      const RecordView& record) {
  return text.windowed_keys && !record.key.is_null() ? text.windowed_keys->split(record.key.view())
                                                     : std::nullopt;
}

// Each is followed by the separator.
std::string window_columns(const RecordFormat& text,
                           const std::optional<internal::OutputKeys::Window>& window) {
  if (!window) {
    return {};
  }
  return fmt::format("{1}{0}{2}{0}", text.separator, window->start,
                     window->end.empty() ? "null" : window->end);
}

DecodedFields readable_fields(Format format, const RecordFormat& text, const RecordView& record) {
  const auto show = [format](const std::optional<ReadableJson>& form,
                             const NullableBytes& bytes) -> std::optional<std::string> {
    if (!form || bytes.is_null()) {
      return std::nullopt;
    }
    const std::string json = form->of(bytes.view());
    return format != Format::kJson && json.starts_with('"') ? json.substr(1, json.size() - 2)
                                                            : json;
  };
  const auto window = window_of(text, record);
  return {show(text.readable_keys, window ? NullableBytes(window->key) : record.key),
          show(text.readable_values, record.value)};
}

void print_json_record(Output& out, const RecordFormat& text, const TopicPartition& partition,
                       const RecordView& record, const DecodedFields& decoded) {
  std::string object = json_record(partition, record);
  if (const auto window = window_of(text, record)) {
    object.pop_back();
    object += fmt::format(R"(,"decodedKey":{{"key":{},"start":"{}","end":{}}}}})",
                          decoded.key ? *decoded.key : value_json(text.key_format, window->key),
                          window->start, window->end.empty() ? "null" : '"' + window->end + '"');
  } else {
    add_decoded_field(object, "decodedKey", record.key, text.key_format, decoded.key);
  }
  add_decoded_field(object, "decodedValue", record.value, text.value_format, decoded.value);
  if (text.is_readable && record.timestamp >= 0) {  // "timestamp" stays as weir produce reads it
    object.insert(object.size() - 1, fmt::format(R"(,"decodedTimestamp":"{}")",
                                                 timestamp_text(text, record.timestamp)));
  }
  out.line(object);
}

bool hint_for_field(RecordPart part, ByteView bytes, HeadersView headers,
                    const std::string& format) {
  const bool has_id_header = has_schema_id({}, headers, part);
  if (format != "string" ||
      (bytes.find('\0') == ByteView::npos && is_utf8(bytes) && !has_id_header)) {
    return false;
  }
  const auto* const match = std::ranges::find(kNumberFormats, bytes.size(), &NumberFormat::size);
  std::string_view suggested = has_schema_id(bytes, headers, part) ? kSchemaFormat : "hex";
  if (match != std::end(kNumberFormats) && !has_id_header) {
    suggested = match->name;
  }
  say("weir: this topic has binary {0}s; try --{0}-format {1}\n",
      part == RecordPart::kKey ? "key" : "value", suggested);
  return true;
}

// `out` is an Output or a Line.
template <class Out>
void print_position(Out& out, const RecordFormat& text, const TopicPartition& partition,
                    const RecordView& record) {
  if (text.print_timestamp) {
    out.write(fmt::format("{}{}{}", text.has_labels ? "CreateTime:" : "",
                          timestamp_text(text, record.timestamp), text.separator));
  }
  if (text.print_offset) {
    out.write(fmt::format("{}{}{}{}{}{}", text.has_labels ? "Partition:" : "",
                          partition.partition.value(), text.separator,
                          text.has_labels ? "Offset:" : "", record.offset.value(), text.separator));
  }
}

template <class Out>
void print_text_record(Out& out, const RecordFormat& text, const TopicPartition& partition,
                       const RecordView& record, const DecodedFields& decoded) {
  const auto write = [&](std::string_view field) {
    if (text.escapes) {
      out.write(escaped(field));
    } else {
      out.write(field);
    }
  };
  const auto write_field = [&](const NullableBytes& bytes, const std::string& field_format,
                               const std::optional<std::string>& decoded_field) {
    if (decoded_field) {
      write(*decoded_field);
    } else if (std::string_view(field_format) == "string" && !bytes.is_null()) {
      write(bytes.view());
    } else {
      write(field_text(bytes, field_format));
    }
  };
  print_position(out, text, partition, record);
  if (text.print_headers) {
    write(headers_text(record.headers));
    out.write(text.separator);
  }
  if (text.print_key) {
    const auto window = window_of(text, record);
    if (!window || text.windowed_keys->has_key_column()) {
      write_field(window ? NullableBytes(window->key) : record.key, text.key_format, decoded.key);
      out.write(text.separator);
    }
    out.write(window_columns(text, window));
  }
  write_field(record.value, text.value_format, decoded.value);
  out.write("\n");
}

}  // namespace

std::string timestamp_text(const RecordFormat& text, Timestamp time) {
  return text.is_readable && time >= 0
             ? text.windowed_keys.value_or(internal::OutputKeys(internal::OutputType()))
                   .time_text(time)
             : std::to_string(time);
}

std::string headers_text(const HeadersView& headers) {
  std::string text;
  for (const HeaderView& header : headers) {
    text += fmt::format("{}{}:{}", text.empty() ? "" : ",", header.name,
                        header.value.is_null() ? ByteView("null") : header.value.view());
  }
  return text.empty() ? "NO_HEADERS" : text;
}

std::string field_text(const NullableBytes& bytes, const std::string& format) {
  if (bytes.is_null()) {
    return "null";
  }
  const bool wrong_size = std::ranges::any_of(kNumberFormats, [&](const NumberFormat& known) {
    return known.name == format && known.size != bytes.size();
  });
  return wrong_size ? fmt::format("<invalid {}: 0x{}>", format, hex_text(bytes.view()))
                    : value_text(format, bytes.view());
}

std::vector<std::string> field_formats() {
  std::vector<std::string> names = {"string", "hex"};
  for (const NumberFormat& known : kNumberFormats) {
    names.emplace_back(known.name);
  }
  return names;
}

bool hint_if_binary(const RecordFormat& text, const RecordView& record) {
  return hint_for_field(RecordPart::kValue, record.value.view_or_empty(), record.headers,
                        text.value_format) ||
         (text.print_key && !text.windowed_keys &&
          hint_for_field(RecordPart::kKey, record.key.view_or_empty(), record.headers,
                         text.key_format));
}

std::string record_line(const RecordFormat& text, const TopicPartition& partition,
                        const RecordView& record, const DecodedFields& decoded) {
  struct Line {
    std::string bytes;
    void write(std::string_view part) { bytes += part; }
  } line;
  const bool is_readable = text.readable_keys || text.readable_values;
  print_text_record(line, text, partition, record,
                    is_readable ? readable_fields(Format::kText, text, record) : decoded);
  return std::move(line.bytes);
}

void print_record(Output& out, Format format, const RecordFormat& text,
                  const TopicPartition& partition, const RecordView& record,
                  const DecodedFields& decoded) {
  const auto print = format == Format::kJson ? print_json_record : print_text_record<Output>;
  if (text.readable_keys || text.readable_values) {
    print(out, text, partition, record, readable_fields(format, text, record));
  } else {
    print(out, text, partition, record, decoded);
  }
}

}  // namespace weir::cli
