#pragma once

#include <weir/runtime/result.h>
#include <weir/runtime/types.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace weir {

enum class SchemaFormat : std::uint8_t { kAvro, kProtobuf, kJsonSchema };

// "AVRO", "PROTOBUF" or "JSON", as in the registry's REST API.
std::string_view schema_format_name(SchemaFormat format);
// Errors: kInvalidArgument, with the accepted names.
Result<SchemaFormat> parse_schema_format(std::string_view name);

// A schema that another schema uses: an Avro type's full name, a Protobuf import path or the
// target of a JSON Schema `$ref`.
struct SchemaReference {
  std::string name;
  std::string subject;
  std::int32_t version = 0;
  friend bool operator==(const SchemaReference&, const SchemaReference&) = default;
};

struct SchemaDefinition {
  SchemaFormat format = SchemaFormat::kAvro;
  // For Protobuf, either the text of a .proto file or a FileDescriptorProto in Base64.
  std::string text;
  std::vector<SchemaReference> references;
  friend bool operator==(const SchemaDefinition&, const SchemaDefinition&) = default;
};

// Fields that the registry did not report are zero or empty.
struct RegisteredSchema {
  std::int32_t id = 0;
  Uuid guid;
  std::string subject;
  std::int32_t version = 0;
  SchemaDefinition definition;
};

using SchemaHandle = std::shared_ptr<const RegisteredSchema>;

// A schema registry: a remote one or the built-in one.
//
// Errors:    kNotFound only if the registry answered that the schema or subject does not exist;
//            kInvalidArgument for an invalid or incompatible schema; kUnauthorized; kUnavailable
//            for a failure that a later call may not have; kInvalidConfig if its topic is unusable.
// Threading: thread-safe. A call can block for a bounded time.
class SchemaRegistry {
 public:
  static constexpr std::int32_t kLatestVersion = -1;

  virtual ~SchemaRegistry() = default;

  virtual Result<SchemaHandle> schema_by_id(std::int32_t id) = 0;
  virtual Result<SchemaHandle> schema_by_guid(const Uuid& guid) = 0;
  // Also finds a deleted version by its number, because references to it remain valid.
  virtual Result<SchemaHandle> schema_version(std::string_view subject, std::int32_t version) = 0;
  // Returns the existing version if the subject already has an equal schema.
  virtual Result<SchemaHandle> register_schema(std::string_view subject,
                                               const SchemaDefinition& definition) = 0;
  // Finds the version of the subject that equals the schema, and registers nothing.
  virtual Result<SchemaHandle> look_up(std::string_view subject,
                                       const SchemaDefinition& definition) = 0;
  // The reasons why register_schema() would refuse the schema; empty if it is compatible.
  virtual Result<std::vector<std::string>> incompatibilities(
      std::string_view subject, const SchemaDefinition& definition) = 0;
  virtual Result<std::vector<std::string>> subjects() = 0;
  virtual Result<std::vector<std::int32_t>> versions(std::string_view subject) = 0;
};

}  // namespace weir
