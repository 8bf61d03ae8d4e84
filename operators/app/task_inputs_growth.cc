#include "operators/app/task_inputs.h"
#include "operators/commit/guarantee.h"

#include <weir/runtime/internal/partition_scanner.h>
#include <weir/runtime/logger.h>

#include <algorithm>
#include <chrono>
#include <utility>

// The members of TaskInputs that follow the growth of input topics (ADR 0046).

namespace weir::internal {
namespace {

// A producer sends the batches of two partitions up to linger.ms apart, and their leaders commit
// them independently.
constexpr Duration kFamilyDelay = std::chrono::milliseconds(50);
constexpr Duration kMisplacedWarningInterval = std::chrono::minutes(1);

}  // namespace

bool TaskInputs::uses_time(Task& task) const {
  return core_.options().max_task_idle_ms >= 0 &&
         (task.order() != nullptr || !task.times().values().empty() ||
          core_.order().plan().parts[task.id().sub_topology].uses_time);
}

void TaskInputs::list_family(Task& task, const TopicPartition& first,
                             std::vector<NewInput>& missing) const {
  const std::optional<InputGrowth::Topic> topic = core_.growth().find(first.topic);
  const auto known = static_cast<std::int32_t>(
      std::ranges::count(task.inputs(), first.topic, &TopicPartition::topic));
  if (!topic.has_value()) {
    if (known == 0) {
      missing.push_back({&task, first});
    }
    return;
  }
  const std::int32_t known_partitions = known * topic->families;
  const bool is_ancestor = known > 0 && topic->partitions % known_partitions == 0;
  for (const PartitionId partition : topic->family(first.partition)) {
    if (partition.value() >= known_partitions) {
      missing.push_back({&task,
                         {first.topic, partition},
                         partition == first.partition ? 0
                         : is_ancestor                ? known_partitions
                                                      : topic->families});
    }
  }
}

Status TaskInputs::follow_growth() {
  const std::uint64_t version = core_.growth().version();
  if (version == growth_version_) {
    return {};
  }
  std::vector<NewInput> missing;
  for (const Input& input : inputs_) {
    if (!input.gone && input.partition.partition == input.task->id().partition) {
      list_family(*input.task, input.partition, missing);
    }
  }
  Status followed = missing.empty() ? Status() : add_all(missing, TaskState::kRunning);
  for (auto input = inputs_.begin(); input != inputs_.end() && followed.ok(); ++input) {
    followed = describe(*input);
  }
  // A broker may not know a new partition yet, which is no reason to plan the topics again.
  if (!followed.ok() && followed.error().code() == Errc::kUnknownTopic) {
    return Error(Errc::kUnavailable, followed.error().message());
  }
  growth_version_ = followed.ok() ? version : 0;
  return followed;
}

// Only an ordered growth lasts longer than a shared log caches the partition count.
void TaskInputs::warn_if_noticed_late(const Input& child) const {
  const std::optional<InputGrowth::Topic> topic = core_.growth().find(child.partition.topic);
  if (core_.backend().is_shared() && child.end_at_start > child.fetch_offset && topic.has_value() &&
      !topic->grows_in_order && !topic->step.has_value() && uses_time(*child.task)) {
    WEIR_WARN(
        "a partition that another tool added had records before it was noticed, so joins and "
        "windows may have processed later records first; add partitions with `weir topic grow` "
        "application={} partition={} end_offset={}",
        core_.options().application_id, child.partition.to_string(), child.end_at_start.value());
  }
}

Status TaskInputs::describe(Input& input) {
  const std::optional<InputGrowth::Topic> topic = core_.growth().find(input.partition.topic);
  const auto is_other_input = [&](const TopicPartition& other) {
    return other.topic != input.partition.topic && !core_.is_repartition(other.topic);
  };
  if (!topic.has_value() || input.gone) {
    return {};
  }
  Task& task = *input.task;
  const std::int32_t number = input.partition.partition.value();
  input.uses_time = uses_time(task);
  input.grows_in_order = topic->grows_in_order;
  input.has_siblings = topic->partitions > topic->families;
  input.is_merged = !task.holds_input() && ((input.has_siblings && input.uses_time) ||
                                            std::ranges::any_of(task.inputs(), is_other_input));
  input.is_expected = input.uses_time && number >= topic->expected_from;
  input.is_delayed = input.uses_time &&
                     (input.has_siblings || (topic->grows_in_order && core_.backend().is_shared()));
  const bool is_checked_by_log = topic->grows_in_order && topic->step.has_value();
  const std::int32_t parents = topic->step ? topic->step->from : topic->partitions / 2;
  if (!input.has_siblings || is_checked_by_log || number >= parents) {
    input.placement.reset();
  } else if (topic->step.has_value()) {
    const std::vector<Offset>& cuts = topic->step->cuts;
    input.placement = {*topic,
                       cuts.empty() ? Offset(INT64_MAX) : cuts[static_cast<std::size_t>(number)]};
  } else if (!input.placement || input.placement->topic.partitions != topic->partitions) {
    WEIR_TRY_ASSIGN(const PartitionOffsets log, core_.backend().admin().offsets(input.partition));
    input.placement = {*topic, log.high_watermark};
  }
  return {};
}

Timestamp TaskInputs::first_time(const TopicPartition& child, KeyCheck& check) const {
  const auto [entry, is_new] = check.first_times.try_emplace(child.partition, INT64_MAX);
  Timestamp& time = entry->second;
  if (!is_new) {
    return time;
  }
  if (Result<PartitionOffsets> log = core_.backend().admin().offsets(child); log.ok()) {
    PartitionScanner(core_.backend(), PartitionScanner::Isolation::kUncommitted)
        .scan(child, log->log_start, log->high_watermark,
              [&time](const RecordView& record) {
                time = record.timestamp;
                return false;
              })
        .ignore("the task's own source meets the error");
  }
  return time;
}

// A growth by other tools has no offset, so only its timestamp shows that a record of the backlog
// was written after it.
void TaskInputs::count_misplaced(Input& input, std::span<const RecordView> records) {
  KeyCheck& check = *input.placement;
  for (const RecordView& record : records) {
    const bool is_below_cut = record.offset < check.cut;
    if ((is_below_cut && check.topic.step.has_value()) || record.key.view_or_empty().empty()) {
      continue;
    }
    const auto home = check.topic.missed_home(record.key.view(), input.partition.partition);
    if (!home.has_value() ||
        (is_below_cut && record.timestamp <= first_time({input.partition.topic, *home}, check))) {
      continue;
    }
    input.task->misplaced_counter().add(1);
    if (core_.now() >= next_misplaced_warning_) {
      next_misplaced_warning_ = core_.now() + kMisplacedWarningInterval;
      WEIR_WARN(
          "{} an earlier partition count; its records reach their key's state, but may be out of "
          "order. Restart it or lower its metadata.max.age.ms application={} partition={} "
          "offset={}",
          is_below_cut ? "unless its timestamps are out of order, a producer has kept using"
                       : "a producer still uses",
          core_.options().application_id, input.partition.to_string(), record.offset.value());
    }
  }
}

Status TaskInputs::update_gate(Input& input) {
  Task& task = *input.task;
  const auto fifo_of = [&](PartitionId partition) {
    const auto found = std::ranges::find_if(task.inputs(), [&](const TopicPartition& other) {
      return other.partition == partition && other.topic == input.partition.topic;
    });
    return static_cast<std::size_t>(found - task.inputs().begin());
  };
  // The tasks are split only after they have passed all cuts.
  const auto finished = [&](PartitionId partition) {
    const std::size_t fifo = fifo_of(partition);
    if (fifo == input.fifo && input.was_gated) {
      return kNoOffset;  // the gate infers no cuts for a partition that is begun
    }
    return fifo < task.inputs().size() ? task.fifos().position(fifo) : kNotAwaited;
  };
  const Result<std::vector<GrowthCut>> pending =
      input.gate->pending(input.partition.partition, finished, core_.now());
  if (!pending.ok()) {
    const Errc code = pending.error().code();
    if (code == Errc::kUnknownTopic) {
      mark_gone(input);
    }
    return input.gone || is_retriable(code) ? Status() : pending.status();
  }
  std::vector<CutGate::Cut> cuts;
  for (const GrowthCut& cut : *pending) {
    if (fifo_of(cut.parent) == task.inputs().size()) {
      continue;
    }
    if (cut.offset == kNoOffset) {
      return {};
    }
    cuts.push_back({fifo_of(cut.parent), cut.offset});
  }
  input.is_closed = false;
  if (cuts.empty()) {
    input.gate.reset();
  }
  task.gate().set_cuts(input.fifo, std::move(cuts));
  return {};
}

Status TaskInputs::update_gates() {
  std::vector<Task*> stalled;
  for (Input& input : inputs_) {
    if (input.is_closed && core_.options().manual_stepping) {
      input.gate->ask_again();  // the clock may stand still
    }
    const bool has_begun =
        !input.is_closed || !input.delayed.empty() || input.position() < input.end_at_start;
    WEIR_TRY(input.gate != nullptr && has_begun ? update_gate(input) : Status());
  }
  for (const Input& input : inputs_) {
    if (input.task->gate().wanted().has_value() && std::ranges::count(stalled, input.task) == 0) {
      stalled.push_back(input.task);
    }
  }
  return lookahead_.step(stalled, core_.now());
}

// A record that was stored after a growth began must not advance time before the task waits for the
// new partitions.
Status TaskInputs::notice_growth(const std::set<std::string_view>& topics) {
  for (const std::string_view topic : topics) {
    WEIR_TRY(core_.growth().refresh(std::string(topic)));
  }
  return {};
}

// Each round takes the end offsets that are known, and releases the records below them after the
// delay. A backlog thus waits only once.
Status TaskInputs::release_delayed(std::set<const Task*>& received) {
  if (release_at_.has_value() && core_.now() >= *release_at_) {
    std::set<std::string_view> topics;
    for (const Input& input : inputs_) {
      if (input.next_released_end > input.released_end) {
        topics.insert(input.partition.topic);
      }
    }
    WEIR_TRY(notice_growth(topics));
    release_at_.reset();
    for (Input& input : inputs_) {
      input.released_end = input.next_released_end;
    }
  }
  for (Input& input : inputs_) {
    if (!input.delayed.empty() && !input.is_closed) {
      WEIR_TRY(deliver_delayed(input, received));
    }
  }
  if (!release_at_.has_value()) {
    schedule_release();
  }
  return {};
}

void TaskInputs::schedule_release() {
  // With manual stepping the clock may stand still, so the delay is one step.
  const Duration delay = core_.options().manual_stepping ? Duration::zero() : kFamilyDelay;
  for (Input& input : inputs_) {
    if (!input.delayed.empty() && input.is_early(input.delayed.back())) {
      input.next_released_end = std::max(input.readable_end, input.delayed.back().next_offset);
      release_at_ = core_.now() + delay;
    }
  }
}

Status TaskInputs::deliver_delayed(Input& input, std::set<const Task*>& received) {
  auto block = input.delayed.begin();
  for (; block != input.delayed.end() && !input.is_early(*block); ++block) {
    input.delayed_records -= block->records.size();
    WEIR_TRY(deliver(input, std::move(*block), received));
  }
  input.delayed.erase(input.delayed.begin(), block);
  return {};
}

}  // namespace weir::internal
