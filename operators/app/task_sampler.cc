#include "operators/app/task_sampler.h"

#include "operators/app/task_inputs.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace weir::internal {
namespace {

constexpr Duration kSampleInterval = std::chrono::milliseconds(250);
constexpr Duration kSampleIntervalMax = std::chrono::seconds(5);
constexpr int kSamplePauseFactor = 200;
constexpr Duration kBusyMarkInterval = std::chrono::seconds(5);

std::int64_t whole_milliseconds(Duration time) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(time).count();
}

OperatorTimeSnapshot operator_time_of(const std::string& name, const OperatorClock& clock,
                                      const LateRecords& late) {
  OperatorTimeSnapshot time{.name = name,
                            .kind = std::string(clock.kind),
                            .time = clock.time,
                            .closes_at = clock.closes_at,
                            .close_rule = std::string(clock.close_rule),
                            .window_start = clock.window_start,
                            .window_end = clock.window_end,
                            .grace_ms = clock.grace_ms,
                            .withholds_results = clock.withholds_results,
                            .is_processing_time = clock.is_processing_time,
                            .is_newest = clock.is_newest};
  for (const LateSummary& summary : late.totals()) {
    if (std::ranges::count(clock.stores, summary.source) > 0) {
      time.late_records += static_cast<std::int64_t>(summary.records);
      time.lateness_max_ms = std::max(time.lateness_max_ms, summary.lateness_max_ms);
    }
  }
  return time;
}

InputSnapshot input_snapshot_of(const TaskInputs::Progress& input, Timestamp now) {
  const PartitionGroup& fifos = input.task->fifos();
  // Without a fetched record, the next one is either new or follows the last that was processed.
  Timestamp next =
      input.is_at_end && input.position >= input.end ? now : fifos.partition_time(input.fifo);
  if (fifos.buffered(input.fifo) > 0) {
    next = fifos.front(input.fifo).front().timestamp;
  }
  return {.partition = input.task->inputs()[input.fifo],
          .position = input.position,
          .end = input.end,
          .lag_ms = next < 0 ? -1 : std::max<std::int64_t>(0, now - next),
          .is_awaited = input.task->ordered_input(input.fifo) == nullptr && !fifos.empty() &&
                        fifos.is_waiting_for(input.fifo)};
}

}  // namespace

TaskSampler::TaskSampler(AppCore& core, std::size_t thread)
    : core_(core),
      thread_(thread),
      board_(core.sample_board(thread)),
      retired_(core.plan().nodes.size()),
      sampled_at_(core.now()) {
  board_.set_active(sampled_at_);
}

void TaskSampler::end_turn(const Task& task, Duration busy) {
  board_.set_task(std::nullopt);
  if (busy > Duration::zero()) {
    histories_[task.id()].busy += busy;
    board_.set_active(core_.now());  // a round can be long although every turn ends
  }
}

void TaskSampler::retire(const Task& task) {
  task.counters().add_to(retired_, task.context());
  producer_errors_ += task.context().producer_errors();
  histories_.erase(task.id());
}

void TaskSampler::step(std::span<Task* const> tasks, const TaskInputs& inputs) {
  const MonotonicTime now = core_.now();
  board_.set_task(std::nullopt);
  board_.set_active(now);
  if (now >= next_sample_ || core_.options().manual_stepping) {
    publish(tasks, inputs);
    next_sample_ = now + std::clamp<Duration>(kSamplePauseFactor * (core_.now() - now),
                                              kSampleInterval, kSampleIntervalMax);
  }
}

void TaskSampler::publish(std::span<Task* const> tasks, const TaskInputs& inputs) {
  ThreadSample all{.at = core_.environment().clock.now(),
                   .taken = core_.now(),
                   .operators = retired_,
                   .producer_errors = producer_errors_};
  all.tasks.reserve(tasks.size());
  std::map<const Task*, std::size_t> indexes;
  for (Task* task : tasks) {
    indexes.emplace(task, all.tasks.size());
    all.tasks.push_back(sample(*task, all.taken));
    task->counters().add_to(all.operators, task->context());
    all.producer_errors += task->context().producer_errors();
    for (const state::KeyValueStore* store : task->stores()) {
      ThreadSample::StoreSize& size = all.stores[store->options().name];
      size.entries += static_cast<std::int64_t>(store->entries());
      size.bytes += static_cast<std::int64_t>(store->bytes_used());
    }
  }
  for (const TaskInputs::Progress& input : inputs.progress()) {
    if (const auto index = indexes.find(input.task); index != indexes.end()) {
      all.tasks[index->second].inputs.push_back(input_snapshot_of(input, all.at));
    }
  }
  sampled_at_ = all.taken;
  board_.publish(std::move(all));
}

TaskSnapshot TaskSampler::sample(Task& task, MonotonicTime now) {
  TaskSnapshot snapshot{.id = task.id().to_string(),
                        .sub_topology = static_cast<std::int32_t>(task.id().sub_topology),
                        .thread = static_cast<std::int32_t>(thread_),
                        .processed = static_cast<std::int64_t>(task.processed()),
                        .event_time = task.event_time(),
                        .wait = task.wait(),
                        .held_records = static_cast<std::int64_t>(task.held_records())};
  if (const Task::TimeSource& source = task.time_source(); source.offset != kNoOffset) {
    snapshot.advanced_by = {task.inputs()[source.input], source.offset, source.timestamp};
  }
  if (!task.outage().ok()) {
    snapshot.outage = task.outage().error().to_string();
  }
  for (const auto& [id, clock] : task.clocks()) {
    snapshot.times.push_back(
        operator_time_of(core_.plan().nodes[id].name, clock, task.late_records()));
  }
  update_history(task, now, snapshot);
  return snapshot;
}

void TaskSampler::update_history(const Task& task, MonotonicTime now, TaskSnapshot& snapshot) {
  History& history = histories_[task.id()];
  if (!history.marks.has_value()) {  // the task has started since the last sample
    history.marks = {BusyMark{sampled_at_, {}}, BusyMark{sampled_at_, {}}};
    history.processed_at = history.progressed_at = now;
  }
  auto& [older, newer] = *history.marks;
  if (now - newer.at >= kBusyMarkInterval) {
    older = std::exchange(newer, {now, history.busy});
  }
  using Seconds = std::chrono::duration<double>;
  snapshot.busy_us = std::chrono::duration_cast<std::chrono::microseconds>(history.busy).count();
  snapshot.busy_share =
      now <= older.at ? 0
                      : std::min(1.0, Seconds(history.busy - older.busy) / Seconds(now - older.at));

  if (std::exchange(history.processed, task.processed()) != task.processed()) {
    history.processed_at = history.progressed_at = now;
  }
  const auto awaited = snapshot.wait ? std::optional(snapshot.wait->time) : std::nullopt;
  if (std::exchange(history.awaited_time, awaited) != awaited || !awaited.has_value()) {
    history.progressed_at = now;
  }
  snapshot.idle_ms = whole_milliseconds(now - history.processed_at);
  snapshot.waiting_ms = whole_milliseconds(now - history.progressed_at);
}

}  // namespace weir::internal
