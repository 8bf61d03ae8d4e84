#pragma once

#include <weir/state/protobuf_serde.h>
#include <weir/state/serde_context.h>

#include <string>

/// @file
/// The Protobuf serde for topics with a schema registry.

namespace google::protobuf {
class Message;  // completed by the message's own .pb.h
class Descriptor;
}  // namespace google::protobuf

namespace weir {

namespace internal {
Status read_registry_protobuf(ByteView bytes, SerdeContext& context,
                              google::protobuf::Message& message);
Status write_registry_protobuf(const google::protobuf::Message& message, std::string& out,
                               SerdeContext& context);
Status prepare_registry_protobuf(const google::protobuf::Descriptor& type, SerdeContext& context);
}  // namespace internal

/// Serializes a generated Protobuf message in a schema registry's wire formats.
///
/// @code
/// template <> struct weir::Serde<shop::Order> : weir::ProtobufSerde<shop::Order> {};
/// @endcode
///
/// Stores and internal topics contain the bare message, with fields and map entries in order. A key
/// loses the fields that `T` does not have. See `docs/reference/schemas.md`.
///
/// Errors: The same as for AvroSerde.
template <ProtobufMessage T>
struct ProtobufSerde {
  static_assert(std::is_base_of_v<google::protobuf::Message, T>,
                "ProtobufSerde needs descriptors: remove optimize_for = LITE_RUNTIME");
  using InPlaceSerde = ProtobufSerde;  ///< The class that declares `read()` and `read_into()`.

  static constexpr std::string_view kName = "protobuf";  ///< The name of the serde.
  /// Returns the type layout, which an application records to detect a changed type.
  static std::string type_layout() {
    return internal::compose_layout(kName, {std::string(T().GetTypeName())});
  }
  /// Appends the serialized value to `out`.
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

  /// Like `read()` with a context, but overwrites an existing value and reuses its memory.
  static Status read_into(ByteView bytes, T& message, SerdeContext& context) {
    return internal::read_registry_protobuf(bytes, context, message);
  }
  /// Deserializes a value that was read from the topic of `context`.
  static Result<T> read(ByteView bytes, SerdeContext& context) {
    T message;
    WEIR_TRY(read_into(bytes, message, context));
    return message;
  }
  /// Appends the value to `out` in its format for the topic of `context`.
  static Status write(const T& value, std::string& out, SerdeContext& context) {
    return internal::write_registry_protobuf(value, out, context);
  }
  /// Prepares to write to the topic of `context`. It is called at startup.
  static Status prepare_output(SerdeContext& context) {
    return internal::prepare_registry_protobuf(*T::descriptor(), context);
  }
};

}  // namespace weir
