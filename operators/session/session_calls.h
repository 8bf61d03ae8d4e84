#pragma once

#include "operators/session/pending_effects.h"

#include <weir/operators/internal/session_call.h>
#include <weir/runtime/backend.h>
#include <weir/runtime/thread_annotations.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

namespace weir::internal {

// The calls that wait for the records of one in_lanes() operator. A call gets its result when its
// record finishes, and returns it when a commit has covered that record.
//
// Bounds:    kCallsMax calls; add() refuses further ones.
// Ownership: it outlives its calls and the session processors that report to it.
// Threading: thread-safe.
class SessionCalls {
 public:
  static constexpr std::size_t kCallsMax = 4096;

  // Marks a thread while it runs handlers, which must not wait for other handlers.
  class HandlerScope {
   public:
    HandlerScope() { ++depth(); }
    ~HandlerScope() { --depth(); }
    HandlerScope(const HandlerScope&) = delete;
    HandlerScope& operator=(const HandlerScope&) = delete;

    static bool is_active() { return depth() > 0; }

   private:
    static int& depth();
  };

  SessionCalls(std::string topic, const Clock& clock) : topic_(std::move(topic)), clock_(clock) {}

  // For callers. Null if the partition does not start to run here within `wait`.
  // Errors: kUnavailable at kCallsMax.
  Result<std::shared_ptr<SessionCall>> add(PartitionId partition, Duration wait,
                                           MonotonicTime deadline);
  // Whether a record was written to another partition than expected, since the last such question.
  bool take_misplacement() { return has_misplaced_.exchange(false); }

  // For the polling thread. `wake` interrupts its poll, and is used until close().
  void open(std::function<void()> wake);
  void close();
  void own(PartitionId partition);
  // The partition's calls fail, because its next owner may handle their records.
  void release(PartitionId partition);
  // Whether a call has had its result for less than `time_max`, and waits for a commit.
  bool awaits_commit(PartitionId partition, Duration time_max) const;
  // Call it once queries see the committed state. Lanes never use SessionTransaction::kPrefix under
  // exactly-once, so the commit includes the records that its lane maps name as finished.
  void note_commit(std::span<const PartitionOffset> offsets);

  // For workers and the writer, before the engine learns that the record is finished.
  bool may_await(const RecordView& record) const {
    return !record.headers.empty() && has_calls_.load(std::memory_order_acquire) &&
           record.headers.last(kCallHeader).has_value();
  }
  void finish(PartitionId partition, const RecordView& record, NullableBytes session,
              const Result<std::vector<CallReply>>& result);

 private:
  class Call;

  void abandon(std::optional<PartitionId> partition) WEIR_REQUIRES(mutex_);

  const std::string topic_;
  const Clock& clock_;
  std::atomic<bool> has_calls_{false};
  std::atomic<bool> has_misplaced_{false};
  mutable Mutex mutex_;
  CondVar assigned_;
  std::function<void()> wake_ WEIR_GUARDED_BY(mutex_);
  std::set<PartitionId> owned_ WEIR_GUARDED_BY(mutex_);
  std::map<ByteView, Call*> calls_ WEIR_GUARDED_BY(mutex_);  // by their ids
  // Starts at random, so that no record of an earlier run or another instance has one of these ids.
  std::optional<std::uint64_t> last_id_ WEIR_GUARDED_BY(mutex_);
};

// Copies the outputs for `topic`.
std::vector<CallReply> replies_of(std::span<const OutputRecord> outputs, SinkTopic topic);

}  // namespace weir::internal
