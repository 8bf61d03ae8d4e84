#include "operators/app/task_manager.h"

#include "operators/app/drop_metrics.h"
#include "operators/commit/guarantee.h"
#include "operators/task/refused_timestamp.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

namespace weir::internal {
namespace {

constexpr std::size_t kRecordsPerTurn = 32'768;
constexpr std::size_t kWarmKeys = 32'768;
constexpr Duration kProgressLogInterval = std::chrono::seconds(10);
// Starting a task takes a commit and a new assignment of the thread's source.
constexpr Duration kTaskStartInterval = std::chrono::seconds(1);

}  // namespace

TaskManager::TaskManager(AppCore& core, StoreRegistry& registry, TaskSampler& sampler)
    : core_(core), registry_(registry), sampler_(sampler) {
  cache_budget_.bytes_max = static_cast<std::size_t>(core.options().statestore_cache_max_bytes /
                                                     core.options().num_stream_threads);
}

Status TaskManager::create(const TaskSpec& spec, Committer& sink) {
  const AppOptions& options = core_.options();
  TaskParts parts{.plan = &core_.plan(),
                  .id = spec.id,
                  .application_id = options.application_id,
                  .sink = &sink,
                  .cache_budget = &cache_budget_,
                  .clock = &core_.environment().clock,
                  .errors = error_policies_of(options),
                  .stores = {},
                  .global_stores = core_.global_stores(),
                  .idle_advance_ms = options.idle_advance_ms,
                  .timestamp_after_max_ms = options.timestamp_after_max_ms,
                  .checks_time_unit = options.timestamp_unit != "ms",
                  .exposes_aborted_output = !sink.is_atomic(),
                  .commit_interval_ms =
                      std::min(options.commit_interval_ms, options.transaction_timeout_ms / 2),
                  .order = core_.peers().is_ordering() ? &core_.order().plan() : nullptr,
                  .serdes = &core_.serdes(),
                  .outages = &core_.serde_outages(),
                  .repartition_values = RepartitionValues::kOmitted,
                  .place = {.partition = spec.id.partition,
                            .keys = &core_.key_samples(),
                            .group = options.application_id},
                  .ahead_max_ms = core_.ahead_max_ms(spec.id.sub_topology),
                  .warnings = &core_.task_warnings(),
                  .letters = {.topic = core_.letter_topic(), .fatal_sink = fatal_letters_.get()},
                  .factories = core_.recorded_factories()};
  if (options.dead_letter_topic.empty()) {
    parts.letters.create_topic = [this] { return core_.create_letter_topic(); };
  }
  if (core_.environment().keeps_state) {
    parts.cache_pacer = [this, interval = std::chrono::milliseconds(parts.commit_interval_ms)](
                            const std::string& store) -> CachePacer& {
      const std::chrono::milliseconds timeout(core_.options().transaction_timeout_ms);
      return cache_pacers_.try_emplace(store, core_.environment().clock, interval, timeout)
          .first->second;
    };
  }
  Owned& owned = restoring_.emplace_back(Owned{.spec = &spec});
  for (const std::string& name : core_.plan().sub_topologies[spec.id.sub_topology].stores) {
    WEIR_TRY_ASSIGN(StoreLifecycle * store, core_.stores().acquire({name, spec.id.partition}));
    if (store == nullptr) {
      destroy(owned, Stores::kKeep);
      restoring_.pop_back();
      return {};
    }
    owned.stores.push_back(store);
    WEIR_TRY(store->attach(sink));
    parts.stores.push_back(&store->store());
    parts.place.partitions = store->partitions();
  }
  WEIR_TRY_ASSIGN(owned.task, Task::make(std::move(parts)));
  register_metrics(owned);
  return {};
}

Status TaskManager::create(std::span<const TaskSpec* const> specs, Committer& sink) {
  const AppOptions& options = core_.options();
  if (fatal_letters_ == nullptr && !options.dead_letter_topic.empty() &&
      !is_exactly_once(options)) {
    WEIR_TRY_ASSIGN(auto plain, core_.backend().make_sink({.client_id = options.application_id}));
    fatal_letters_ = std::make_unique<Committer>(std::move(plain));
  }
  const std::size_t earlier = restoring_.size();
  for (const TaskSpec* spec : specs) {
    if (std::ranges::count(running_, spec, &Owned::spec) == 0 &&
        std::ranges::count(restoring_, spec, &Owned::spec) == 0) {
      WEIR_TRY(create(*spec, sink));
    }
  }
  if (restoring_.size() == earlier) {
    return {};
  }
  std::vector<StoreLifecycle*> stores;
  for (const Owned& owned : std::span(restoring_).subspan(earlier)) {
    stores.insert(stores.end(), owned.stores.begin(), owned.stores.end());
  }
  if (earlier == 0) {
    restorer_ = std::make_unique<Restorer>();
    counted_records_ = 0;
    next_progress_log_ = core_.now() + kProgressLogInterval;
    next_start_ = core_.now() + kTaskStartInterval;
  }
  WEIR_TRY(restorer_->begin(core_.backend(), stores));
  report_progress();
  return {};
}

Result<bool> TaskManager::restore(Duration timeout) {
  WEIR_TRY_ASSIGN(const bool are_all_restored, restorer_->step(timeout));
  report_progress();
  return are_all_restored ||
         (core_.now() >= next_start_ &&
          std::ranges::any_of(restoring_, [this](const Owned& one) { return is_restored(one); }));
}

bool TaskManager::is_restored(const Owned& owned) const {
  return std::ranges::all_of(
      owned.stores, [this](const StoreLifecycle* store) { return restorer_->is_done(*store); });
}

void TaskManager::end_restore(const Owned& owned) {
  for (const StoreLifecycle* store : owned.stores) {
    restorer_->remove(*store);
  }
}

void TaskManager::report_progress() {
  std::int64_t remaining = 0;
  for (const Owned& owned : restoring_) {
    for (const StoreLifecycle* store : owned.stores) {
      const StoreLifecycle::Tail& tail = restorer_->tail(*store);
      core_.stores().report(*store, tail, false);
      remaining += std::max<std::int64_t>(0, tail.end.value() - tail.start.next_offset.value());
    }
  }
  if (core_.now() >= next_progress_log_) {
    next_progress_log_ = core_.now() + kProgressLogInterval;
    WEIR_INFO("restoring stores tasks={} records={} remaining_offsets={}", restoring_.size(),
              restorer_->restored_records(), remaining);
  }
}

std::vector<std::pair<const TaskSpec*, Task*>> TaskManager::restored_tasks() const {
  std::vector<std::pair<const TaskSpec*, Task*>> tasks;
  tasks.reserve(restoring_.size());
  for (const Owned& owned : restoring_) {
    if (is_restored(owned)) {
      tasks.emplace_back(owned.spec, owned.task.get());
    }
  }
  return tasks;
}

std::uint64_t TaskManager::activate(const Lease& lease) {
  const bool needs_lease = core_.backend().is_shared() && core_.peers().has_groups();
  for (Owned& owned : std::exchange(restoring_, {})) {
    if (!is_restored(owned)) {
      restoring_.push_back(std::move(owned));
      continue;
    }
    end_restore(owned);
    for (StoreLifecycle* store : owned.stores) {
      registry_.publish(store->name(), store->store(), store->changelog().partition,
                        store->partitions(), needs_lease ? &lease : nullptr);
    }
    running_.push_back(std::move(owned));
  }
  index_running();
  next_start_ = core_.now() + kTaskStartInterval;
  const std::uint64_t records = restorer_->restored_records();
  if (restoring_.empty()) {
    restorer_.reset();
  }
  return records - std::exchange(counted_records_, records);
}

void TaskManager::index_running() {
  tasks_.clear();
  stores_.clear();
  next_task_ = 0;
  for (const Owned& owned : running_) {
    tasks_.push_back(owned.task.get());
    stores_.insert(stores_.end(), owned.stores.begin(), owned.stores.end());
  }
}

void TaskManager::register_metrics(Owned& owned) {
  Task& task = *owned.task;
  const std::string labels = fmt::format("task=\"{}\"", task.id().to_string());
  const auto add = [&](const char* name, const Counter& counter, std::string_view help) {
    owned.metrics.push_back(core_.metrics_registry().add(name, labels, counter, help));
  };
  add("weir_task_processed_records_total", task.processed_counter(),
      "Records that a task has processed.");
  register_drop_metrics(core_.metrics_registry(), labels, task.context(), owned.metrics);
  add("weir_task_enforced_processing_total", task.enforced_counter(),
      "Times that a task continued although an input had no record (max.task.idle.ms).");
  add("weir_task_misplaced_records_total", task.misplaced_counter(),
      "Records that a producer placed with an earlier partition count after the topic had grown.");
  for (const state::KeyValueStore* store : task.stores()) {
    std::ranges::move(
        store->metrics().register_in(core_.metrics_registry(),
                                     fmt::format("{},store=\"{}\"", labels, store->options().name)),
        std::back_inserter(owned.metrics));
  }
}

void TaskManager::destroy(Owned& owned, Stores stores) {
  owned.metrics.clear();
  if (owned.task != nullptr) {
    core_.time_monitor().forget(*owned.task);
    sampler_.retire(*owned.task);
  }
  owned.task.reset();
  for (StoreLifecycle* store : owned.stores) {
    registry_.withdraw(store->name(), store->changelog().partition);
    if (stores == Stores::kRollBack) {
      store->store().roll_back();
    }
    stores == Stores::kClose ? core_.stores().discard(*store) : core_.stores().release(*store);
  }
}

void TaskManager::destroy_all(std::vector<Owned>& all, Stores stores) {
  restorer_.reset();
  for (Owned& owned : std::exchange(all, {})) {
    destroy(owned, stores);
  }
  index_running();
}

void TaskManager::remove(const std::set<TaskId>& ids) {
  const auto is_removed = [&](const Owned& owned) { return ids.contains(owned.spec->id); };
  for (Owned& owned : running_) {
    if (is_removed(owned)) {
      destroy(owned, Stores::kKeep);
    }
  }
  for (Owned& owned : restoring_) {
    if (is_removed(owned)) {
      end_restore(owned);
      destroy(owned, Stores::kKeep);
    }
  }
  std::erase_if(running_, is_removed);
  std::erase_if(restoring_, is_removed);
  if (restoring_.empty()) {
    restorer_.reset();
  }
  index_running();
}

void TaskManager::roll_back() {
  destroy_all(restoring_, Stores::kKeep);
  destroy_all(running_, store_mode_of(core_.options()) == state::StoreMode::kDirect
                            ? Stores::kClose
                            : Stores::kRollBack);
}

void TaskManager::close() {
  if (fatal_letters_ != nullptr) {
    fatal_letters_->flush_plain().ignore("the record that stopped the task is read again");
  }
  destroy_all(restoring_, Stores::kClose);
  destroy_all(running_, Stores::kClose);
}

Error TaskManager::explain(Error error) const {
  for (const Task* task : tasks_) {
    const std::string& record = task->context().future().uncommitted();
    if (error.code() == Errc::kInvalidTimestamp && !record.empty()) {
      error = std::move(error).with_context("after the record with " + record);
      break;
    }
  }
  return explain_refused_timestamp(std::move(error));
}

bool TaskManager::wants_commit() const {
  return std::ranges::any_of(tasks_, &Task::wants_commit);
}

// Every task gets at least one slice. When the pacer limits the records of a commit, a store or an
// exchange is full or the turns are slow, the next call continues with the next task.
Status TaskManager::process(CommitPacer& pacer) {
  const MonotonicTime round_end = core_.now() + std::chrono::seconds(1);
  for (std::size_t turn = 0; turn < tasks_.size() && pacer.room() > 0; ++turn) {
    Task& task = *tasks_[next_task_];
    SliceSize& slice = running_[next_task_].slice;
    next_task_ = (next_task_ + 1) % tasks_.size();
    sampler_.begin_turn(task);
    const bool has_punctuator = task.next_wall_clock_punctuation() != INT64_MAX;
    const MonotonicTime entered = has_punctuator ? core_.now() : MonotonicTime();
    WEIR_TRY(task.punctuate_wall_clock());
    if (!task.holds_input() && task.is_ready() && task.fifos().lacks_input()) {
      task.enforced_counter().add(1);
    }
    const bool awaited_readers = task.context().awaits_readers();
    const MonotonicTime began = core_.now();
    MonotonicTime now = began;
    for (std::size_t done = 0; done < kRecordsPerTurn && task.is_ready();) {
      WEIR_TRY_ASSIGN(const std::size_t count,
                      task.process(std::min(slice.records(), pacer.room())));
      const MonotonicTime before = std::exchange(now, core_.now());
      slice.observe(count, now - before);
      pacer.processed(count);
      done += count;
      if (task.wants_commit() || task.ends_turn() || pacer.ends_turn(done, began, now)) {
        break;
      }
    }
    sampler_.end_turn(task, now - (has_punctuator ? entered : began));
    if (now >= round_end || task.context().awaits_readers() != awaited_readers ||
        std::ranges::any_of(task.stores(), &state::KeyValueStore::needs_early_commit)) {
      break;
    }
  }
  return {};
}

// Cached results pass through the downstream operators here, so this is busy time too.
Status TaskManager::flush_results() {
  MonotonicTime now = core_.now();
  for (Task* task : tasks_) {
    sampler_.begin_turn(*task);
    WEIR_TRY(task->flush_results());
    const MonotonicTime before = std::exchange(now, core_.now());
    sampler_.end_turn(*task, now - before);
  }
  return {};
}

bool TaskManager::is_warming() const {
  return std::ranges::any_of(stores_,
                             [](StoreLifecycle* store) { return store->store().is_warming(); });
}

Status TaskManager::maintain(Duration budget) {
  for (StoreLifecycle* store : stores_) {
    WEIR_TRY(store->maybe_checkpoint());
  }
  const MonotonicTime deadline = core_.now() + budget;
  for (StoreLifecycle* store : stores_) {
    while (store->store().is_warming()) {
      WEIR_TRY(store->store().warm_some(kWarmKeys));
      if (core_.now() >= deadline) {
        return {};
      }
    }
  }
  return {};
}

Status TaskManager::checkpoint(MonotonicTime deadline) {
  if (!core_.environment().keeps_state) {
    return {};
  }
  for (StoreLifecycle* store : stores_) {
    if (core_.now() < deadline) {
      WEIR_TRY(store->checkpoint());
    } else {
      WEIR_WARN(
          "deadline passed before store was checkpointed store={} partition={}: the next start "
          "reads more of its changelog",
          store->name(), store->changelog().partition.value());
    }
  }
  return {};
}

}  // namespace weir::internal
