#include "operators/app/internal_topic_manager.h"

#include "operators/app/input_families.h"
#include "operators/app/lanes_setup.h"
#include "operators/commit/dead_letter_topic.h"
#include "operators/commit/internal_topic_settings.h"
#include "operators/migrate/earlier_instances.h"
#include "operators/migrate/partial_aggregates.h"
#include "operators/plan/input_uses.h"
#include "operators/plan/order_plan.h"
#include "operators/plan/row_lifetime.h"
#include "operators/session/session_partition.h"
#include "operators/upgrade/emit_change.h"

#include <weir/runtime/commit_metadata.h>
#include <weir/runtime/internal/topic_adoption.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::internal {
namespace {

// The parts of the recorded plan that do not depend on the log.
RecordedPlan describe_program(const Plan& plan, const AppOptions& options) {
  const std::string& id = options.application_id;
  const auto on_log = [&](std::vector<std::string> names) {
    for (std::string& name : names) {
      name = topic_on_log(plan, id, name);
    }
    return names;
  };
  RecordedPlan record;
  record.application_id = id;
  record.outputs = output_types(plan);
  record.inputs = input_uses(plan);
  for (std::uint32_t i = 0; i < plan.sub_topologies.size(); ++i) {
    const SubTopology& part = plan.sub_topologies[i];
    record.sub_topologies.push_back(
        {on_log(part.source_topics), on_log(part.sink_topics), part.stores, 0});
    if (part.lanes.has_value()) {
      const PlanNode& node = plan.nodes[*part.lanes];
      const SessionProcessorOptions processor = lanes_options(plan, part, options);
      const std::string& topic = processor.topics.front();
      record.lanes.push_back({node.name, i, processor.group, std::string(node.lanes->state_serde),
                              processor.has_state ? changelog_of(processor, topic) : std::string(),
                              dead_letter_topic_of(processor, topic), node.lanes->session_layout,
                              node.lanes->state_layout});
    }
  }
  for (const PlanStore& store : plan.stores) {
    record.stores.push_back({store.name, std::string(store.key.serde),
                             std::string(store.value.serde),
                             internal_topic_name(id, changelog_name(store.name)), store.layout.key,
                             store.layout.value, store.schema});
    record.stores.back().emit = emit_of(plan, store.name);
    record.stores.back().row_lifetime_ms = row_lifetime_ms(plan, store);
    if (store.columns != nullptr) {
      record.stores.back().column_members = store.columns->members;
    }
  }
  for (const RepartitionTopic& topic : plan.repartition_topics) {
    record.repartitions.push_back(
        {internal_topic_name(id, topic.name), topic.layout.key, topic.layout.value, 0});
  }
  return record;
}

void mark_ordered(const Plan& plan, RecordedPlan& record) {
  const OrderPlan order = plan_order(plan);
  for (std::size_t i = 0; i < record.repartitions.size(); ++i) {
    record.repartitions[i].is_ordered = order.topics.contains(plan.repartition_topics[i].name);
  }
}

// The first input that the plans divide differently; null if there is none.
const RecordedPlan::SourceTopic* find_redivided(const RecordedPlan& before,
                                                const RecordedPlan& after) {
  const auto found = std::ranges::find_if(after.source_topics, [&](const auto& topic) {
    const RecordedPlan::SourceTopic* earlier = before.find_source(topic.name);
    return earlier != nullptr && earlier->id == topic.id && earlier->partitions != topic.partitions;
  });
  return found == after.source_topics.end() ? nullptr : &*found;
}

// Covers topics that the recorded plan does not describe correctly.
Status check_repartition_sizes(const RecordedPlan& next, const KnownTopics& known,
                               const Migration& migration, const RecordedPlan& recorded) {
  for (const RecordedPlan::Repartition& wanted : next.repartitions) {
    const auto found = known.find(wanted.topic);
    if (found != known.end() && found->second.partitions != wanted.partitions &&
        !migration.dropped_topics.contains(wanted.topic) &&
        !recorded.obsolete_topics.contains(wanted.topic)) {
      return Error(
          Errc::kInvalidConfig,
          fmt::format("repartition topic {0} has {1} partitions, but the topology asks for {2}: "
                      "ask for {1}, or run `weir topic delete {0}` once it has no unread records",
                      wanted.topic, found->second.partitions, wanted.partitions));
    }
  }
  return {};
}

// Covers the existing topics whose records the next plan uses.
Status correct_settings(Admin& admin, const RecordedPlan& next, const KnownTopics& known,
                        const Migration& migration, const RecordedPlan& recorded) {
  const auto is_kept = [&](const std::string& topic) {
    return known.contains(topic) && !migration.dropped_topics.contains(topic) &&
           !recorded.obsolete_topics.contains(topic);
  };
  std::vector<RecordedState> states = states_of(next);
  for (const Migration::State& state : migration.states) {
    states.push_back(state.before);  // a renamed changelog is copied with its settings
  }
  for (const RecordedState& state : states) {
    if (is_kept(state.changelog)) {
      WEIR_TRY(correct_changelog_settings(admin, state.changelog, state.schema));
    }
  }
  for (const RecordedPlan::Repartition& repartition : next.repartitions) {
    if (is_kept(repartition.topic)) {
      WEIR_TRY(correct_repartition_settings(admin, repartition.topic));
    }
  }
  return {};
}

// The topic is the user's, who has created it.
void warn_of_expiring_letters(Admin& admin, const std::string& topic) {
  if (!topic.empty()) {
    adopt_topic(admin, topic, keeping_all_records(), Adoption::kWarn)
        .ignore("a missing topic or an outage is reported next");
  }
}

PlansOwner as_plans_owner(const Plan& plan, const AppOptions& options, StateDirectory& directory) {
  const Result<std::optional<RecordedPlan>> file = directory.read_plan();
  const RecordedPlan local = file.ok() ? file->value_or(RecordedPlan()) : RecordedPlan();
  PlansOwner owner{.id = options.application_id,
                   .groups = {options.application_id},
                   .has_local_plan = !file.ok() || local.application_id == options.application_id,
                   .replication_factor = static_cast<std::int32_t>(options.replication_factor)};
  const RecordedPlan program = describe_program(plan, options);
  for (const RecordedState& state : states_of(program)) {
    owner.changelogs.push_back(state.changelog);
  }
  for (const RecordedPlan::Lanes& lanes : program.lanes) {
    owner.groups.push_back(lanes.group);
    owner.lanes_inputs.push_back(program.sub_topologies[lanes.sub_topology].source_topics.front());
  }
  return owner;
}

void warn_of_shared_outputs(const Plan& plan, const std::string& id, const PlanRegistry& registry) {
  const OutputTypes outputs = output_types(plan);
  for (const std::string& other : registry.application_ids()) {
    const Result<std::optional<RecordedPlan>> theirs = registry.plan(other);
    if (other == id || !theirs.ok()) {
      continue;
    }
    const RecordedPlan recorded = theirs->value_or(RecordedPlan());
    std::set<std::string> written;
    for (const RecordedPlan::SubTopology& part : recorded.sub_topologies) {
      written.insert(part.sink_topics.begin(), part.sink_topics.end());
    }
    for (const std::string& topic : written) {
      if (outputs.contains(topic)) {
        WEIR_WARN(
            "application {0} also writes to topic {1}, so its readers get the results of both; to "
            "keep them apart, give this application another output, as with --topic {1}=OTHER "
            "application={2}",
            other, topic, id);
      }
    }
  }
}

}  // namespace

