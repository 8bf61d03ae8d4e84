#include "operators/app/wave_group.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace weir::internal {
namespace {

// So many decoded records stay in the CPU's cache.
constexpr std::size_t kWaveRecordsMax = 4096;
// A longer turn of one task saves no more than its records cost in that cache.
constexpr std::size_t kInputRecordsMax = 1024;
// On a shared log, reading end offsets takes at most a fifth of the time in which records keep coming.
constexpr int kRoundPauseFactor = 4;
constexpr Duration kRoundPauseMax = std::chrono::milliseconds(100);

// The frontier that passes the releases of `time`, but none of its records.
Stamp after_releases(Timestamp time) {
  return time == kNoTimestamp ? kUnstamped : Stamp{time, source_of(0, PartitionId(0))};
}

template <class Visit>
void for_each_task(std::span<const WaveGroup::Part> parts, Visit visit) {
  for (const WaveGroup::Part& part : parts) {
    for (Task* task : part.tasks) {
      visit(*task);
    }
  }
}

}  // namespace

WaveGroup::WaveGroup(AppCore& core, std::vector<Part> parts, std::size_t wave_bytes)
    : core_(core), parts_(std::move(parts)), wave_bytes_(wave_bytes) {}

void WaveGroup::set_end(Stamp end) {
  end_ = end;
  for_each_task(parts_, [end](Task& task) { task.order()->set_wave_end(end); });
}

void WaveGroup::level() {
  Stamp last = kUnstamped;
  for_each_task(parts_, [&](Task& task) { last = std::max(last, task.order()->last()); });
  set_end(last.successor());
}

void WaveGroup::take_over() {
  for_each_task(parts_, [](Task& task) { task.order()->set_follows_waves(true); });
}

void WaveGroup::release() {
  set_end(kStampMax);
  for_each_task(parts_, [](Task& task) { task.order()->set_follows_waves(false); });
}

std::uint64_t WaveGroup::processed() const {
  std::uint64_t records = 0;
  for_each_task(parts_, [&](const Task& task) { records += task.processed(); });
  return records;
}

bool WaveGroup::is_under_way() const {
  return std::ranges::any_of(parts_, [](const Part& part) {
    return std::ranges::any_of(part.tasks, &Task::is_ready) ||
           std::ranges::any_of(part.inputs, &Exchange::is_delivering);
  });
}

bool WaveGroup::is_waiting() const {
  return awaits_ends_ || std::ranges::any_of(parts_, [](const Part& part) {
           return std::ranges::any_of(part.tasks, &Task::has_buffered) ||
                  !std::ranges::all_of(part.inputs, &Exchange::empty);
         });
}

Timestamp WaveGroup::seen() const {
  Timestamp seen = kNoTimestamp;
  for_each_task(parts_, [&](Task& task) { seen = std::max(seen, task.order()->seen()); });
  return seen;
}

// Returns false if a partition that was added may have records of which the tasks know nothing.
bool WaveGroup::list_inputs(OrderStage& stage) {
  for (const Part& part : parts_) {
    const OrderStage planned = core_.order().stage(part.index);
    std::size_t partitions = 0;
    for (Task* task : part.tasks) {
      partitions += task->inputs().size();
      for (std::size_t fifo = 0; fifo < task->inputs().size(); ++fifo) {
        if (task->ordered_input(fifo) == nullptr) {
          inputs_.push_back({task, fifo, kNoOffset});
          stage.partitions.push_back(task->inputs()[fifo]);
          stage.is_stable_only.push_back(core_.order().is_stable_only(task->inputs()[fifo].topic));
        }
      }
    }
    if (!planned.expected.empty() || planned.partitions.size() != partitions) {
      return false;
    }
  }
  return true;
}

