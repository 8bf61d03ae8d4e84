#include "operators/session/session_guards.h"

#include "operators/query/store_registry.h"
#include "operators/session/session_partition.h"
#include "operators/upgrade/accepted_changes.h"

#include <fmt/format.h>

#include <chrono>
#include <utility>

namespace weir::internal {
namespace {

constexpr Duration kFollowInterval = std::chrono::milliseconds(100);

PlacementScope session_scope(const SessionProcessorOptions& options, const SessionHost& host,
                             const std::string& topic) {
  PlacementScope scope;
  scope.group = options.group;
  scope.plans_owner = plans_owner_of(options, host);
  scope.topics = {topic};
  scope.changelogs = {{changelog_of(options, topic), ChangelogKind::kSessions}};
  scope.keys =
      options.extractor ? PlacementScope::Keys::kExtracted : PlacementScope::Keys::kOfRecords;
  scope.auto_offset_reset = options.auto_offset_reset;
  scope.replication_factor = options.replication_factor;
  if (!host.application_id.empty()) {
    set_application_remedies(scope, scope.topics);
    return scope;
  }
  scope.remedy = fmt::format(
      "Correct the producer. Then set SessionProcessorOptions::accepted_changes to \"discard:{0}\" "
      "to send such records to the dead-letter topic, or to \"keep:{0}\" to accept separate state "
      "per partition",
      topic);
  scope.repair = "For one state per session, write each key to one partition and use a new group";
  return scope;
}

}  // namespace

Outcome SessionGuard::admit(const TopicPartition& source, const Attempt& attempt) {
  Status placed = placement_.check(source, attempt.record->offset, attempt.session);
  if (placed.ok()) {
    return Outcome::ok();
  }
  const bool is_dead = discards_ && placed.error().code() == Errc::kInvalidConfig;
  return (is_dead ? Outcome::dead : Outcome::stop)(std::move(placed).error());
}

Status SessionGuards::open(Backend& log, const SessionProcessorOptions& options,
                           const SessionHost& host) {
  if (!options.has_state || host.has_repartitioned_input) {
    return {};
  }
  is_shared_ = log.is_shared();
  WEIR_TRY_ASSIGN(const AcceptedChanges accepted, AcceptedChanges::parse(options.accepted_changes));
  for (const std::string& name : options.topics) {
    PlacementScope scope = session_scope(options, host, name);
    scope.accepts_split = host.accepts_split || accepted.kept.contains(name);
    guards_[name] =
        std::make_unique<SessionGuard>(log, std::move(scope), accepted.discarded.contains(name));
  }
  if (host.registry != nullptr && guards_.size() == 1) {
    registry_ = host.registry;
    query_name_ = host.query_name;
    registry_->set_locator(query_name_, [guard = guards_.begin()->second.get()](ByteView key) {
      return guard->placement().locate(key);
    });
  }
  return {};
}

SessionGuards::~SessionGuards() {
  if (registry_ != nullptr) {
    registry_->set_locator(query_name_, nullptr);
  }
}

Result<SessionGuard*> SessionGuards::guard_of(const std::string& topic, std::int32_t families) {
  const auto found = guards_.find(topic);
  SessionGuard* guard = found == guards_.end() ? nullptr : found->second.get();
  if (guard != nullptr && guard->placement().partitions() != families) {
    WEIR_TRY(guard->placement().open(families));
  }
  return guard;
}

Status SessionGuards::follow_peers(std::size_t owned, MonotonicTime now) {
  if (now < follow_at_) {
    return {};
  }
  follow_at_ = now + kFollowInterval;
  std::size_t partitions = 0;
  for (const auto& [topic, guard] : guards_) {
    partitions += static_cast<std::size_t>(guard->placement().partitions());
  }
  if (owned >= partitions && !is_shared_) {
    return {};
  }
  for (const auto& [topic, guard] : guards_) {
    WEIR_TRY(guard->placement().follow_peers());
  }
  return {};
}

}  // namespace weir::internal