Status check_internal_topic_names(const Plan& plan, const AppOptions& options) {
  const RecordedPlan program = describe_program(plan, options);
  std::set<std::string> names;
  for (const RecordedState& state : states_of(program)) {
    names.insert(state.changelog);
  }
  for (const RecordedPlan::Repartition& repartition : program.repartitions) {
    names.insert(repartition.topic);
  }
  if (const auto name = std::ranges::find_if_not(names, is_legal_name); name != names.end()) {
    return Error(Errc::kInvalidTopic,
                 fmt::format("internal topic <application.id>{} would have {} characters, and the "
                             "limit is 249: shorten application.id",
                             name->substr(options.application_id.size()), name->size()));
  }
  return {};
}

Result<KnownTopics> InternalTopicManager::list_topics() const {
  WEIR_TRY_ASSIGN(const std::vector<TopicDescription> topics, log_.admin().list_topics());
  KnownTopics known;
  for (const TopicDescription& topic : topics) {
    known.emplace(topic.name, KnownTopic{topic.id, topic.partitions});
  }
  return known;
}

Status InternalTopicManager::check_outputs(const KnownTopics& known) const {
  if (const std::string& topic = options_.dead_letter_topic;
      !topic.empty() && !known.contains(topic)) {
    return Error(Errc::kUnknownTopic,
                 fmt::format("errors.dead.letter.queue.topic.name {} of application {} does not "
                             "exist; create it and start the application again",
                             topic, options_.application_id));
  }
  for (const SubTopology& sub_topology : plan_.sub_topologies) {
    for (const std::string& topic : sub_topology.source_topics) {
      if (topic_on_log(plan_, options_.application_id, topic) == task_letter_topic(options_)) {
        return Error(
            Errc::kInvalidConfig,
            fmt::format("errors.dead.letter.queue.topic.name {} is a topic that application "
                        "{} reads: it would read its own dead-letter records; choose another topic",
                        task_letter_topic(options_), options_.application_id));
      }
    }
    for (const std::string& topic : sub_topology.sink_topics) {
      const std::string name = topic_on_log(plan_, options_.application_id, topic);
      if (!plan_.is_repartition_topic(topic) && !known.contains(name)) {
        return Error(Errc::kUnknownTopic,
                     fmt::format("output topic {} of application {} does not exist; create it and "
                                 "start the application again",
                                 name, options_.application_id));
      }
    }
  }
  return {};
}