// If it fails, there is no round, and the waves stand still.
Status WaveGroup::begin_round() {
  inputs_.clear();
  round_seen_ = seen();
  for (const Part& part : parts_) {
    for (const std::string& topic : core_.plan().sub_topologies[part.index].source_topics) {
      WEIR_TRY(core_.is_input(topic) ? core_.growth().refresh(topic) : Status());
    }
  }
  growth_version_ = core_.growth().version();
  OrderStage stage;
  const Result<std::vector<Offset>> ends = list_inputs(stage)
                                               ? read_ends(core_.backend().admin(), stage)
                                               : Error(Errc::kUnavailable, "an input is growing");
  if (!ends.ok()) {
    inputs_.clear();
    return ends.error();
  }
  for (std::size_t i = 0; i < inputs_.size(); ++i) {
    inputs_[i].end = (*ends)[i];
  }
  return {};
}

void WaveGroup::look_at(const Input& input, Outlook& outlook) const {
  Task& task = *input.task;
  const TaskOrder& order = *task.order();
  const PartitionGroup& fifos = task.fifos();
  const std::size_t count =
      std::clamp<std::size_t>(wave_records_ / inputs_.size(), 1, kInputRecordsMax);
  task.look_ahead(input.fifo, count);
  const bool is_passed = fifos.passed(input.fifo) != 0;
  const auto key_within = [&](Offset end) {
    const RecordView* const latest = fifos.latest(input.fifo, count, end);
    return latest == nullptr ? kUnstamped
                             : std::max(order.key_of(input.fifo, *latest),
                                        order.key_of(input.fifo, fifos.front(input.fifo).front()));
  };
  const Offset anywhere(INT64_MAX);
  const Stamp key = key_within(anywhere);
  const Stamp covered =
      is_passed || fifos.end(input.fifo) <= input.end ? key : key_within(input.end);
  const bool sees_all = task.buffered(input.fifo) <= count && fifos.end(input.fifo) >= input.end;
  // The head of a new partition may wait for records of its parent that are newer.
  if (!sees_all && !fifos.blocker(input.fifo).has_value()) {
    outlook.reach = std::min(outlook.reach, std::max(key, order.last()).successor());
  }
  if (covered != kUnstamped) {
    outlook.horizon = std::max(outlook.horizon, std::max(covered, order.last()).successor());
  }
  outlook.has_unread = outlook.has_unread || is_passed || fifos.next_offset(input.fifo) < input.end;
  outlook.has_empty = outlook.has_empty || task.buffered(input.fifo) == 0;
  outlook.has_records = outlook.has_records || task.buffered(input.fifo) != 0;
}

WaveGroup::Outlook WaveGroup::look_ahead() const {
  Outlook outlook;
  outlook.horizon = after_releases(round_seen_);
  for (const Input& input : inputs_) {
    look_at(input, outlook);
  }
  return outlook;
}

// An input without records holds nothing back once it is at the end of the round, so rounds are kept
// short. Each has at least one wave, or new records could keep all waves from beginning.
Status WaveGroup::begin_wave() {
  if (is_under_way()) {
    return {};
  }
  if (const std::size_t bytes = std::exchange(delivered_bytes_, 0); bytes > 2 * wave_bytes_) {
    wave_records_ = std::max<std::size_t>(1, wave_records_ / 2);
  } else if (bytes != 0 && bytes < wave_bytes_ / 2) {
    wave_records_ = std::min(kWaveRecordsMax, 2 * wave_records_);
  }
  if (growth_version_ != core_.growth().version()) {
    inputs_.clear();
  }
  const std::uint64_t processed = this->processed();
  Outlook outlook = look_ahead();
  const bool is_over = !outlook.has_unread && (outlook.has_records || seen() > round_seen_);
  const bool is_old = outlook.has_records && outlook.has_empty && processed != round_processed_;
  const MonotonicTime began = core_.now();
  awaits_ends_ = inputs_.empty() || is_over;
  if ((awaits_ends_ || is_old) && began >= rested_at_) {
    const Status begun = begin_round();
    if (!begun.ok() && !is_retriable(begun.error().code())) {
      return begun;
    }
    const MonotonicTime now = core_.now();
    const Duration pause =
        core_.backend().is_shared() ? kRoundPauseFactor * (now - began) : Duration::zero();
    rested_at_ = begun.ok() ? began + std::min(pause, kRoundPauseMax) : now + kRoundPauseMax;
    round_processed_ = processed;
    awaits_ends_ = !begun.ok();
    outlook = look_ahead();
  }
  set_end(awaits_ends_ ? kUnstamped : std::min(outlook.reach, outlook.horizon));
  return {};
}

