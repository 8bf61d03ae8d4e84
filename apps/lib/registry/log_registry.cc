#include "apps/lib/registry/log_registry.h"

#include "apps/lib/registry/recorded_ids.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <exception>

namespace weir::registry {
namespace {

constexpr Duration kSlowFailure = std::chrono::seconds(1);
constexpr Duration kOutagePause = std::chrono::seconds(2);

// A serde waits out kUnavailable and kUnauthorized, and stops the application at kInvalidConfig.
Error as_registry_error(const Error& cause) {
  if (cause.code() == Errc::kRecordTooLarge) {
    return {Errc::kInvalidArgument, "the schema is too large: " + cause.message()};
  }
  const bool is_kept = cause.code() == Errc::kUnauthorized || cause.code() == Errc::kInvalidConfig;
  return {is_kept ? cause.code() : Errc::kUnavailable,
          "built-in schema registry: " + cause.message()};
}

// An HTTP handler survives an exception, so the turn must end all the same.
Status without_exceptions(const std::function<Status()>& work) {
  try {
    return work();
  } catch (const std::exception& thrown) {
    return Error(Errc::kInternal, thrown.what());
  }
}

}  // namespace

Status LogRegistry::take_turn(bool is_read, const std::function<Status(MonotonicTime)>& work) {
  const MonotonicTime deadline = system_clock().monotonic() + options_.timeout;
  {
    const MutexLock lock(mutex_);
    for (const std::uint64_t earlier_turns = turns_begun_;;) {
      const MonotonicTime now = system_clock().monotonic();
      if (is_read && last_successful_turn_ > earlier_turns) {
        return {};
      }
      if (!outage_.ok() && (now < outage_end_ || is_turn_taken_)) {
        return outage_;
      }
      if (!is_turn_taken_) {
        break;
      }
      if (now >= deadline) {
        return Error(Errc::kTimedOut, "an earlier request is still waiting for the log; try again");
      }
      turn_ended_.wait_for(mutex_, deadline - now);
    }
    is_turn_taken_ = true;
    ++turns_begun_;
  }
  const MonotonicTime began = system_clock().monotonic();
  Status done = without_exceptions([&] { return work(began + options_.timeout); });
  const MonotonicTime ended = system_clock().monotonic();
  const bool is_outage = !done.ok() && is_retriable(done.error().code());
  const MutexLock lock(mutex_);
  snapshot_ = topic_.catalog();
  has_topic_ = topic_.exists();
  last_successful_turn_ = done.ok() ? turns_begun_ : last_successful_turn_;
  outage_ = is_outage && ended - began >= kSlowFailure ? done : Status();
  outage_end_ = ended + kOutagePause;
  is_turn_taken_ = false;
  turn_ended_.notify_all();
  return done;
}

Status LogRegistry::refresh() {
  using enum SchemasTopic::IfMissing;
  return take_turn(/*is_read=*/true, [this](MonotonicTime deadline) {
    return topic_.catch_up(options_.creates_topic ? kTryToCreate : kIgnore, deadline);
  });
}

Status LogRegistry::check_topic() {
  const Status read = refresh();
  return !read.ok() && read.error().code() == Errc::kInvalidConfig ? read : Status();
}

LogRegistry::Snapshot LogRegistry::cached() const {
  const MutexLock lock(mutex_);
  return snapshot_;
}

Result<LogRegistry::Snapshot> LogRegistry::current() {
  if (const Status read = refresh(); !read.ok()) {
    return as_registry_error(read.error());
  }
  return cached();
}

// Returns the errors of the topic, and leaves those of `decide` in `refusal`.
Status LogRegistry::update_in_turn(const Decision& decide, MonotonicTime deadline,
                                   Status& refusal) {
  using enum SchemasTopic::IfMissing;
  auto if_missing = kIgnore;
  do {
    WEIR_TRY(topic_.catch_up(if_missing, deadline));
    const Result<std::optional<Change>> change = decide(*topic_.catalog());
    if (!change.ok() || !*change) {
      refusal = change.status();
      return {};
    }
    if (!topic_.exists()) {
      if_missing = kCreate;
      continue;
    }
    WEIR_TRY_ASSIGN(const bool counts, topic_.append(**change, deadline));
    if (counts) {
      return {};
    }
  } while (system_clock().monotonic() < deadline);
  return Error(Errc::kTimedOut, "other writers kept changing the registry first; try again");
}

Status LogRegistry::update(const Decision& decide) {
  Status refusal;
  const Status done = take_turn(/*is_read=*/false, [&](MonotonicTime deadline) {
    return update_in_turn(decide, deadline, refusal);
  });
  return done.ok() ? refusal : as_registry_error(done.error());
}

Result<SchemaHandle> LogRegistry::find_immutable(const Finder& find) {
  if (Result<SchemaHandle> known = find(*cached()); known.ok()) {
    return known;
  }
  WEIR_TRY(current());
  const MutexLock lock(mutex_);
  // One broker's word that the topic does not exist is not enough to call a record bad.
  if (!has_topic_ && is_log_shared_) {
    return Error(
        Errc::kUnavailable,
        fmt::format("the log has no built-in schema registry (topic {}); set "
                    "schema.registry.url (--schema-registry) to the one that producers use",
                    kSchemasTopic));
  }
  return find(*snapshot_);
}

Result<SchemaHandle> LogRegistry::schema_by_id(std::int32_t id) {
  return find_immutable([id](const Catalog& catalog) { return catalog.by_id(id); });
}

Result<SchemaHandle> LogRegistry::schema_by_guid(const Uuid& guid) {
  return find_immutable([&guid](const Catalog& catalog) { return catalog.by_guid(guid); });
}

Result<SchemaHandle> LogRegistry::schema_version(std::string_view subject, std::int32_t version) {
  const Deleted deleted = version == kLatestVersion ? Deleted::kExcluded : Deleted::kIncluded;
  if (version != kLatestVersion) {
    if (Result<SchemaHandle> known = cached()->version(subject, version, deleted); known.ok()) {
      return known;
    }
  }
  WEIR_TRY_ASSIGN(const Snapshot catalog, current());
  return catalog->version(subject, version, deleted);
}

Result<LogRegistry::Registration> LogRegistry::try_register(std::string_view subject,
                                                            const SchemaDefinition& definition) {
  Registration outcome;
  bool is_new_subject = false;
  WEIR_TRY(update([&](const Catalog& catalog) -> Result<std::optional<Change>> {
    outcome = {};
    is_new_subject = false;
    WEIR_TRY_ASSIGN(const Candidate candidate, catalog.validate(definition));
    if (const auto equal = catalog.find_equal(subject, candidate, Deleted::kExcluded); equal.ok()) {
      outcome.schema = *equal;
      return std::optional<Change>();
    }
    WEIR_TRY_ASSIGN(const auto reasons, catalog.incompatibilities(subject, candidate));
    if (!reasons.empty()) {
      outcome.refusal = fmt::format(
          "the schema is incompatible with subject {}, whose level is {}: {}; change the schema or "
          "the subject's compatibility level",
          json_string(subject), catalog.level(subject).name, fmt::join(reasons, "; "));
      return std::optional<Change>();
    }
    WEIR_TRY_ASSIGN(outcome.schema, catalog.next_version(subject, candidate, topic_.numbering()));
    is_new_subject = outcome.schema->version == 1;
    return std::optional<Change>(outcome.schema);
  }));
  if (is_new_subject) {
    warn_of_earlier_ids(log_, subject);
  }
  return outcome;
}

Result<SchemaHandle> LogRegistry::register_schema(std::string_view subject,
                                                  const SchemaDefinition& definition) {
  WEIR_TRY_ASSIGN(const Registration outcome, try_register(subject, definition));
  if (outcome.schema == nullptr) {
    return Error(Errc::kInvalidArgument, outcome.refusal);
  }
  return outcome.schema;
}

Result<SchemaHandle> LogRegistry::look_up(std::string_view subject,
                                          const SchemaDefinition& definition) {
  WEIR_TRY_ASSIGN(const Snapshot catalog, current());
  WEIR_TRY_ASSIGN(const Candidate candidate, catalog->validate(definition));
  return catalog->find_equal(subject, candidate, Deleted::kExcluded);
}

Result<std::vector<std::string>> LogRegistry::incompatibilities(
    std::string_view subject, const SchemaDefinition& definition) {
  WEIR_TRY_ASSIGN(const Snapshot catalog, current());
  WEIR_TRY_ASSIGN(const Candidate candidate, catalog->validate(definition));
  return catalog->incompatibilities(subject, candidate);
}

Result<std::vector<std::string>> LogRegistry::subjects() {
  WEIR_TRY_ASSIGN(const Snapshot catalog, current());
  return catalog->subjects(Deleted::kExcluded);
}

Result<std::vector<std::int32_t>> LogRegistry::versions(std::string_view subject) {
  WEIR_TRY_ASSIGN(const Snapshot catalog, current());
  return catalog->version_numbers(subject, Deleted::kExcluded);
}

Result<std::string> LogRegistry::compatibility_level(std::string_view subject) {
  WEIR_TRY_ASSIGN(const Snapshot catalog, current());
  return std::string(catalog->level(subject).name);
}

Result<Deletion> LogRegistry::delete_versions(std::string_view subject,
                                              std::optional<std::int32_t> version,
                                              DeletionKind kind) {
  Deletion deletion;
  WEIR_TRY(update([&](const Catalog& catalog) -> Result<std::optional<Change>> {
    WEIR_TRY_ASSIGN(deletion, catalog.plan_deletion(subject, version, kind));
    if (deletion.obstacle != Deletion::Obstacle::kNone) {
      return std::optional<Change>();
    }
    return std::optional<Change>(
        VersionsDeleted{std::string(subject), deletion.versions, kind == DeletionKind::kPermanent});
  }));
  return deletion;
}

Status LogRegistry::change_level(const LevelChanged& change) {
  if (!change.subject.empty()) {
    WEIR_TRY(check_subject_name(change.subject));
  }
  return update([&change](const Catalog& catalog) -> Result<std::optional<Change>> {
    const std::optional<CompatibilityLevel> own = catalog.own_level(change.subject);
    const bool is_same = (own ? own->name : "") == (change.level ? change.level->name : "");
    return is_same ? std::optional<Change>() : std::optional<Change>(change);
  });
}

}  // namespace weir::registry
