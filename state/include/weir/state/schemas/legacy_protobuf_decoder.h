#pragma once

#include <weir/state/schemas/record_converter.h>

#include <memory>
#include <string>

/// @file
/// Internal: the JSON that release 0.3 gave to Protobuf, by which its exports identify their rows.

namespace weir::internal {

// It gives unset proto2 fields their defaults, and omits groups and extensions.
//
// Threading: one thread at a time.
class LegacyProtobufDecoder {
 public:
  // `registry` outlives the decoder.
  explicit LegacyProtobufDecoder(SchemaRegistry& registry);
  ~LegacyProtobufDecoder();

  // Requires: RecordDecoder has read the key as Protobuf. Errors: kCorrupt if release 0.3 could not
  // convert it; kInvalidArgument or kUnsupported if this version of Protobuf cannot reproduce that
  // JSON; those of the registry.
  Result<std::string> key_to_json(ByteView bytes, HeadersView headers);

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace weir::internal