// The offsets are committed before the new topic id is recorded, so a crash repeats only this step.
Status InternalTopicManager::rewind_recreated_inputs(const TopicPlan& topics,
                                                     const KnownTopics& known) const {
  const std::string& application = options_.application_id;
  for (std::size_t i = 0; i < topics.inputs.size(); ++i) {
    const std::optional<NodeId> lanes = plan_.sub_topologies[i].lanes;
    const std::string reader = lanes ? lanes_group(application, plan_.nodes[*lanes]) : application;
    for (const auto& [name, families] : topics.inputs[i]) {
      const RecordedPlan::SourceTopic* before = migrator_.recorded().find_source(name);
      const Uuid id = known.contains(name) ? known.at(name).id : Uuid{};
      if (before == nullptr || before->id.is_zero() || id.is_zero() || before->id == id) {
        continue;
      }
      WEIR_WARN(
          "input topic was recreated and is read from its start application={} topic={} old_id={} "
          "new_id={}",
          application, name, before->id.to_string(), id.to_string());
      std::vector<PartitionOffset> offsets;
      for (std::int32_t p = 0; p < known.at(name).partitions; ++p) {
        const TopicPartition partition{name, PartitionId(p)};
        WEIR_TRY_ASSIGN(const PartitionOffsets log, log_.admin().offsets(partition));
        offsets.push_back({partition, {log.log_start, kNoLeaderEpoch, encode_commit_metadata({})}});
      }
      WEIR_TRY_ASSIGN(const std::unique_ptr<Group> group, log_.make_group(reader));
      WEIR_TRY(group->commit(offsets));
    }
  }
  return {};
}

RecordedPlan InternalTopicManager::record_of(const TopicPlan& topics,
                                             const KnownTopics& known) const {
  RecordedPlan record = describe_program(plan_, options_);
  std::set<std::string> inputs;
  for (std::size_t i = 0; i < record.sub_topologies.size(); ++i) {
    RecordedPlan::SubTopology& part = record.sub_topologies[i];
    part.tasks = topics.tasks[i];
    inputs.insert(part.source_topics.begin(), part.source_topics.end());
  }
  for (RecordedPlan::Repartition& repartition : record.repartitions) {
    inputs.erase(repartition.topic);
    const auto spec =
        std::ranges::find(topics.internal_topics, repartition.topic, &TopicSpec::name);
    repartition.partitions = spec == topics.internal_topics.end() ? 0 : spec->partitions;
  }
  for (const std::string& name : inputs) {
    if (const auto found = known.find(name); found != known.end()) {
      record.source_topics.push_back({name, found->second.id, found->second.tasks()});
      record.reads_families |= found->second.tasks() < found->second.partitions;
    } else if (const RecordedPlan::SourceTopic* before = migrator_.recorded().find_source(name)) {
      record.source_topics.push_back(*before);  // so that a new id is noticed later
    }
  }
  return record;
}

