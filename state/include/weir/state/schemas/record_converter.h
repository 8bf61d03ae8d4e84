#pragma once

#include <weir/runtime/record.h>
#include <weir/state/schemas/parsed_schema.h>
#include <weir/state/schemas/schema_registry.h>
#include <weir/state/serde_context.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// @file
/// Conversions between JSON and records in a schema registry's wire formats, without compiled
/// types.

namespace weir {

/// A part of a record.
enum class RecordPart : std::uint8_t {
  kKey,   ///< The key.
  kValue  ///< The value.
};

/// Where a writer puts the id of the schema.
enum class SchemaIdLocation : std::uint8_t {
  kPrefix,  ///< In front of the payload.
  kHeader   ///< In a header, as a GUID.
};

/// Returns whether a key or value has a schema id header or starts like a schema id prefix. Other
/// binary data, such as a small `long`, can start like that too.
bool has_schema_id(ByteView bytes, HeadersView headers, RecordPart part);

/// The schema that a key or value was written with.
struct WriterSchema {
  SchemaHandle registered;    ///< Its entry in the registry.
  ParsedSchemaHandle parsed;  ///< The parsed schema.
  /// The position of a Protobuf message; see MessageIndexes.
  std::vector<std::int32_t> message_indexes;
};

/// Converts keys or values in a schema registry's wire formats to JSON.
///
/// Errors: `kCorrupt` for invalid bytes, or for an id that the registry does not know.
/// `kInvalidConfig` for a schema that cannot be parsed, and registry outages (`is_serde_outage()`),
/// do not imply that the record is invalid.
///
/// Bounds: It caches 1,000 schemas; one more empties the cache.
///
/// Threading: One thread at a time.
class RecordDecoder {
 public:
  /// Creates a decoder for keys or for values. `registry` must outlive it.
  RecordDecoder(SchemaRegistry& registry, RecordPart part);
  /// The same for the records of one topic. It warns of an id that is registered only for others,
  /// because that id may come from another registry.
  RecordDecoder(SchemaRegistry& registry, RecordPart part, std::string_view topic);
  ///@{
  /// Takes over another decoder.
  RecordDecoder(RecordDecoder&&) noexcept;
  RecordDecoder& operator=(RecordDecoder&&) noexcept;
  ///@}
  ~RecordDecoder();

  /// Appends the JSON to `out`, which is unchanged after an error. Returns the writer's schema.
  /// That is the same pointer for all records of one schema and message, as long as it is cached.
  Result<std::shared_ptr<const WriterSchema>> to_json(ByteView bytes, HeadersView headers,
                                                      std::string& out);

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

/// Converts JSON to keys or values of one registered schema.
///
/// Threading: Immutable and thread-safe.
class RecordEncoder {
 public:
  /// The options of an encoder.
  struct Options {
    RecordPart part = RecordPart::kValue;  ///< Whether it encodes keys or values.
    SchemaIdLocation id_location = SchemaIdLocation::kPrefix;  ///< Where it puts the schema id.
    std::string message = {};  ///< The name of a Protobuf message; empty selects the first one.
  };

  /// Creates an encoder for a registered schema.
  ///
  /// Errors: `kInvalidArgument`; errors of the registry, which resolves the schema's references.
  static Result<RecordEncoder> create(SchemaRegistry& registry, const RegisteredSchema& schema,
                                      const Options& options);

  /// Creates an encoder for a topic, and registers or looks up `definition`. Without a definition,
  /// it uses the subject's latest version. Like a serde, it chooses the subject and the location of
  /// the id by the environment's settings.
  ///
  /// Requires: The environment has a registry.
  ///
  /// Errors: Those of `create()`; `kInvalidConfig`.
  static Result<RecordEncoder> for_topic(const SerdeEnvironment& environment,
                                         std::string_view topic,
                                         const std::optional<SchemaDefinition>& definition,
                                         Options options);

  /// Appends the key or value to `out`, and replaces or removes the schema id in `headers`.
  ///
  /// Errors: `kInvalidArgument` if the JSON does not fit the schema. Nothing is changed then.
  Status from_json(std::string_view json, std::string& out, Headers& headers) const;

 private:
  RecordEncoder() = default;

  ParsedSchemaHandle schema_;
  std::vector<std::int32_t> message_indexes_;
  RecordPart part_ = RecordPart::kValue;
  std::string prefix_;
  std::string header_;
};

}  // namespace weir
