#include "operators/app/worker.h"

#include <algorithm>
#include <chrono>
#include <utility>

// Records are polled, put in order and given to their tasks.

namespace weir::internal {

namespace {

// Records of one task between two looks at the clock, and in one pass.
constexpr std::size_t kRecordsPerLook = 2048;
constexpr std::size_t kRecordsPerPass = 16 * kRecordsPerLook;

}  // namespace

// How long a task that has records still waits for an input without any; 0: the log has some.
Duration Worker::idle_left(const Task& task) const {
  const auto idle = std::chrono::milliseconds(core_.options().max_task_idle_ms);
  Duration left(0);
  for (const Input& input : inputs_) {
    if (input.task == &task && input.idle_since.has_value()) {
      const Duration mine = *input.idle_since + idle - core_.now();
      left =
          left <= Duration(0) || mine <= Duration(0) ? std::max(left, mine) : std::min(left, mine);
    }
  }
  return std::max(left, Duration(0));
}

Duration Worker::poll_timeout(Duration timeout) const {
  for (const std::unique_ptr<Task>& task : tasks_) {
    if (!task->fifos().empty()) {
      timeout = task->fifos().is_ready() ? Duration(0) : std::min(timeout, idle_left(*task));
    }
  }
  for (const std::unique_ptr<Task>& task : tasks_) {
    const Timestamp now = core_.environment().clock.now();
    const Timestamp due = task->next_wall_clock_punctuation();
    if (due - now < std::chrono::duration_cast<std::chrono::milliseconds>(timeout).count()) {
      timeout = std::chrono::milliseconds(std::max<Timestamp>(0, due - now));
    }
  }
  const bool has_work =
      std::any_of(tasks_.begin(), tasks_.end(), [](const auto& task) { return task->has_work(); });
  if (!has_work) {
    return timeout;
  }
  const Duration until_commit =
      last_commit_ + std::chrono::milliseconds(core_.options().commit_interval_ms) - core_.now();
  return std::clamp(until_commit, Duration(0), timeout);
}

Status Worker::process(Duration timeout) {
  if (commit_pending_) {
    return commit();
  }
  if (inputs_.empty()) {
    core_.wait_for_news(timeout);
    return {};
  }
  WEIR_TRY_ASSIGN(std::vector<RecordBlock> blocks, source_->poll(poll_timeout(timeout)));
  for (RecordBlock& block : blocks) {
    WEIR_TRY(take_block(std::move(block)));
  }
  await_inputs();
  WEIR_TRY(process_tasks());
  if (commit_is_due()) {
    WEIR_TRY(commit());
  } else if (failing_since_.has_value() && offsets_to_commit().empty()) {
    failing_since_.reset();  // all is well and nothing waits for a commit to prove it
  }
  return tend_checkpoints();
}

// Records of several inputs are taken in the order of their timestamps, which needs a record of
// each, or the certainty that none is there.
void Worker::await_inputs() {
  for (std::uint32_t i = 0; i < inputs_.size(); ++i) {
    PartitionGroup& fifos = inputs_[i].task->fifos();
    if (fifos.size() > 1) {
      fifos.set_awaited(inputs_[i].fifo, is_awaited(i));
    }
  }
}

bool Worker::is_awaited(std::uint32_t index) {
  Input& input = inputs_[index];
  const auto idle = std::chrono::milliseconds(core_.options().max_task_idle_ms);
  if (idle.count() < 0 || input.gone) {
    return false;
  }
  // A paused partition may have got more since it was last looked at.
  const bool may_have_more = input.paused || !source_->at_end(index);
  if (input.task->fifos().buffered(input.fifo) != 0) {
    input.idle_since.reset();
    return may_have_more || idle.count() != 0;  // once these are taken
  }
  if (may_have_more || idle.count() == 0) {
    return may_have_more;
  }
  input.idle_since = input.idle_since.value_or(core_.now());
  return core_.now() - *input.idle_since < idle;
}

void Worker::set_paused(std::uint32_t index, bool paused) {
  Input& input = inputs_[index];
  if (input.paused != paused) {
    input.paused = paused;
    if (paused) {
      source_->pause(index);
    } else {
      source_->resume(index);
    }
  }
}

Status Worker::take_block(RecordBlock block) {
  const std::uint32_t index = block.assignment;
  Input& input = inputs_[index];
  if (!block.status.ok()) {
    return handle_bad_block(input, block);
  }
  PartitionGroup& fifos = input.task->fifos();
  input.task->add(input.fifo, std::move(block));
  const auto limit = static_cast<std::size_t>(core_.options().buffered_records_per_partition);
  if (fifos.buffered(input.fifo) > limit) {
    set_paused(index, true);
  }
  return {};
}

Status Worker::handle_bad_block(Input& input, const RecordBlock& block) {
  const Errc code = block.status.error().code();
  if (code == Errc::kUnknownTopic) {
    input.gone = true;
    if (core_.is_repartition(input.partition.topic)) {
      return Error(block.status.error());  // an internal topic: made again by a new assignment
    }
    input.task->fifos().reset(input.fifo);
    core_.topic_gone(input.partition.topic);
    return {};
  }
  if (code == Errc::kOffsetOutOfRange) {
    const Offset position = input.task->fifos().position(input.fifo);
    WEIR_TRY_ASSIGN(const PartitionOffsets log, core_.backend().admin().offsets(input.partition));
    WEIR_TRY_ASSIGN(
        const Offset start,
        start_of(input.partition, CommittedOffset{position, kNoLeaderEpoch, std::string()}, log));
    input.task->fifos().set_position(input.fifo, start, kNoLeaderEpoch);
    return source_->seek(block.assignment, start);
  }
  return Error(block.status.error()).with_context("read " + input.partition.to_string());
}

Status Worker::process_tasks() {
  const auto limit = static_cast<std::size_t>(core_.options().buffered_records_per_partition);
  for (const std::unique_ptr<Task>& task : tasks_) {
    WEIR_TRY(task->punctuate_wall_clock());
    if (task->fifos().is_ready() && task->fifos().lacks_input()) {
      task->enforced_counter().add(1);
    }
    std::size_t done = 0;
    while (done < kRecordsPerPass && task->fifos().is_ready()) {
      WEIR_TRY_ASSIGN(const std::size_t count, task->process(kRecordsPerLook));
      done += count;
      if (commit_is_due()) {
        break;
      }
    }
  }
  for (std::uint32_t i = 0; i < inputs_.size(); ++i) {
    if (inputs_[i].paused && inputs_[i].task->fifos().buffered(inputs_[i].fifo) <= limit) {
      set_paused(i, false);
    }
  }
  return {};
}

}  // namespace weir::internal
