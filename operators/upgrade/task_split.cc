#include "operators/upgrade/task_split.h"

#include "operators/upgrade/offset_handover.h"

#include <weir/runtime/internal/growth_gate.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace weir::internal {
namespace {

// The first cut of an ordered growth that the group has yet to reach.
Result<std::string> find_pending_cut(Backend& log, const UnreadInput& input) {
  const std::string& topic = input.topic.name;
  WEIR_TRY_ASSIGN(const std::vector<Offset> next,
                  resume_offsets(log.admin(), input.group, topic, input.uncommitted));
  const auto finished = [&](PartitionId parent) {
    const auto index = static_cast<std::size_t>(parent.value());
    return index < next.size() ? next[index] : kNoOffset;
  };
  GrowthGate gate(log, topic, {.read_committed = true});
  for (std::int32_t p = 0; p < input.topic.partitions; ++p) {
    WEIR_TRY_ASSIGN(const auto cuts, gate.pending(PartitionId(p), finished, MonotonicTime()));
    if (!cuts.empty()) {
      return gate.explain(PartitionId(p), cuts.front());
    }
  }
  return std::string();
}

// Whether every unread record is in the family that its key will have. A growth by other tools has
// no cuts, and Apache Kafka does not enforce them.
Result<std::string> input_obstacle(Backend& log, UnreadInput input) {
  WEIR_TRY_ASSIGN(std::string found, find_pending_cut(log, input));
  if (found.empty()) {
    WEIR_TRY_ASSIGN(const std::vector<KeyHash> hashes, find_key_hashes(log, {input.topic.name}));
    if (hashes.empty()) {
      return fmt::format("the producers of topic {} use neither murmur2 nor CRC32",
                         input.topic.name);
    }
    input.hash = hashes.front();
    WEIR_TRY_ASSIGN(found, find_misplaced_key(log, input));
  }
  return found.empty() ? found : found + ". Start again when the application has caught up";
}

Result<std::string> state_obstacle(Backend& log, MoveCheck& check,
                                   const PlanChanges::State& change) {
  WEIR_TRY_ASSIGN(const StateMove move, check.describe(change));
  if (move.partitions == move.partitions_before) {
    return std::string();
  }
  WEIR_TRY_ASSIGN(const bool has_entries, has_live_entries(log, move.before.changelog));
  if (!has_entries) {
    return std::string();
  }
  WEIR_TRY_ASSIGN(std::string found, check.obstacle(move));
  if (found.empty() && move.tasks_before() == 1) {  // such state fits every partitioner
    WEIR_TRY_ASSIGN(const std::vector<KeyHash> hashes, find_key_hashes(log, move.after.sources));
    if (hashes.size() != 1) {
      found = "the records in the new partitions do not yet tell which hash places the keys";
    }
  }
  return found.empty() ? found : fmt::format("{} cannot move: {}", move.before.label(), found);
}

// Lanes without state move their quarantine themselves, and only by murmur2.
Result<std::string> quarantine_obstacle(Backend& log, const RecordedPlan::Lanes& lanes,
                                        const std::string& input) {
  WEIR_TRY_ASSIGN(
      const bool has_entries,
      has_live_entries(log, fmt::format("{}-{}-session-changelog", lanes.group, input)));
  if (!has_entries) {
    return std::string();
  }
  WEIR_TRY_ASSIGN(const std::vector<KeyHash> hashes, find_key_hashes(log, {input}));
  return hashes == std::vector{KeyHash::kMurmur2}
             ? std::string()
             : fmt::format("the quarantine of lanes {} can move only if murmur2 places the keys",
                           lanes.name);
}

// The state is checked as it is stored, so the program must be the one that wrote it.
bool has_run_before(const RecordedPlan& recorded, const RecordedPlan& current,
                    const RecordedPlan& wanted) {
  for (std::size_t i = 0; i < current.sub_topologies.size(); ++i) {
    const RecordedPlan::SubTopology& part = current.sub_topologies[i];
    const auto is_same = [&](const RecordedPlan::SubTopology& other) {
      return other.source_topics == part.source_topics && other.stores == part.stores &&
             other.tasks == part.tasks;
    };
    if (part != wanted.sub_topologies[i] &&
        std::ranges::none_of(recorded.sub_topologies, is_same)) {
      return false;
    }
  }
  return groups_by_topic(recorded) == groups_by_topic(current);
}

// `current` and `wanted` are the plans of the program without and with the additional tasks.
Result<std::string> split_obstacle(const MigrationParts& parts, const RecordedPlan& recorded,
                                   const RecordedPlan& current, const RecordedPlan& wanted) {
  if (!has_run_before(recorded, current, wanted)) {
    return std::string("this start creates or changes the application. Start it once more");
  }
  for (const auto& [name, groups] : groups_by_topic(wanted)) {
    const RecordedPlan::SourceTopic* source = wanted.find_source(name);
    if (source == nullptr || std::ranges::count(current.source_topics, *source) > 0) {
      continue;
    }
    WEIR_TRY_ASSIGN(const TopicDescription topic, parts.log.admin().describe_topic(name));
    for (const std::string& group : groups) {
      WEIR_TRY_ASSIGN(std::string found,
                      input_obstacle(parts.log, {topic, group, UncommittedStart::kEarliest,
                                                 source->partitions}));
      if (!found.empty()) {
        return found;
      }
    }
  }
  WEIR_TRY_ASSIGN(const bool is_paused, has_paused_release(parts.log, recorded));
  if (is_paused) {
    return std::string("a large release is incomplete. Stop the application cleanly");
  }
  const PlanChanges changes = compare_plans(current, wanted, {}, {});
  MoveCheck check(parts, current, wanted, changes);
  std::vector<std::string> obstacles;
  for (const PlanChanges::State& change : changes.states) {
    WEIR_TRY_ASSIGN(obstacles.emplace_back(), state_obstacle(parts.log, check, change));
  }
  for (const RecordedPlan::Lanes& lanes : wanted.lanes) {
    const RecordedPlan::SubTopology& part = wanted.sub_topologies[lanes.sub_topology];
    if (lanes.changelog_topic.empty() && part != current.sub_topologies[lanes.sub_topology]) {
      WEIR_TRY_ASSIGN(obstacles.emplace_back(),
                      quarantine_obstacle(parts.log, lanes, part.source_topics.front()));
    }
  }
  std::erase(obstacles, std::string());
  return fmt::format("{}", fmt::join(obstacles, "; "));
}

// Whether the plan gives the topic fewer tasks than it has partitions.
Result<bool> has_spare_partitions(Admin& admin, const RecordedPlan& plan, const std::string& name) {
  WEIR_TRY_ASSIGN(const auto topic, describe_if_exists(admin, name));
  const RecordedPlan::SourceTopic* input = plan.find_source(name);
  return topic && input != nullptr && topic->partitions > input->partitions;
}

}  // namespace

