#include "operators/session/session_types.h"

#include "operators/session/session_partition.h"
#include "operators/upgrade/accepted_changes.h"
#include "operators/upgrade/changelog_editor.h"
#include "operators/upgrade/migration_lock.h"

#include <weir/runtime/json_text.h>
#include <weir/runtime/logger.h>
#include <weir/runtime/session_hash.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::internal {

SessionTypes::SessionTypes(Backend& log, const SessionProcessorOptions& options,
                           const std::string& topic)
    : log_(log), options_(options), changelog_(changelog_of(options, topic)) {}

Result<ValueTypes> SessionTypes::load(PlanRegistry& registry) const {
  WEIR_TRY(registry.load());
  const std::string note = registry.value_types(changelog_);
  // A remote client does not learn topic ids, so an unknown id on either side matches every id.
  const std::string unknown_id = Uuid().to_string();
  const bool is_current = note.size() >= unknown_id.size() &&
                          (changelog_id_ == unknown_id || note.starts_with(unknown_id) ||
                           note.starts_with(changelog_id_));
  Result<ValueTypes> types =
      decode_value_types(is_current ? ByteView(note).substr(unknown_id.size()) : ByteView());
  if (!types.ok()) {
    return std::move(types).error().with_context(fmt::format(
        "key types/{} of topic {} (a tombstone resets it)", changelog_, registry.topic()));
  }
  return types;
}

Status SessionTypes::store(const ValueTypes& types, PlanRegistry& registry) const {
  WEIR_TRY(SchemaArchive(log_, options_.group, options_.replication_factor).record());
  return registry.put_value_types(changelog_, changelog_id_ + encode_value_types(types));
}

Status SessionTypes::open() {
  WEIR_TRY_ASSIGN(AcceptedChanges accepted, AcceptedChanges::parse(options_.accepted_changes));
  kept_ = std::move(accepted.kept);
  WEIR_TRY_ASSIGN(const TopicDescription changelog, log_.admin().describe_topic(changelog_));
  changelog_id_ = changelog.id.to_string();
  PlanRegistry registry(log_, options_.group, options_.replication_factor);
  WEIR_TRY_ASSIGN(ValueTypes types, load(registry));
  for (const std::shared_ptr<const StateUpgrade>& upgrade : options_.upgrades) {
    WEIR_TRY_ASSIGN(const bool converts, is_due(*upgrade, types));
    WEIR_TRY(converts ? convert(*upgrade, types, registry) : Status());
  }
  for (const auto& [name, type] : types) {
    if (!type.converting_to.empty()) {
      return Error(Errc::kInvalidConfig,
                   fmt::format("the upgrade of a value in {} to {} was interrupted. Start the "
                               "program that declares this upgrade",
                               changelog_, type.converting_to));
    }
  }
  const MutexLock lock(mutex_);
  types_ = std::move(types);
  return {};
}

Result<bool> SessionTypes::is_due(const StateUpgrade& upgrade, const ValueTypes& types) const {
  if (upgrade.from_layout == upgrade.to_layout) {
    return Error(
        Errc::kInvalidConfig,
        fmt::format(
            "both types of the upgrade of value {} are {}; raise kSerdeVersion of the new one",
            json_string(upgrade.name), upgrade.to_layout));
  }
  if (const auto found = types.find(session_hash(upgrade.name)); found != types.end()) {
    const ValueType& type = found->second;
    return type.current == std::set{upgrade.from_layout} &&
           (type.converting_to.empty() || type.converting_to == upgrade.to_layout);
  }
  const auto is_other = [&](PartitionId /*partition*/, const RecordView& entry) -> Result<bool> {
    return !is_session_value(entry, upgrade.name);
  };
  WEIR_TRY_ASSIGN(const bool has_none, scan_live_entries(log_, changelog_, is_other));
  if (has_none) {
    return false;
  }
  return Error(Errc::kInvalidConfig,
               fmt::format("value {} in {} has no recorded type, so it cannot be upgraded. First "
                           "let a program without the upgrade handle a record with the stored type",
                           json_string(upgrade.name), changelog_));
}

