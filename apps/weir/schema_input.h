#pragma once

#include "apps/lib/input/schema_layout.h"
#include "apps/weir/bare_schema.h"
#include "apps/weir/registry_options.h"

#include <weir/state/schemas/record_converter.h>

#include <optional>
#include <string>
#include <vector>

namespace weir::cli {

// The schemas of `weir produce`.
struct SchemaInputOptions {
  struct Field {
    std::string schema;   // a file, an id or "latest"; empty: the field is written as it is
    std::string message;  // of a Protobuf schema
  };
  Field key;
  Field value;
  bool id_in_header = false;
  bool is_bare = false;  // the records name no schema, and none is registered
  RegistryOptions registry;

  bool is_used() const { return !key.schema.empty() || !value.schema.empty(); }
};

// Converts keys and values from JSON to the wire formats of a schema registry.
class SchemaInput {
 public:
  // Registers the schemas that are given as files.
  static Result<SchemaInput> open(const SchemaInputOptions& options, const std::string& topic,
                                  Backend& log);

  Result<SchemaLayout> layout(RecordPart part) const;

  // A text to try before the field itself.
  struct Alternatives {
    std::optional<std::string_view> key;
    std::optional<std::string_view> value;
  };
  // Null stays null. The results are valid until the next call.
  // Errors: kInvalidRecord if the JSON does not fit; kUnsupported.
  Status encode(NullableBytes& key, NullableBytes& value, HeadersView& headers,
                const Alternatives& alternatives);

 private:
  struct Field {
    std::optional<RecordEncoder> encoder;
    std::optional<BareSchema> bare;  // instead of the encoder
    std::string bytes;
    std::optional<SchemaDefinition> definition;  // absent for the subject's latest version
    std::string subject;
    std::string message;
  };

  SchemaInput() = default;
  static Result<Field> open_field(const SerdeEnvironment& environment, const std::string& topic,
                                  const std::string& schema, const RecordEncoder::Options& options);
  Result<BareSchema> schema_of(const Field& field) const;
  Status convert(Field& field, std::string_view json);
  Status encode_field(Field& field, NullableBytes& bytes,
                      std::optional<std::string_view> alternative);

  std::shared_ptr<SchemaRegistry> registry_;
  Field key_;
  Field value_;
  Headers headers_;
};

}  // namespace weir::cli
