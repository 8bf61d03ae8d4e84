#pragma once

#include <weir/state/serde.h>

#include <type_traits>

/// @file
/// The serde for generated Protobuf messages, without a schema registry.

namespace google::protobuf {
class MessageLite;  // completed by the message's own .pb.h
}

namespace weir {

/// A generated Protobuf message class.
template <class T>
concept ProtobufMessage =
    std::is_class_v<T> && std::is_base_of_v<google::protobuf::MessageLite, T> &&
    std::is_default_constructible_v<T>;

namespace internal {
// Deterministic within one binary only, so messages are unsuitable as keys of stored data.
// Throws SerdeError, leaving `out` unchanged, if the message could not be parsed again.
void write_protobuf(const google::protobuf::MessageLite& message, std::string& out);
// Errors: kCorrupt, names the message type.
Status read_protobuf(ByteView bytes, google::protobuf::MessageLite& message);
}  // namespace internal

/// Serializes a message in the Protobuf wire format, without any prefix. The bytes are
/// deterministic only within one binary, so messages are unsuitable as keys of stored data.
template <ProtobufMessage T>
struct Serde<T> {
  using InPlaceSerde = Serde;  ///< The class that declares `read()` and `read_into()`.

  static constexpr std::string_view kName = "protobuf";  ///< The name of the serde.
  /// Returns the type layout, which an application records to detect a changed type.
  static std::string type_layout() {
    return internal::compose_layout(kName, {std::string(T().GetTypeName())});
  }
  /// Appends the serialized message to `out`.
  ///
  /// Errors: Throws SerdeError, leaving `out` unchanged, if the message could not be parsed again.
  static void write(const T& value, std::string& out) { internal::write_protobuf(value, out); }
  /// Deserializes a value.
  ///
  /// Errors: `kCorrupt`.
  static Result<T> read(ByteView bytes) {
    T message;
    WEIR_TRY(read_into(bytes, message));
    return message;
  }
  /// Like `read()`, but overwrites an existing value and reuses its memory.
  static Status read_into(ByteView bytes, T& message) {
    return internal::read_protobuf(bytes, message);
  }
};

}  // namespace weir