Status SessionTypes::convert(const StateUpgrade& upgrade, ValueTypes& types,
                             PlanRegistry& registry) const {
  WEIR_TRY_ASSIGN(const auto lock, MigrationLock::acquire(log_, options_.group));
  WEIR_TRY_ASSIGN(types, load(registry));
  WEIR_TRY_ASSIGN(const bool is_still_due, is_due(upgrade, types));
  if (!is_still_due) {
    return {};
  }
  const Result<GroupDescription> group = log_.admin().describe_group(options_.group);
  if (group.ok() && !group->members.empty()) {
    return Error(Errc::kInvalidConfig,
                 fmt::format("value {} cannot be upgraded while it is in use: stop every processor "
                             "of group {}, then start again",
                             json_string(upgrade.name), options_.group));
  }
  WEIR_TRY(!group.ok() && is_retriable(group.error().code()) ? group.status() : Status());
  const ChangelogEditor editor(log_, changelog_, ChangelogKind::kSessions);
  WEIR_TRY(editor.check_conversion(upgrade));
  ValueType& type = types[session_hash(upgrade.name)];
  type.converting_to = upgrade.to_layout;
  WEIR_TRY(store(types, registry));
  WEIR_TRY(editor.convert(upgrade));
  type = ValueType{.current = {upgrade.to_layout}};
  return store(types, registry);
}

Status SessionTypes::check(ByteView name, const std::string& layout, const ValueType& type) const {
  const std::string stored = type.obstacle(layout);
  if (stored.empty() || kept_.contains(std::string(name))) {
    return {};
  }
  return Error(Errc::kInvalidConfig,
               fmt::format("the type of value {} in {} changed from {} to {}. Restore the type, "
                           "convert the values with SessionProcessorOptions::upgrades, or add "
                           "\"keep:{}\" to accepted_changes to read their bytes as they are",
                           json_string(name), changelog_, stored, layout, name));
}

Result<bool> SessionTypes::admit(const Use& use, std::span<const Use> before,
                                 ValueTypes& types) const {
  const std::string layout = use.layout();
  const std::uint64_t hash = session_hash(use.name);
  if (types.size() >= kNamesMax && !types.contains(hash)) {
    return false;
  }
  ValueType& type = types[hash];
  const auto knows_current = [&](const Use& other) {
    return other.name == use.name && type.current.contains(other.layout());
  };
  if (type.current.contains(layout) || std::ranges::any_of(before, knows_current)) {
    return type.current.insert(layout).second;
  }
  WEIR_TRY(check(use.name, layout, type));
  type.replace(layout);
  return true;
}

Status SessionTypes::use(ByteView name, LayoutFunction layout) {
  const auto is_same = [&](const Use& one) { return one.layout == layout && one.name == name; };
  // The program's copy of layout_of<Bytes> has another address than the library's.
  if (std::ranges::any_of(uses(), is_same) || layout() == layout_of<Bytes>()) {
    return {};
  }
  const MutexLock lock(mutex_);
  if (types_.size() >= kNamesMax && !types_.contains(session_hash(name))) {
    if (!std::exchange(has_warned_, true)) {
      WEIR_WARN(
          "sessions use more than {} names for their values, so a changed type of a further one is "
          "not detected changelog={}",
          kNamesMax, changelog_);
    }
    return {};
  }
  const std::span<const Use> before = uses();
  Use added{std::string(name), layout};
  WEIR_TRY_ASSIGN(const bool is_change, admit(added, before, types_));
  if (before.size() < uses_.size() && std::ranges::none_of(before, is_same)) {
    uses_[before.size()] = std::move(added);
    if (is_change) {
      changed_ = before.size() + 1;
    }
    ++used_;
  }
  return {};
}

// Any value can be queried as its bytes.
Status SessionTypes::check_query(ByteView name, LayoutFunction layout) const {
  const std::string wanted = layout();
  const MutexLock lock(mutex_);
  const auto found = types_.find(session_hash(name));
  return found == types_.end() || wanted == layout_of<Bytes>() || wanted == layout_of<std::string>()
             ? Status()
             : check(name, wanted, found->second);
}

Status SessionTypes::record() {
  if (changed_ <= recorded_) {
    return {};
  }
  const std::span<const Use> all = uses();
  PlanRegistry registry(log_, options_.group, options_.replication_factor);
  WEIR_TRY_ASSIGN(ValueTypes types, load(registry));  // other processors add to them
  for (std::size_t i = recorded_; i < all.size(); ++i) {
    WEIR_TRY(admit(all[i], all.first(i), types).status());
  }
  if (Status stored = store(types, registry); !stored.ok()) {
    const Errc code = stored.error().code();
    if (code != Errc::kUnauthorized && code != Errc::kRecordTooLarge) {
      return stored;
    }
    WEIR_WARN(
        "cannot record the types of session state, so a change is not detected changelog={} "
        "error=\"{}\"",
        changelog_, stored.error().to_string());
  }
  recorded_ = all.size();
  return {};
}

}  // namespace weir::internal
