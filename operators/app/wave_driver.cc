#include "operators/app/wave_driver.h"

#include "operators/task/passed_input.h"

#include <weir/runtime/logger.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace weir::internal {
namespace {

// The records of a wave stay in the CPU's cache.
constexpr std::size_t kWaveBytesMax = 2U << 20U;
constexpr Duration kEndsPause = std::chrono::milliseconds(5);

// An exchange keeps about three times its records.
std::size_t exchange_bytes_max(AppCore& core) {
  return std::min<std::size_t>(core.order().allowance_bytes() / 2, 1U << 30U);
}

std::size_t wave_bytes(AppCore& core) {
  return std::min(kWaveBytesMax, exchange_bytes_max(core) / 4);
}

}  // namespace

std::uint64_t WaveDriver::processed() const {
  std::uint64_t records = 0;
  for (const Task* task : tasks_) {
    records += task->processed();
  }
  return records;
}

bool WaveDriver::can_begin(std::span<Task* const> tasks) {
  if (core_.plan().repartition_topics.empty() || !core_.options().passes.has(Pass::kWaves) ||
      tasks.size() != core_.task_count()) {
    return false;
  }
  if (const bool is_ordering = core_.peers().is_ordering();
      tasks_.empty() && (!is_planned_ || is_ordering != is_ordering_)) {
    plan_ = plan_waves(core_.plan(), is_ordering ? &core_.order().plan() : nullptr);
    is_planned_ = true;
    is_ordering_ = is_ordering;
  }
  // A task keeps the order with which it was created.
  const auto has_planned_order = [this](const Task* task) {
    return (task->order() != nullptr) ==
           (is_ordering_ && core_.order().plan().parts[task->id().sub_topology].is_ordered());
  };
  return !plan_.topics.empty() && std::ranges::all_of(tasks, has_planned_order);
}

void WaveDriver::list_tasks(std::span<Task* const> tasks) {
  for (Task* task : tasks) {
    if (part_of(*task).reads || part_of(*task).writes()) {
      tasks_.push_back(task);
    }
  }
  std::ranges::sort(tasks_, {}, &Task::id);
  for (const WavePlan::Topic& planned : plan_.topics) {
    const std::string name =
        topic_on_log(core_.plan(), core_.options().application_id, planned.name);
    Topic& topic = topics_.emplace_back(Topic{&planned});
    for (Task* task : tasks_) {
      const auto input = std::ranges::find(task->inputs(), name, &TopicPartition::topic);
      if (input != task->inputs().end()) {
        topic.readers.emplace_back(task, static_cast<std::size_t>(input - task->inputs().begin()));
      }
    }
  }
}

void WaveDriver::make_groups() {
  groups_.clear();
  for (const std::vector<std::size_t>& group : plan_.groups) {
    std::vector<WaveGroup::Part> parts;
    for (const std::size_t index : group) {
      WaveGroup::Part& part = parts.emplace_back(WaveGroup::Part{index});
      std::ranges::copy_if(tasks_, std::back_inserter(part.tasks),
                           [index](const Task* task) { return task->id().sub_topology == index; });
      for (const Topic& topic : topics_) {
        if (topic.plan->is_ordered && topic.plan->reader == index && topic.exchange != nullptr) {
          part.inputs.push_back(topic.exchange.get());
        }
      }
    }
    groups_.emplace_back(core_, std::move(parts), wave_bytes(core_)).level();
  }
}

void WaveDriver::set_exchange(const Topic& topic, Exchange* exchange) {
  for (Task* task : tasks_) {
    if (std::ranges::count(topic.plan->writers, task->id().sub_topology) > 0) {
      task->set_exchange(topic.plan->name, exchange);
    }
  }
}

Status WaveDriver::open_exchanges(RecordSink& sink) {
  for (Topic& topic : topics_) {
    const std::string& name =
        topic.readers.front().first->inputs()[topic.readers.front().second].topic;
    WEIR_TRY_ASSIGN(const SinkTopicInfo opened, sink.open_topic(name));
    if (opened.partitions != std::ssize(topic.readers)) {
      return Error(Errc::kUnknownTopic, "the partitions of topic " + name + " have changed");
    }
    std::vector<std::unique_ptr<Exchange::Reader>> readers;
    readers.reserve(topic.readers.size());
    for (const auto& [task, input] : topic.readers) {
      readers.push_back(std::make_unique<PassedInput>(*task, input, passed_));
    }
    topic.exchange = std::make_unique<Exchange>(
        sink, opened.handle, std::move(readers),
        Exchange::Options{topic.plan->is_ordered, wave_bytes(core_), exchange_bytes_max(core_),
                          topic.plan->combines_counts});
    set_exchange(topic, topic.exchange.get());
  }
  make_groups();
  std::ranges::for_each(groups_, &WaveGroup::take_over);
  return {};
}

Status WaveDriver::follow(Route route, std::span<Task* const> tasks, RecordSink& sink) {
  if (route == Route::kTopics) {
    return stop();
  }
  if (route == Route::kMemory) {
    WEIR_DEBUG("repartitions pass through memory application={}", core_.options().application_id);
    return open_exchanges(sink);
  }
  list_tasks(tasks);
  make_groups();
  return {};
}

