#include "operators/app/task_inputs.h"

#include "operators/commit/guarantee.h"
#include "operators/commit/start_offset.h"

#include <weir/runtime/commit_metadata.h>
#include <weir/runtime/logger.h>
#include <weir/runtime/memory_budget.h>

#include <algorithm>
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

}  // namespace

TaskInputs::TaskInputs(AppCore& core)
    : core_(core),
      lookahead_(core.backend(), {.read_committed = reads_committed(core.options())}) {}

InputProgress TaskInputs::Input::progress() const {
  InputProgress current =
      task->order() == nullptr ? InputProgress() : task->order()->progress(fifo);
  if (position() < cursor.end()) {
    current.cursor = cursor;
  }
  return current;
}

bool TaskInputs::Input::has_moved() const {
  return !gone && (position() != committed || task->times().has_changed() ||
                   progress() != committed_progress);
}

bool TaskInputs::Input::is_full(std::size_t records_max) const {
  return ordered() == nullptr ? task->buffered(fifo) + delayed_records > records_max
                              : task->order()->is_full(fifo, records_max);
}

CommittedOffset TaskInputs::Input::to_commit() const {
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
  known_end = earlier_end = kNoOffset;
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
      inputs_.back().is_closed = true;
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
  std::erase_if(inputs_, [&](const Input& input) { return tasks.contains(input.task->id()); });
  return assign();
}

void TaskInputs::save_fetch_offsets() {
  for (std::uint32_t i = 0; i < inputs_.size(); ++i) {
    inputs_[i].fetch_offset = source_->position(i);
  }
}

Status TaskInputs::assign() {
  if (source_ == nullptr) {
    WEIR_TRY_ASSIGN(std::unique_ptr<RecordSource> source,
                    core_.backend().make_source(input_source_options(core_)));
    const MutexLock lock(source_mutex_);
    source_ = std::move(source);
  }
  std::erase_if(inputs_, [](const Input& input) { return input.gone; });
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
  // A reset to the latest offset must be committed: repeating it after a crash would skip records.
  const bool commits_start =
      offset_reset_of(core_.options().auto_offset_reset) == OffsetReset::kLatest;
  inputs_.push_back({.task = &task,
                     .fifo = fifo,
                     .partition = partition,
                     .guard = core_.guard_of(partition.topic),
                     .committed = commits_start ? last.offset : start,
                     .end_at_start = log.high_watermark,
                     .fetch_offset = start,
                     .is_repartition = core_.is_repartition(partition.topic),
                     .committed_progress = progress_of(last)});
  inputs_.back().was_gated = metadata.ok() && metadata->processors.contains(kGatedMark);
  inputs_.back().readable_end = readable_end(inputs_.back(), log.high_watermark, log.last_stable);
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
  const OffsetReset reset = core_.is_repartition(partition.topic)
                                ? OffsetReset::kEarliest
                                : offset_reset_of(core_.options().auto_offset_reset);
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
  release_at_.reset();
  const MutexLock lock(source_mutex_);
  source_.reset();
}

void TaskInputs::wake() {
  const MutexLock lock(source_mutex_);
  if (source_ != nullptr) {
    source_->wakeup();
  }
}

