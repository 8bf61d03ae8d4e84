#pragma once

#include "operators/session/pending_effects.h"
#include "operators/session/quarantine_filter.h"
#include "operators/session/session_store.h"

#include <weir/operators/session.h>
#include <weir/runtime/backend.h>
#include <weir/runtime/thread_annotations.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace weir::internal {

class SessionGuard;

// The changelog of the sessions of a topic.
inline std::string changelog_of(const SessionProcessorOptions& options, const std::string& topic) {
  return options.group + "-" + topic + "-session-changelog";
}

// The dead-letter topic of a topic: the option, else "<topic>.dlq".
inline std::string dead_letter_topic_of(const SessionProcessorOptions& options,
                                        const std::string& topic) {
  return options.dead_letter_topic.empty() ? topic + ".dlq" : options.dead_letter_topic;
}

inline bool is_exactly_once(const SessionProcessorOptions& options) {
  return options.processing_guarantee == ProcessingGuarantee::kExactlyOnceV2;
}

inline bool has_quarantine(const SessionProcessorOptions& options) {
  return options.lanes.retry.on_exhausted == OnExhausted::kQuarantine;
}

// The quarantine is kept in the store, so it needs one even if the handler has no state.
inline bool has_store(const SessionProcessorOptions& options) {
  return options.has_state || has_quarantine(options);
}

// The options of the engine, whose own quarantine would end with the assignment.
inline SessionOptions engine_options(const SessionProcessorOptions& options) {
  SessionOptions lanes = options.lanes;
  if (has_quarantine(options)) {
    lanes.retry.on_exhausted = OnExhausted::kDeadLetter;
  }
  return lanes;
}

// What a worker needs of a partition between its assignment and its release.
//
// Threading: created and restored on the polling thread, then shared with all workers.
struct SessionPartition {
  TopicPartition source;
  Uuid source_id;
  std::int32_t source_partitions = 0;
  std::unique_ptr<SessionStore> state;  // null without has_store()
  SinkTopic changelog = 0;              // in SessionTopics
  SessionGuard* guard = nullptr;        // null: its producers cannot split a session
  PendingEffects pending;
  QuarantineFilter quarantined;
  // Set by the polling thread when it is given up: what still runs changes nothing durable.
  std::atomic<bool> is_retired{false};
  std::atomic<std::uint32_t> epoch{0};  // of this assignment, as in FencingToken

  bool is_owned_in(std::uint32_t assignment_epoch) const {
    return !is_retired && epoch == assignment_epoch;
  }
  // Sets the latest value and timestamp of `entry.key`, if there is one. Requires: a store.
  Status read(StateWrite& entry) const {
    // A commit updates the store before it removes the pending write.
    if (!pending.read(entry)) {
      WEIR_TRY_ASSIGN(auto stored, state->rows().get_committed(entry.key));
      if (stored.has_value()) {
        entry.value = std::move(stored->value);
        entry.timestamp = stored->timestamp;
      }
    }
    return {};
  }
};

// Partitions by number. Threading: thread-safe. Shared ownership: a handler that outlives the
// hand-over still has its store.
class SessionPartitions {
 public:
  void set(std::uint32_t number, std::shared_ptr<SessionPartition> partition) {
    const MutexLock lock(mutex_);
    if (number >= partitions_.size()) {
      partitions_.resize(number + 1);
    }
    partitions_[number] = std::move(partition);
  }
  std::shared_ptr<SessionPartition> get(std::uint32_t number) const {
    const MutexLock lock(mutex_);
    return number < partitions_.size() ? partitions_[number] : nullptr;
  }
  // The assigned partitions that have a store.
  std::vector<std::shared_ptr<SessionPartition>> with_state() const {
    const MutexLock lock(mutex_);
    std::vector<std::shared_ptr<SessionPartition>> found = partitions_;
    std::erase_if(found, [](const auto& one) { return one == nullptr || one->state == nullptr; });
    return found;
  }
  // What is still held of it is retired; its name stays, for letters that are on their way.
  void retire(std::uint32_t number) {
    const MutexLock lock(mutex_);
    if (number < partitions_.size() && partitions_[number] != nullptr) {
      auto name = std::make_shared<SessionPartition>();
      name->source = partitions_[number]->source;
      name->source_id = partitions_[number]->source_id;
      name->is_retired.store(true, std::memory_order_release);
      std::exchange(partitions_[number], std::move(name))
          ->is_retired.store(true, std::memory_order_release);
    }
  }

 private:
  mutable Mutex mutex_;
  std::vector<std::shared_ptr<SessionPartition>> partitions_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::internal