// Whether the task has records of one of the topics. It may read none of their partitions.
bool WaveDriver::has_input(const Task& task) const {
  const auto partition = static_cast<std::size_t>(task.id().partition.value());
  return std::ranges::any_of(topics_, [&](const Topic& topic) {
    if (topic.plan->reader != task.id().sub_topology || partition >= topic.readers.size()) {
      return false;
    }
    const std::size_t input = topic.readers[partition].second;
    return task.buffered(input) != 0 ||
           (task.ordered_input(input) != nullptr && !task.ordered_input(input)->empty());
  });
}

// The end of the wave stops the tasks of a group.
void WaveDriver::hold_writers() {
  for (Task* task : tasks_) {
    const WavePlan::Part& part = part_of(*task);
    task->set_awaits_readers(part.writes() && !part.in_group && !has_input(*task));
  }
}

// A task of a group can read an unordered topic too, whose records may be above the common stamp.
void WaveDriver::drain() {
  hold_writers();
  if (std::exchange(is_uneven_, false)) {
    std::ranges::for_each(groups_, &WaveGroup::level);
  }
  for (Task* task : tasks_) {
    if (part_of(*task).in_group && !task->holds_input() && has_input(*task)) {
      task->order()->set_wave_end(kStampMax);
      is_uneven_ = true;
    }
  }
}

// Returns a count that rises once each group has made progress or had nothing to do, and so have the
// other tasks together.
std::uint64_t WaveDriver::observe_progress() {
  std::vector<std::uint64_t> processed_by{processed()};
  std::vector<bool> is_waiting_by{is_waiting_outside_groups()};
  for (const WaveGroup& group : groups_) {
    processed_by.push_back(group.processed());
    processed_by.front() -= group.processed();
    is_waiting_by.push_back(group.is_waiting());
  }
  processed_by_.resize(processed_by.size());
  for (std::size_t i = 0; i < processed_by.size(); ++i) {
    if (is_waiting_by[i] && processed_by[i] == processed_by_[i]) {
      return progress_;
    }
  }
  processed_by_ = std::move(processed_by);
  return ++progress_;
}

// Whether a reader has fetched records from a topic that it has not processed.
bool WaveDriver::has_stored_records() const {
  return std::ranges::any_of(topics_, [](const Topic& topic) {
    return std::ranges::any_of(topic.readers, [](const auto& reader) {
      const auto& [task, input] = reader;
      const OrderedInput* const ordered = task->ordered_input(input);
      return (ordered == nullptr ? task->buffered(input) : ordered->held()) >
             task->pending_passed(input);
    });
  });
}

// An open transaction of an earlier owner is below the high watermark, and keeps the readers from
// reaching that. One that begins later cannot commit, because this thread has the tasks.
Result<bool> WaveDriver::are_topics_empty() {
  const auto may_have_written = [this](const Task* task) {
    return part_of(*task).writes() && task->has_work();
  };
  if (has_stored_records() || std::ranges::any_of(tasks_, may_have_written) ||
      now() < ends_rested_at_) {
    return false;
  }
  OrderStage stage;
  std::vector<Offset> fetched;
  for (const Topic& topic : topics_) {
    for (const auto& [task, input] : topic.readers) {
      stage.partitions.push_back(task->inputs()[input]);
      fetched.push_back(PassedInput(*task, input, passed_).position());
    }
  }
  stage.is_stable_only.assign(fetched.size(), false);
  const Result<std::vector<Offset>> ends = read_ends(core_.backend().admin(), stage);
  ends_rested_at_ = core_.backend().is_shared() ? now() + kEndsPause : MonotonicTime();
  if (!ends.ok()) {
    return is_retriable(ends.error().code()) ? Result<bool>(false) : ends.error();
  }
  return std::ranges::equal(*ends, fetched, [](Offset end, Offset position) {
    return end != kNoOffset && position == end;
  });
}

bool WaveDriver::is_waiting_outside_groups() const {
  return std::ranges::any_of(tasks_, [this](const Task* task) {
    return !part_of(*task).in_group && task->has_buffered();
  });
}

bool WaveDriver::is_waiting() const {
  return switch_.route() == Route::kMemory &&
         (is_waiting_outside_groups() || std::ranges::any_of(groups_, &WaveGroup::is_waiting) ||
          any_exchange([](const Exchange& exchange) { return !exchange.empty(); }));
}

bool WaveDriver::any_exchange(const std::function<bool(const Exchange&)>& test) const {
  return std::ranges::any_of(topics_, [&](const Topic& topic) { return test(*topic.exchange); });
}

// A frontier must not pass the records that have gone to a topic.
bool WaveDriver::needs_topics() const {
  return has_stored_records() || any_exchange(&Exchange::has_refused);
}

