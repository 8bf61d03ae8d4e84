#include "operators/upgrade/state_migrator.h"

#include "operators/commit/committer.h"
#include "operators/session/lane_map_topic.h"

#include <weir/runtime/logger.h>

#include <algorithm>
#include <utility>

namespace weir::internal {

std::set<std::string> lane_map_topics(const RecordedPlan& plan) {
  std::set<std::string> topics;
  for (const RecordedPlan::Lanes& lanes : plan.lanes) {
    for (const std::string& source : plan.sub_topologies[lanes.sub_topology].source_topics) {
      topics.insert(lane_map_topic_of(lanes.group, source));
    }
  }
  return topics;
}

namespace {

// Version 0.1 did not list repartition topics: they are those that only the application writes.
Status infer_repartitions(Admin& admin, RecordedPlan& plan) {
  for (const RecordedPlan::SubTopology& reader : plan.sub_topologies) {
    for (const std::string& name : reader.source_topics) {
      const auto writes_it = [&](const auto& writer) {
        return std::ranges::count(writer.sink_topics, name) > 0;
      };
      if (plan.find_source(name) == nullptr && plan.find_repartition(name) == nullptr &&
          std::ranges::any_of(plan.sub_topologies, writes_it)) {
        WEIR_TRY_ASSIGN(const auto topic, describe_if_exists(admin, name));
        plan.repartitions.push_back({name, "", "", topic ? topic->partitions : 0});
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
  recorded_ = in_log.value_or(in_directory_.value_or(RecordedPlan()));
  recorded_.application_id = options_.application_id;
  for (const RecordedPlan& plan : directory_.read_all_plans()) {
    registry_.observe(plan);
  }
  if (!std::exchange(has_loaded_, true)) {
    WEIR_TRY(abort_open_transactions());
  }
  return infer_repartitions(log_.admin(), recorded_);
}

// An open transaction hides the committed records after it. Removed lanes would never end theirs.
Status StateMigrator::abort_open_transactions() {
  return fence_producers(log_, [this](const TransactionListing& producer) -> Result<bool> {
    const std::string& id = producer.transactional_id;
    const auto is_owner = [&](const RecordedPlan::Lanes& lanes) {
      return id.starts_with(lanes.group + "/") || id == lanes.group + "-sessions";
    };
    return producer.is_open && (id.starts_with(options_.application_id + "/") ||
                                std::ranges::any_of(recorded_.lanes, is_owner));
  });
}

Result<Migration> StateMigrator::check(const Plan& plan, const RecordedPlan& next) const {
  WEIR_TRY_ASSIGN(const AcceptedChanges accepted,
                  AcceptedChanges::parse(options_.accepted_changes));
  return MigrationPlanner({log_, directory_, registry_, plan, options_, accepted}, recorded_, next)
      .run();
}

Status StateMigrator::record(const RecordedPlan& plan) {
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
  const std::string suffix = changelog_name("");
  for (const std::string& topic : recorded_.obsolete_topics) {
    if (!topic.starts_with(prefix) || recorded_.find_source(topic) != nullptr) {
      continue;
    }
    // First the checkpoint, which would be written back to a missing changelog.
    if (const std::string name = topic.substr(prefix.size()); name.ends_with(suffix)) {
      WEIR_TRY(directory_.clear_store(name.substr(0, name.size() - suffix.size())));
    }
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
  const ChangelogKind kind = changelog_kind(state.after);
  WEIR_TRY_ASSIGN(const TopicDescription source,
                  log_.admin().describe_topic(state.before.changelog));
  RecordedPlan plan = recorded_;
  if (source.name != changelog) {
    // The copy counts only once the next plan is recorded.
    plan.obsolete_topics.insert(changelog);
    WEIR_TRY(record(plan));
    WEIR_TRY(create_if_missing(log_.admin(), {changelog, state.partitions, source.config}));
    WEIR_TRY(ChangelogEditor(log_, source.name, kind).copy_to(changelog));
    WEIR_INFO("state copied from={} to={}", source.name, changelog);
  } else if (const bool moves = state.redistributes && state.leaves_input;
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
  const ChangelogEditor editor(log_, changelog, kind);
  if (state.upgrade != nullptr) {
    WEIR_TRY(editor.convert(*state.upgrade));
    WEIR_INFO("state upgraded name={} from={} to={}", state.after.name, state.upgrade->from_layout,
              state.upgrade->to_layout);
  }
  if (state.redistributes) {
    return editor.redistribute(state.partitions, registry_);
  }
  const bool must_grow = source.name == changelog && source.partitions < state.partitions;
  return must_grow ? log_.admin().grow_topic(changelog, state.partitions) : Status();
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

Status StateMigrator::apply(const Migration& migration, RecordedPlan next) {
  WEIR_TRY(note_grown_inputs(next));
  next.obsolete_topics = lane_map_topics(recorded_);
  for (const std::string& topic : lane_map_topics(next)) {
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
  for (const Migration::State& state : migration.states) {
    WEIR_TRY(migrate(state));
  }
  for (const OffsetHandover& handover : migration.handovers) {
    WEIR_TRY(handover.commit());
  }
  WEIR_TRY(record(next));
  for (const std::string& warning : migration.warnings) {
    WEIR_WARN("{} application={}", warning, options_.application_id);
  }
  for (const OffsetHandover& handover : migration.handovers) {
    WEIR_TRY(handover.release());
  }
  return delete_obsolete_topics();
}

}  // namespace weir::internal
