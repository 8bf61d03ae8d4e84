#include "state/schemas/wire_format.h"

#include <weir/runtime/endian.h>
#include <weir/runtime/json_text.h>
#include <weir/runtime/varint.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::state {
namespace {

constexpr char kNumberMagic = 0;
constexpr char kGuidMagic = 1;
constexpr std::size_t kNumberIdBytes = 1 + sizeof(std::int32_t);
constexpr std::size_t kGuidIdBytes = 1 + sizeof(Uuid::bytes);
constexpr std::int32_t kMessageIndexesMax = 100;

bool starts_with_number_id(ByteView bytes) {
  return bytes.size() >= kNumberIdBytes && bytes.front() == kNumberMagic;
}

std::optional<SchemaId> take_schema_id(ByteView& rest) {
  SchemaId id;
  if (starts_with_number_id(rest)) {
    id.number = load_be<std::int32_t>(rest.data() + 1);
    rest.remove_prefix(kNumberIdBytes);
    return id;
  }
  if (rest.size() >= kGuidIdBytes && rest.front() == kGuidMagic) {
    std::memcpy(id.guid.bytes.data(), rest.data() + 1, id.guid.bytes.size());
    rest.remove_prefix(kGuidIdBytes);
    return id;
  }
  return std::nullopt;
}

// A header whose value is null counts as absent.
std::optional<ByteView> find_schema_id_header(HeadersView headers, RecordPart part) {
  if (headers.empty()) {
    return std::nullopt;
  }
  const std::optional<NullableBytes> header = headers.last(schema_id_header(part));
  return header && !header->is_null() ? std::optional(header->view()) : std::nullopt;
}

bool take_index(ByteView& rest, std::int32_t& index) {
  const char* const end = rest.data() + rest.size();
  const char* const next = rest.empty() ? nullptr : read_varint(rest.data(), end, &index);
  if (next == nullptr) {
    return false;
  }
  rest = ByteView(next, end);
  return index >= 0;
}

void append_index(std::int32_t index, std::string& out) {
  char bytes[10];
  out.append(bytes, static_cast<std::size_t>(write_varint(bytes, index) - bytes));
}

void append_message_indexes(MessageIndexes indexes, std::string& out) {
  if (indexes.size() == 1 && indexes.front() == 0) {
    indexes = {};
  }
  append_index(static_cast<std::int32_t>(indexes.size()), out);
  for (const std::int32_t index : indexes) {
    append_index(index, out);
  }
}

}  // namespace

std::string SchemaId::to_string() const {
  if (guid.is_zero()) {
    return fmt::format("id {}", number);
  }
  const std::string hex = hex_text(std::string(guid.bytes.begin(), guid.bytes.end()));
  return fmt::format("GUID {}-{}-{}-{}-{}", hex.substr(0, 8), hex.substr(8, 4), hex.substr(12, 4),
                     hex.substr(16, 4), hex.substr(20));
}

std::string_view schema_id_header(RecordPart part) {
  return part == RecordPart::kKey ? "__key_schema_id" : "__value_schema_id";
}

Result<SchemaFrame> read_schema_frame(ByteView bytes, HeadersView headers, RecordPart part) {
  if (std::optional<ByteView> header = find_schema_id_header(headers, part)) {
    if (const std::optional<SchemaId> id = take_schema_id(*header)) {
      return SchemaFrame{*id, bytes, header};
    }
    return Error(Errc::kCorrupt,
                 fmt::format("the header {} is not byte 1 and a 16-byte GUID; correct the producer",
                             schema_id_header(part)));
  }
  if (const std::optional<SchemaId> id = take_schema_id(bytes)) {
    return SchemaFrame{*id, bytes, std::nullopt};
  }
  return Error(
      Errc::kCorrupt,
      fmt::format("the {} has no schema id in a prefix or in the header {}; {}",
                  part == RecordPart::kKey ? "key" : "value", schema_id_header(part),
                  bytes.starts_with('{') ? "it looks like plain JSON, which JsonSerde reads"
                                         : "was it written without a schema registry?"));
}

Status take_message_indexes(ByteView& rest, std::vector<std::int32_t>& indexes) {
  indexes.clear();
  std::int32_t count = 0;
  bool is_valid = take_index(rest, count) && count <= kMessageIndexesMax;
  for (std::int32_t i = 0; is_valid && i < count; ++i) {
    is_valid = take_index(rest, indexes.emplace_back());
  }
  if (!is_valid) {
    return Error(
        Errc::kCorrupt,
        "the Protobuf message indexes after the schema id are missing, negative or too "
        "many; some old clients write them without zigzag encoding, so update the producer");
  }
  if (indexes.empty()) {
    indexes.push_back(0);
  }
  return {};
}

Result<std::string> encode_schema_id(const RegisteredSchema& schema, SchemaFormat format,
                                     MessageIndexes indexes, SchemaIdLocation location) {
  std::string out;
  if (location == SchemaIdLocation::kPrefix) {
    out.assign(kNumberIdBytes, kNumberMagic);
    store_be(out.data() + 1, schema.id);
  } else if (schema.guid.is_zero()) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("the registry reports no GUID for schema {}, which a schema id header "
                             "needs; write the id as a prefix",
                             schema.id));
  } else {
    out.push_back(kGuidMagic);
    out += std::string(schema.guid.bytes.begin(), schema.guid.bytes.end());
  }
  if (format == SchemaFormat::kProtobuf) {
    append_message_indexes(indexes, out);
  }
  return out;
}

}  // namespace weir::state

bool weir::has_schema_id(ByteView bytes, HeadersView headers, RecordPart part) {
  return state::starts_with_number_id(bytes) ||
         state::find_schema_id_header(headers, part).has_value();
}
