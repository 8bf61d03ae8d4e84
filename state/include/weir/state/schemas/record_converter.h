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

namespace weir {

enum class RecordPart : std::uint8_t { kKey, kValue };

// Where a writer puts the schema's id: in front of the payload, or as a GUID in a header.
enum class SchemaIdLocation : std::uint8_t { kPrefix, kHeader };

// Whether a key or value has a schema id header or starts like a prefix. Other binary data can
// start like that too: a small `long` does.
bool has_schema_id(ByteView bytes, HeadersView headers, RecordPart part);

// The schema that a key or value was written with.
struct WriterSchema {
  SchemaHandle registered;
  ParsedSchemaHandle parsed;
  std::vector<std::int32_t> message_indexes;
};

// Converts keys or values in a schema registry's wire formats to JSON, without compiled types.
//
// Errors:    kCorrupt for bad bytes and for an id that the registry does not know. kInvalidConfig
//            for a schema that cannot be parsed, and the registry's outages (is_serde_outage()),
//            say nothing about the record.
// Bounds:    keeps 1,000 schemas; one more empties the cache.
// Threading: one thread at a time. The registry must outlive the decoder.
class RecordDecoder {
 public:
  RecordDecoder(SchemaRegistry& registry, RecordPart part);
  RecordDecoder(RecordDecoder&&) noexcept;
  RecordDecoder& operator=(RecordDecoder&&) noexcept;
  ~RecordDecoder();

  // Appends the JSON, or leaves `out` unchanged after an error. Returns the same pointer for
  // records of the same schema and message while that is cached.
  Result<std::shared_ptr<const WriterSchema>> to_json(ByteView bytes, HeadersView headers,
                                                      std::string& out);

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

// Converts JSON to keys or values of one registered schema.
//
// Threading: immutable and thread-safe.
class RecordEncoder {
 public:
  struct Options {
    RecordPart part = RecordPart::kValue;
    SchemaIdLocation id_location = SchemaIdLocation::kPrefix;
    // The name of a Protobuf message; empty selects the first one.
    std::string message = {};
  };

  // Errors: kInvalidArgument; those of the registry, which resolves the schema's references.
  static Result<RecordEncoder> create(SchemaRegistry& registry, const RegisteredSchema& schema,
                                      const Options& options);

  // Chooses the subject and the id's location by the environment's settings, as a serde does, and
  // registers or looks up `definition`. Without one, it uses the subject's latest version.
  // Requires: the environment has a registry. Errors: also kInvalidConfig.
  static Result<RecordEncoder> for_topic(const SerdeEnvironment& environment,
                                         std::string_view topic,
                                         const std::optional<SchemaDefinition>& definition,
                                         Options options);

  // Appends the key or value to `out`, and replaces or removes the schema id in `headers`.
  // Errors: kInvalidArgument if the JSON does not fit the schema; nothing is changed then.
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
