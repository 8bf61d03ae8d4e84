#pragma once

#include "operators/commit/redrive_topic.h"
#include "operators/session/pending_effects.h"
#include "operators/session/quarantine_filter.h"
#include "operators/session/redrive_turns.h"
#include "operators/session/session_store.h"
#include "operators/session/session_types.h"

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

// The input partition whose redriven records `partition` has; nullopt if it is an input itself.
inline std::optional<TopicPartition> redriven_input(const SessionProcessorOptions& options,
                                                    const TopicPartition& partition) {
  if (partition.topic.ends_with(kRedriveSuffix)) {
    for (const std::string& input : options.topics) {
      if (partition.topic == redrive_topic_of(options.group, input)) {
        return TopicPartition{input, partition.partition};
      }
    }
  }
  return std::nullopt;
}

// LaneMap::extractor of the processor's own maps.
inline std::uint16_t lane_map_extractor(const SessionProcessorOptions& options) {
  return static_cast<std::uint16_t>(
      options.lanes.extractor_id |
      (options.lanes.has_unordered_null_sessions ? kUnorderedNullSessions : 0U));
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

// With session.null.session=unordered, a record without a session is a session of its own, which is
// named by its offset and has no later records.
inline bool is_own_session(const SessionProcessorOptions& options, NullableBytes session,
                           const RecordView& record) {
  return options.lanes.has_unordered_null_sessions &&
         session.view_or_empty() ==
             ByteView(reinterpret_cast<const char*>(&record.offset), sizeof(record.offset));
}

// The options of the engine, whose own quarantine would end with the assignment.
inline SessionOptions engine_options(const SessionProcessorOptions& options) {
  SessionOptions lanes = options.lanes;
  if (has_quarantine(options)) {
    lanes.retry.on_exhausted = OnExhausted::kDeadLetter;
  }
  return lanes;
}

// What a worker needs of a partition between its assignment and its release. The partitions of a
// family share the store, the quarantine and the fencing token of their lead, and so do their
// partitions of the redrive topic.
//
// Threading: created and restored on the polling thread, then shared with all workers.
struct SessionPartition {
  SessionPartition() = default;
  SessionPartition(TopicPartition child, std::shared_ptr<SessionPartition> its_lead)
      : source(std::move(child)),
        source_id(its_lead->source_id),
        families(its_lead->families),
        state(its_lead->state),
        changelog(its_lead->changelog),
        guard(its_lead->guard),
        lead(std::move(its_lead)) {}

  TopicPartition source;
  std::optional<TopicPartition> redrive;  // set if it has the redriven records of `source`
  Uuid source_id;
  std::int32_t families = 0;               // of its topic
  std::shared_ptr<SessionStore> state;     // null without has_store()
  SinkTopic changelog = 0;                 // in SessionTopics
  SessionGuard* guard = nullptr;           // null: its producers cannot split a session
  std::shared_ptr<SessionPartition> lead;  // null: it is the lead
  SessionTypes* types = is_lead() ? nullptr : lead->types;  // null in lanes, and without state
  PendingEffects pending;
  QuarantineFilter own_quarantined;
  QuarantineFilter& quarantined = is_lead() ? own_quarantined : lead->quarantined;
  RedriveTurns own_turns;
  RedriveTurns& turns = is_lead() ? own_turns : lead->turns;
  FencingToken fence;  // of a lead; set before a record of its family is fetched
  // Set by the polling thread when it is given up: what still runs changes nothing durable.
  std::atomic<bool> is_retired{false};
  std::atomic<std::uint32_t> epoch{0};  // of this assignment, as in FencingToken

  bool is_lead() const { return lead == nullptr; }
  // The partition to which the offsets of its attempts refer.
  const TopicPartition& read_from() const { return redrive.has_value() ? *redrive : source; }
  // Identifies it within its family.
  PartitionId member() const {
    return redrive.has_value() ? PartitionId(-1 - source.partition.value()) : source.partition;
  }
  // Whether the record must wait for one of its session on the other side of a redrive.
  bool awaits_turn(const RecordView& record, NullableBytes session) const {
    return turns.is_active() && !turns.may_run({lane_hash(session), member(), record.offset});
  }
  // The record with the offset that it had in the input.
  RecordView as_in_source(RecordView record) const {
    if (redrive.has_value()) {
      record.offset = offset_header(record, "__session.dlq.offset", record.offset);
    }
    return record;
  }
  FencingToken family_fence(FencingToken own) const { return is_lead() ? own : lead->fence; }
  bool is_owned_in(std::uint32_t assignment_epoch) const {
    return !is_retired && epoch == assignment_epoch;
  }
  Status use_value_type(ByteView name, LayoutFunction layout) const {
    return types == nullptr ? Status() : types->use(name, layout);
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
  std::vector<std::shared_ptr<SessionPartition>> assigned() const {
    const MutexLock lock(mutex_);
    std::vector<std::shared_ptr<SessionPartition>> found = partitions_;
    std::erase_if(found, [](const auto& one) { return one == nullptr || one->is_retired; });
    return found;
  }
  // The assigned leads that have a store, so each store once.
  std::vector<std::shared_ptr<SessionPartition>> with_state() const {
    std::vector<std::shared_ptr<SessionPartition>> found = assigned();
    std::erase_if(found, [](const auto& one) { return one->state == nullptr || !one->is_lead(); });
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
