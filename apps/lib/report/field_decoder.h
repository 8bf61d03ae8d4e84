#pragma once

#include "apps/lib/report/json.h"

#include <weir/operators/internal/output_types.h>
#include <weir/runtime/record.h>
#include <weir/state/schemas/record_converter.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace weir::report {

// How much of a field's text a list shows by default.
inline constexpr std::size_t kFieldBytesDefault = 4096;

struct NumberFormat {
  std::string_view name;
  std::size_t size;
};
// The big-endian numbers that a user can choose as a format.
inline constexpr NumberFormat kNumberFormats[] = {
    {"short", 2}, {"integer", 4}, {"long", 8},   {"float", 4},  {"double", 8}, {"int8", 1},
    {"bool", 1},  {"uint8", 1},   {"uint16", 2}, {"uint32", 4}, {"uint64", 8}};
bool is_number_format(std::string_view format);

// A key, value or header value as text. The text is always valid UTF-8.
struct Field {
  // The parts of a windowed key.
  struct Window {
    std::string key;
    std::string start;  // as in internal::OutputKeys::Window, like `end`
    std::string end;
    Timestamp start_ms = 0;
    Timestamp session_end_ms = 0;
  };

  std::size_t size = 0;     // of the stored bytes
  std::string format = {};  // "text", "json", "hex", "avro", "protobuf", or a layout's name
  std::string text = {};
  bool is_truncated = false;
  std::optional<std::int32_t> schema_id = {};
  std::string error = {};  // why the requested format was not used, or the text may be wrong
  std::optional<Window> window = {};  // absent if the text is truncated
};

// Errors: kInvalidArgument, with the formats that a user can choose.
Status check_field_format(std::string_view format);

// Decodes keys or values. The format is one that check_field_format() accepts, or a recorded type
// layout such as "aggregate<string,long>". Bytes that do not fit it are shown as text or hex.
//
// Bounds:    `auto` looks up at most 100 ids that turn out not to be registered, and then no new ones.
// Threading: confined to its owner.
class FieldDecoder {
 public:
  // `registry` may be null; otherwise it outlives the decoder.
  explicit FieldDecoder(std::string format = "auto", SchemaRegistry* registry = nullptr,
                        RecordPart part = RecordPart::kValue);

  // Makes `auto` decode by what an application recorded for these keys or values.
  void use_recorded_type(const internal::OutputType& type);
  // Gives a field an error if the schema ids of this topic belong to another registry.
  void use_topic(std::string_view topic) { topic_ = topic; }

  // nullopt for null. The text is cut to `bytes_max`, between two characters.
  std::optional<Field> decode(const NullableBytes& bytes, HeadersView headers = {},
                              std::size_t bytes_max = kFieldBytesDefault);
  // Whether the bytes or their decoded form contain `text`.
  bool contains(const NullableBytes& bytes, HeadersView headers, std::string_view text);
  // Whether the bytes or their decoded form equal `text`. A window does not count.
  bool equals(const NullableBytes& bytes, HeadersView headers, std::string_view text);

  // Why a schema could not be used, if the record is not the cause. After an outage, the registry
  // is not asked again.
  const Status& registry_failure() const { return registry_failure_; }

 private:
  Field decode_whole(ByteView bytes, HeadersView headers);
  Field decode_unwindowed(ByteView bytes, HeadersView headers);
  Result<Field> decode_with_schema(ByteView bytes, HeadersView headers);
  bool names_schema(ByteView bytes, HeadersView headers);
  void note_failure(const Error& error);
  bool is_shown_as_stored(ByteView bytes, HeadersView headers) const;

  std::string format_;
  std::optional<internal::OutputKeys> windowed_keys_;  // `format_` then applies to the rest
  SchemaRegistry* registry_;
  RecordPart part_;
  std::string topic_;
  std::optional<RecordDecoder> schemas_;
  std::map<std::int32_t, bool> is_registered_;  // by schema id
  std::size_t unregistered_ids_ = 0;
  bool is_registry_down_ = false;
  Status registry_failure_;
};

// null, or {"size","format","text","truncated"}, with "schemaId", "error" and "window" where they apply.
Json field_json(const std::optional<Field>& field);

}  // namespace weir::report
