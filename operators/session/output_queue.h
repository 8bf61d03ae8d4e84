#pragma once

#include "operators/session/pending_effects.h"
#include "operators/session/session_topics.h"

#include <weir/runtime/thread_annotations.h>

#include <functional>
#include <map>
#include <memory>
#include <vector>

namespace weir::internal {

// Carries the non-transactional outputs of all workers to one sink, which keeps a session's
// outputs in order when it moves between workers.
//
// Threading: thread-safe. sink_mutex_ is held across I/O, because it determines that order.
// Bounds:    a worker that finds 4 MiB queued sends them itself, and so waits for the sink.
class OutputQueue {
 public:
  // `topics` outlives it.
  OutputQueue(std::unique_ptr<RecordSink> sink, SessionTopics& topics)
      : topics_(topics), sink_(std::move(sink)) {}

  // `topic` is a handle of SessionTopics.
  Status open_topic(SinkTopic topic);
  // `waker` requests a flush(). Requires: no concurrent push().
  void set_waker(std::function<void()> waker) { waker_ = std::move(waker); }
  // Takes the outputs of one attempt, or none if a topic rejects one of them.
  Status push(std::vector<OutputRecord> outputs);
  // Makes everything that was pushed durable. An error is permanent, because outputs may be lost.
  Status flush();

 private:
  Status send_directly(const std::vector<OutputRecord>& outputs);
  Status send_queued() WEIR_REQUIRES(sink_mutex_);
  Status send(const std::vector<OutputRecord>& outputs) WEIR_REQUIRES(sink_mutex_);
  Status remember(Status status);

  SessionTopics& topics_;
  std::function<void()> waker_ = [] {};

  Mutex sink_mutex_;  // taken before mutex_
  const std::unique_ptr<RecordSink> sink_ WEIR_PT_GUARDED_BY(sink_mutex_);
  std::map<SinkTopic, SinkTopic> handles_ WEIR_GUARDED_BY(sink_mutex_);
  bool needs_flush_ WEIR_GUARDED_BY(sink_mutex_) = false;

  Mutex mutex_;
  std::vector<OutputRecord> queued_ WEIR_GUARDED_BY(mutex_);
  std::size_t queued_bytes_ WEIR_GUARDED_BY(mutex_) = 0;
  Status failure_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::internal
