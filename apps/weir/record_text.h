#pragma once

#include "apps/lib/cli/output.h"
#include "apps/lib/cli/readable_json.h"

#include <weir/operators/internal/output_types.h>
#include <weir/runtime/record.h>

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace weir::cli {

// How a record is printed as text.
struct RecordFormat {
  bool print_key = false;
  bool print_headers = false;
  bool print_offset = false;
  bool print_timestamp = false;
  std::string separator = "\t";
  std::string key_format = "string";  // a serde's name, a type layout, or hex
  std::string value_format = "string";
  bool is_chosen = false;  // the command line names a format
  // Set if the keys have windows. `key_format` then applies to the rest of a key.
  std::optional<internal::OutputKeys> windowed_keys = {};
  bool escapes = stdout_is_terminal();  // files and pipes receive the bytes unchanged
  bool is_readable = false;
  bool has_labels = true;  // such as "Offset:", which a heading replaces
  // Set for --readable, if the recorded type is JSON with known members or is binary.
  std::optional<ReadableJson> readable_keys = {};
  std::optional<ReadableJson> readable_values = {};
};

// The format of keys and values that name their schema in a registry.
inline constexpr std::string_view kSchemaFormat = "schema";

// Text that replaces what the formats make of a key or value.
struct DecodedFields {
  std::optional<std::string> key;
  std::optional<std::string> value;
};

// The values of --key-format and --value-format.
std::vector<std::string> field_formats();
// Decodes by a format or a type layout. A number of the wrong size is marked as invalid.
std::string field_text(const NullableBytes& bytes, const std::string& format);

// If the record would be printed as binary data, suggests a format on stderr and returns true.
bool hint_if_binary(const RecordFormat& text, const RecordView& record);

std::string timestamp_text(const RecordFormat& text, Timestamp time);
std::string headers_text(const HeadersView& headers);

// What print_record() writes as text.
std::string record_line(const RecordFormat& text, const TopicPartition& partition,
                        const RecordView& record, const DecodedFields& decoded);
// One line: as text by `text`, or as JSON.
void print_record(Output& out, Format format, const RecordFormat& text,
                  const TopicPartition& partition, const RecordView& record,
                  const DecodedFields& decoded = {});

}  // namespace weir::cli
