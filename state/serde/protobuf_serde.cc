#include <weir/runtime/json_text.h>
#include <weir/state/protobuf_serde.h>

#include <fmt/format.h>
#include <google/protobuf/descriptor.h>
#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/message.h>

#include <cstdint>
#include <limits>
#include <memory>

namespace weir::internal {

namespace {

namespace pb = google::protobuf;

constexpr auto kMessageBytesMax = static_cast<std::size_t>(std::numeric_limits<int>::max());
// With the 64 levels that can hide in ASCII, this stays below the parser's limit of 100.
constexpr int kPlainDepthMax = 32;

bool has_only_ascii(ByteView bytes) {
  unsigned char all = 0;
  for (const char byte : bytes) {
    all |= static_cast<unsigned char>(byte);
  }
  return all <= 0x7f;
}

bool take_wire_varint(ByteView& bytes, std::uint64_t& value) {
  value = 0;
  for (unsigned shift = 0; shift < 64 && !bytes.empty(); shift += 7) {
    const auto byte = static_cast<unsigned char>(bytes.front());
    bytes.remove_prefix(1);
    value |= std::uint64_t{byte & 0x7fU} << shift;
    if (byte <= 0x7f) {
      return true;
    }
  }
  return false;
}

// Removes the next field from `bytes`. `content` is empty unless the field has a length. Returns
// false for a group.
bool take_wire_field(ByteView& bytes, int& number, ByteView& content) {
  enum WireType : std::uint8_t { kVarint = 0, kFixed64 = 1, kLength = 2, kFixed32 = 5 };
  std::uint64_t tag = 0;
  if (!take_wire_varint(bytes, tag)) {
    return false;
  }
  number = static_cast<int>(tag >> 3U);
  content = {};
  const std::uint64_t type = tag & 7U;
  std::uint64_t size = type == kFixed64 ? 8 : 4;
  if (type == kVarint) {
    return take_wire_varint(bytes, size);
  }
  const bool has_size =
      type == kLength ? take_wire_varint(bytes, size) : type == kFixed64 || type == kFixed32;
  if (!has_size || size > bytes.size()) {
    return false;
  }
  content = bytes.substr(0, type == kLength ? size : 0);
  bytes.remove_prefix(size);
  return true;
}

// The serializer accepts two things that the parser refuses: a string that is not UTF-8, and deep
// nesting. Both need a byte above 0x7f within a field that has a length, because deep nesting makes
// the inner lengths long. Returns false if it cannot rule them out. `type` is null if it is unknown.
// NOLINTNEXTLINE(misc-no-recursion): at most kPlainDepthMax levels
bool is_surely_readable(ByteView bytes, const pb::Descriptor* type, int depth) {
  while (!bytes.empty()) {
    int number = 0;
    ByteView content;
    if (!take_wire_field(bytes, number, content)) {
      return false;
    }
    if (has_only_ascii(content)) {
      continue;
    }
    const pb::FieldDescriptor* field = type == nullptr ? nullptr : type->FindFieldByNumber(number);
    if (field == nullptr ||
        (field->type() == pb::FieldDescriptor::TYPE_STRING && !is_utf8(content))) {
      return false;
    }
    if (field->type() == pb::FieldDescriptor::TYPE_MESSAGE &&
        (depth == kPlainDepthMax ||
         !is_surely_readable(content, field->message_type(), depth + 1))) {
      return false;
    }
  }
  return true;
}

bool is_readable(ByteView bytes, const pb::MessageLite& message) {
  if (is_surely_readable(bytes, nullptr, 0)) {
    return true;
  }
  const auto* described = dynamic_cast<const pb::Message*>(&message);
  if (described != nullptr && is_surely_readable(bytes, described->GetDescriptor(), 0)) {
    return true;
  }
  const std::unique_ptr<pb::MessageLite> parsed(message.New());
  return read_protobuf(bytes, *parsed).ok();
}

// `out` grows by exactly `size`. A StringOutputStream would clear its whole capacity.
void append_message(const pb::MessageLite& message, std::size_t size, std::string& out) {
  out.resize(out.size() + size);
  pb::io::ArrayOutputStream stream(out.data() + out.size() - size, static_cast<int>(size));
  pb::io::CodedOutputStream coded(&stream);
  coded.SetSerializationDeterministic(true);
  message.SerializeWithCachedSizes(&coded);
}

}  // namespace

void write_protobuf(const google::protobuf::MessageLite& message, std::string& out) {
  const std::size_t start = out.size();
  const auto refuse = [&](std::string_view cause) {
    out.resize(start);
    throw_serde_error(
        fmt::format("cannot write protobuf message {}: {}", message.GetTypeName(), cause));
  };
  if (!message.IsInitialized()) {
    refuse(fmt::format("required fields are not set: {}", message.InitializationErrorString()));
  }
  const std::size_t size = message.ByteSizeLong();
  if (size > kMessageBytesMax) {
    refuse("it is larger than 2 GiB");
  }
  append_message(message, size, out);
  if (!is_readable(ByteView(out).substr(start), message)) {
    refuse(
        "a string field is not valid UTF-8 (convert the text or use a bytes field), or messages "
        "are nested more than 100 deep");
  }
}

Status read_protobuf(ByteView bytes, google::protobuf::MessageLite& message) {
  if (bytes.size() > kMessageBytesMax ||
      !message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    const std::string hint = registry_prefix_hint(bytes);
    return Error(
        Errc::kCorrupt,
        fmt::format(
            "{} bytes are not a valid protobuf message {}: {}", bytes.size(), message.GetTypeName(),
            hint.empty() ? "they were written with another type, a string field "
                           "is not UTF-8, or a required field is missing"
                         : hint + ", or write bare messages, as weir produce --no-schema-id does"));
  }
  return {};
}

}  // namespace weir::internal
