#include "operators/upgrade/task_inheritance.h"

#include "operators/task/byte_fields.h"
#include "operators/task/operator_times.h"
#include "operators/upgrade/plan_comparison.h"

#include <weir/runtime/assert.h>
#include <weir/runtime/internal/session_claim.h>

#include <algorithm>
#include <map>
#include <utility>

namespace weir::internal {
namespace {

// The counters with which emit_on_change() notices a crash. They differ after one.
constexpr const char* kRunsOpened = "weir:opened";
constexpr const char* kRunsClosed = "weir:closed";
// Describes one input partition, not its task.
constexpr std::string_view kGatedInput = "weir:gated#";

void raise_operator_times(const OperatorTimes::Values& by, OperatorTimes::Values& times) {
  for (const auto& [name, time] : by) {
    if (name != kGatedInput && !OperatorTimes::has_paused({{name, time}})) {
      Timestamp& raised = times.emplace(name, time).first->second;
      raised = std::max(raised, time);
    }
  }
}

void raise_progress(const InputProgress& by, InputProgress& progress) {
  progress.last = std::max(progress.last, by.last);
  progress.seen = std::max(progress.seen, by.seen);
  progress.release = std::min(progress.release, by.release);
}

// The previous program may run again until the plan is recorded, so it keeps its names if they fit.
std::string with_renamed_times(const CommitMetadata& before, const StoreRename& rename) {
  CommitMetadata copied = before;
  CommitMetadata moved = before;
  for (const auto& [name, time] : before.processors) {
    const std::size_t end = std::min(name.find_first_of(":#"), name.size());
    if (name.substr(0, end) == rename.from && !name.starts_with("weir:")) {
      const std::string renamed = rename.to + name.substr(end);
      copied.processors[renamed] = moved.processors[renamed] = time;
      moved.processors.erase(name);
    }
  }
  const std::string bytes = encode_commit_metadata(copied);
  return bytes.size() <= kCommitMetadataBytesMax ? bytes : encode_commit_metadata(moved);
}

}  // namespace

Status rename_operator_times(Backend& log, const std::string& group, const StoreRename& rename) {
  WEIR_TRY_ASSIGN(const std::vector<PartitionOffset> stored, log.admin().group_offsets(group));
  std::vector<PartitionOffset> changed;
  for (auto [partition, committed] : stored) {
    const Result<CommitMetadata> metadata = decode_commit_metadata(committed.metadata);
    if (std::ranges::count(rename.sources, partition.topic) > 0 && metadata.ok() &&
        !metadata->processors.empty()) {
      committed.metadata = with_renamed_times(*metadata, rename);
      changed.emplace_back(partition, committed);
    }
  }
  if (changed.empty()) {
    return {};
  }
  WEIR_TRY_ASSIGN(const std::unique_ptr<Group> committer, log.make_group(group));
  return committer->commit(changed);
}

void TaskInheritance::Times::add(const CommittedOffset& committed) {
  Result<CommitMetadata> other = decode_commit_metadata(committed.metadata);
  if (!other.ok()) {
    return;  // the metadata of another program says nothing about time
  }
  metadata.partition_time = std::max(metadata.partition_time, other->partition_time);
  raise_operator_times(other->processors, metadata.processors);
  raise_progress(progress_of(committed), progress);
  has_crashed = has_crashed || other->processors[kRunsOpened] != other->processors[kRunsClosed];
}

void TaskInheritance::Times::add_generation(const CommittedOffset& committed) {
  const Result<CommitMetadata> other = decode_commit_metadata(committed.metadata);
  if (other.ok() && other->processors.contains(kGenerationEntry)) {
    raise_operator_times({*other->processors.find(kGenerationEntry)}, metadata.processors);
  }
}

// The writers of a new repartition topic stamp its records by their own progress.
void TaskInheritance::Times::pass_to(CommittedOffset& committed, bool is_repartition) const {
  Result<CommitMetadata> decoded = decode_commit_metadata(committed.metadata);
  CommitMetadata own = decoded.ok() ? *std::move(decoded) : CommitMetadata();
  own.partition_time = std::max(own.partition_time, metadata.partition_time);
  raise_operator_times(metadata.processors, own.processors);
  if (has_crashed) {
    own.processors[kRunsClosed] = kNoTimestamp;
  }
  if (!is_repartition) {
    InputProgress raised = decode_input_progress(own.order).value_or(InputProgress());
    raise_progress(progress, raised);
    own.order = encode_input_progress(raised);
  }
  committed.metadata = encode_commit_metadata(own);
}

Status TaskInheritance::collect() {
  WEIR_ASSERT(succession_.families > 0);
  const bool is_lanes = succession_.from_group != before_.application_id;
  times_.assign(static_cast<std::size_t>(succession_.families), {});
  WEIR_TRY_ASSIGN(const auto commits, log_.admin().group_offsets(succession_.from_group));
  for (const auto& [partition, committed] : commits) {
    if (std::ranges::count(succession_.from, partition.topic) > 0) {
      Times& times = times_[static_cast<std::size_t>(partition.partition.value()) % times_.size()];
      is_lanes ? times.add_generation(committed) : times.add(committed);
    }
  }
  return {};
}

// The format is in docs/internals/formats/recorded_plan.md.
Status TaskInheritance::save(PlanRegistry& registry) {
  WEIR_ASSERT(std::cmp_equal(times_.size(), succession_.families));
  std::string bytes;
  append_number(before_.generation, bytes);
  append_number(succession_.families, bytes);
  const std::string saved = registry.saved_times(succession_.to_group, succession_.to.front());
  const bool is_current = saved.starts_with(bytes);
  ByteFieldReader fields(is_current ? ByteView(saved).substr(bytes.size()) : ByteView());
  for (Times& times : times_) {
    if (is_current) {
      times.add({kNoOffset, kNoLeaderEpoch, std::string(fields.with_length().view_or_empty())});
    }
    CommittedOffset all;
    times.pass_to(all, false);
    append_with_length(ByteView(all.metadata), bytes);
  }
  return registry.save_times(succession_.to_group, succession_.to.front(), bytes);
}

namespace {

// Without metadata, an application would report that a tool has set the offset.
std::string first_commit_metadata(bool is_final) {
  return is_final ? encode_commit_metadata({}) : std::string();
}

}  // namespace

Status TaskInheritance::commit_topic(const std::string& group, const std::string& topic,
                                     UncommittedStart uncommitted) const {
  const bool is_repartition = after_.find_repartition(topic) != nullptr;
  const RecordedPlan::SourceTopic* known = before_.find_source(topic);
  if (!is_repartition && known == nullptr) {
    return {};  // a new input starts as auto.offset.reset says
  }
  Admin& admin = log_.admin();
  WEIR_TRY_ASSIGN(const auto found, describe_if_exists(admin, topic));
  WEIR_TRY_ASSIGN(const std::vector<PartitionOffset> stored, admin.group_offsets(group));
  const std::map<TopicPartition, CommittedOffset> commits(stored.begin(), stored.end());
  const bool inherits =
      group == succession_.to_group && std::ranges::count(succession_.to, topic) > 0;
  const std::int32_t skipped =
      !is_repartition && uncommitted == UncommittedStart::kLatest ? known->partitions : 0;
  const std::string first_metadata =
      first_commit_metadata(!inherits && group == after_.application_id);
  std::vector<PartitionOffset> offsets;
  for (std::int32_t p = 0; found && p < found->partitions; ++p) {
    const TopicPartition partition{topic, PartitionId(p)};
    const auto own = commits.find(partition);
    if (own == commits.end()) {
      WEIR_TRY_ASSIGN(const PartitionOffsets log, admin.offsets(partition));
      offsets.push_back(
          {partition,
           {p < skipped ? log.last_stable : log.log_start, kNoLeaderEpoch, first_metadata}});
    } else if (inherits && (group == after_.application_id || !own->second.metadata.empty())) {
      offsets.emplace_back(*own);  // without metadata, lanes know that a tool has set the offset
    } else {
      continue;
    }
    if (inherits) {
      times_[static_cast<std::size_t>(p) % times_.size()].pass_to(offsets.back().second,
                                                                  is_repartition);
    }
  }
  if (offsets.empty()) {
    return {};
  }
  WEIR_TRY_ASSIGN(const std::unique_ptr<Group> committer, log_.make_group(group));
  return committer->commit(offsets);
}

// An input that the tasks leave is still read by the sub-topology that repartitions it.
Status TaskInheritance::commit(UncommittedStart uncommitted) const {
  WEIR_ASSERT(std::cmp_equal(times_.size(), succession_.families));
  for (const auto& [topic, groups] : groups_by_topic(after_)) {
    if (std::ranges::count(succession_.from, topic) + std::ranges::count(succession_.to, topic) ==
        0) {
      continue;
    }
    for (const std::string& group : groups) {
      WEIR_TRY(commit_topic(group, topic, uncommitted));
    }
  }
  return {};
}

}  // namespace weir::internal
