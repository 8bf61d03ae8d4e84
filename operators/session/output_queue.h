#pragma once

#include "operators/session/pending_effects.h"
#include "operators/session/session_topics.h"

#include <weir/runtime/lease.h>
#include <weir/runtime/thread_annotations.h>

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <vector>

namespace weir::internal {

struct SessionPartition;

// Carries the non-transactional outputs of all workers to one sink, which keeps a session's
// outputs in order when it moves between workers. Nothing reaches the sink while the lease is not
// held. Outputs that wait are dropped when their partition is released; its next owner repeats them.
//
// Threading: thread-safe. sink_mutex_ is held across I/O, because it determines that order.
// Bounds:    a worker that finds 4 MiB queued sends them itself, and so waits for the sink.
class OutputQueue {
 public:
  // `topics` and `lease` outlive it. Without a lease, nothing is withheld.
  OutputQueue(std::unique_ptr<RecordSink> sink, SessionTopics& topics, const Lease* lease = nullptr)
      : topics_(topics), lease_(lease), sink_(std::move(sink)) {}

  // `topic` is a handle of SessionTopics.
  Status open_topic(SinkTopic topic);
  // `waker` requests a flush(). Requires: no concurrent push().
  void set_waker(std::function<void()> waker) { waker_ = std::move(waker); }
  // Takes the outputs of one attempt, or none if a topic rejects one of them.
  // Errors also: kFenced if they can be neither queued nor sent without the lease.
  Status push(std::vector<OutputRecord> outputs,
              std::shared_ptr<const SessionPartition> source = {});
  // Makes everything that was pushed durable, unless is_withholding() is true afterwards. An error
  // is permanent, because outputs may be lost.
  Status flush();
  // Outputs have had to wait for the lease, and no flush() has written them all since.
  bool is_withholding() const { return is_withholding_; }

 private:
  struct Entry {
    std::vector<OutputRecord> outputs;  // of one attempt
    std::shared_ptr<const SessionPartition> source;
  };

  bool has_lease() const { return lease_ == nullptr || lease_->is_held(); }
  Status send_directly(const Entry& entry);
  // False: some stay queued, because the lease is not held.
  Result<bool> send_queued() WEIR_REQUIRES(sink_mutex_);
  void put_back(std::span<Entry> entries);
  Status send(const std::vector<OutputRecord>& outputs) WEIR_REQUIRES(sink_mutex_);
  Status remember(Status status);

  SessionTopics& topics_;
  const Lease* lease_;
  std::atomic<bool> is_withholding_{false};
  std::function<void()> waker_ = [] {};

  Mutex sink_mutex_;  // taken before mutex_
  const std::unique_ptr<RecordSink> sink_ WEIR_PT_GUARDED_BY(sink_mutex_);
  std::map<SinkTopic, SinkTopic> handles_ WEIR_GUARDED_BY(sink_mutex_);
  bool needs_flush_ WEIR_GUARDED_BY(sink_mutex_) = false;

  Mutex mutex_;
  std::vector<Entry> queued_ WEIR_GUARDED_BY(mutex_);
  std::size_t queued_bytes_ WEIR_GUARDED_BY(mutex_) = 0;
  Status failure_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::internal
