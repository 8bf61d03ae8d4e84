#pragma once

#include "state/schemas/topic_subjects.h"
#include "state/schemas/writer_schemas.h"

#include <weir/state/serde_context.h>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace weir::state {

// A registered schema that a serde writes with.
struct OutputSchema {
  std::string prefix;
  std::string header;  // empty unless the settings ask for one
  // What the serde has prepared for the schema.
  std::shared_ptr<const void> plan;
};

// What a registry serde keeps in SerdeContext::cache.
//
// Threading: as the context.
class SerdeCache {
 public:
  // One more empties them. Only generic values have more than one.
  static constexpr std::size_t kOutputsMax = 1000;

  // Creates the cache on first use. Errors: kInvalidConfig, for example without a registry.
  static Result<SerdeCache*> of(SerdeContext& context, SchemaFormat format) {
    if (context.cache == nullptr) [[unlikely]] {
      WEIR_TRY(create(context, format));
    }
    return static_cast<SerdeCache*>(context.cache.get());
  }

  SerdeCache(const SerdeContext& context, const SerdeSettings& settings, SchemaFormat format);

  const SerdeSettings& settings() const { return settings_; }
  const TopicSubjects& subjects() const { return subjects_; }
  std::string& scratch() { return scratch_; }

  // Finds the writer's schema. `prepare` runs once for each and can set the entry's plan. If it
  // fails, all records of that schema have its error; kCorrupt means that the type cannot read them.
  template <class Prepare>
  Result<WriterSchemas::Payload> read(ByteView bytes, HeadersView headers, const Prepare& prepare) {
    WEIR_TRY_ASSIGN(const WriterSchemas::Payload payload, writers_.read(bytes, headers));
    if (!payload.entry->verdict) [[unlikely]] {
      const Status format = check_format(*payload.entry->schema);
      payload.entry->verdict =
          apply_mismatch_setting(format.ok() ? prepare(*payload.entry) : format);
    }
    WEIR_TRY(*payload.entry->verdict);
    return payload;
  }

  // Turns kCorrupt, here a schema that the type cannot read, into what weir.schema.mismatch asks.
  Status apply_mismatch_setting(Status verdict) const;

  // Null until add_output() has been called with the same key.
  const OutputSchema* find_output(std::string_view key = {}) const {
    const auto found = outputs_.find(key);
    return found == outputs_.end() ? nullptr : &found->second;
  }
  Result<const OutputSchema*> add_output(const RegisteredSchema& schema, MessageIndexes indexes,
                                         std::shared_ptr<const void> plan,
                                         std::string_view key = {});

  struct Latest {
    SchemaHandle registered;
    ParsedSchemaHandle parsed;
  };
  // Errors: kInvalidConfig, also for a schema of another format; the registry's outages.
  Result<Latest> latest(const std::string& subject) const;

  // Appends the prefix and the payload, or adds the header. A record that cannot carry headers
  // gets the prefix.
  static void write(const OutputSchema& schema, ByteView payload, std::string& out,
                    SerdeContext& context);

 private:
  static Status create(SerdeContext& context, SchemaFormat format);
  Status check_format(const WriterSchema& schema) const;

  const std::shared_ptr<SchemaRegistry> registry_;  // the cache can outlive the environment
  const SerdeSettings settings_;
  const SchemaFormat format_;
  TopicSubjects subjects_;
  WriterSchemas writers_;
  std::map<std::string, OutputSchema, std::less<>> outputs_;
  std::string scratch_;
};

// "the schema with id 7", for messages.
std::string schema_title(const RegisteredSchema& schema);

}  // namespace weir::state
