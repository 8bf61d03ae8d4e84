#pragma once

#include "apps/lib/registry/schemas_topic.h"

#include <weir/registry/builtin_registry.h>
#include <weir/runtime/thread_annotations.h>

#include <functional>
#include <memory>
#include <optional>

namespace weir::registry {

// The built-in registry. Only schemas that it has found by id, GUID or version number are answered
// from memory; everything else first reads the topic to its end.
// Threading: thread-safe. One caller at a time uses the topic, and the others wait for their turn.
// Errors: as SchemaRegistry, and kInvalidConfig for a topic that cannot be used.
class LogRegistry final : public SchemaRegistry {
 public:
  using Snapshot = std::shared_ptr<const Catalog>;

  struct Registration {
    SchemaHandle schema;  // null if it is incompatible
    std::string refusal;
  };

  // Does not touch the log.
  LogRegistry(Backend& log, const BuiltinRegistryOptions& options)
      : options_(options), log_(log), is_log_shared_(log.is_shared()), topic_(log) {}

  // Reads the topic. Errors: kInvalidConfig only, for a topic that cannot be used.
  Status check_topic();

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

  // What has been read so far.
  Snapshot cached() const;
  // Has every change that was acknowledged before the call, in any process.
  Result<Snapshot> current();

  // As register_schema(), but an incompatible schema is not an error.
  Result<Registration> try_register(std::string_view subject, const SchemaDefinition& definition);
  // Deletes one version, or all. Their schemas remain readable by id.
  Result<Deletion> delete_versions(std::string_view subject, std::optional<std::int32_t> version,
                                   DeletionKind kind);
  Status change_level(const LevelChanged& change);

 private:
  // Returns the change to make, if any. It is called again if another writer was faster.
  using Decision = std::function<Result<std::optional<Change>>(const Catalog&)>;
  using Finder = std::function<Result<SchemaHandle>(const Catalog&)>;

  Result<SchemaHandle> find_immutable(const Finder& find);
  Status update(const Decision& decide);
  Status update_in_turn(const Decision& decide, MonotonicTime deadline, Status& refusal);
  Status refresh();
  // Runs `work`, which must catch up with the topic. It is skipped if `is_read` and such work has
  // both begun and succeeded since this call began.
  Status take_turn(bool is_read, const std::function<Status(MonotonicTime deadline)>& work);

  const BuiltinRegistryOptions options_;
  Backend& log_;
  const bool is_log_shared_;
  SchemasTopic topic_;  // belongs to the caller whose turn it is

  mutable Mutex mutex_;
  CondVar turn_ended_;
  bool is_turn_taken_ WEIR_GUARDED_BY(mutex_) = false;
  std::uint64_t turns_begun_ WEIR_GUARDED_BY(mutex_) = 0;
  std::uint64_t last_successful_turn_ WEIR_GUARDED_BY(mutex_) = 0;
  // A failure that took long is repeated for a while, so that callers are not blocked all the time.
  Status outage_ WEIR_GUARDED_BY(mutex_);
  MonotonicTime outage_end_ WEIR_GUARDED_BY(mutex_) = {};
  Snapshot snapshot_ WEIR_GUARDED_BY(mutex_) = topic_.catalog();
  bool has_topic_ WEIR_GUARDED_BY(mutex_) = false;
};

}  // namespace weir::registry