Result<std::set<std::string>> find_ready_splits(const MigrationParts& parts,
                                                const RecordedPlan& recorded,
                                                const PlanWithSplits& plan_with,
                                                const std::optional<std::string>& other) {
  std::set<std::string> ready;
  WEIR_TRY_ASSIGN(const RecordedPlan unsplit, plan_with(ready));
  for (const std::string& topic : parts.accepted.split) {
    WEIR_TRY_ASSIGN(const bool is_wanted, has_spare_partitions(parts.log.admin(), unsplit, topic));
    if (!is_wanted) {
      continue;
    }
    const Result<RecordedPlan> wanted = plan_with({topic});
    std::string obstacle;
    if (!wanted.ok() && wanted.error().code() != Errc::kInvalidConfig) {
      return wanted.error();
    }
    if (!wanted.ok()) {
      obstacle = "it is joined with a repartition topic, which keeps its partition count";
    } else if (wanted->source_topics == unsplit.source_topics) {
      obstacle =
          "no larger number of tasks divides all partition counts; grow the topics that it is "
          "joined with to the same count";
    } else if (other.has_value()) {
      obstacle = fmt::format(
          "another instance is running (client {}). Stop all instances and start again", *other);
    } else {
      WEIR_TRY_ASSIGN(obstacle, split_obstacle(parts, recorded, unsplit, *wanted));
    }
    if (obstacle.empty()) {
      ready.insert(topic);
      WEIR_INFO("splitting tasks application={} topic={} from={} to={}", recorded.application_id,
                topic, unsplit.find_source(topic)->partitions,
                wanted->find_source(topic)->partitions);
    } else {
      WEIR_WARN(
          "split:{} has no effect at this start, and the application keeps its tasks: {} "
          "application={}",
          topic, obstacle, recorded.application_id);
    }
  }
  return ready;
}

}  // namespace weir::internal
