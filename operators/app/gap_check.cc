#include "operators/app/gap_check.h"

#include "operators/app/stale_rows.h"
#include "operators/commit/log_scan.h"
#include "operators/plan/input_uses.h"
#include "operators/upgrade/plan_registry.h"
#include "operators/upgrade/processed_input.h"

#include <weir/operators/internal/session_offsets.h>

#include <fmt/format.h>

#include <algorithm>
#include <chrono>

namespace weir::internal {
namespace {

constexpr Duration kFirstCommitsInterval = std::chrono::seconds(10);

TopicPartition partition_at(const TopicDescription& topic, std::size_t index) {
  return {topic.name, PartitionId(static_cast<std::int32_t>(index))};
}

// Tasks always commit metadata, and Kafka's tools never do.
bool is_set_by_tool(const CommittedOffset& committed) {
  return committed.metadata.empty();
}

void note_commit(const CommittedOffset& committed, bool is_of_tasks, InputNote::Partition& noted) {
  if (noted.read == Offset(0) && committed.offset > noted.first &&
      !(is_of_tasks && is_set_by_tool(committed))) {
    noted.read = committed.offset;
  }
}

// Lanes describe their finished records relative to their offset.
Status commit_log_start(Backend& log, const std::string& group, bool is_of_tasks,
                        const PartitionOffset& current, Offset log_start) {
  PartitionOffset moved{current.first, {log_start, kNoLeaderEpoch, current.second.metadata}};
  if (!is_of_tasks) {
    WEIR_TRY_ASSIGN(moved.second.metadata, session_metadata_at(log, group, current, log_start));
  }
  WEIR_TRY_ASSIGN(const std::unique_ptr<Group> committer, log.make_group(group));
  return committer->commit({&moved, 1});
}

}  // namespace

Result<std::vector<GapCheck::Reader>> GapCheck::readers_of(const RecordedPlan& plan) const {
  Admin& admin = log_.admin();
  std::vector<Reader> readers;
  for (const auto& [name, groups] : groups_by_topic(plan)) {
    if (plan.find_source(name) == nullptr) {
      continue;
    }
    WEIR_TRY_ASSIGN(const auto topic, describe_if_exists(admin, name));
    if (!topic.has_value()) {
      continue;
    }
    std::vector<TopicPartition> partitions;
    partitions.reserve(static_cast<std::size_t>(topic->partitions));
    for (std::int32_t p = 0; p < topic->partitions; ++p) {
      partitions.push_back({name, PartitionId(p)});
    }
    // The offsets come first: a commit that is read later is not behind what was deleted after it.
    WEIR_TRY_ASSIGN(const auto offsets, admin.list_partition_offsets(partitions));
    const auto use = plan.inputs.find(name);
    const bool feeds_stores = std::ranges::any_of(plan.stores, [&](const auto& store) {
      return use == plan.inputs.end() || use->second.states.contains(store.name);
    });
    for (const std::string& group : groups) {
      const auto lanes = std::ranges::find(plan.lanes, group, &RecordedPlan::Lanes::group);
      const bool is_of_lanes = lanes != plan.lanes.end();
      Reader reader{group, *topic, feeds_stores && !is_of_lanes,
                    is_of_lanes && !lanes->state_serde.empty(), offsets};
      reader.commits.resize(partitions.size());
      WEIR_TRY_ASSIGN(const std::vector<PartitionOffset> commits, admin.group_offsets(group));
      for (const auto& [partition, committed] : commits) {
        if (partition.topic == name && partition.partition.value() < topic->partitions) {
          reader.commits[static_cast<std::size_t>(partition.partition.value())] = committed;
        }
      }
      readers.push_back(std::move(reader));
    }
  }
  return readers;
}

// A reader that starts now has no gap yet. If it has run without a note, all input counts.
Status GapCheck::note_input(const Reader& reader) {
  const auto [entry, is_new] = note_.inputs.try_emplace({reader.group, reader.topic.name},
                                                        InputNote::Input{reader.topic.id});
  std::vector<InputNote::Partition>& partitions = entry->second.partitions;
  partitions.resize(reader.commits.size());
  for (std::size_t i = 0; i < partitions.size(); ++i) {
    const std::optional<CommittedOffset>& committed = reader.commits[i];
    const Offset log_start = reader.offsets[i].log_start;
    const Offset next = committed.has_value() ? committed->offset : log_start;
    const bool starts_now = !committed.has_value() || is_set_by_tool(*committed);
    if (is_new && starts_now) {
      partitions[i].first = next;
    }
    if (is_new && (starts_now || next == log_start)) {
      WEIR_TRY_ASSIGN(const std::optional<Offset> horizon,
                      log_.admin().tombstone_horizon(partition_at(reader.topic, i)));
      partitions[i].horizon = horizon.value_or(Offset(0));
    }
    if (committed.has_value()) {
      note_commit(*committed, reader.group == options_.application_id, partitions[i]);
    }
  }
  return {};
}

// Offsets also vanish with their topic, and some logs have no topic ids to show that. They do not
// expire while the application runs.
Status GapCheck::check_offsets_remain(const Reader& reader, InputNote::Input& input) const {
  for (std::size_t i = 0; i < input.partitions.size(); ++i) {
    InputNote::Partition& noted = input.partitions[i];
    if (reader.commits[i].has_value() || noted.read == Offset(0)) {
      continue;
    }
    const bool is_recreated = has_started_ || reader.offsets[i].log_end < noted.read;
    const bool starts_anew = !options_.auto_offset_reset.empty() && !reader.feeds_stores;
    if (!is_recreated && !starts_anew && !reader.has_positions) {
      return Error(
          Errc::kInvalidConfig,
          fmt::format("group {0} has read {1} but has no committed offsets for it: they expired "
                      "(offsets.retention.minutes) or were deleted, and its records would be "
                      "processed twice. Choose where to continue with `weir group reset {0} "
                      "--topic {2}`, or start again with `weir app reset {3}`",
                      reader.group, partition_at(reader.topic, i).to_string(), reader.topic.name,
                      options_.application_id));
    }
    noted = {.first = reader.offsets[i].log_start};
  }
  return {};
}

Status GapCheck::check_partition(const Reader& reader, std::size_t index,
                                 InputNote::Partition& noted, Gaps& gaps) const {
  const TopicPartition partition = partition_at(reader.topic, index);
  const std::optional<CommittedOffset>& committed = reader.commits[index];
  const Offset log_start = reader.offsets[index].log_start;
  const std::string deleted = deleted_offsets(
      partition, committed.has_value() ? committed->offset : noted.first, log_start);
  const bool skips =
      !deleted.empty() && (!options_.auto_offset_reset.empty() ||
                           gaps.add(partition.topic, deleted + " before they were read"));
  // A reader that has an offset commits its new start.
  if (!committed.has_value()) {
    noted.first = skips ? log_start : noted.first;
    return {};
  }
  if (reader.feeds_stores && noted.read > Offset(0) && is_set_by_tool(*committed) &&
      gaps.add(partition.topic,
               fmt::format("another tool has set the offset of {} to {} while the stores kept "
                           "their state, so records may be skipped or applied twice (`weir app "
                           "reset` computes the state again)",
                           partition.to_string(), committed->offset.value()))) {
    noted.read = Offset(0);
  }
  return noted.read > Offset(0) ? check_tombstones(reader, index, *committed, noted, gaps)
                                : Status();
}

Status GapCheck::check_tombstones(const Reader& reader, std::size_t index,
                                  const CommittedOffset& committed, InputNote::Partition& noted,
                                  Gaps& gaps) const {
  const TopicPartition partition = partition_at(reader.topic, index);
  const PartitionOffsets& offsets = reader.offsets[index];
  WEIR_TRY_ASSIGN(const std::optional<Offset> horizon, log_.admin().tombstone_horizon(partition));
  if (horizon.has_value()) {
    // Whoever rewinds a reader without state asks for the records that exist now.
    if (!reader.feeds_stores && !reader.has_positions && is_set_by_tool(committed)) {
      noted.horizon = *horizon;
    }
    // Retention raises the horizon too.
    if (*horizon > std::max({committed.offset, noted.horizon, offsets.log_start}) &&
        gaps.add(
            partition.topic,
            fmt::format("compaction removed tombstones between offsets {} and {} of {} before "
                        "they were read, so deleted keys may remain",
                        committed.offset.value(), horizon->value() - 1, partition.to_string()))) {
      noted.horizon = *horizon;
    }
    return {};
  }
  if (!reader.feeds_stores || has_started_) {
    return {};
  }
  WEIR_TRY_ASSIGN(
      const std::optional<std::int64_t> stale,
      count_stale_rows(log_, plan_, options_.application_id,
                       {reader.topic, partition.partition, committed, offsets}, clock_.now()));
  if (stale.has_value() &&
      (*stale <= noted.stale_rows ||
       gaps.add(partition.topic,
                fmt::format("compaction removed tombstones after offset {} of {} before they were "
                            "read, so its table has deleted keys ({})",
                            committed.offset.value() - 1, partition.to_string(), *stale)))) {
    noted.stale_rows = *stale;
  }
  return {};
}

// A start that was interrupted may not have created the changelog, and then has not noted it either.
Result<bool> GapCheck::is_changelog_lost(const RecordedPlan& before,
                                         const RecordedState& state) const {
  const auto noted = note_.changelogs.find(state.changelog);
  const bool was_created = noted != note_.changelogs.end() &&
                           noted->second.generation == before.generation_of(state.changelog);
  WEIR_TRY_ASSIGN(const auto topic, describe_if_exists(log_.admin(), state.changelog));
  if (!topic.has_value()) {
    return was_created || stored_.empty();
  }
  if (!was_created || topic->id == noted->second.id || topic->id.is_zero() ||
      noted->second.id.is_zero()) {
    return false;
  }
  WEIR_TRY_ASSIGN(const bool has_entries, has_live_entries(log_, state.changelog));
  return !has_entries;
}

Status GapCheck::check_changelogs(const RecordedPlan& before, const RecordedPlan& next,
                                  const Migration& migration, Gaps& gaps) const {
  const std::vector<RecordedState> used = states_of(next);
  for (const RecordedState& state : states_of(before)) {
    if (state.tasks == 0 || migration.dropped_topics.contains(state.changelog) ||
        before.obsolete_topics.contains(state.changelog) ||
        std::ranges::count(used, state.changelog, &RecordedState::changelog) == 0) {
      continue;
    }
    WEIR_TRY_ASSIGN(const bool is_lost, is_changelog_lost(before, state));
    if (!is_lost) {
      continue;
    }
    WEIR_TRY_ASSIGN(const std::string processed,
                    find_processed_input(log_.admin(), before, next, state.name));
    // Lanes discard their checkpoints with their changelog.
    WEIR_TRY_ASSIGN(const std::vector<Uuid> checkpoints,
                    state.is_lanes ? Result<std::vector<Uuid>>(std::vector<Uuid>())
                                   : directory_.checkpointed_changelogs(state.name));
    if (!processed.empty() && std::cmp_less(checkpoints.size(), state.tasks)) {
      gaps.add(
          state.name,
          fmt::format("changelog {} was deleted, and this instance can restore {} of "
                      "its {} partitions, so {} would omit {} (`weir app reset` computes the "
                      "state again)",
                      state.changelog, checkpoints.size(), state.tasks, state.label(), processed));
    }
  }
  return {};
}

Status GapCheck::check(const PlanRegistry& registry, const RecordedPlan& before,
                       const RecordedPlan& next, const Migration& migration) {
  stored_ = registry.note(InputNote::key(options_.application_id));
  InputNote stored = InputNote::decode(stored_);
  note_ = {.inputs = {}, .changelogs = std::move(stored.changelogs)};
  Gaps gaps(options_.accepted_changes);
  WEIR_TRY_ASSIGN(const std::vector<Reader> readers, readers_of(before));
  for (const Reader& reader : readers) {
    const Uuid known = before.find_source(reader.topic.name)->id;
    const bool is_recreated =
        !known.is_zero() && !reader.topic.id.is_zero() && known != reader.topic.id;
    if (is_recreated || next.find_source(reader.topic.name) == nullptr) {
      continue;
    }
    const std::pair names{reader.group, reader.topic.name};
    if (auto entry = stored.inputs.extract(names);
        !entry.empty() && (entry.mapped().id == reader.topic.id || entry.mapped().id.is_zero() ||
                           reader.topic.id.is_zero())) {
      note_.inputs.insert(std::move(entry));
    }
    WEIR_TRY(note_input(reader));
    InputNote::Input& input = note_.inputs.at(names);
    WEIR_TRY(check_offsets_remain(reader, input));
    for (std::size_t i = 0; i < input.partitions.size(); ++i) {
      WEIR_TRY(check_partition(reader, i, input.partitions[i], gaps));
    }
  }
  WEIR_TRY(check_changelogs(before, next, migration, gaps));
  if (Status found = gaps.status(); !found.ok()) {
    return std::move(found).error().with_context("application " + options_.application_id);
  }
  commit_accepted_gaps(readers);
  return {};
}

// A run without unread records can end before its tasks have started.
void GapCheck::commit_accepted_gaps(const std::vector<Reader>& readers) const {
  for (const Reader& reader : readers) {
    if (!options_.auto_offset_reset.empty() ||
        !note_.inputs.contains({reader.group, reader.topic.name})) {
      continue;
    }
    for (std::size_t i = 0; i < reader.commits.size(); ++i) {
      const std::optional<CommittedOffset>& committed = reader.commits[i];
      if (committed.has_value() && committed->offset < reader.offsets[i].log_start) {
        commit_log_start(log_, reader.group, reader.group == options_.application_id,
                         {partition_at(reader.topic, i), *committed}, reader.offsets[i].log_start)
            .ignore("in a group that has members, the reader commits its start");
      }
    }
  }
}

Status GapCheck::record(const RecordedPlan& plan) {
  const auto groups = groups_by_topic(plan);
  std::erase_if(note_.inputs, [&groups](const auto& input) {
    const auto found = groups.find(input.first.second);
    return found == groups.end() || !found->second.contains(input.first.first);
  });
  const bool is_complete = std::ranges::all_of(plan.source_topics, [&](const auto& topic) {
    return std::ranges::all_of(groups.at(topic.name), [&](const std::string& group) {
      return note_.inputs.contains({group, topic.name});
    });
  });
  if (!is_complete) {
    WEIR_TRY_ASSIGN(const std::vector<Reader> readers, readers_of(plan));
    for (const Reader& reader : readers) {
      WEIR_TRY(note_input(reader));
    }
  }
  note_.changelogs.clear();
  for (const RecordedState& state : states_of(plan)) {
    WEIR_TRY_ASSIGN(const auto topic, describe_if_exists(log_.admin(), state.changelog));
    if (topic.has_value()) {
      note_.changelogs[state.changelog] = {plan.generation_of(state.changelog), topic->id};
    }
  }
  WEIR_TRY(write());
  has_started_ = true;
  return {};
}

Status GapCheck::follow(const std::map<TopicPartition, Offset>& commits, Urgency urgency) {
  if (!has_started_ || (urgency == Urgency::kRoutine && clock_.monotonic() < next_follow_)) {
    return {};
  }
  for (auto& [names, input] : note_.inputs) {
    const auto& [group, topic] = names;
    // A partition may have been added.
    const auto noted_of = [&input](const TopicPartition& partition) -> InputNote::Partition& {
      const auto index = static_cast<std::size_t>(partition.partition.value());
      input.partitions.resize(std::max(input.partitions.size(), index + 1));
      return input.partitions[index];
    };
    const auto is_news = [&](const auto& commit) {
      return commit.first.topic == topic && noted_of(commit.first).read == Offset(0) &&
             commit.second > noted_of(commit.first).first;
    };
    if (std::ranges::none_of(commits, is_news)) {
      continue;
    }
    is_unwritten_ = true;
    next_follow_ = clock_.monotonic() + kFirstCommitsInterval;
    WEIR_TRY_ASSIGN(const std::vector<PartitionOffset> stored, log_.admin().group_offsets(group));
    for (const auto& [partition, committed] : stored) {
      if (partition.topic == topic) {
        note_commit(committed, group == options_.application_id, noted_of(partition));
      }
    }
  }
  if (!is_unwritten_) {
    return {};
  }
  next_follow_ = clock_.monotonic() + kFirstCommitsInterval;
  return write();
}

Status GapCheck::write() {
  if (std::string text = note_.encode(); text != stored_) {
    PlanRegistry registry(log_, options_.application_id,
                          static_cast<std::int32_t>(options_.replication_factor));
    WEIR_TRY(registry.put_note(InputNote::key(options_.application_id), text));
    stored_ = std::move(text);
  }
  is_unwritten_ = false;
  return {};
}

std::map<std::string, bool> inputs_with_state(const Topology& topology) {
  std::map<std::string, bool> inputs;
  for (const auto& [topic, use] : input_uses(topology.plan())) {
    if (!use.states.empty() || !use.outputs.empty()) {
      inputs.emplace(topic, use.is_table);
    }
  }
  return inputs;
}

Result<std::map<TopicPartition, Offset>> read_first_offsets(Backend& log,
                                                            const std::string& application_id) {
  PlanRegistry registry(log, application_id);
  WEIR_TRY(registry.load());
  const InputNote note = InputNote::decode(registry.note(InputNote::key(application_id)));
  std::map<TopicPartition, Offset> offsets;
  for (const auto& [names, input] : note.inputs) {
    for (std::int32_t p = 0; const InputNote::Partition& noted : input.partitions) {
      Offset& first =
          offsets.try_emplace({names.second, PartitionId(p++)}, noted.first).first->second;
      first = std::min(first, noted.first);
    }
  }
  return offsets;
}

}  // namespace weir::internal
