#include "apps/lib/main/trial_registry.h"

#include <weir/runtime/thread_annotations.h>
#include <weir/state/schemas/topic_aware_registry.h>

#include <algorithm>
#include <cstring>
#include <functional>
#include <utility>

namespace weir::main_program {
namespace {

class EmptyRegistry final : public SchemaRegistry {
 public:
  Result<SchemaHandle> schema_by_id(std::int32_t /*id*/) override { return missing(); }
  Result<SchemaHandle> schema_by_guid(const Uuid& /*guid*/) override { return missing(); }
  Result<SchemaHandle> schema_version(std::string_view /*subject*/,
                                      std::int32_t /*version*/) override {
    return missing();
  }
  Result<SchemaHandle> look_up(std::string_view /*subject*/,
                               const SchemaDefinition& /*definition*/) override {
    return missing();
  }
  Result<SchemaHandle> register_schema(std::string_view /*subject*/,
                                       const SchemaDefinition& /*definition*/) override {
    return missing();
  }
  Result<std::vector<std::string>> incompatibilities(
      std::string_view /*subject*/, const SchemaDefinition& /*definition*/) override {
    return std::vector<std::string>();
  }
  Result<std::vector<std::string>> subjects() override { return std::vector<std::string>(); }
  Result<std::vector<std::int32_t>> versions(std::string_view /*subject*/) override {
    return missing();
  }

 private:
  static Error missing() {
    return {Errc::kNotFound, "a run on files has no stored schemas; run the program on a log"};
  }
};

class TrialRegistry final : public weir::internal::TopicAwareRegistry {
 public:
  explicit TrialRegistry(std::shared_ptr<SchemaRegistry> real) : real_(std::move(real)) {}

  Result<SchemaHandle> schema_by_id(std::int32_t id) override {
    const SchemaHandle own = find([id](const RegisteredSchema& schema) { return schema.id == id; });
    return own != nullptr ? own : real_->schema_by_id(id);
  }
  Result<SchemaHandle> schema_by_guid(const Uuid& guid) override {
    const SchemaHandle own =
        find([&](const RegisteredSchema& schema) { return schema.guid == guid; });
    return own != nullptr ? own : real_->schema_by_guid(guid);
  }
  Result<SchemaHandle> schema_version(std::string_view subject, std::int32_t version) override {
    const SchemaHandle own = find([&](const RegisteredSchema& schema) {
      return schema.subject == subject && schema.version == version;
    });
    return own != nullptr ? own : real_->schema_version(subject, version);
  }
  Result<SchemaHandle> look_up(std::string_view subject,
                               const SchemaDefinition& definition) override {
    const SchemaHandle own = find([&](const RegisteredSchema& schema) {
      return schema.subject == subject && schema.definition == definition;
    });
    return own != nullptr ? own : real_->look_up(subject, definition);
  }
  // The real registry rejects a schema that refers to one of this trial.
  Result<SchemaHandle> register_schema(std::string_view subject,
                                       const SchemaDefinition& definition) override {
    Result<SchemaHandle> known = look_up(subject, definition);
    if (known.ok() || (known.error().code() != Errc::kNotFound &&
                       known.error().code() != Errc::kInvalidArgument)) {
      return known;
    }
    const MutexLock lock(mutex_);
    const std::int32_t id = INT32_MAX - static_cast<std::int32_t>(own_.size());
    RegisteredSchema schema{id, {}, std::string(subject), id, definition};
    std::memcpy(schema.guid.bytes.data(), &id, sizeof(id));
    return own_.emplace_back(std::make_shared<const RegisteredSchema>(std::move(schema)));
  }
  Result<std::vector<std::string>> incompatibilities(std::string_view subject,
                                                     const SchemaDefinition& definition) override {
    return real_->incompatibilities(subject, definition);
  }
  Result<std::vector<std::string>> subjects() override { return real_->subjects(); }
  Result<std::vector<std::int32_t>> versions(std::string_view subject) override {
    return real_->versions(subject);
  }
  Result<std::string> compatibility_level(std::string_view subject) override {
    return real_->compatibility_level(subject);
  }
  std::string find_mismatch(std::string_view topic) override {
    return weir::internal::find_registry_mismatch(*real_, topic);
  }
  // A trial records nothing in the log.
  void note_id(std::string_view topic, std::int32_t /*id*/) override { find_mismatch(topic); }

 private:
  SchemaHandle find(const std::function<bool(const RegisteredSchema&)>& matches) {
    const MutexLock lock(mutex_);
    const auto found =
        std::ranges::find_if(own_, [&](const SchemaHandle& schema) { return matches(*schema); });
    return found == own_.end() ? nullptr : *found;
  }

  const std::shared_ptr<SchemaRegistry> real_;
  Mutex mutex_;
  std::vector<SchemaHandle> own_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace

std::shared_ptr<SchemaRegistry> make_trial_registry(std::shared_ptr<SchemaRegistry> real) {
  return real == nullptr || is_trial_registry(real.get())
             ? real
             : std::make_shared<TrialRegistry>(std::move(real));
}

std::shared_ptr<SchemaRegistry> make_memory_registry() {
  return std::make_shared<TrialRegistry>(std::make_shared<EmptyRegistry>());
}

bool is_trial_registry(const SchemaRegistry* registry) {
  return dynamic_cast<const TrialRegistry*>(registry) != nullptr;
}

}  // namespace weir::main_program
