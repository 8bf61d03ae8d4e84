#pragma once

#include "operators/session/value_types.h"

#include <weir/operators/session.h>
#include <weir/runtime/thread_annotations.h>

#include <array>
#include <atomic>
#include <set>
#include <span>
#include <string>

namespace weir::internal {

class PlanRegistry;

// Records the types of the values that a SessionProcessor keeps for one topic, and refuses a type
// that would misread them. A handler reveals a type only by using it.
//
// Bounds:    kNamesMax names. Further names are neither recorded nor checked, with a warning.
// Threading: use() and check_query() are thread-safe, and do no I/O. The rest is for the polling
//            thread.
class SessionTypes {
 public:
  // The log and the options outlive it.
  SessionTypes(Backend& log, const SessionProcessorOptions& options, const std::string& topic);

  // Reads the types and runs the upgrades. Requires: the changelog exists.
  // Errors: kInvalidConfig, kCorrupt and the log's.
  Status open();
  // It takes no lock for a name and a type that it has accepted before. Errors: kInvalidConfig.
  Status use(ByteView name, LayoutFunction layout);
  // Errors: kInvalidConfig.
  Status check_query(ByteView name, LayoutFunction layout) const;
  // Makes the types durable. Call it before their values commit. It does no I/O unless one is new.
  // Errors: kInvalidConfig if another processor has recorded a different type; the log's.
  Status record();

 private:
  static constexpr std::size_t kNamesMax = 64;
  struct Use {
    std::string name;
    LayoutFunction layout = nullptr;
  };

  std::span<const Use> uses() const {
    return {uses_.data(), used_.load(std::memory_order_acquire)};
  }
  // Returns whether it has changed `types`. `before` are the uses that precede this one.
  Result<bool> admit(const Use& use, std::span<const Use> before, ValueTypes& types) const;
  Status check(ByteView name, const std::string& layout, const ValueType& type) const;
  Result<ValueTypes> load(PlanRegistry& registry) const;
  Status store(const ValueTypes& types, PlanRegistry& registry) const;
  Result<bool> is_due(const StateUpgrade& upgrade, const ValueTypes& types) const;
  Status convert(const StateUpgrade& upgrade, ValueTypes& types, PlanRegistry& registry) const;

  Backend& log_;
  const SessionProcessorOptions& options_;
  const std::string changelog_;
  std::string changelog_id_;  // the types of a deleted changelog do not count
  std::set<std::string> kept_;
  std::array<Use, 4 * kNamesMax>
      uses_;  // those below used_ are constant; further ones take the lock
  std::atomic<std::size_t> used_{0};
  std::atomic<std::size_t> changed_{0};  // used_ after the last use that changed types_
  std::size_t recorded_ = 0;             // used_ at the last record()
  mutable Mutex mutex_;
  ValueTypes types_ WEIR_GUARDED_BY(mutex_);
  bool has_warned_ WEIR_GUARDED_BY(mutex_) = false;
};

}  // namespace weir::internal
