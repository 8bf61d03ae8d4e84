#pragma once

#include "operators/plan/plan.h"

#include <weir/operators/read_only_store.h>
#include <weir/runtime/lease.h>
#include <weir/runtime/thread_annotations.h>
#include <weir/state/key_value_store.h>

#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace weir::internal {

// The store partitions of an application that currently serve queries.
//
// Threading: thread-safe. Stream threads publish and withdraw; any thread reads.
class StoreRegistry {
 public:
  struct Declaration {
    StoreTypes types;
    RecordLayout layout = {};
    state::StoreSchema schema = {};
    std::optional<std::string> session_value = {};  // see PartitionedRows
  };
  // The only partition that can have a key; nullopt if any can.
  using Locator = std::function<std::optional<PartitionId>(ByteView key)>;

  StoreRegistry(std::string application_id, const std::vector<PlanStore>& stores);

  // Does nothing if the name is taken.
  void declare(const std::string& name, Declaration declaration);
  // Declares the state of lanes as a table from session to state.
  void declare_lanes(const std::string& name, const StoreTypes& types, const RecordLayout& layout);
  bool is_lanes(const std::string& name) const;

  // Queries fail with kClosed before open() and after close(). `cause` is the application's error.
  void open();
  void close(const Status& cause);

  // Queries of the calling thread no longer wait for a withdrawn partition, which may return only
  // after this thread has released its own tasks.
  static void mark_stream_thread();
  void publish(state::KeyValueStore& store, PartitionId partition, std::int32_t partitions);
  // While `lease` is not held, the partition serves only stream threads, whose commits are fenced.
  // The lease must live until withdraw().
  void publish(const std::string& name, state::KeyValueStore& store, PartitionId partition,
               std::int32_t partitions, const Lease* lease = nullptr);
  // Waits for reads in progress. Does nothing if the partition is not published.
  void withdraw(const std::string& name, PartitionId partition);

  // Replaces the partitions that other instances own. Ignores an unknown store; a partition that
  // serves queries is always local.
  void set_remote(const std::string& name, std::int32_t partitions,
                  std::map<std::int32_t, std::string> owners);

  // Waits for calls of the previous locator. Without one, keys are placed by murmur2.
  void set_locator(const std::string& name, Locator locator);
  std::optional<PartitionId> locate(const std::string& name, ByteView key,
                                    std::int32_t partitions) const;
  // The program chooses the keys of this store, so its locator may not apply to them.
  void doubt_keys(const std::string& name);
  // A query has relied on the locator to report a key as absent. Warns once for such a store.
  void note_denial(const std::string& name);

  std::vector<StoreDescription> describe() const;
  // Why a query cannot answer for a key that may be in `skipped`, partitions that were remote:
  // kFenced with their owners, or kTimedOut if one of them is local now.
  Error remote_error(const std::string& name, std::span<const std::int32_t> skipped) const;
  // Valid as long as the registry. Errors: kNotFound.
  Result<const Declaration*> declaration(const std::string& name) const;
  // Waits up to `timeout` until the count is known. Errors: kNotFound, kClosed, kTimedOut.
  Result<std::int32_t> partitions(const std::string& name, Duration timeout);
  // Calls `reader` while the partition cannot be withdrawn, unless it is remote.
  // Requires: partitions() includes it.
  Status read(const std::string& name, std::int32_t partition, Duration timeout,
              const std::function<Status(state::KeyValueStore&)>& reader);

 private:
  struct Slot {
    state::KeyValueStore* store = nullptr;
    const Lease* lease = nullptr;
    int readers = 0;
    bool was_withdrawn = false;

    bool is_serving() const;
  };
  struct Entry {
    Declaration declared;
    std::int32_t partitions = 0;
    std::map<std::int32_t, Slot> slots = {};
    std::map<std::int32_t, std::string> owners = {};
    bool warns_of_denial = false;

    bool is_remote(std::int32_t partition) const;
  };

  Status await(const std::string& name, Duration timeout, const std::function<bool()>& is_ready)
      WEIR_REQUIRES(mutex_);

  const std::string application_id_;
  // Held while a locator runs, so that its owner can remove it. Never held together with mutex_.
  mutable Mutex locators_mutex_;
  std::map<std::string, Locator> locators_ WEIR_GUARDED_BY(locators_mutex_);
  mutable Mutex mutex_;
  CondVar changed_;
  std::map<std::string, Entry> stores_ WEIR_GUARDED_BY(mutex_);
  std::string closed_because_ WEIR_GUARDED_BY(mutex_) = "has not been started; call start() first";
};

}  // namespace weir::internal