// A task with buffered records waits only for inputs that are idle within max.task.idle.ms.
Duration TaskInputs::poll_timeout(Duration timeout) const {
  const MonotonicTime expired =
      core_.now() - std::chrono::milliseconds(core_.options().max_task_idle_ms);
  const Duration fetch_wait = std::chrono::milliseconds(core_.backend().is_shared() ? 10 : 0);
  constexpr Duration kGrowthWait = std::chrono::milliseconds(10);
  if (release_at_.has_value()) {
    timeout = std::min(timeout, Duration(*release_at_ - core_.now()));
  }
  for (const Input& input : inputs_) {
    const PartitionGroup& fifos = input.task->fifos();
    if (input.task->is_ready()) {
      return Duration::zero();
    }
    if (input.is_expected || fifos.is_stalled() || !input.delayed.empty()) {
      timeout = std::min(timeout, kGrowthWait);
      continue;
    }
    if (!input.task->outage().ok()) {
      timeout = std::min<Duration>(timeout, std::chrono::milliseconds(100));
      continue;
    }
    if (!fifos.empty() && fifos.is_waiting_for(input.fifo) && input.ordered() == nullptr) {
      if (input.is_end_outdated && confirm_at_ > core_.now()) {
        timeout = std::min(timeout, Duration(confirm_at_ - core_.now()));
        continue;
      }
      timeout =
          std::min(timeout, input.idle_since ? Duration(*input.idle_since - expired) : fetch_wait);
    }
  }
  return std::max(timeout, Duration::zero());
}

// An input without records is never paused, so every task can continue.
std::size_t TaskInputs::buffered_records_max() const {
  return MemoryBudget::process().is_full(MemoryUse::kFetch)
             ? 0
             : static_cast<std::size_t>(core_.options().buffered_records_per_partition);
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
  }
}

void TaskInputs::update_pauses() {
  const std::size_t limit = buffered_records_max();
  for (std::uint32_t i = 0; i < inputs_.size(); ++i) {
    const bool is_full = inputs_[i].is_full(limit);
    if (std::exchange(inputs_[i].paused, is_full) != is_full) {
      is_full ? source_->pause(i) : source_->resume(i);
    }
  }
}

Status TaskInputs::poll(Duration timeout) {
  update_pauses();
  WEIR_TRY_ASSIGN(std::vector<RecordBlock> blocks, source_->poll(poll_timeout(timeout)));
  charge(blocks);
  std::set<const Task*> received;
  WEIR_TRY(receive(blocks, received));
  WEIR_TRY(update_gates());
  WEIR_TRY(release_delayed(received));
  WEIR_TRY(follow_growth());
  WEIR_TRY(confirm_ends(received));
  WEIR_TRY(follow_growth());
  // Merging inputs by timestamp needs a record of each, or the certainty that there is none.
  for (std::uint32_t i = 0; i < inputs_.size(); ++i) {
    if (PartitionGroup& fifos = inputs_[i].task->fifos(); fifos.size() > 1) {
      fifos.set_awaited(inputs_[i].fifo, is_awaited(i));
    }
  }
  update_lagging();
  return {};
}

Status TaskInputs::receive(std::span<RecordBlock> blocks, std::set<const Task*>& received) {
  std::set<std::string_view> timed;
  for (RecordBlock& block : blocks) {
    Input& input = inputs_[block.assignment];
    if (!block.status.ok()) {
      input.released_end = Offset(INT64_MAX);
      WEIR_TRY(input.is_closed ? Status() : deliver_delayed(input, received));
      input.delayed.clear();  // those of a closed input are fetched again
      input.delayed_records = 0;
      input.released_end = input.next_released_end = kNoOffset;
      WEIR_TRY(handle_bad_block(block));
      continue;
    }
    input.readable_end = readable_end(input, block.high_watermark, block.last_stable_offset);
    if (input.is_closed && input.delayed.empty()) {
      input.gate->ask_again();
    }
    if (input.is_closed || !input.delayed.empty() || input.is_early(block)) {
      input.delayed_records += block.records.size();
      input.delayed.push_back(std::move(block));
      continue;
    }
    if (input.uses_time && !input.is_delayed) {
      timed.insert(input.partition.topic);
    }
    WEIR_TRY(deliver(input, std::move(block), received));
  }
  return notice_growth(timed);
}

Status TaskInputs::deliver(Input& input, RecordBlock block, std::set<const Task*>& received) {
  if (input.guard != nullptr) {
    WEIR_TRY(input.guard->check(input.partition, block.records));
  }
  if (input.placement.has_value()) {
    count_misplaced(input, block.records);
  }
  if (input.is_repartition && input.ordered() == nullptr) {
    unstamp(block, input.cursor, nullptr);
  }
  if (input.is_merged && block.next_offset > input.earlier_end) {
    received.insert(input.task);
  }
  input.task->add(input.fifo, std::move(block));
  return {};
}

