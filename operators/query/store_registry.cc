#include "operators/query/store_registry.h"

#include "operators/commit/session_keys.h"

#include <weir/runtime/internal/error_text.h>
#include <weir/runtime/logger.h>
#include <weir/runtime/murmur2.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <memory>
#include <set>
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
    declare(store.name, {{store.key, store.value}, store.layout, store.schema});
  }
}

void StoreRegistry::declare_lanes(const std::string& name, const StoreTypes& types,
                                  const RecordLayout& layout) {
  declare(name, {.types = types, .layout = layout, .session_value = std::string(kTypedStateName)});
}

void StoreRegistry::declare(const std::string& name, Declaration declaration) {
  const MutexLock lock(mutex_);
  stores_.emplace(name, Entry{std::move(declaration)});
}

bool StoreRegistry::is_lanes(const std::string& name) const {
  const MutexLock lock(mutex_);
  const auto found = stores_.find(name);
  return found != stores_.end() && found->second.declared.session_value.has_value();
}

void StoreRegistry::open() {
  const MutexLock lock(mutex_);
  closed_because_.clear();
}

void StoreRegistry::close(const Status& cause) {
  const MutexLock lock(mutex_);
  closed_because_ = cause.ok() ? "has stopped; use StoreReader or `weir state` to read its stores"
                               : "has failed: " + plain_error_text(cause.error());
  changed_.notify_all();
}

void StoreRegistry::publish(state::KeyValueStore& store, PartitionId partition,
                            std::int32_t partitions) {
  publish(store.options().name, store, partition, partitions);
}

void StoreRegistry::publish(const std::string& name, state::KeyValueStore& store,
                            PartitionId partition, std::int32_t partitions, const Lease* lease) {
  const MutexLock lock(mutex_);
  Entry& entry = stores_.at(name);
  entry.partitions = partitions;
  entry.slots[partition.value()].store = &store;
  entry.slots[partition.value()].lease = lease;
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

void StoreRegistry::set_remote(const std::string& name, std::int32_t partitions,
                               std::map<std::int32_t, std::string> owners) {
  const MutexLock lock(mutex_);
  if (const auto found = stores_.find(name); found != stores_.end()) {
    found->second.partitions = partitions;
    found->second.owners = std::move(owners);
    changed_.notify_all();
  }
}

std::vector<StoreDescription> StoreRegistry::describe() const {
  const MutexLock lock(mutex_);
  std::vector<StoreDescription> described;
  for (const auto& [name, entry] : stores_) {
    const auto ready = std::ranges::count_if(
        entry.slots, [](const auto& slot) { return slot.second.is_serving(); });
    std::vector<std::int32_t> remote;
    for (const auto& [partition, owner] : entry.owners) {
      if (entry.is_remote(partition)) {
        remote.push_back(partition);
      }
    }
    described.push_back(
        {.name = name,
         .key_type = entry.declared.layout.key,
         .value_type = entry.declared.layout.value,
         .partitions = entry.partitions,
         .is_ready = entry.partitions > 0 && ready + std::ssize(remote) == entry.partitions,
         .schema = entry.declared.schema,
         .remote_partitions = remote});
  }
  return described;
}

bool StoreRegistry::Slot::is_serving() const {
  return store != nullptr && (lease == nullptr || is_stream_thread || lease->is_held());
}

bool StoreRegistry::Entry::is_remote(std::int32_t partition) const {
  const auto slot = slots.find(partition);
  return owners.contains(partition) && (slot == slots.end() || !slot->second.is_serving());
}

void StoreRegistry::set_locator(const std::string& name, Locator locator) {
  const MutexLock lock(locators_mutex_);
  locators_[name] = std::move(locator);
}

std::optional<PartitionId> StoreRegistry::locate(const std::string& name, ByteView key,
                                                 std::int32_t partitions) const {
  const MutexLock lock(locators_mutex_);
  const auto found = locators_.find(name);
  return found != locators_.end() && found->second ? found->second(key)
                                                   : partition_for_key(key, partitions);
}

void StoreRegistry::doubt_keys(const std::string& name) {
  const MutexLock lock(mutex_);
  stores_.at(name).warns_of_denial = true;
}

void StoreRegistry::note_denial(const std::string& name) {
  if (const MutexLock lock(mutex_); !std::exchange(stores_.at(name).warns_of_denial, false)) {
    return;
  }
  WEIR_WARN(
      "a query has reported a key of store {} as absent, which is certain only if the store's keys "
      "are those of the input records; otherwise ask every instance application={}",
      name, application_id_);
}

Error StoreRegistry::remote_error(const std::string& name,
                                  std::span<const std::int32_t> skipped) const {
  const MutexLock lock(mutex_);
  const Entry& entry = stores_.at(name);
  std::set<std::string> owners;
  for (const std::int32_t partition : skipped) {
    if (!entry.is_remote(partition)) {
      return {Errc::kTimedOut,
              fmt::format("the key moved to this instance while store {} was read; retry", name)};
    }
    owners.insert(entry.owners.at(partition));
  }
  if (skipped.size() == 1) {
    return {Errc::kFenced,
            fmt::format("the key belongs to partition {} of store {}, which instance {} owns; "
                        "query the instance that App::locate() returns",
                        skipped.front(), name, *owners.begin())};
  }
  return {Errc::kFenced,
          fmt::format("this instance does not have the key in store {}, and its partitioner is not "
                      "known; query each of the other instances: {}",
                      name, fmt::join(owners, ", "))};
}

Result<const StoreRegistry::Declaration*> StoreRegistry::declaration(
    const std::string& name) const {
  const MutexLock lock(mutex_);
  if (const auto found = stores_.find(name); found != stores_.end()) {
    return &found->second.declared;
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
  constexpr Duration kWaitMax = std::chrono::milliseconds(50);  // a renewed lease sends no signal
  const Clock& clock = system_clock();  // a manual clock would never end the wait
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
                               "does not exist, or the group has not confirmed that this instance "
                               "owns it; retry when the application is RUNNING",
                               name, application_id_));
    }
    changed_.wait_for(mutex_, std::min(timeout - waited, kWaitMax));
  }
  return {};
}

Result<std::int32_t> StoreRegistry::partitions(const std::string& name, Duration timeout) {
  WEIR_TRY(declaration(name));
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
    const bool is_open = closed_because_.empty();
    Entry& entry = stores_.at(name);
    Slot& slot = entry.slots[partition];
    bool is_serving = false;
    WEIR_TRY(await(name, is_stream_thread && slot.was_withdrawn ? Duration::zero() : timeout, [&] {
      is_serving = slot.is_serving();
      return is_serving || (entry.is_remote(partition) && is_open);
    }));
    if (!is_serving) {
      return {};
    }
    store = slot.store;
    ++slot.readers;
    pin.reset(&slot);
  }
  return reader(*store);
}

}  // namespace weir::internal