// Of the results that the task may still write, apart from those of records that it has yet to get.
Stamp WaveGroup::lowest_of(Task& task) const {
  const TaskOrder& order = *task.order();
  Stamp lowest = order.release() == INT64_MAX ? kStampMax : Stamp{order.release(), 0};
  if (task.is_releasing()) {
    lowest = std::min(lowest, std::max(order.last(), Stamp()));
  }
  for (std::size_t fifo = 0; fifo < task.inputs().size(); ++fifo) {
    const OrderedInput* const ordered = task.ordered_input(fifo);
    if (ordered != nullptr && !ordered->empty()) {
      lowest = std::min(lowest, std::max(ordered->head_stamp(), order.last()));
    }
  }
  return lowest;
}

Stamp WaveGroup::lowest_of(const Part& part) const {
  Stamp lowest = kStampMax;
  for (const Exchange* exchange : part.inputs) {
    lowest = std::min(lowest, exchange->lowest());
  }
  for (Task* task : part.tasks) {
    lowest = std::min(lowest, lowest_of(*task));
  }
  for (const auto& [task, fifo, end] : inputs_) {
    if (task->id().sub_topology == part.index &&
        (task->buffered(fifo) != 0 || task->fifos().position(fifo) < end)) {
      lowest = std::min(lowest, task->order()->next_of(fifo));
    }
  }
  return lowest;
}

// A frontier follows only the records that the part gets, so that one which another part has
// discarded cannot move it.
Stamp WaveGroup::wanted_frontier(const Part& part) const {
  Stamp highest = kUnstamped;
  for (const Exchange* exchange : part.inputs) {
    highest = std::max(highest, exchange->highest().successor());
  }
  Stamp wanted =
      core_.order().plan().parts[part.index].releases ? after_releases(seen()) : kUnstamped;
  for (Task* task : part.tasks) {
    wanted =
        task->order()->is_holding() ? std::max(wanted, task->order()->needed_frontier()) : wanted;
  }
  return std::max(highest, std::min(wanted, end_));
}

void WaveGroup::raise(const Part& part, Stamp frontier) {
  for (Exchange* exchange : part.inputs) {
    delivered_bytes_ = std::max(delivered_bytes_, exchange->bytes());
    exchange->deliver(frontier);
  }
  auto input = inputs_.begin();
  for (Task* task : part.tasks) {
    TaskOrder& order = *task->order();
    if (order.frontier() >= frontier ||
        (!order.is_holding() && Stamp{order.release(), 0} >= frontier)) {
      continue;
    }
    std::vector<Offset> ends(task->inputs().size(), kNoOffset);
    for (input = std::ranges::find(input, inputs_.end(), task, &Input::task);
         input != inputs_.end() && input->task == task; ++input) {
      ends[input->fifo] = input->end;
    }
    input = input == inputs_.end() ? inputs_.begin() : input;
    order.offer(frontier, std::move(ends));
  }
}

void WaveGroup::raise_frontiers() {
  if (inputs_.empty() || growth_version_ != core_.growth().version()) {
    return;
  }
  for (Part& part : parts_) {
    const std::vector<std::size_t>& upstream = core_.order().plan().parts[part.index].upstream;
    Stamp frontier = wanted_frontier(part);
    for (const Part& other : parts_) {
      frontier = std::ranges::count(upstream, other.index) > 0 ? std::min(frontier, other.lowest)
                                                               : frontier;
    }
    if (std::ranges::none_of(part.inputs, &Exchange::is_delivering)) {
      raise(part, frontier);
    }
    part.lowest = lowest_of(part);
  }
}

}  // namespace weir::internal
