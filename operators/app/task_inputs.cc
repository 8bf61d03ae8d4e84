#include "operators/app/task_inputs.h"

#include "operators/commit/guarantee.h"
#include "operators/commit/start_offset.h"

#include <weir/runtime/assert.h>
#include <weir/runtime/commit_metadata.h>
#include <weir/runtime/internal/warn_once.h>
#include <weir/runtime/logger.h>
#include <weir/runtime/memory_budget.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

namespace weir::internal {
namespace {

// In the commit of a child whose ancestors have not reached their cuts.
constexpr const char* kGatedMark = "weir:gated#";

// The blocks of one partition from one poll. They are usually slices of one buffer, so they are
// charged until the last of them is processed.
struct ChargedFetch {
  explicit ChargedFetch(MemoryUse use) : charge(use) {}

  std::vector<std::shared_ptr<const void>> owners;
  MemoryCharge charge;
};

std::size_t fetched_bytes(const RecordBlock& block) {
  std::size_t bytes = block.records.capacity() * sizeof(RecordView);
  for (const RecordView& record : block.records) {
    bytes += record.key.size() + record.value.size() + record.headers.encoded().size();
  }
  return bytes;
}

SourceOptions input_source_options(const AppCore& core) {
  SourceOptions reading{.read_committed = reads_committed(core.options())};
  for (const RepartitionTopic& topic : core.plan().repartition_topics) {
    reading.read_committed_topics.push_back(
        internal_topic_name(core.options().application_id, topic.name));
  }
  return reading;
}

// An ordered input is read until its records can be sorted, whatever memory that takes.
void warn_if_order_outgrows_budget(const std::string& topic) {
  constexpr std::size_t kHarmlessBytes = 16U << 20U;
  static WarnOnce warning;
  const MemoryBudget& budget = MemoryBudget::process();
  const std::size_t held = budget.used(MemoryUse::kOrdering);
  if (held > std::max(budget.max_bytes() / 2, kHarmlessBytes) && warning.is_due()) {
    WEIR_WARN(
        "records that wait for event-time order take half of weir.memory.max.bytes and may exceed "
        "it, as when very many windows close at once; give the process more memory, or aggregate "
        "fewer keys before this topic topic={} bytes={} budget={}",
        topic, held, budget.max_bytes());
  }
}

InputScheduler::Options scheduler_options(AppCore& core) {
  const AppOptions& options = core.options();
  const bool checks_idle = options.idle_advance_ms > 0 && reads_committed(options);
  const std::chrono::milliseconds idle_check(
      std::clamp<std::int64_t>(options.idle_advance_ms / 2, 50, 60'000));
  return {.idle_max = std::chrono::milliseconds(options.max_task_idle_ms),
          .confirms_ends = options.max_task_idle_ms >= 0 && options.repartition_order != "arrival",
          .reads_committed = reads_committed(options),
          .is_shared = core.backend().is_shared(),
          // With manual stepping the clock may stand still, so the delay is one step.
          .family_delay = options.manual_stepping ? Duration::zero() : InputScheduler::kFamilyDelay,
          .idle_check = checks_idle ? idle_check : Duration::zero()};
}

InputScheduler::Activity activity_of(const Task& task, std::size_t fifo) {
  using enum InputScheduler::Activity;
  const PartitionGroup& fifos = task.fifos();
  if (task.is_ready()) {
    return kReady;
  }
  if (fifos.is_stalled()) {
    return kStalled;
  }
  if (!task.outage().ok()) {
    return kInOutage;
  }
  const bool waits =
      !fifos.empty() && fifos.is_waiting_for(fifo) && task.ordered_input(fifo) == nullptr;
  return waits ? kWaitsForInput : kOther;
}

}  // namespace

TaskInputs::TaskInputs(AppCore& core)
    : core_(core),
      lookahead_(core.backend(), {.read_committed = reads_committed(core.options())}),
      misplaced_(core),
      scheduler_(scheduler_options(core)) {}

InputProgress TaskInputs::Input::progress() const {
  InputProgress current =
      task->order() == nullptr ? InputProgress() : task->order()->progress(fifo);
  current.passed = task->passed(fifo).records;
  if (position() < cursor.end()) {
    current.cursor = cursor;
  }
  return current;
}

CommittedOffset TaskInputs::Input::to_commit(bool is_closed) const {
  const PartitionGroup& fifos = task->fifos();
  // A record that waits for the frontier or a sibling must not raise the stream time of the next run.
  const Timestamp time = task->holds_input() || has_siblings
                             ? std::min(fifos.partition_time(fifo), fifos.stream_time())
                             : fifos.partition_time(fifo);
  OperatorTimes::Values values = task->times().values();
  if (gate != nullptr && (was_gated || !is_closed)) {
    values.emplace(kGatedMark, 0);
  }
  return {position(), ordered() == nullptr ? fifos.leader_epoch(fifo) : ordered()->leader_epoch(),
          encode_commit_metadata({.partition_time = time,
                                  .processors = std::move(values),
                                  .order = encode_input_progress(progress())})};
}

void TaskInputs::Input::start(Offset offset, LeaderEpoch epoch, InputProgress stored) {
  task->fifos().set_position(fifo, offset, epoch);
  task->passed(fifo).records = stored.passed;
  if (task->order() != nullptr) {
    task->order()->start(fifo, offset, epoch, stored);
  }
  cursor = ordered() == nullptr ? std::move(stored.cursor) : Cursor();
}

Status TaskInputs::open(Group& group, std::span<const std::pair<const TaskSpec*, Task*>> tasks) {
  group_ = &group;
  std::vector<NewInput> added;
  for (const auto& [spec, task] : tasks) {
    for (const TopicPartition& first : spec->inputs) {
      list_family(*task, first, added);
    }
  }
  WEIR_TRY(add_all(added, TaskState::kStarting));
  renew_at_ = core_.now();
  growth_version_ = 0;
  WEIR_TRY(follow_growth());
  return update_gates();  // inferring a cut may outlast a transaction
}

Status TaskInputs::add_all(std::span<const NewInput> added, TaskState state) {
  std::vector<TopicPartition> partitions;
  std::ranges::transform(added, std::back_inserter(partitions), &NewInput::partition);
  WEIR_TRY_ASSIGN(const auto offsets, group_->committed_stable(partitions));
  save_fetch_offsets();
  std::map<std::pair<std::string, std::int32_t>, std::shared_ptr<GrowthGate>> gates;
  for (std::size_t i = 0; i < added.size(); ++i) {
    WEIR_TRY(add(added[i], offsets[i], state));
    if (const std::int32_t known = added[i].known_partitions; known > 0) {
      std::shared_ptr<GrowthGate>& gate = gates[{partitions[i].topic, known}];
      if (gate == nullptr) {
        gate = std::make_shared<GrowthGate>(
            core_.backend(), partitions[i].topic,
            GrowthGateOptions{.known_partitions = known,
                              .read_committed = reads_committed(core_.options())});
      }
      inputs_.back().gate = gate;
      core_.time_monitor().set_input_grown();
      if (state == TaskState::kRunning) {
        warn_if_noticed_late(inputs_.back());
      }
    }
  }
  return assign();
}

Status TaskInputs::remove(const std::set<TaskId>& tasks) {
  lookahead_.clear();
  save_fetch_offsets();
  return assign(tasks);
}

void TaskInputs::save_fetch_offsets() {
  for (std::uint32_t i = 0; i < inputs_.size(); ++i) {
    inputs_[i].fetch_offset = source_->position(i);
  }
}

Status TaskInputs::assign(const std::set<TaskId>& removed) {
  for (std::size_t i = inputs_.size(); i-- > 0;) {
    if (is_gone(i) || removed.contains(inputs_[i].task->id())) {
      if (!is_gone(i)) {
        redrives_.remove(inputs_[i].partition);
      }
      inputs_.erase(inputs_.begin() + static_cast<std::ptrdiff_t>(i));
      scheduler_.remove(i);
    }
  }
  scheduler_.check_invariants();
  if (source_ == nullptr) {
    WEIR_TRY_ASSIGN(std::unique_ptr<RecordSource> source,
                    core_.backend().make_source(input_source_options(core_)));
    const MutexLock lock(source_mutex_);
    source_ = std::move(source);
  }
  std::vector<TopicPartition> partitions;
  std::ranges::transform(inputs_, std::back_inserter(partitions), &Input::partition);
  WEIR_TRY(source_->assign(std::move(partitions)));
  for (std::uint32_t i = 0; i < inputs_.size(); ++i) {
    inputs_[i].paused = false;
    WEIR_TRY(source_->seek(i, inputs_[i].fetch_offset));
  }
  return {};
}

Status TaskInputs::add(const NewInput& added, const std::optional<CommittedOffset>& committed,
                       TaskState state) {
  Task& task = *added.task;
  const TopicPartition& partition = added.partition;
  const CommittedOffset last = committed.value_or(CommittedOffset{kNoOffset, kNoLeaderEpoch, {}});
  // The metadata of another program says nothing about time.
  const Result<CommitMetadata> metadata = decode_commit_metadata(last.metadata);
  WEIR_TRY_ASSIGN(const PartitionOffsets log, core_.backend().admin().offsets(partition));
  // auto.offset.reset does not apply to a partition that was added after its family was begun.
  const bool is_added =
      !committed.has_value() && std::ranges::any_of(inputs_, [&](const Input& other) {
        return other.task == &task && other.partition.topic == partition.topic &&
               other.partition.partition == task.id().partition && other.committed != kNoOffset;
      });
  WEIR_TRY_ASSIGN(const Offset start,
                  is_added ? Result<Offset>(log.log_start) : start_of(partition, committed, log));
  Timestamp time = metadata.ok() ? metadata->partition_time : kNoTimestamp;
  time = is_added ? task.event_time() : time;
  const std::size_t fifo = task.add_input(partition, time, start <= log.log_start);
  if (metadata.ok() && state == TaskState::kStarting) {
    task.times().restore(metadata->processors);
  }
  // Repeating a reset to the latest offset after a crash would skip records, and a gap is accepted
  // only once, so both are committed.
  const bool commits_start =
      core_.options().auto_offset_reset == "latest" || (committed && start > last.offset);
  inputs_.push_back({.task = &task,
                     .fifo = fifo,
                     .partition = partition,
                     .guard = core_.guard_of(partition.topic),
                     .committed = commits_start ? last.offset : start,
                     .end_at_start = log.high_watermark,
                     .fetch_offset = start,
                     .is_repartition = core_.is_repartition(partition.topic),
                     .committed_progress = progress_of(last)});
  redrives_.add(task, fifo);
  inputs_.back().was_gated = metadata.ok() && metadata->processors.contains(kGatedMark);
  const bool is_repartition = inputs_.back().is_repartition;
  scheduler_.add(
      {task.id(), partition.topic, is_repartition, task.loads_first(fifo),
       is_repartition && task.order() != nullptr && !task.holds_input()},
      added.known_partitions > 0 ? InputScheduler::State::kClosed : InputScheduler::State::kOpen,
      log);
  InputProgress stored = inputs_.back().committed_progress;
  stored.cursor.cut(start < last.offset ? start : log.high_watermark);
  inputs_.back().start(start, start > last.offset ? kNoLeaderEpoch : last.leader_epoch,
                       std::move(stored));
  return {};
}

Result<Offset> TaskInputs::start_of(const TopicPartition& partition,
                                    const std::optional<CommittedOffset>& committed,
                                    const PartitionOffsets& log) {
  StartFacts facts{.committed = committed, .log = log, .epoch_end = {}};
  if (reads_committed(core_.options())) {
    facts.log.high_watermark = log.last_stable;  // "latest" is never inside a transaction
  }
  if (committed.has_value() && committed->leader_epoch != kNoLeaderEpoch) {
    WEIR_TRY_ASSIGN(facts.epoch_end,
                    core_.backend().admin().epoch_end_offset(partition, committed->leader_epoch));
  }
  // All records of an internal topic belong to this application.
  const OffsetReset reset =
      core_.is_repartition(partition.topic)
          ? OffsetReset::kEarliest
          : offset_reset_of(core_.options().auto_offset_reset, core_.options().accepted_changes,
                            partition.topic);
  Result<StartDecision> start = decide_start(partition, facts, reset);
  if (!start.ok()) {
    is_start_refused_ = true;
    return std::move(start).error();
  }
  if (!start->warning.empty()) {
    WEIR_WARN("{} application={}", start->warning, core_.options().application_id);
  }
  return start->offset;
}

void TaskInputs::close() {
  lookahead_.clear();
  inputs_.clear();
  redrives_.clear();
  scheduler_.clear();
  const MutexLock lock(source_mutex_);
  source_.reset();
}

void TaskInputs::wake() {
  const MutexLock lock(source_mutex_);
  if (source_ != nullptr) {
    source_->wakeup();
  }
}

Duration TaskInputs::poll_timeout(Duration timeout) const {
  const MonotonicTime now = core_.now();
  for (std::size_t i = 0; i < inputs_.size() && timeout > Duration::zero(); ++i) {
    timeout = std::min(timeout,
                       scheduler_.wait_max(i, activity_of(*inputs_[i].task, inputs_[i].fifo), now));
  }
  return std::max(timeout, Duration::zero());
}

// An input without records is never paused, so every task can continue.
std::size_t TaskInputs::buffered_records_max() const {
  return MemoryBudget::process().is_full(MemoryUse::kFetch)
             ? 0
             : static_cast<std::size_t>(core_.options().buffered_records_per_partition);
}

bool TaskInputs::is_full(std::size_t index, std::size_t records_max) const {
  const Input& input = inputs_[index];
  return input.ordered() == nullptr
             ? input.task->buffered(input.fifo) + scheduler_.held_records(index) > records_max
             : input.task->order()->is_full(input.fifo, records_max);
}

void TaskInputs::charge(std::span<RecordBlock> blocks) const {
  std::shared_ptr<ChargedFetch> fetch;
  std::uint32_t assignment = 0;
  for (RecordBlock& block : blocks) {
    if (block.records.empty()) {
      continue;
    }
    const bool is_ordered = inputs_[block.assignment].ordered() != nullptr;
    if (std::exchange(assignment, block.assignment) != block.assignment || fetch == nullptr) {
      fetch = std::make_shared<ChargedFetch>(is_ordered ? MemoryUse::kOrdering : MemoryUse::kFetch);
    }
    fetch->charge.set(fetch->charge.bytes() + fetched_bytes(block) +
                      (is_ordered ? block.records.size() * sizeof(Place) : 0));
    fetch->owners.push_back(std::exchange(block.owner, fetch));
    if (is_ordered) {
      warn_if_order_outgrows_budget(inputs_[block.assignment].partition.topic);
    }
  }
}

void TaskInputs::update_pauses() {
  const std::size_t limit = buffered_records_max();
  for (std::uint32_t i = 0; i < inputs_.size(); ++i) {
    const bool pauses = is_full(i, redrives_.is_due(inputs_[i].partition) ? 0 : limit);
    if (std::exchange(inputs_[i].paused, pauses) != pauses) {
      pauses ? source_->pause(i) : source_->resume(i);
    }
  }
}

Status TaskInputs::poll(Duration timeout) {
  WEIR_TRY(redrives_.poll(*group_));
  update_pauses();
  WEIR_TRY_ASSIGN(std::vector<RecordBlock> blocks, source_->poll(poll_timeout(timeout)));
  charge(blocks);
  WEIR_TRY(receive(blocks));
  WEIR_TRY(update_gates());
  const InputScheduler::Topics unchecked = scheduler_.release(core_.now());
  WEIR_TRY(deliver());
  WEIR_TRY(notice_growth(unchecked));
  WEIR_TRY(confirm_ends());
  WEIR_TRY(follow_growth());  // after all that may notice one
  update_tasks();
  return {};
}

Status TaskInputs::receive(std::span<RecordBlock> blocks) {
  for (RecordBlock& block : blocks) {
    const std::uint32_t index = block.assignment;
    if (!block.status.ok()) {
      scheduler_.fail(index);
      WEIR_TRY(deliver());
      WEIR_TRY(handle_bad_block(block));
      continue;
    }
    if (is_closed(index) && !scheduler_.needs_cuts(index)) {  // its first block
      inputs_[index].gate->ask_again();
    }
    scheduler_.receive(std::move(block));
  }
  return deliver();
}

Status TaskInputs::deliver() {
  for (RecordBlock& block : scheduler_.take_deliveries()) {
    Input& input = inputs_[block.assignment];
    if (input.guard != nullptr) {
      WEIR_TRY(input.guard->check(input.partition, block.records));
    }
    if (input.placement.has_value()) {
      input.task->misplaced_counter().add(
          misplaced_.count(input.partition, block.records, *input.placement));
    }
    if (input.is_repartition && input.ordered() == nullptr) {
      unstamp(block, input.cursor, nullptr);
    }
    input.task->add(input.fifo, std::move(block));
  }
  return {};
}

InputScheduler::Fetched TaskInputs::fetched(std::uint32_t index) const {
  return {source_->position(index), source_->at_end(index), inputs_[index].paused};
}

Status TaskInputs::confirm_ends() {
  std::vector<InputScheduler::Fetched> all(inputs_.size());
  for (std::uint32_t i = 0; i < all.size(); ++i) {
    all[i] = fetched(i);
  }
  const InputScheduler::Confirmation asked = scheduler_.plan_confirmation(all, core_.now());
  if (asked.inputs.empty()) {
    return {};
  }
  OrderStage stage;
  for (const std::size_t index : asked.inputs) {
    stage.partitions.push_back(inputs_[index].partition);
    stage.is_stable_only.push_back(reads_committed(core_.options()) &&
                                   !uses_time(*inputs_[index].task));
  }
  const auto ranges = [&]() -> Result<std::vector<ReadRange>> {
    WEIR_TRY(notice_growth(asked.topics));
    return read_ranges(core_.backend().admin(), stage);
  }();
  if (!ranges.ok() && is_retriable(ranges.error().code())) {
    WEIR_WARN("tasks wait for the end offsets of their inputs; retrying error=\"{}\"",
              ranges.error().to_string());
    scheduler_.postpone(asked, core_.now());
    return {};
  }
  WEIR_TRY(ranges.status());
  std::vector<Offset> ends(asked.inputs.size());
  for (std::size_t i = 0; i < ends.size(); ++i) {
    ends[i] = (*ranges)[i].end;
  }
  scheduler_.confirm(asked, ends, core_.now());
  return {};
}

void TaskInputs::update_tasks() {
  for (const Input& input : inputs_) {
    input.task->unread() = {};
  }
  const MonotonicTime now = core_.now();
  for (std::uint32_t i = 0; i < inputs_.size(); ++i) {
    const Input& input = inputs_[i];
    const InputScheduler::Fetched source = fetched(i);
    if (PartitionGroup& fifos = input.task->fifos(); fifos.size() > 1) {
      fifos.set_awaited(input.fifo,
                        scheduler_.update_awaited(i, source, fifos.buffered(input.fifo) != 0, now));
      fifos.set_transactions(input.fifo, scheduler_.is_only_blocked(i), scheduler_.cleared_end(i));
      if (const std::int64_t blocked = scheduler_.blocked_offsets(i);
          blocked > 0 && !fifos.empty() && fifos.is_waiting_for(input.fifo)) {
        input.task->unread().wait = {input.partition, blocked, fifos.partition_time(input.fifo)};
      }
    }
    if (scheduler_.is_lagging(i, source)) {
      input.task->unread().is_lagging = true;
    }
  }
}

bool TaskInputs::is_at_end() const {
  for (std::uint32_t i = 0; i < inputs_.size(); ++i) {
    if (!is_gone(i) && !source_->at_end(i)) {
      return false;
    }
  }
  return true;
}

bool TaskInputs::is_exhausted() const {
  const std::size_t limit = buffered_records_max();
  for (std::uint32_t i = 0; i < inputs_.size(); ++i) {
    if (!is_gone(i) && !is_full(i, limit) && (inputs_[i].paused || !source_->at_end(i))) {
      return false;
    }
  }
  return true;
}

std::vector<TaskInputs::Progress> TaskInputs::progress() const {
  std::vector<Progress> all;
  for (std::uint32_t i = 0; i < inputs_.size(); ++i) {
    if (const Input& input = inputs_[i]; !is_gone(i)) {
      all.push_back({input.task, input.fifo, input.position(),
                     std::max(scheduler_.readable_end(i), source_->position(i)),
                     source_->at_end(i)});
    }
  }
  return all;
}

void TaskInputs::mark_gone(std::size_t index) {
  Input& input = inputs_[index];
  scheduler_.set_gone(index);
  redrives_.remove(input.partition);
  input.gate.reset();
  input.task->gate().set_cuts(input.fifo, {});
  input.task->reset_input(input.fifo);
  input.task->fifos().set_awaited(input.fifo, false);
  input.start(kNoOffset, kNoLeaderEpoch, {});
  core_.topic_gone(input.partition.topic);
}

Status TaskInputs::handle_bad_block(const RecordBlock& block) {
  Input& input = inputs_[block.assignment];
  const Errc code = block.status.error().code();
  if (code == Errc::kUnknownTopic && !core_.is_repartition(input.partition.topic)) {
    mark_gone(block.assignment);
    return {};
  }
  // With redriven or passed records in the queue, the tasks resume from their last commit instead.
  if (code == Errc::kOffsetOutOfRange && !redrives_.has_inserted(input.partition) &&
      input.task->pending_passed(input.fifo) == 0) {
    WEIR_TRY_ASSIGN(const PartitionOffsets log, core_.backend().admin().offsets(input.partition));
    WEIR_TRY_ASSIGN(
        const Offset start,
        start_of(input.partition, CommittedOffset{input.position(), kNoLeaderEpoch, {}}, log));
    InputProgress progress = input.progress();
    progress.cursor.cut(start < input.position() ? start : log.high_watermark);
    if (start <= input.position()) {
      input.task->reset_input(input.fifo);  // the buffered records are fetched again
    }
    input.start(start, kNoLeaderEpoch, std::move(progress));
    if (input.task->buffered(input.fifo) > input.task->fifos().buffered(input.fifo)) {
      RecordBlock gap;  // the staged records would otherwise set the position back
      gap.next_offset = start;
      input.task->add(input.fifo, std::move(gap));
    }
    return source_->seek(block.assignment, start);
  }
  return Error(block.status.error()).with_context("read " + input.partition.to_string());
}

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
  for (std::size_t i = 0; i < inputs_.size(); ++i) {
    if (const Input& input = inputs_[i];
        !is_gone(i) && input.partition.partition == input.task->id().partition) {
      list_family(*input.task, input.partition, missing);
    }
  }
  Status followed = missing.empty() ? Status() : add_all(missing, TaskState::kRunning);
  for (std::size_t i = 0; i < inputs_.size() && followed.ok(); ++i) {
    followed = describe(i);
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

Status TaskInputs::describe(std::size_t index) {
  Input& input = inputs_[index];
  const std::optional<InputGrowth::Topic> topic = core_.growth().find(input.partition.topic);
  const auto is_other_input = [&](const TopicPartition& other) {
    return other.topic != input.partition.topic && !core_.is_repartition(other.topic);
  };
  if (!topic.has_value() || is_gone(index)) {
    return {};
  }
  Task& task = *input.task;
  input.grows_in_order = topic->grows_in_order;
  input.has_siblings = topic->partitions > topic->families;
  scheduler_.describe(index, input.partition.partition, *topic,
                      {.uses_time = uses_time(task),
                       .holds_input = task.holds_input(),
                       .reads_other_topics = std::ranges::any_of(task.inputs(), is_other_input)});
  return misplaced_.update(input.partition, *topic, input.placement);
}

Status TaskInputs::update_gate(std::size_t index) {
  Input& input = inputs_[index];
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
      mark_gone(index);
    }
    return is_gone(index) || is_retriable(code) ? Status() : pending.status();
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
  if (is_closed(index)) {
    scheduler_.open(index);
  }
  if (cuts.empty()) {
    input.gate.reset();
  }
  task.gate().set_cuts(input.fifo, std::move(cuts));
  return {};
}

Status TaskInputs::update_gates() {
  std::vector<Task*> stalled;
  for (std::size_t i = 0; i < inputs_.size(); ++i) {
    const Input& input = inputs_[i];
    WEIR_ASSERT(input.gate != nullptr || !is_closed(i));
    if (is_closed(i) && core_.options().manual_stepping) {
      input.gate->ask_again();  // the clock may stand still
    }
    const bool has_begun =
        !is_closed(i) || scheduler_.needs_cuts(i) || input.position() < input.end_at_start;
    WEIR_TRY(input.gate != nullptr && has_begun ? update_gate(i) : Status());
  }
  for (const Input& input : inputs_) {
    if (input.task->gate().wanted().has_value() && std::ranges::count(stalled, input.task) == 0) {
      stalled.push_back(input.task);
    }
  }
  return lookahead_.step(stalled, core_.now());
}

Status TaskInputs::notice_growth(const InputScheduler::Topics& topics) {
  for (const std::string& topic : topics) {
    WEIR_TRY(core_.growth().refresh(topic));
  }
  return {};
}

// Kafka expires the offsets of topics that the group does not subscribe to, even while it runs.
bool TaskInputs::is_renewal_due() const {
  return core_.backend().is_shared() && core_.now() >= renew_at_;
}

bool TaskInputs::has_moved(std::size_t index) const {
  const Input& input = inputs_[index];
  return !is_gone(index) &&
         (input.position() != input.committed || input.task->times().has_changed() ||
          input.progress() != input.committed_progress);
}

bool TaskInputs::has_uncommitted() const {
  for (std::size_t i = 0; i < inputs_.size(); ++i) {
    if (has_moved(i)) {
      return true;
    }
  }
  return is_renewal_due() || redrives_.has_uncommitted();
}

bool TaskInputs::has_awaited_progress() const {
  const OrderPlan& plan = core_.order().plan();
  for (std::size_t i = 0; i < inputs_.size(); ++i) {
    const Task& task = *inputs_[i].task;
    if (task.order() != nullptr && plan.parts[task.id().sub_topology].stamps && has_moved(i)) {
      return true;
    }
  }
  return false;
}

std::vector<PartitionOffset> TaskInputs::uncommitted(bool at_least_one) {
  is_renewing_ = is_renewal_due();
  const bool has_redriven = redrives_.has_uncommitted();  // which may have advanced time
  const bool needs_one = at_least_one && !has_uncommitted();
  std::vector<PartitionOffset> offsets;
  for (std::size_t i = 0; i < inputs_.size(); ++i) {
    const Input& input = inputs_[i];
    const bool is_wanted =
        has_moved(i) || is_renewing_ || has_redriven || (needs_one && offsets.empty());
    if (is_gone(i) || !is_wanted) {
      continue;
    }
    // The offset of a deleted topic would abort the transaction, and its records cannot be reread.
    // A shared log caches the description, unless the topic grows in order.
    if (!input.is_repartition && !(input.grows_in_order && core_.backend().is_shared())) {
      const Result<TopicDescription> topic =
          core_.backend().admin().describe_topic(input.partition.topic);
      if (!topic.ok() && topic.error().code() == Errc::kUnknownTopic) {
        mark_gone(i);
        continue;
      }
    }
    offsets.emplace_back(input.partition, input.to_commit(is_closed(i)));
  }
  redrives_.append_uncommitted(offsets);
  return offsets;
}

void TaskInputs::committed() {
  redrives_.committed();
  if (is_renewing_) {
    renew_at_ = core_.now() + std::chrono::hours(1);
  }
  for (const Input& input : inputs_) {
    input.task->set_catching_up(false);
  }
  std::vector<std::pair<TopicPartition, Offset>> published;
  for (std::size_t i = 0; i < inputs_.size(); ++i) {
    if (is_gone(i)) {
      continue;
    }
    Input& input = inputs_[i];
    input.committed = input.position();
    input.committed_progress = input.progress();
    if (!input.task->times().has_paused()) {  // otherwise results of these records are missing
      published.emplace_back(input.partition, input.committed);
    }
    if (input.committed < input.end_at_start) {
      input.task->set_catching_up(true);
    }
  }
  core_.publish_commit(published);
}

}  // namespace weir::internal
