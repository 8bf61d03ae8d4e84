#pragma once

#include <weir/runtime/clock.h>
#include <weir/runtime/object_store.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

namespace weir::testing {

// A bucket in memory, with the faults of a remote one. As in S3, the version of an object depends
// only on its bytes.
//
// Threading: thread-safe. No call blocks.
class MemoryBucket {
 public:
  enum class Operation { kPut, kUpload, kGet, kGetRange, kList, kRemove };
  enum class Fault {
    kNone,
    kLoseRequest,  // nothing is applied; kUnavailable
    kLoseReply,    // a write is applied; kTimedOut
    kApplyLate,    // a write waits for apply_late_writes(); kTimedOut
  };
  // Runs before each call, without a lock. It may use the bucket.
  using FaultHook = std::function<Fault(Operation operation, const std::string& key)>;

  // `clock` gives the modification times, and outlives the bucket and its connections.
  explicit MemoryBucket(const Clock& clock);

  // One client. cancel() affects only that client. It may outlive the MemoryBucket.
  std::shared_ptr<ObjectStore> connect(std::string url = "memory://bucket");

  void set_fault_hook(FaultHook hook);
  // Each call suffers one of the three faults with this probability. 0 turns them off.
  void set_random_faults(std::uint64_t seed, double probability);
  // Call number `call`, counted from now and from 0, suffers `fault`.
  void fail_at(std::uint64_t call, Fault fault);
  // As fail_at(), and every later call of the same client fails with kUnavailable, as if its
  // process had died.
  void crash_at(std::uint64_t call, Fault fault);
  // Whether the call that fail_at() or crash_at() named has been reached.
  bool has_failed() const;
  // Every call fails with `error` until this is called with nullopt.
  void set_outage(std::optional<Error> error);
  void set_ignores_conditions(bool ignores);

  // Applies the oldest `count` delayed writes, each if its condition holds now. Returns how many
  // it took from the queue.
  std::size_t apply_late_writes(std::size_t count = SIZE_MAX);

  std::uint64_t calls() const;
  std::uint64_t calls(Operation operation) const;
  // Direct access, without faults.
  std::map<std::string, std::string> objects() const;
  void set_object(const std::string& key, std::string bytes);
  void erase_object(const std::string& key);

 private:
  struct State;
  class Client;
  std::shared_ptr<State> state_;  // shared with the clients
};

}  // namespace weir::testing