// Partitions are fetched one after the other, so at_end() may be older than a record of another
// input. Only end offsets and partition counts that are read after that record was stored tell what
// precedes it. The frontier does the same for a task that reads an ordered topic.
Status TaskInputs::confirm_ends(const std::set<const Task*>& received) {
  if (core_.options().max_task_idle_ms < 0 || core_.options().repartition_order == "arrival") {
    return {};
  }
  std::set<const Task*> doubtful;
  for (std::uint32_t i = 0; i < inputs_.size(); ++i) {
    Input& input = inputs_[i];
    input.is_end_outdated =
        input.is_end_outdated || (!input.is_repartition && received.contains(input.task));
    if (input.is_end_outdated && !input.gone && source_->at_end(i)) {
      doubtful.insert(input.task);
    }
  }
  std::vector<Input*> inputs;
  OrderStage stage;
  std::set<std::string_view> topics;
  for (Input& input : inputs_) {
    if (doubtful.contains(input.task) && !input.is_repartition) {
      inputs.push_back(&input);
      topics.insert(input.partition.topic);
      stage.partitions.push_back(input.partition);
      stage.is_stable_only.push_back(reads_committed(core_.options()));
    }
  }
  const MonotonicTime began = core_.now();
  if (inputs.empty() || began < confirm_at_) {
    return {};
  }
  const auto ranges = [&]() -> Result<std::vector<ReadRange>> {
    WEIR_TRY(notice_growth(topics));
    return read_ranges(core_.backend().admin(), stage);
  }();
  if (!ranges.ok() && is_retriable(ranges.error().code())) {
    WEIR_WARN("tasks with several inputs wait for their end offsets; retrying error=\"{}\"",
              ranges.error().to_string());
    confirm_at_ = core_.now() + std::max<Duration>(core_.now() - began, std::chrono::seconds(1));
    return {};
  }
  WEIR_TRY(ranges.status());
  if (core_.backend().is_shared()) {  // the requests get at most a fifth of the thread's time
    constexpr Duration kPauseMax = std::chrono::milliseconds(100);  // and the credit for idle time
    const MonotonicTime now = core_.now();
    confirm_at_ =
        std::min(std::max(confirm_at_, began - kPauseMax) + (5 * (now - began)), now + kPauseMax);
  }
  for (std::size_t i = 0; i < inputs.size(); ++i) {
    inputs[i]->earlier_end = std::exchange(inputs[i]->known_end, (*ranges)[i].end);
    inputs[i]->is_end_outdated = false;
  }
  return {};
}

bool TaskInputs::is_at_end() const {
  for (std::uint32_t i = 0; i < inputs_.size(); ++i) {
    if (!inputs_[i].gone && !source_->at_end(i)) {
      return false;
    }
  }
  return true;
}

bool TaskInputs::is_exhausted() const {
  const std::size_t limit = buffered_records_max();
  for (std::uint32_t i = 0; i < inputs_.size(); ++i) {
    const Input& input = inputs_[i];
    if (!input.gone && !input.is_full(limit) && (input.paused || !source_->at_end(i))) {
      return false;
    }
  }
  return true;
}

void TaskInputs::update_lagging() {
  for (const Input& input : inputs_) {
    input.task->set_lagging(false);
  }
  for (std::uint32_t i = 0; i < inputs_.size(); ++i) {
    const Input& input = inputs_[i];
    if (!input.gone &&
        (input.paused || input.is_expected || !input.delayed.empty() || !source_->at_end(i))) {
      input.task->set_lagging(true);
    }
  }
}

