#pragma once

#include "state/schemas/wire_format.h"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace weir::state {

// Finds the schema that a key or value was written with. A schema that is cached costs no lock,
// allocation or registry call.
//
// Threading: confined to its owner.
class WriterSchemas {
 public:
  // One more empties the cache.
  static constexpr std::size_t kSchemasMax = 1000;

  struct Entry {
    std::shared_ptr<const WriterSchema> schema;
    // For the owner: whether its type can read the schema, and what it has prepared for that.
    std::optional<Status> verdict;
    std::shared_ptr<const void> plan;
  };
  struct Payload {
    Entry* entry = nullptr;  // valid until the next read()
    ByteView bytes;
  };

  enum class Subjects : std::uint8_t { kOfTopic, kAny };

  // With a `topic`, it warns of ids that belong to another registry, or to other `subjects`.
  WriterSchemas(SchemaRegistry& registry, RecordPart part, std::string_view topic = {},
                Subjects subjects = Subjects::kOfTopic)
      : registry_(registry), part_(part), topic_(topic), subjects_(subjects) {}

  // Errors: kCorrupt for a bad frame or an unknown id; kInvalidConfig for a schema
  //         that cannot be parsed; otherwise the registry's.
  Result<Payload> read(ByteView bytes, HeadersView headers);

 private:
  struct Known {
    SchemaHandle registered;
    ParsedSchemaHandle parsed;
    // By message indexes; bounded by the messages of the schema.
    std::map<std::vector<std::int32_t>, Entry> entries = {};
  };

  Result<Known*> fetch(const SchemaId& id);
  Result<Entry*> add_entry(Known& known, const SchemaId& id);
  void warn_if_foreign(const WriterSchema& schema) const;

  SchemaRegistry& registry_;
  const RecordPart part_;
  std::string topic_;
  Subjects subjects_;
  std::map<SchemaId, Known> known_;
  std::vector<std::int32_t> indexes_;  // of the current record
};

// Adds the advice for an id that is unknown or may name another schema than the producer's.
Error with_registry_hint(const Error& error);

// Changes the code of an error that is no outage to kInvalidConfig, so that nobody takes it for a
// bad record.
Error as_setup_error(const Error& error, std::string_view context);

}  // namespace weir::state