Status InternalTopicManager::create_topics(const TopicPlan& topics) const {
  std::vector<TopicSpec> specs = topics.internal_topics;
  for (const RecordedState& state : states_of(migrator_.recorded())) {
    if (state.is_lanes && state.tasks > 0) {
      specs.push_back(changelog_spec(state.changelog, ChangelogKind::kSessions, state.tasks,
                                     options_.internal_durability));
    }
  }
  WEIR_TRY_ASSIGN(const KnownTopics known, list_topics());
  for (TopicSpec& spec : specs) {
    spec.replication_factor = static_cast<std::int32_t>(options_.replication_factor);
    if (!known.contains(spec.name)) {
      WEIR_TRY(create_if_missing(log_.admin(), spec));
    }
  }
  return {};
}

Result<TopicPlan> InternalTopicManager::divide_topics(const std::set<std::string>& split,
                                                      KnownTopics& known) const {
  WEIR_TRY(choose_families(plan_, migrator_.recorded(), migrator_.registry(), split, log_, known));
  return plan_topics(plan_, options_.application_id, known, options_.internal_durability);
}

Result<InternalTopicManager::Prepared> InternalTopicManager::prepare(RepartitionOrder order) {
  if (is_starting_) {
    WEIR_TRY(choose_plans_topic(log_, as_plans_owner(plan_, options_, directory_)));
  }
  WEIR_TRY(migrator_.load());
  WEIR_TRY(check_peers_release(order));
  std::unique_ptr<MigrationLock> lock;
  if (std::exchange(is_starting_, false)) {
    warn_of_expiring_letters(log_.admin(), options_.dead_letter_topic);
    warn_of_shared_outputs(plan_, options_.application_id, migrator_.registry());
    WEIR_TRY_ASSIGN(lock, migrator_.lock_for_split());
  }
  WEIR_TRY_ASSIGN(KnownTopics known, list_topics());
  WEIR_TRY(check_outputs(known));
  std::set<std::string> split;
  if (lock != nullptr) {
    const auto record_with = [&](const std::set<std::string>& inputs) -> Result<RecordedPlan> {
      KnownTopics divided = known;
      WEIR_TRY_ASSIGN(const TopicPlan planned, divide_topics(inputs, divided));
      RecordedPlan record = record_of(planned, divided);
      choose_pre_aggregations(plan_, migrator_.recorded(), record);
      return record;
    };
    WEIR_TRY_ASSIGN(split, migrator_.choose_splits(plan_, record_with));
  }
  WEIR_TRY_ASSIGN(TopicPlan topics, divide_topics(split, known));
  RecordedPlan next = record_of(topics, known);
  if (order == RepartitionOrder::kEventTime) {
    mark_ordered(plan_, next);
  }
  NodeFactories factories = choose_pre_aggregations(plan_, migrator_.recorded(), next);
  WEIR_TRY_ASSIGN(const Migration migration, migrator_.check(plan_, next, std::move(lock)));
  WEIR_TRY(check_same_families(next));
  WEIR_TRY(check_repartition_sizes(next, known, migration, migrator_.recorded()));
  WEIR_TRY(gaps_.has_value()
               ? gaps_->check(migrator_.registry(), migrator_.recorded(), next, migration)
               : Status());

  WEIR_TRY(correct_settings(log_.admin(), next, known, migration, migrator_.recorded()));
  if (migrator_.registry().topic() == kPlansTopic && known.contains(kPlansTopic)) {
    correct_shared_plans_settings(log_.admin());
  }
  WEIR_TRY(rewind_recreated_inputs(topics, known));
  WEIR_TRY(gaps_.has_value() ? gaps_->ensure_note() : Status());
  WEIR_TRY(migrator_.apply(migration, std::move(next), topics.internal_topics));
  WEIR_TRY(create_topics(topics));
  WEIR_TRY(gaps_.has_value() ? gaps_->record(migrator_.recorded()) : Status());
  are_families_recorded_ = migrator_.recorded().reads_families;
  WEIR_TRY_ASSIGN(KnownTopics created, list_topics());
  for (const RecordedPlan::SourceTopic& input : migrator_.recorded().source_topics) {
    if (known.contains(input.name)) {  // as it was planned
      created[input.name] = known.at(input.name);
    }
  }
  return Prepared{std::move(topics), std::move(created), std::move(factories)};
}