Offset TaskInputs::readable_end(const Input& input, Offset high_watermark,
                                Offset last_stable) const {
  return input.is_repartition || reads_committed(core_.options()) ? last_stable : high_watermark;
}

std::vector<TaskInputs::Progress> TaskInputs::progress() const {
  std::vector<Progress> all;
  for (std::uint32_t i = 0; i < inputs_.size(); ++i) {
    if (const Input& input = inputs_[i]; !input.gone) {
      all.push_back({input.task, input.fifo, input.position(),
                     std::max(input.readable_end, source_->position(i)), source_->at_end(i)});
    }
  }
  return all;
}

bool TaskInputs::is_awaited(std::uint32_t index) {
  Input& input = inputs_[index];
  const auto idle = std::chrono::milliseconds(
      input.task->loads_first(input.fifo) ? 0 : core_.options().max_task_idle_ms);
  if (idle.count() < 0 || input.gone) {
    return false;
  }
  // Only event time is worth waiting for the end of a growth.
  if (input.is_expected || (input.is_closed && !input.delayed.empty())) {
    return input.uses_time;
  }
  // A paused partition may have received records since it was last polled.
  const bool may_have_more = input.paused || !source_->at_end(index) || input.is_end_outdated ||
                             source_->position(index) < input.known_end || !input.delayed.empty();
  if (input.task->fifos().buffered(input.fifo) != 0) {
    input.idle_since.reset();
    return may_have_more || idle.count() != 0;  // applies once these are processed
  }
  if (may_have_more || idle.count() == 0) {
    return may_have_more;
  }
  input.idle_since = input.idle_since.value_or(core_.now());
  return core_.now() - *input.idle_since < idle;
}

void TaskInputs::mark_gone(Input& input) {
  input.gone = true;
  input.gate.reset();
  input.is_closed = false;
  input.delayed.clear();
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
    mark_gone(input);
    return {};
  }
  if (code == Errc::kOffsetOutOfRange) {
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

// Kafka expires the offsets of topics that the group does not subscribe to, even while it runs.
bool TaskInputs::is_renewal_due() const {
  return core_.backend().is_shared() && core_.now() >= renew_at_;
}

bool TaskInputs::has_uncommitted() const {
  return is_renewal_due() || std::ranges::any_of(inputs_, &Input::has_moved);
}

bool TaskInputs::has_awaited_progress() const {
  const OrderPlan& plan = core_.order().plan();
  return std::ranges::any_of(inputs_, [&](const Input& input) {
    return input.task->order() != nullptr && plan.parts[input.task->id().sub_topology].stamps &&
           input.has_moved();
  });
}

std::vector<PartitionOffset> TaskInputs::uncommitted(bool at_least_one) {
  is_renewing_ = is_renewal_due();
  const bool needs_one = at_least_one && !has_uncommitted();
  std::vector<PartitionOffset> offsets;
  for (Input& input : inputs_) {
    const bool is_wanted = input.has_moved() || is_renewing_ || (needs_one && offsets.empty());
    if (input.gone || !is_wanted) {
      continue;
    }
    // The offset of a deleted topic would abort the transaction, and its records cannot be reread.
    // A shared log caches the description, unless the topic grows in order.
    if (!input.is_repartition && !(input.grows_in_order && core_.backend().is_shared())) {
      const Result<TopicDescription> topic =
          core_.backend().admin().describe_topic(input.partition.topic);
      if (!topic.ok() && topic.error().code() == Errc::kUnknownTopic) {
        mark_gone(input);
        continue;
      }
    }
    offsets.emplace_back(input.partition, input.to_commit());
  }
  return offsets;
}

void TaskInputs::committed() {
  if (is_renewing_) {
    renew_at_ = core_.now() + std::chrono::hours(1);
  }
  for (const Input& input : inputs_) {
    input.task->set_catching_up(false);
  }
  std::vector<std::pair<TopicPartition, Offset>> published;
  for (Input& input : inputs_) {
    if (input.gone) {
      continue;
    }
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
