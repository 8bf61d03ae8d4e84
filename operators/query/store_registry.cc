#include "operators/query/store_registry.h"

#include <fmt/core.h>

#include <algorithm>
#include <memory>
#include <utility>

namespace weir::internal {
namespace {

thread_local bool is_stream_thread = false;

}  // namespace

void StoreRegistry::mark_stream_thread() {
  is_stream_thread = true;
}

StoreRegistry::StoreRegistry(std::string application_id, const std::vector<PlanStore>& stores)
    : application_id_(std::move(application_id)) {
  for (const PlanStore& store : stores) {
    stores_.emplace(store.name, Entry{.types = {store.key, store.value}, .layout = store.layout});
  }
}

void StoreRegistry::open() {
  const MutexLock lock(mutex_);
  closed_because_.clear();
}

void StoreRegistry::close(const Status& cause) {
  const MutexLock lock(mutex_);
  closed_because_ = cause.ok() ? "has stopped; use StoreReader or `weir state` to read its stores"
                               : "has failed: " + cause.error().to_string();
  changed_.notify_all();
}

void StoreRegistry::publish(state::KeyValueStore& store, PartitionId partition,
                            std::int32_t partitions) {
  const MutexLock lock(mutex_);
  Entry& entry = stores_.at(store.options().name);
  entry.partitions = partitions;
  entry.slots[partition.value()].store = &store;
  changed_.notify_all();
}

void StoreRegistry::withdraw(const std::string& name, PartitionId partition) {
  const MutexLock lock(mutex_);
  Slot& slot = stores_.at(name).slots[partition.value()];
  slot.store = nullptr;
  slot.was_withdrawn = true;
  while (slot.readers > 0) {
    changed_.wait(mutex_);
  }
}

std::vector<StoreDescription> StoreRegistry::describe() const {
  const MutexLock lock(mutex_);
  std::vector<StoreDescription> described;
  for (const auto& [name, entry] : stores_) {
    const auto ready = std::ranges::count_if(
        entry.slots, [](const auto& slot) { return slot.second.store != nullptr; });
    described.push_back({.name = name,
                         .key_type = entry.layout.key,
                         .value_type = entry.layout.value,
                         .partitions = entry.partitions,
                         .is_ready = ready > 0 && ready == entry.partitions});
  }
  return described;
}

Result<StoreTypes> StoreRegistry::types(const std::string& name) const {
  const MutexLock lock(mutex_);
  if (const auto found = stores_.find(name); found != stores_.end()) {
    return found->second.types;
  }
  std::string known;
  for (const auto& [other, entry] : stores_) {
    known += (known.empty() ? "" : ", ") + other;
  }
  return Error(Errc::kNotFound, fmt::format("application {} has no store {}; its stores: {}",
                                            application_id_, name, known.empty() ? "none" : known));
}

Status StoreRegistry::await(const std::string& name, Duration timeout,
                            const std::function<bool()>& is_ready) {
  constexpr Duration kWaitMax = std::chrono::hours(1);  // Duration::max() would overflow
  const Clock& clock = system_clock();                  // a manual clock would never end the wait
  const MonotonicTime began = clock.monotonic();
  while (!is_ready()) {
    if (!closed_because_.empty()) {
      return Error(Errc::kClosed, fmt::format("cannot query store {}: application {} {}", name,
                                              application_id_, closed_because_));
    }
    const Duration waited = clock.monotonic() - began;
    if (waited >= timeout) {
      return Error(Errc::kTimedOut,
                   fmt::format("store {} of application {} is being restored or its input topic "
                               "does not exist; retry when the application is RUNNING",
                               name, application_id_));
    }
    changed_.wait_for(mutex_, std::min(timeout - waited, kWaitMax));
  }
  return {};
}

Result<std::int32_t> StoreRegistry::partitions(const std::string& name, Duration timeout) {
  WEIR_TRY(types(name));
  const MutexLock lock(mutex_);
  const Entry& entry = stores_.at(name);
  WEIR_TRY(await(name, timeout, [&] { return entry.partitions > 0; }));
  return entry.partitions;
}

Status StoreRegistry::read(const std::string& name, std::int32_t partition, Duration timeout,
                           const std::function<Status(state::KeyValueStore&)>& reader) {
  const auto unpin = [this](Slot* slot) {
    const MutexLock lock(mutex_);
    if (--slot->readers == 0 && slot->store == nullptr) {
      changed_.notify_all();
    }
  };
  std::unique_ptr<Slot, decltype(unpin)> pin(nullptr, unpin);
  state::KeyValueStore* store = nullptr;
  {
    const MutexLock lock(mutex_);
    Slot& slot = stores_.at(name).slots[partition];
    WEIR_TRY(await(name, is_stream_thread && slot.was_withdrawn ? Duration::zero() : timeout,
                   [&] { return slot.store != nullptr; }));
    store = slot.store;
    ++slot.readers;
    pin.reset(&slot);
  }
  return reader(*store);
}

}  // namespace weir::internal