Status WaveDriver::choose_route(std::span<Task* const> tasks, RecordSink& sink) {
  const bool owns_all = !tasks_.empty() || can_begin(tasks);
  for (Route before = switch_.route();; before = switch_.route()) {
    WaveSwitch::Facts facts{.owns_all = owns_all, .progress = processed()};
    if (before == Route::kDraining) {
      WEIR_TRY_ASSIGN(facts.are_topics_empty, are_topics_empty());
    } else if (before == Route::kMemory) {
      facts.progress = observe_progress();
      facts.is_waiting = is_waiting();
      facts.has_refused = needs_topics();
    }
    if (switch_.next(facts, now()) == before) {
      return {};
    }
    WEIR_TRY(follow(switch_.route(), tasks, sink));
  }
}

Status WaveDriver::begin_wave(std::span<Task* const> tasks, RecordSink& sink) {
  stepped_ += core_.options().manual_stepping ? WaveSwitch::kPatience / 8 : Duration::zero();
  WEIR_TRY(choose_route(tasks, sink));
  processed_at_wave_ = processed();
  if (switch_.route() != Route::kMemory) {
    drain();
    return {};
  }
  const Timestamp wall_clock = core_.environment().clock.now();
  for (const Topic& topic : topics_) {
    topic.exchange->set_now(wall_clock);
  }
  WEIR_TRY(pass_on(Flush::kOrdered).status());
  if (needs_topics()) {
    return {};
  }
  for (const Topic& topic : topics_) {
    topic.exchange->begin_counting();
  }
  if (std::ranges::none_of(topics_, [](const Topic& topic) {
        return !topic.plan->is_ordered && topic.exchange->is_delivering();
      })) {
    for (Task* task : tasks_) {
      task->set_awaits_readers(false);
    }
  }
  for (WaveGroup& group : groups_) {
    WEIR_TRY(group.begin_wave());
  }
  raise_frontiers();
  return {};
}

// The results of a closing round are sorted together, once it is complete.
void WaveDriver::raise_frontiers() {
  if (!core_.end_of_input().is_closing()) {
    std::ranges::for_each(groups_, &WaveGroup::raise_frontiers);
  }
}

Result<bool> WaveDriver::pass_on(Flush flush) {
  if (switch_.route() != Route::kMemory) {
    return false;
  }
  for (Task* task : tasks_) {
    const WavePlan::Part& part = part_of(*task);
    const std::vector<NodeId>& nodes = flush == Flush::kAll ? part.before_any : part.before_ordered;
    WEIR_TRY(task->has_work() && !nodes.empty() ? task->flush_early(nodes) : Status());
  }
  if (needs_topics()) {
    return false;
  }
  for (const Topic& topic : topics_) {
    if (!topic.plan->is_ordered && !topic.exchange->is_delivering()) {
      topic.exchange->deliver();
    }
  }
  raise_frontiers();
  hold_writers();
  return std::ranges::any_of(tasks_, [this](const Task* task) {
    return task->is_ready() && (part_of(*task).in_group || has_input(*task));
  });
}

void WaveDriver::end_counting() {
  for (const Topic& topic : topics_) {
    if (topic.exchange != nullptr) {
      topic.exchange->end_counting();
    }
  }
}

Status WaveDriver::spill() {
  if (switch_.route() != Route::kMemory) {
    return {};
  }
  if (any_exchange([](const Exchange& exchange) { return !exchange.empty(); })) {
    return stop();
  }
  for (const Topic& topic : topics_) {
    WEIR_TRY(topic.exchange->spill());  // which only counts the last delivery
  }
  return {};
}

Status WaveDriver::stop() {
  end_counting();  // first, because a count can write to another exchange
  for (const Topic& topic : topics_) {
    WEIR_TRY(topic.exchange == nullptr ? Status() : topic.exchange->spill());
  }
  clear();
  return {};
}

void WaveDriver::clear() {
  if (!topics_.empty() && topics_.front().exchange != nullptr) {
    WEIR_DEBUG("repartitions pass through their topics application={}",
               core_.options().application_id);
  }
  for (const Topic& topic : topics_) {
    set_exchange(topic, nullptr);
  }
  for (Task* task : tasks_) {
    task->set_awaits_readers(false);
  }
  std::ranges::for_each(groups_, &WaveGroup::release);
  groups_.clear();
  topics_.clear();
  tasks_.clear();
  switch_.leave_memory(now());
}

bool WaveDriver::wants_commit() const {
  return switch_.route() == Route::kDraining && std::ranges::none_of(tasks_, &Task::is_ready) &&
         std::ranges::any_of(tasks_, &Task::has_work);
}

Duration WaveDriver::limit(Duration timeout) const {
  if (switch_.route() == Route::kDraining) {
    return std::min(timeout, processed() != processed_at_wave_ ? Duration::zero() : kEndsPause);
  }
  if (!is_waiting()) {
    return timeout;
  }
  if (processed() != processed_at_wave_) {
    return Duration::zero();
  }
  timeout = std::min(timeout, WaveSwitch::kPatience);
  for (const WaveGroup& group : groups_) {
    if (group.awaits_ends()) {
      timeout = std::min<Duration>(timeout, std::max(group.rested_at(), core_.now()) - core_.now());
    }
  }
  return timeout;
}

}  // namespace weir::internal
