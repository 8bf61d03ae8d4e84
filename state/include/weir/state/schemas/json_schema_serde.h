#pragma once

#include <weir/state/json_serde.h>
#include <weir/state/serde_context.h>

#include <string>
#include <string_view>
#include <typeinfo>

/// @file
/// The JSON Schema serde for topics with a schema registry.

namespace weir {

namespace internal {

// What JsonSchemaSerde knows about a type.
struct JsonSchemaType {
  const std::type_info* type = nullptr;
  JsonShapeOf shape = nullptr;  // null unless the type is described
  std::string_view given = {};  // empty: the schema is derived from the shape
  void (*write)(const void* value, std::string& out) = nullptr;
};

std::string json_schema_text(const JsonSchemaType& type);
// Returns the JSON within `bytes`.
Result<ByteView> read_registry_json(ByteView bytes, SerdeContext& context,
                                    const JsonSchemaType& type);
Status write_registry_json(const void* value, const JsonSchemaType& type, std::string& out,
                           SerdeContext& context);
Status prepare_registry_json(const JsonSchemaType& type, SerdeContext& context);

}  // namespace internal

/// Serializes like JsonSerde, in a schema registry's wire formats.
///
/// @code
/// template <> struct weir::Serde<Order> : weir::JsonSchemaSerde<Order> {};
/// @endcode
///
/// The schema is derived from the struct's Boost.Describe declaration. To use another schema, and
/// to validate every record against it, add `static constexpr std::string_view kSchema` with its
/// text to the specialization. Stores and internal topics contain plain JSON. See
/// `docs/reference/schemas.md`.
///
/// Errors: The same as for AvroSerde.
template <class T>
struct JsonSchemaSerde {
  static constexpr std::string_view kName = JsonSerde<T>::kName;  ///< The name of the serde.
  static constexpr bool kIsNeverEmpty = true;  ///< A serialized value is never empty.
  using InPlaceSerde = JsonSchemaSerde;  ///< The class that declares `read()` and `read_into()`.

  /// Returns the type layout, which an application records to detect a changed type.
  static std::string type_layout() { return JsonSerde<T>::type_layout(); }
  /// @cond INTERNAL
  static std::string_view member_name(T& value, const void* address)
    requires(internal::has_described_struct<T>())
  {
    return JsonSerde<T>::member_name(value, address);
  }
  /// @endcond
  /// Appends the serialized value to `out`.
  static void write(const T& value, std::string& out) { JsonSerde<T>::write(value, out); }
  /// Deserializes a value.
  ///
  /// Errors: `kCorrupt`.
  static Result<T> read(ByteView bytes) { return JsonSerde<T>::read(bytes); }

  /// Deserializes a value that was read from the topic of `context`.
  static Result<T> read(ByteView bytes, SerdeContext& context) {
    WEIR_TRY_ASSIGN(const ByteView text, internal::read_registry_json(bytes, context, type()));
    return JsonSerde<T>::read(text);
  }
  /// Like `read()`, but overwrites an existing value and reuses its memory.
  static Status read_into(ByteView bytes, T& value, SerdeContext& context)
    requires(internal::has_described_struct<T>())
  {
    WEIR_TRY_ASSIGN(const ByteView text, internal::read_registry_json(bytes, context, type()));
    return JsonSerde<T>::read_into(text, value);
  }
  /// Appends the value to `out` in its format for the topic of `context`.
  static Status write(const T& value, std::string& out, SerdeContext& context) {
    return internal::write_registry_json(&value, type(), out, context);
  }
  /// Prepares to write to the topic of `context`. It is called at startup.
  static Status prepare_output(SerdeContext& context) {
    return internal::prepare_registry_json(type(), context);
  }

  /// Returns the schema that the serde registers.
  static std::string schema() { return internal::json_schema_text(type()); }

 private:
  static internal::JsonSchemaType type() {
    internal::JsonSchemaType result{.type = &typeid(T)};
    result.write = [](const void* value, std::string& out) {
      JsonSerde<T>::write(*static_cast<const T*>(value), out);
    };
    if constexpr (requires { Serde<T>::kSchema; }) {
      result.given = Serde<T>::kSchema;
    } else {
      static_assert(internal::has_described_struct<T>(),
                    "JsonSchemaSerde cannot derive a schema for this type: declare it with "
                    "BOOST_DESCRIBE_STRUCT, or add kSchema to its weir::Serde");
      result.shape = internal::json_shape_of<T>;
    }
    return result;
  }
};

}  // namespace weir
