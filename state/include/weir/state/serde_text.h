#pragma once

#include <weir/runtime/bytes.h>
#include <weir/runtime/result.h>

#include <optional>
#include <string>
#include <string_view>

/// @file
/// Serialized values as text, for tools that do not have the C++ type.
///
/// `layout` is a recorded type layout, such as `long` or `aggregate<string,double>`
/// (`docs/internals/formats/serde.md`).

namespace weir::state {

/// Returns a value as JSON.
///
/// Numbers, booleans and strings appear as themselves, time points in ISO 8601, maps as objects,
/// and structs and other containers as arrays. If the type is unknown or the bytes do not match it,
/// the result is `{"hex":"..."}`. A Protobuf message has the members "hex" and "decoded", which
/// holds its fields by number.
std::string value_json(std::string_view layout, ByteView bytes);
/// Like `value_json()`, but top-level text and hex have no quotes. Control characters are not
/// escaped.
std::string value_text(std::string_view layout, ByteView bytes);
/// Serializes a value that is given as text. It parses strings, numbers, booleans, time points (in
/// ticks), and JSON for an Avro struct. All other types are given in hex.
///
/// Errors: `kInvalidArgument`.
Result<std::string> value_bytes(std::string_view layout, std::string_view text);

/// @cond INTERNAL
// A key for a message, as JSON of limited length. `layout` is empty if it is not known.
std::string key_excerpt(std::string_view layout, NullableBytes key);
// From now on, this process shows a Protobuf message as `print` does, unless that returns nullopt.
using MessagePrinter = std::optional<std::string> (*)(std::string_view name, ByteView bytes);
void set_message_printer(MessagePrinter print);
/// @endcond

}  // namespace weir::state