Status InternalTopicManager::check_peers_release(RepartitionOrder order) {
  const auto is_suspect = [&] {
    return may_be_of_earlier_release(
        migrator_.recorded(), describe_program(plan_, options_),
        order == RepartitionOrder::kEventTime ? plan_order(plan_) : OrderPlan());
  };
  if (!log_.is_shared() || !is_suspect()) {
    return {};
  }
  WEIR_TRY_ASSIGN(const std::optional<std::string> other, migrator_.find_other_instance());
  if (!other.has_value()) {
    return {};
  }
  // It may have started at the same time. An instance records its plan before it joins.
  WEIR_TRY(migrator_.load());
  return is_suspect() ? Status(earlier_release_error(options_.application_id, *other)) : Status();
}

// A partition would otherwise have a task of its own here, and belong to a family there.
Status InternalTopicManager::check_same_families(const RecordedPlan& next) const {
  const RecordedPlan::SourceTopic* input = find_redivided(migrator_.recorded(), next);
  if (input == nullptr || !(migrator_.recorded().reads_families || next.reads_families)) {
    return {};
  }
  WEIR_TRY_ASSIGN(const std::optional<std::string> other, migrator_.find_other_instance());
  if (!other.has_value()) {
    return {};
  }
  return Error(Errc::kLocked,
               fmt::format("application {} must divide topic {} among {} tasks, but another "
                           "instance is running (client {}); nothing was changed. Stop all "
                           "instances and start again",
                           options_.application_id, input->name, input->partitions, *other));
}

Status InternalTopicManager::create_tasks_topic(const std::string& name,
                                                std::int32_t families) const {
  Admin& admin = log_.admin();
  WEIR_TRY(create_if_missing(
      admin, {name, families, {}, static_cast<std::int32_t>(options_.replication_factor)}));
  WEIR_TRY_ASSIGN(const TopicDescription topic, admin.describe_topic(name));
  Status grown = topic.partitions < families ? admin.grow_topic(name, families) : Status();
  // Another instance was faster.
  return !grown.ok() && grown.error().code() == Errc::kInvalidArgument ? Status() : grown;
}

void InternalTopicManager::follow_commits(const std::map<TopicPartition, Offset>& commits,
                                          GapCheck::Urgency urgency) {
  if (gaps_.has_value()) {
    gaps_->follow(commits, urgency).ignore("a later call or start notes the commits");
  }
}

Result<bool> InternalTopicManager::record_families() {
  if (are_families_recorded_) {
    return true;
  }
  PlanRegistry registry(log_, options_.application_id,
                        static_cast<std::int32_t>(options_.replication_factor));
  WEIR_TRY(registry.load());
  WEIR_TRY_ASSIGN(const std::optional<RecordedPlan> in_log, registry.plan(options_.application_id));
  RecordedPlan shared = in_log.value_or(migrator_.recorded());
  if (find_redivided(shared, migrator_.recorded()) != nullptr) {
    return false;
  }
  RecordedPlan own = migrator_.recorded();
  shared.reads_families = own.reads_families = true;
  WEIR_TRY(registry.put_plan(shared));
  WEIR_TRY(directory_.write_plan(own));
  are_families_recorded_ = true;
  return true;
}

}  // namespace weir::internal
