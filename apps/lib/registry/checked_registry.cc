#include "apps/lib/registry/checked_registry.h"

#include "apps/lib/registry/recorded_ids.h"

#include <weir/runtime/logger.h>
#include <weir/runtime/murmur2.h>
#include <weir/runtime/thread_annotations.h>
#include <weir/state/schemas/parsed_schema.h>
#include <weir/state/schemas/topic_aware_registry.h>

#include <fmt/format.h>

#include <chrono>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace weir::registry {
namespace {

constexpr Duration kTopicCheckAgeMax = std::chrono::minutes(1);
constexpr std::size_t kCheckedTopicsMax = 1000;  // one more makes it forget them
constexpr std::size_t kComparedIdsMax = 100;     // the highest ones of a topic

// Dead letters keep the ids of their own topic.
std::string owner_of_ids(std::string_view topic) {
  return std::string(topic.ends_with(".dlq") ? topic.substr(0, topic.rfind('.')) : topic);
}

class CheckedRegistry final : public weir::internal::TopicAwareRegistry {
 public:
  CheckedRegistry(std::shared_ptr<SchemaRegistry> inner, Backend& log, RegistryKind kind)
      : inner_(std::move(inner)), log_(log), kind_(kind) {}

  std::string find_mismatch(std::string_view topic) override {
    return checked(owner_of_ids(topic)).mismatch;
  }

  void note_id(std::string_view topic, std::int32_t id) override {
    const std::string name = owner_of_ids(topic);
    const TopicCheck check = checked(name);
    if (!check.may_record || check.ids.contains(id)) {
      return;
    }
    const Result<std::int32_t> hash = hash_of(id);
    const bool is_written = hash.ok() && write_recorded_id(log_, name, id, *hash).ok();
    const MutexLock lock(mutex_);
    if (const auto known = checks_.find(name); known != checks_.end() && is_written) {
      known->second.ids[id] = *hash;
    } else if (known != checks_.end()) {
      known->second.may_record = false;
    }
  }

  Result<SchemaHandle> schema_by_id(std::int32_t id) override { return inner_->schema_by_id(id); }
  Result<SchemaHandle> schema_by_guid(const Uuid& guid) override {
    return inner_->schema_by_guid(guid);
  }
  Result<SchemaHandle> schema_version(std::string_view subject, std::int32_t version) override {
    return inner_->schema_version(subject, version);
  }
  Result<SchemaHandle> register_schema(std::string_view subject,
                                       const SchemaDefinition& definition) override {
    return inner_->register_schema(subject, definition);
  }
  Result<SchemaHandle> look_up(std::string_view subject,
                               const SchemaDefinition& definition) override {
    return inner_->look_up(subject, definition);
  }
  Result<std::vector<std::string>> incompatibilities(std::string_view subject,
                                                     const SchemaDefinition& definition) override {
    return inner_->incompatibilities(subject, definition);
  }
  Result<std::vector<std::string>> subjects() override { return inner_->subjects(); }
  Result<std::vector<std::int32_t>> versions(std::string_view subject) override {
    return inner_->versions(subject);
  }
  Result<std::string> compatibility_level(std::string_view subject) override {
    return inner_->compatibility_level(subject);
  }

 private:
  struct TopicCheck {
    MonotonicTime made_at = {};
    RecordedIds ids;
    std::string mismatch;
    bool may_record = false;
  };

  // Several threads can check one topic at once, since none holds the lock during a request.
  TopicCheck checked(const std::string& topic) {
    {
      const MutexLock lock(mutex_);
      if (const auto known = checks_.find(topic);
          known != checks_.end() &&
          system_clock().monotonic() - known->second.made_at < kTopicCheckAgeMax) {
        return known->second;
      }
    }
    TopicCheck check;
    if (const Result<RecordedIds> ids = read_recorded_ids(log_, topic); ids.ok()) {
      check.ids = *ids;
      check.mismatch = mismatch_of(topic, check.ids);
      check.may_record = kind_ == RegistryKind::kExternal && check.mismatch.empty();
    }
    check.made_at = system_clock().monotonic();
    std::string earlier;
    {
      const MutexLock lock(mutex_);
      if (checks_.size() >= kCheckedTopicsMax) {
        checks_.clear();
      }
      earlier = std::exchange(checks_[topic], check).mismatch;
    }
    if (!check.mismatch.empty() && check.mismatch != earlier) {
      WEIR_WARN("{}", check.mismatch);
    }
    return check;
  }

  Result<std::int32_t> hash_of(std::int32_t id) {
    WEIR_TRY_ASSIGN(const SchemaHandle schema, inner_->schema_by_id(id));
    WEIR_TRY_ASSIGN(const ParsedSchemaHandle parsed,
                    ParsedSchema::parse(schema->definition, *inner_));
    return murmur2(parsed->normal_form());
  }

  // Zero if there is none. A missing id counts only if no other one matches, because a registry
  // can erase old schemas.
  std::int32_t find_foreign_id(const RecordedIds& ids) {
    std::int32_t missing = 0;
    bool has_match = false;
    std::size_t compared = 0;
    for (auto at = ids.rbegin(); at != ids.rend() && compared < kComparedIdsMax; ++at, ++compared) {
      const Result<std::int32_t> hash = hash_of(at->first);
      if (hash.ok() && *hash != at->second) {
        return at->first;
      }
      if (!hash.ok() && hash.error().code() != Errc::kNotFound) {
        return 0;
      }
      has_match = has_match || hash.ok();
      missing = hash.ok() ? missing : at->first;
    }
    return has_match ? 0 : missing;
  }

  std::string mismatch_of(const std::string& topic, const RecordedIds& ids) {
    const std::int32_t id = find_foreign_id(ids);
    if (id == 0) {
      return {};
    }
    return fmt::format(
        "topic {} has been used with another schema registry, whose schema {} differs from that in "
        "{}, so its records may be misread; set schema.registry.url or --schema-registry to that "
        "registry, or, if the topic no longer has its ids, delete the topic {}",
        topic, id, kind_ == RegistryKind::kBuiltin ? "the built-in one" : "this one",
        kSchemaIdsTopic);
  }

  const std::shared_ptr<SchemaRegistry> inner_;
  Backend& log_;
  const RegistryKind kind_;
  Mutex mutex_;
  std::map<std::string, TopicCheck> checks_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace

std::shared_ptr<SchemaRegistry> with_topic_checks(std::shared_ptr<SchemaRegistry> inner,
                                                  Backend& log, RegistryKind kind) {
  return std::make_shared<CheckedRegistry>(std::move(inner), log, kind);
}

}  // namespace weir::registry
