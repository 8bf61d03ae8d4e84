#pragma once

#include <weir/state/schemas/schema_registry.h>

#include <algorithm>
#include <optional>

namespace weir::testing {

// Accepts every schema. Ids count from 1, and a GUID is the id's low byte 16 times.
class FakeRegistry final : public SchemaRegistry {
 public:
  std::vector<SchemaHandle> schemas;
  std::optional<Errc> failure;  // of every call
  int calls = 0;

  std::int32_t add(const std::string& subject, const SchemaDefinition& definition) {
    RegisteredSchema schema{.id = static_cast<std::int32_t>(schemas.size() + 1),
                            .subject = subject,
                            .version = 1,
                            .definition = definition};
    schema.guid.bytes.fill(static_cast<std::uint8_t>(schema.id));
    for (const SchemaHandle& other : schemas) {
      schema.version += other->subject == subject ? 1 : 0;
    }
    return schemas.emplace_back(std::make_shared<RegisteredSchema>(schema))->id;
  }

  Result<SchemaHandle> schema_by_id(std::int32_t id) override {
    return find([&](const RegisteredSchema& schema) { return schema.id == id; });
  }
  Result<SchemaHandle> schema_by_guid(const Uuid& guid) override {
    return find([&](const RegisteredSchema& schema) { return schema.guid == guid; });
  }
  Result<SchemaHandle> schema_version(std::string_view subject, std::int32_t version) override {
    return find([&](const RegisteredSchema& schema) {
      return schema.subject == subject && (version == kLatestVersion || schema.version == version);
    });
  }
  Result<SchemaHandle> look_up(std::string_view subject,
                               const SchemaDefinition& definition) override {
    return find([&](const RegisteredSchema& schema) {
      return schema.subject == subject && schema.definition == definition;
    });
  }
  Result<SchemaHandle> register_schema(std::string_view subject,
                                       const SchemaDefinition& definition) override {
    if (Result<SchemaHandle> found = look_up(subject, definition); found.ok() || failure) {
      return found;
    }
    add(std::string(subject), definition);
    return schemas.back();
  }
  Result<std::vector<std::string>> incompatibilities(std::string_view /*subject*/,
                                                     const SchemaDefinition& /*schema*/) override {
    return Error(Errc::kUnsupported, "not used");
  }
  Result<std::vector<std::string>> subjects() override {
    return Error(Errc::kUnsupported, "not used");
  }
  Result<std::vector<std::int32_t>> versions(std::string_view /*subject*/) override {
    return Error(Errc::kUnsupported, "not used");
  }

 private:
  template <class Predicate>
  Result<SchemaHandle> find(const Predicate& matches) {
    ++calls;
    if (failure) {
      return Error(*failure, "the test's failure");
    }
    const auto found = std::find_if(schemas.rbegin(), schemas.rend(),
                                    [&](const SchemaHandle& schema) { return matches(*schema); });
    if (found == schemas.rend()) {
      return Error(Errc::kNotFound, "no such schema");
    }
    return *found;
  }
};

}  // namespace weir::testing
