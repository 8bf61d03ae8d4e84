#include "operators/app/task_manager.h"

#include <weir/runtime/logger.h>

#include <fmt/core.h>

#include <algorithm>
#include <iterator>
#include <utility>

namespace weir::internal {
namespace {

constexpr std::size_t kRecordsPerTurn = 32'768;
constexpr std::size_t kWarmKeys = 32'768;

}  // namespace

TaskManager::TaskManager(AppCore& core, StoreRegistry& registry)
    : core_(core), registry_(registry) {
  cache_budget_.bytes_max = static_cast<std::size_t>(core.options().statestore_cache_max_bytes /
                                                     core.options().num_stream_threads);
}

Result<StoreLifecycle*> TaskManager::open_store(const std::string& name, PartitionId partition) {
  const AppOptions& options = core_.options();
  const TopicPartition changelog{internal_topic_name(options.application_id, changelog_name(name)),
                                 partition};
  std::unique_ptr<StoreLifecycle>& store = open_stores_[changelog];
  if (store == nullptr) {
    StoreLifecycle::Options given{
        .store = {.name = name,
                  .mode = store_mode_of(options),
                  .hot_bytes_max = static_cast<std::size_t>(options.store_hot_max_bytes)},
        .changelog = changelog,
        .database = core_.directory().database(),
        .executor = &core_.environment().executor,
        .checkpoint_interval = std::chrono::milliseconds(options.checkpoint_interval_ms),
        .checkpoint_bytes = static_cast<std::uint64_t>(options.checkpoint_changelog_bytes)};
    WEIR_TRY_ASSIGN(store, StoreLifecycle::open(std::move(given), core_.environment().clock));
  }
  return store.get();
}

Status TaskManager::create(std::span<const TaskSpec> specs, RecordSink& sink) {
  for (const TaskSpec& spec : specs) {
    TaskParts parts{.plan = &core_.plan(),
                    .id = spec.id,
                    .application_id = core_.options().application_id,
                    .sink = &sink,
                    .cache_budget = &cache_budget_,
                    .clock = &core_.environment().clock,
                    .errors = error_policies_of(core_.options()),
                    .stores = {}};
    for (const std::string& name : core_.plan().sub_topologies[spec.id.sub_topology].stores) {
      WEIR_TRY_ASSIGN(StoreLifecycle * store, open_store(name, spec.id.partition));
      WEIR_TRY(store->attach(sink));
      stores_.push_back(store);
      parts.stores.push_back(&store->store());
    }
    WEIR_TRY_ASSIGN(std::unique_ptr<Task> task, Task::make(std::move(parts)));
    register_metrics(*task);
    tasks_.push_back(std::move(task));
  }
  slices_.assign(tasks_.size(), {});
  return restorer_.emplace().begin(core_.backend(), stores_);
}

Result<std::optional<std::uint64_t>> TaskManager::restore(Duration timeout) {
  WEIR_TRY_ASSIGN(const bool done, restorer_->step(timeout));
  if (!done) {
    return std::optional<std::uint64_t>();
  }
  for (StoreLifecycle* store : stores_) {
    registry_.publish(store->store(), store->changelog().partition, store->partitions());
  }
  const std::uint64_t records = restorer_->restored_records();
  restorer_.reset();
  return std::optional(records);
}

void TaskManager::register_metrics(Task& task) {
  const std::string labels = fmt::format("task=\"{}\"", task.id().to_string());
  const auto add = [&](const char* name, const Counter& counter, std::string_view help) {
    metric_handles_.push_back(core_.metrics_registry().add(name, labels, counter, help));
  };
  add("weir_task_processed_records_total", task.processed_counter(),
      "Records that a task has processed.");
  add("weir_task_dropped_records_total", task.dropped_counter(),
      "Records that a task has dropped.");
  add("weir_task_enforced_processing_total", task.enforced_counter(),
      "Times that a task continued although an input had no record (max.task.idle.ms).");
  for (const state::KeyValueStore* store : task.stores()) {
    std::ranges::move(
        store->metrics().register_in(core_.metrics_registry(),
                                     fmt::format("{},store=\"{}\"", labels, store->options().name)),
        std::back_inserter(metric_handles_));
  }
}

void TaskManager::close_tasks() {
  metric_handles_.clear();
  restorer_.reset();
  tasks_.clear();
  next_task_ = 0;
  for (StoreLifecycle* store : std::exchange(stores_, {})) {
    registry_.withdraw(store->name(), store->changelog().partition);
  }
}

void TaskManager::roll_back() {
  close_tasks();
  for (const auto& [changelog, store] : open_stores_) {
    store->store().roll_back();
  }
}

void TaskManager::close() {
  close_tasks();
  open_stores_.clear();
}

bool TaskManager::wants_commit() const {
  return std::ranges::any_of(tasks_, &Task::wants_commit);
}

// Every task gets at least one slice. When the pacer limits the records of a commit, the next call
// continues with the next task.
Status TaskManager::process(CommitPacer& pacer) {
  for (std::size_t turn = 0; turn < tasks_.size() && pacer.room() > 0; ++turn) {
    Task& task = *tasks_[next_task_];
    SliceSize& slice = slices_[next_task_];
    next_task_ = (next_task_ + 1) % tasks_.size();
    WEIR_TRY(task.punctuate_wall_clock());
    if (task.fifos().is_ready() && task.fifos().lacks_input()) {
      task.enforced_counter().add(1);
    }
    const MonotonicTime began = core_.now();
    MonotonicTime now = began;
    for (std::size_t done = 0; done < kRecordsPerTurn && task.fifos().is_ready();) {
      WEIR_TRY_ASSIGN(const std::size_t count,
                      task.process(std::min(slice.records(), pacer.room())));
      const MonotonicTime before = std::exchange(now, core_.now());
      slice.observe(count, now - before);
      pacer.processed(count);
      done += count;
      if (task.wants_commit() || pacer.ends_turn(done, began, now)) {
        break;
      }
    }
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
