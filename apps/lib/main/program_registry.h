#pragma once

#include <weir/runtime/backend.h>
#include <weir/runtime/thread_annotations.h>
#include <weir/state/schemas/topic_aware_registry.h>

#include <map>
#include <memory>
#include <string>
#include <vector>

namespace weir::main_program {

// Opens the schema registry of a program, and forwards to the one that it has opened last, as long
// as the caller keeps that. The program can thus hold this object before and after its log.
//
// Threading: thread-safe after configure().
class ProgramRegistry final : public internal::TopicAwareRegistry {
 public:
  // Moves the settings of a remote registry out of `config`, the values of --config. They override
  // `given`, the registry of the program's options, which may be null.
  void configure(std::vector<std::string>& config, std::shared_ptr<SchemaRegistry> given);
  // Whether it is not the one that is built into the log.
  bool is_external() const { return given_ != nullptr || !settings_.empty(); }

  // These do not access the log. Errors: kInvalidConfig.
  Result<std::shared_ptr<SchemaRegistry>> open(Backend& log);
  // The result keeps new schemas in memory.
  Result<std::shared_ptr<SchemaRegistry>> open_trial(Backend& log);
  // The result is empty, and in memory.
  std::shared_ptr<SchemaRegistry> open_empty();

  Result<SchemaHandle> schema_by_id(std::int32_t id) override;
  Result<SchemaHandle> schema_by_guid(const Uuid& guid) override;
  Result<SchemaHandle> schema_version(std::string_view subject, std::int32_t version) override;
  Result<SchemaHandle> register_schema(std::string_view subject,
                                       const SchemaDefinition& definition) override;
  Result<SchemaHandle> look_up(std::string_view subject,
                               const SchemaDefinition& definition) override;
  Result<std::vector<std::string>> incompatibilities(std::string_view subject,
                                                     const SchemaDefinition& definition) override;
  Result<std::vector<std::string>> subjects() override;
  Result<std::vector<std::int32_t>> versions(std::string_view subject) override;
  Result<std::string> compatibility_level(std::string_view subject) override;
  std::string find_mismatch(std::string_view topic) override;
  void note_id(std::string_view topic, std::int32_t id) override;

 private:
  std::shared_ptr<SchemaRegistry> forward_to(std::shared_ptr<SchemaRegistry> registry);
  Result<std::shared_ptr<SchemaRegistry>> target();

  std::shared_ptr<SchemaRegistry> given_;
  std::map<std::string, std::string> settings_;
  Mutex mutex_;
  std::weak_ptr<SchemaRegistry> target_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::main_program
