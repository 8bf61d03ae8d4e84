#include "operators/upgrade/state_migrator.h"

#include "operators/commit/committer.h"
#include "operators/commit/lane_map_topic.h"
#include "operators/instances/peers.h"
#include "operators/instances/tasks_topic.h"
#include "operators/migrate/earlier_plans.h"

#include <weir/operators/internal/hidden_group.h>
#include <weir/operators/internal/session_families.h>
#include <weir/runtime/assert.h>
#include <weir/runtime/logger.h>
#include <weir/state/layout_compatibility.h>

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

namespace weir::internal {

std::set<std::string> optional_topics(const RecordedPlan& plan) {
  std::set<std::string> topics;
  for (const auto& [source, groups] : groups_by_topic(plan)) {
    for (const std::string& group : groups) {
      if (group == plan.application_id) {
        topics.insert(tasks_topic_name(group, source));
      } else {
        topics.insert(lane_map_topic_of(group, source));
        topics.insert(families_topic_of(group, source));
      }
    }
  }
  for (const RecordedPlan::SubTopology& part : plan.sub_topologies) {
    for (const auto* used : {&part.source_topics, &part.sink_topics}) {
      std::erase_if(topics, [&](const auto& name) { return std::ranges::count(*used, name) > 0; });
    }
  }
  return topics;
}

namespace {

// Errors: kLocked if a transaction is open in a changelog or repartition topic of the plan.
Status check_no_open_transaction(Admin& admin, const RecordedPlan& plan) {
  std::vector<std::string> topics;
  std::ranges::transform(states_of(plan), std::back_inserter(topics), &RecordedState::changelog);
  std::ranges::transform(plan.repartitions, std::back_inserter(topics),
                         &RecordedPlan::Repartition::topic);
  for (const std::string& name : topics) {
    WEIR_TRY_ASSIGN(const auto topic, describe_if_exists(admin, name));
    for (std::int32_t p = 0; topic && p < topic->partitions; ++p) {
      const TopicPartition partition{name, PartitionId(p)};
      WEIR_TRY_ASSIGN(const PartitionOffsets offsets, admin.offsets(partition));
      if (offsets.last_stable < offsets.high_watermark) {
        return Error(Errc::kLocked,
                     fmt::format("application {} must migrate its state, but a killed instance "
                                 "left a transaction open in {}; nothing was changed. Start again "
                                 "after transaction.timeout.ms",
                                 plan.application_id, partition.to_string()));
      }
    }
  }
  return {};
}

}  // namespace

Status StateMigrator::load() {
  WEIR_TRY(registry_.load());
  WEIR_TRY_ASSIGN(const std::optional<RecordedPlan> in_log,
                  registry_.plan(options_.application_id));
  Result<std::optional<RecordedPlan>> file = directory_.read_plan();
  if (file.ok()) {
    in_directory_ = std::move(file).value();
  } else if (!in_log || file.error().code() != Errc::kCorrupt) {
    return file.status();
  }
  // A folder copied from another application names topics that are not ours to migrate.
  if (in_directory_ && in_directory_->application_id != options_.application_id) {
    in_directory_.reset();
  }
  WEIR_TRY(clear_stale_checkpoints());
  recorded_ = in_log.value_or(in_directory_.value_or(RecordedPlan()));
  recorded_.application_id = options_.application_id;
  for (const RecordedPlan& plan : directory_.read_all_plans()) {
    registry_.observe(plan);
  }
  if (!std::exchange(has_loaded_, true)) {
    WEIR_TRY(abort_open_transactions());
  }
  return complete_plan(log_.admin(), recorded_);
}

Status StateMigrator::clear_checkpoints(const std::string& changelog) {
  const std::string prefix = internal_topic_name(options_.application_id, "");
  const std::string suffix = changelog_name("");
  if (!changelog.starts_with(prefix) || !changelog.ends_with(suffix)) {
    return {};
  }
  return directory_.clear_store(
      changelog.substr(prefix.size(), changelog.size() - prefix.size() - suffix.size()));
}

// A reset or a migration on another instance cannot reach this state directory. Its checkpoints
// would otherwise be written back into the new changelogs.
Status StateMigrator::clear_stale_checkpoints() {
  if (!in_directory_) {
    return {};
  }
  for (const RecordedState& local : states_of(*in_directory_)) {
    if (registry_.is_stale(*in_directory_, local.changelog)) {
      WEIR_INFO("deleting checkpoints of state that was reset changelog={}", local.changelog);
      WEIR_TRY(clear_checkpoints(local.changelog));
    }
  }
  if (registry_.was_reset(*in_directory_)) {
    in_directory_.reset();
  }
  return {};
}

// Deterministic, so that instances that start together record the same plan.
void StateMigrator::assign_generations(const Migration& migration, RecordedPlan& next) const {
  const std::uint64_t fresh =
      std::max(recorded_.generation,
               registry_.reset_generation(options_.application_id).value_or(0)) +
      1;
  const std::vector<RecordedState> before = states_of(recorded_);
  for (const RecordedState& current : states_of(next)) {
    const std::string& changelog = current.changelog;
    const bool continues = std::ranges::count(before, changelog, &RecordedState::changelog) > 0 &&
                           !migration.dropped_topics.contains(changelog);
    next.created_in[changelog] = continues ? recorded_.generation_of(changelog) : fresh;
  }
  const bool is_unchanged =
      next.created_in == recorded_.created_in && !registry_.was_reset(recorded_);
  next.generation = is_unchanged ? recorded_.generation : fresh;
}

// Avro values keep their schema until they are written again, and a program that can read the
// previous version's values need not be able to read older ones.
void StateMigrator::keep_earlier_layouts(const Migration& migration, RecordedPlan& next) const {
  constexpr std::size_t kEarlierLayoutsMax = 256;  // beyond it, the oldest is no longer checked
  const std::vector<RecordedState> before = states_of(recorded_);
  next.earlier_layouts.clear();
  for (const RecordedState& current : states_of(next)) {
    const auto step = std::ranges::find_if(migration.states, [&](const Migration::State& one) {
      return one.after.changelog == current.changelog;
    });
    const bool has_step = step != migration.states.end();
    const auto previous = std::ranges::find(
        before, has_step ? step->before.changelog : current.changelog, &RecordedState::changelog);
    if (previous == before.end() ||
        (has_step ? step->upgrade != nullptr
                  : migration.dropped_topics.contains(current.changelog))) {
      continue;
    }
    std::vector<std::string> layouts = previous->earlier_layouts;
    layouts.push_back(previous->layout.value);
    // A layout that is not readable here was accepted with keep:.
    std::erase_if(layouts, [&](const std::string& layout) {
      return layout == current.layout.value || !has_avro(layout) ||
             !is_readable_layout(layout, current.layout.value);
    });
    if (layouts.size() > kEarlierLayoutsMax) {
      layouts.erase(layouts.begin());
    }
    if (!layouts.empty()) {
      next.earlier_layouts[current.changelog] = std::move(layouts);
    }
  }
}

// An open transaction hides the committed records after it. Removed lanes would never end theirs.
Status StateMigrator::abort_open_transactions() {
  WEIR_TRY_ASSIGN(const std::optional<std::string> other, find_other_instance());
  if (other.has_value()) {
    return {};
  }
  return fence_producers(log_, [this](const TransactionListing& producer) -> Result<bool> {
    const std::string& id = producer.transactional_id;
    const auto is_owner = [&](const RecordedPlan::Lanes& lanes) {
      return id.starts_with(lanes.group + "/") || id == lanes.group + "-sessions";
    };
    return producer.is_open && (id.starts_with(options_.application_id + "/") ||
                                std::ranges::any_of(recorded_.lanes, is_owner));
  });
}

// Kafka's client cannot list transactions, so only this instance's own ids can be fenced.
Status StateMigrator::end_unlisted_transactions() {
  if (!log_.is_shared() || check_no_open_transaction(log_.admin(), recorded_).ok()) {
    return {};
  }
  for (std::size_t i = 0; std::cmp_less(i, options_.num_stream_threads); ++i) {
    for (const Peers::Claims claims : {Peers::Claims::kMade, Peers::Claims::kNone}) {
      WEIR_TRY(fence_producer(
          log_, fmt::format("{}/{}/{}", options_.application_id, directory_.process_id(),
                            Peers::thread_role(i, claims))));
    }
  }
  return check_no_open_transaction(log_.admin(), recorded_);
}

std::vector<std::string> StateMigrator::recorded_groups() const {
  std::vector<std::string> groups{options_.application_id};
  for (const RecordedPlan::Lanes& lanes : recorded_.lanes) {
    groups.push_back(lanes.group);
  }
  return groups;
}

Result<std::optional<std::string>> StateMigrator::find_other_instance() const {
  const std::string application = options_.application_id + "/";
  const std::string own = application + directory_.process_id() + "/";
  for (const std::string& name : recorded_groups()) {
    const Result<GroupDescription> group = log_.admin().describe_group(name);
    if (!group.ok() &&
        (group.error().code() == Errc::kNotFound || group.error().code() == Errc::kUnsupported)) {
      continue;
    }
    WEIR_TRY(group.status());
    if (group->state == "Unknown") {  // it has members, which the backend cannot list
      return std::optional<std::string>("a member with group.protocol=consumer");
    }
    for (const GroupMemberDescription& member : group->members) {
      if (!member.client_id.starts_with(own) &&
          (log_.is_shared() || member.client_id.starts_with(application))) {
        return std::optional(member.client_id);
      }
    }
  }
  return std::optional<std::string>();
}

// An instance that starts at the same time can invalidate the plan that load() has read.
Result<Migration> StateMigrator::plan_migration(const Plan& plan, const RecordedPlan& next) {
  constexpr int kAttempts = 5;
  WEIR_TRY_ASSIGN(const AcceptedChanges accepted,
                  AcceptedChanges::parse(options_.accepted_changes));
  for (int attempt = 1;; ++attempt) {
    const RecordedPlan before = recorded_;
    Result<Migration> migration =
        MigrationPlanner({log_, directory_, registry_, plan, options_, accepted}, before, next)
            .run();
    if (migration.ok() || attempt == kAttempts || !load().ok() || recorded_ == before) {
      return migration;
    }
  }
}

bool StateMigrator::changes_data(const Migration& migration, const RecordedPlan& next) const {
  const std::vector<RecordedState> after = states_of(next);
  const auto changes_sources = [&](const RecordedState& before) {
    const auto found = std::ranges::find(after, before.changelog, &RecordedState::changelog);
    return found != after.end() && !std::ranges::is_permutation(found->sources, before.sources);
  };
  // An instance that still writes the later topic directly would overtake the records in the new one.
  const auto precedes_known_topic = [&](const RecordedPlan::SubTopology& part) {
    const auto is_added = [&](const std::string& topic) {
      return next.find_repartition(topic) != nullptr &&
             recorded_.find_repartition(topic) == nullptr;
    };
    return std::ranges::any_of(part.source_topics, is_added) &&
           std::ranges::any_of(part.sink_topics, [&](const std::string& topic) {
             return recorded_.find_repartition(topic) != nullptr;
           });
  };
  return !migration.states.empty() || !migration.columns.empty() || !migration.handovers.empty() ||
         !migration.successions.empty() || !migration.dropped_topics.empty() ||
         !recorded_.obsolete_topics.empty() ||
         std::ranges::any_of(states_of(recorded_), changes_sources) ||
         std::ranges::any_of(next.sub_topologies, precedes_known_topic);
}

Result<std::unique_ptr<MigrationLock>> StateMigrator::lock_and_load() {
  WEIR_TRY(log_.is_shared() ? registry_.create_topic() : Status());
  WEIR_TRY_ASSIGN(auto lock, MigrationLock::acquire(log_, options_.application_id));
  WEIR_TRY(load());
  return lock;
}

Result<std::unique_ptr<MigrationLock>> StateMigrator::lock_for_split() {
  WEIR_TRY_ASSIGN(const AcceptedChanges accepted,
                  AcceptedChanges::parse(options_.accepted_changes));
  for (const std::string& name : accepted.split) {
    WEIR_TRY_ASSIGN(const auto topic, describe_if_exists(log_.admin(), name));
    const RecordedPlan::SourceTopic* input = recorded_.find_source(name);
    if (topic && topic->partitions > (input == nullptr ? 1 : input->partitions)) {
      return lock_and_load();
    }
  }
  return std::unique_ptr<MigrationLock>();
}

Result<std::set<std::string>> StateMigrator::choose_splits(const Plan& plan,
                                                           const PlanWithSplits& plan_with) const {
  WEIR_TRY_ASSIGN(const AcceptedChanges accepted,
                  AcceptedChanges::parse(options_.accepted_changes));
  WEIR_TRY_ASSIGN(const std::optional<std::string> other, find_other_instance());
  return find_ready_splits({log_, directory_, registry_, plan, options_, accepted}, recorded_,
                           plan_with, other);
}

Result<Migration> StateMigrator::check(const Plan& plan, const RecordedPlan& next,
                                       std::unique_ptr<MigrationLock> lock) {
  WEIR_ASSERT(has_loaded_);
  WEIR_TRY_ASSIGN(Migration migration, plan_migration(plan, next));
  if (!changes_data(migration, next)) {
    return migration;
  }
  const RecordedPlan before = recorded_;
  if (lock == nullptr) {
    WEIR_TRY_ASSIGN(lock, lock_and_load());
  }
  WEIR_TRY_ASSIGN(std::optional<std::string> other, find_other_instance());
  if (!other.has_value()) {
    other = find_hidden_group(log_, recorded_groups());
  }
  const Status is_readable = other.has_value() ? Status() : end_unlisted_transactions();
  // On a shared log, an instance may also have written its last records in the meantime.
  if (recorded_ != before || log_.is_shared()) {
    WEIR_TRY_ASSIGN(migration, plan_migration(plan, next));
  }
  if (other.has_value() && changes_data(migration, next)) {
    return Error(
        Errc::kLocked,
        fmt::format("application {} must migrate its state, but another instance is running "
                    "(client {}); nothing was changed. Stop all instances and start again. An "
                    "instance that was killed counts as running for session.timeout.ms",
                    options_.application_id, *other));
  }
  if (!is_readable.ok() && changes_data(migration, next)) {
    return is_readable.error();
  }
  WEIR_ASSERT(lock != nullptr);
  migration.lock = std::move(lock);
  return migration;
}

Status StateMigrator::record(const RecordedPlan& plan) {
  WEIR_TRY(schemas_.record());
  WEIR_TRY(registry_.put_plan(plan));
  if (in_directory_ != plan) {
    WEIR_TRY(directory_.write_plan(plan));
    in_directory_ = plan;
  }
  recorded_ = plan;
  return {};
}

Status StateMigrator::delete_obsolete_topics() {
  if (recorded_.obsolete_topics.empty()) {
    return {};
  }
  const std::string prefix = internal_topic_name(options_.application_id, "");
  for (const std::string& topic : recorded_.obsolete_topics) {
    if (!topic.starts_with(prefix) || recorded_.find_source(topic) != nullptr) {
      continue;
    }
    // First the checkpoint, which would be written back to a missing changelog.
    WEIR_TRY(clear_checkpoints(topic));
    if (Status deleted = log_.admin().delete_topic(topic); deleted.ok()) {
      WEIR_INFO("obsolete internal topic deleted topic={}", topic);
    } else if (deleted.error().code() != Errc::kUnknownTopic) {
      return deleted;
    }
    WEIR_TRY(registry_.end_move(topic));
  }
  RecordedPlan plan = recorded_;
  plan.obsolete_topics.clear();
  return record(plan);
}

Status StateMigrator::migrate(const Migration::State& state) {
  const std::string& changelog = state.after.changelog;
  WEIR_TRY_ASSIGN(const TopicDescription source,
                  log_.admin().describe_topic(state.before.changelog));
  RecordedPlan plan = recorded_;
  if (source.name != changelog) {
    // The copy counts only once the next plan is recorded.
    plan.obsolete_topics.insert(changelog);
    WEIR_TRY(record(plan));
    WEIR_TRY(create_if_missing(
        log_.admin(), {changelog, state.partitions, source.config, source.replication_factor}));
    WEIR_TRY(state.editor(log_, state.before).copy_to(changelog));
    WEIR_INFO("state copied from={} to={}", source.name, changelog);
  } else if (const bool moves =
                 state.redistributes && state.leaves_input && !state.keeps_partitions();
             moves || state.upgrade != nullptr) {
    // From here on, the previous program cannot use the changelog.
    if (state.upgrade != nullptr) {
      plan.conversions[changelog] = state.upgrade->to_layout;
    }
    if (moves) {
      plan.moves[changelog] = state.after.sources;
    }
    WEIR_TRY(record(plan));
  }
  const ChangelogEditor editor = state.editor(log_, state.after);
  if (state.upgrade != nullptr) {
    WEIR_TRY(editor.convert(*state.upgrade));
    WEIR_INFO("state upgraded name={} from={} to={}", state.after.name, state.upgrade->from_layout,
              state.upgrade->to_layout);
  }
  if (state.redistributes) {
    const state::StoreSchema& schema = state.after.schema;
    const bool expires_rows = schema.is_timed() && schema.retention_ms != INT64_MAX;
    return editor.redistribute(state.partitions, registry_,
                               expires_rows && !state.keeps_partitions() ? state.families : 0);
  }
  const bool must_grow = source.name == changelog && source.partitions < state.partitions;
  return must_grow ? log_.admin().grow_topic(changelog, state.partitions) : Status();
}

Status StateMigrator::add_companion(const ColumnMigration& columns, TopicSpec spec) {
  RecordedPlan plan = recorded_;
  plan.obsolete_topics.insert(spec.name);  // it counts only once the next plan is recorded
  WEIR_TRY(record(plan));
  spec.replication_factor = static_cast<std::int32_t>(options_.replication_factor);
  WEIR_TRY(create_if_missing(log_.admin(), spec));
  return columns.fill(log_, spec.name);
}

// Columns change under the old names of their stores, and new companions get the final partitions.
Status StateMigrator::migrate_states(const Migration& migration,
                                     std::span<const TopicSpec> topics) {
  WEIR_ASSERT(migration.lock != nullptr || (migration.states.empty() && migration.columns.empty()));
  WEIR_ASSERT(recorded_.obsolete_topics.empty());
  for (const ColumnMigration& columns : migration.columns) {
    RecordedPlan plan = recorded_;
    plan.conversions[column_conversion_key(columns.before.changelog)] = columns.change.text();
    WEIR_TRY(record(plan));
    WEIR_TRY(columns.convert(log_));
  }
  for (const Migration::State& state : migration.states) {
    WEIR_TRY(migrate(state));
  }
  for (const ColumnMigration& columns : migration.columns) {
    WEIR_TRY_ASSIGN(const TopicDescription rows,
                    log_.admin().describe_topic(columns.after.changelog));
    for (const std::string& name : columns.new_changelogs()) {
      // There is none while an input is missing.
      const auto spec = std::ranges::find(topics, name, &TopicSpec::name);
      WEIR_TRY(add_companion(
          columns, {name, rows.partitions, spec == topics.end() ? rows.config : spec->config}));
    }
  }
  return {};
}

Status StateMigrator::note_grown_inputs(const RecordedPlan& next) {
  for (const RecordedPlan::SourceTopic& topic : recorded_.source_topics) {
    const RecordedPlan::SourceTopic* now = next.find_source(topic.name);
    if (now != nullptr && now->id == topic.id && now->partitions > topic.partitions) {
      WEIR_TRY(registry_.note_input(topic));
    }
  }
  return {};
}

// A repartition topic needs its offsets before the plan that names it is recorded.
Status StateMigrator::replace_repartition(TopicSpec spec, RecordedPlan& next) {
  if (next.obsolete_topics.erase(spec.name) > 0) {
    const Status deleted = log_.admin().delete_topic(spec.name);
    WEIR_TRY(!deleted.ok() && deleted.error().code() == Errc::kUnknownTopic ? Status() : deleted);
  } else if (recorded_.find_repartition(spec.name) == nullptr) {
    WEIR_TRY_ASSIGN(const auto found, describe_if_exists(log_.admin(), spec.name));
    if (!found) {
      RecordedPlan plan = recorded_;
      plan.obsolete_topics.insert(spec.name);  // if the previous program runs again
      WEIR_TRY(record(plan));
    }
  }
  spec.replication_factor = static_cast<std::int32_t>(options_.replication_factor);
  return create_if_missing(log_.admin(), spec);
}

Status StateMigrator::inherit(const Migration& migration, std::span<const TopicSpec> topics,
                              RecordedPlan& next) {
  WEIR_ASSERT(migration.lock != nullptr || migration.successions.empty());
  std::vector<TaskInheritance> inheritances;
  std::set<std::string> sources;
  for (const Succession& succession : migration.successions) {
    WEIR_TRY(inheritances.emplace_back(log_, recorded_, next, succession).collect());
    const auto is_recreated = [&](const std::string& topic) {
      return next.obsolete_topics.contains(topic) && next.find_repartition(topic) != nullptr;
    };
    if (std::ranges::any_of(succession.from, is_recreated)) {
      WEIR_TRY(inheritances.back().save(registry_));
    }
    sources.insert(succession.to.begin(), succession.to.end());
  }
  for (const TopicSpec& spec : topics) {
    WEIR_TRY(sources.contains(spec.name) ? replace_repartition(spec, next) : Status());
  }
  for (const TaskInheritance& inheritance : inheritances) {
    WEIR_TRY(inheritance.commit(uncommitted_start(options_.auto_offset_reset)));
  }
  return {};
}

Status StateMigrator::apply(const Migration& migration, RecordedPlan next,
                            std::span<const TopicSpec> topics) {
  WEIR_ASSERT(migration.lock != nullptr ||
              (migration.dropped_topics.empty() && migration.handovers.empty()));
  WEIR_TRY(note_grown_inputs(next));
  assign_generations(migration, next);
  keep_earlier_layouts(migration, next);
  next.obsolete_topics = optional_topics(recorded_);
  for (const std::string& topic : optional_topics(next)) {
    next.obsolete_topics.erase(topic);
  }
  next.obsolete_topics.insert(migration.dropped_topics.begin(), migration.dropped_topics.end());
  for (const Migration::State& state : migration.states) {
    if (state.before.changelog != state.after.changelog) {
      recorded_.obsolete_topics.insert(state.after.changelog);  // a copy starts empty
      next.obsolete_topics.insert(state.before.changelog);
    }
  }
  WEIR_TRY(delete_obsolete_topics());
  for (const RecordedState& state : states_of(recorded_)) {
    const auto is_moved = [&](const Migration::State& one) {
      return one.redistributes && one.before.changelog == state.changelog;
    };
    if (migration.dropped_topics.contains(state.changelog) ||
        std::ranges::any_of(migration.states, is_moved)) {
      WEIR_TRY(registry_.erase_placements(state.group, state.sources));
    }
  }
  WEIR_TRY(migrate_states(migration, topics));
  for (const OffsetHandover& handover : migration.handovers) {
    WEIR_TRY(handover.commit());
  }
  WEIR_TRY(inherit(migration, topics, next));
  for (const StoreRename& rename : migration.renames) {
    WEIR_TRY(rename_operator_times(log_, options_.application_id, rename));
  }
  WEIR_TRY(record(next));
  for (const Succession& succession : migration.successions) {
    WEIR_TRY(registry_.save_times(succession.to_group, succession.to.front(), {}));
  }
  for (const std::string& warning : migration.warnings) {
    WEIR_WARN("{} application={}", warning, options_.application_id);
  }
  for (const OffsetHandover& handover : migration.handovers) {
    WEIR_TRY(handover.release());
  }
  return delete_obsolete_topics();
}

}  // namespace weir::internal
