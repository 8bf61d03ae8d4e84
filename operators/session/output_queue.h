#pragma once

#include "operators/session/pending_effects.h"
#include "operators/session/session_topics.h"

#include <weir/runtime/internal/keyed_sink.h>
#include <weir/runtime/lease.h>
#include <weir/runtime/thread_annotations.h>

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <vector>

namespace weir::internal {

struct SessionPartition;

PartitionId place_output(const OutputRecord& output, const KeyLayout& layout);
// Requires: `topic` is the output's topic, opened on `sink`.
Status send_output(RecordSink& sink, const KeyedTopic& topic, const OutputRecord& output);

// Carries the non-transactional outputs of all workers to one sink, which keeps a session's
// outputs in order when it moves between workers. Nothing reaches the sink while the lease is not
// held. Outputs that wait are dropped when their partition is released; its next owner repeats them.
//
// Threading: thread-safe. sink_mutex_ is held across I/O, because it determines that order.
// Bounds:    a worker that finds 4 MiB queued sends them itself, and so waits for the sink.
class OutputQueue {
 public:
  // kResend is for a sink with a delivery timeout: what it has not acknowledged is queued again,
  // until it has failed for five minutes.
  enum class OnTimeout : std::uint8_t { kFail, kResend };

  // `topics` and `lease` outlive it.
  OutputQueue(std::unique_ptr<RecordSink> sink, SessionTopics& topics, const Lease& lease,
              OnTimeout on_timeout)
      : topics_(topics), lease_(lease), on_timeout_(on_timeout), sink_(std::move(sink)) {}

  // `topic` is a handle of SessionTopics.
  Status open_topic(SinkTopic topic);
  // Call before a partition starts: its previous owner may have seen a growth of the topics.
  void refresh_topics() { has_old_topics_ = true; }
  // `waker` requests a flush(). Requires: no concurrent push().
  void set_waker(std::function<void()> waker) { waker_ = std::move(waker); }
  // Moves from the outputs of one attempt, or takes none if a topic rejects one of them.
  // Errors also: kFenced if they can be neither queued nor sent without the lease.
  Status push(std::span<OutputRecord> outputs, const std::shared_ptr<SessionPartition>& source);
  // Makes everything that was pushed durable, unless is_withholding() is true afterwards. An error
  // is permanent, because outputs may be lost.
  Status flush();
  // Outputs have had to stay in the queue, and no flush() has written them all since.
  bool is_withholding() const { return is_withholding_; }

 private:
  struct Entry {
    std::vector<OutputRecord> outputs;  // of one attempt, or of a few consecutive ones
    std::shared_ptr<const SessionPartition> source;
  };

  void enqueue(std::span<OutputRecord> outputs, const std::shared_ptr<SessionPartition>& source)
      WEIR_REQUIRES(mutex_);
  Status send_directly(Entry entry);
  // False: some stay queued, because the lease is not held or the sink has timed out.
  Result<bool> send_queued() WEIR_REQUIRES(sink_mutex_);
  void put_back(std::span<Entry> entries);
  Status send(const std::vector<OutputRecord>& outputs) WEIR_REQUIRES(sink_mutex_);
  void reopen_grown_topics() WEIR_REQUIRES(sink_mutex_);
  void keep_until_flush(Entry entry) WEIR_REQUIRES(sink_mutex_);
  // Queues the unacknowledged entries again, if `error` allows it.
  bool requeue_after(const Error& error) WEIR_REQUIRES(sink_mutex_);
  Status remember(Status status);

  SessionTopics& topics_;
  const Lease& lease_;
  const OnTimeout on_timeout_;
  std::atomic<bool> is_withholding_{false};
  std::atomic<bool> has_old_topics_{false};
  std::function<void()> waker_ = [] {};

  Mutex sink_mutex_;  // taken before mutex_
  const std::unique_ptr<RecordSink> sink_ WEIR_PT_GUARDED_BY(sink_mutex_);
  std::map<SinkTopic, KeyedTopic> handles_ WEIR_GUARDED_BY(sink_mutex_);
  std::vector<RecordRef> batch_ WEIR_GUARDED_BY(sink_mutex_);  // reused by send()
  std::vector<Entry> unflushed_ WEIR_GUARDED_BY(sink_mutex_);  // only with kResend
  std::optional<MonotonicTime> failing_since_ WEIR_GUARDED_BY(sink_mutex_);
  // A sink repeats a failure in every send() until a flush() has reported it.
  bool awaits_flush_ WEIR_GUARDED_BY(sink_mutex_) = false;
  bool needs_flush_ WEIR_GUARDED_BY(sink_mutex_) = false;

  Mutex mutex_;
  std::vector<Entry> queued_ WEIR_GUARDED_BY(mutex_);
  std::size_t queued_bytes_ WEIR_GUARDED_BY(mutex_) = 0;
  Status failure_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::internal
