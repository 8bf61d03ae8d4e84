#include <weir/state/protobuf_serde.h>

#include <fmt/format.h>
#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/message_lite.h>

#include <algorithm>
#include <limits>
#include <memory>

namespace weir::internal {

namespace {

bool serialize_message(const google::protobuf::MessageLite& message, std::string& out) {
  google::protobuf::io::StringOutputStream stream(&out);
  google::protobuf::io::CodedOutputStream coded(&stream);
  coded.SetSerializationDeterministic(true);
  return message.SerializePartialToCodedStream(&coded);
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
  if (!serialize_message(message, out)) {
    refuse("it is larger than 2 GiB");
  }
  // Only the parser validates strings and nesting. Both faults need a byte above 0x7f: nesting
  // beyond the limit makes the outermost length a multi-byte varint.
  const ByteView bytes = ByteView(out).substr(start);
  if (std::ranges::any_of(bytes, [](unsigned char byte) { return byte > 0x7f; })) {
    const std::unique_ptr<google::protobuf::MessageLite> parsed(message.New());
    if (!read_protobuf(bytes, *parsed).ok()) {
      refuse(
          "a string field is not valid UTF-8 (convert the text or use a bytes field), or messages "
          "are nested more than 100 deep");
    }
  }
}

Status read_protobuf(ByteView bytes, google::protobuf::MessageLite& message) {
  if (bytes.size() > static_cast<std::size_t>(std::numeric_limits<int>::max()) ||
      !message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    const std::string hint = registry_prefix_hint(bytes);
    return Error(Errc::kCorrupt,
                 fmt::format("{} bytes are not a valid protobuf message {}: {}", bytes.size(),
                             message.GetTypeName(),
                             hint.empty() ? "they were written with another type, a string field "
                                            "is not UTF-8, or a required field is missing"
                                          : hint));
  }
  return {};
}

}  // namespace weir::internal
