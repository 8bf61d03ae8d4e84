#include "operators/session/output_queue.h"

#include <weir/runtime/session_engine.h>

#include <algorithm>
#include <iterator>
#include <utility>

namespace weir::internal {
namespace {

constexpr std::size_t kQueuedBytesMax = 4U << 20U;
// A larger record may exceed a limit of the client, which the topic's settings do not show.
constexpr std::size_t kQueuedRecordBytesMax = 64U << 10U;

}  // namespace

Status OutputQueue::open_topic(SinkTopic topic) {
  const MutexLock lock(sink_mutex_);
  WEIR_TRY_ASSIGN(const SinkTopicInfo opened, sink_->open_topic(topics_.name(topic)));
  handles_[topic] = opened.handle;
  return {};
}

Status OutputQueue::push(std::vector<OutputRecord> outputs) {
  std::size_t bytes = 0;
  bool is_queued = true;
  for (const OutputRecord& output : outputs) {
    bytes += output.bytes();
    const Status checked = topics_.check(output.topic, output.ref());
    if (!checked.ok() && checked.error().code() != Errc::kRecordTooLarge) {
      return checked.error();
    }
    // Only the sink knows whether a large record fits after compression.
    is_queued = is_queued && checked.ok() && output.bytes() <= kQueuedRecordBytesMax;
  }
  {
    const MutexLock lock(mutex_);
    is_queued = is_queued && failure_.ok() && queued_bytes_ < kQueuedBytesMax;
    if (is_queued) {
      std::ranges::move(outputs, std::back_inserter(queued_));
      if (std::exchange(queued_bytes_, queued_bytes_ + bytes) > 0) {
        return {};  // a flush was requested already
      }
    }
  }
  Status sent = is_queued ? Status() : send_directly(outputs);
  waker_();
  return sent;
}

Status OutputQueue::send_directly(const std::vector<OutputRecord>& outputs) {
  const MutexLock lock(sink_mutex_);
  if (const Status earlier = send_queued(); !earlier.ok()) {
    return Error(Errc::kIo, "an earlier output may be lost: " + earlier.error().to_string());
  }
  for (const OutputRecord& output : outputs) {
    WEIR_TRY(sink_->check(handles_.at(output.topic), output.partition, output.ref()));
  }
  Status sent = send(outputs);
  // Any other error may report the loss of earlier records.
  const bool is_rejected = !sent.ok() && (sent.error().code() == Errc::kTimedOut ||
                                          refused(sent.error()).kind == Outcome::Kind::kDead);
  return is_rejected ? std::move(sent) : remember(std::move(sent));
}

Status OutputQueue::send_queued() {
  std::vector<OutputRecord> outputs;
  {
    const MutexLock lock(mutex_);
    WEIR_TRY(Status(failure_));
    outputs.swap(queued_);
    queued_bytes_ = 0;
  }
  return remember(send(outputs));
}

Status OutputQueue::send(const std::vector<OutputRecord>& outputs) {
  for (const OutputRecord& output : outputs) {
    const RecordRef record = output.ref();
    needs_flush_ = true;
    WEIR_TRY(sink_->send(handles_.at(output.topic), output.partition, {&record, 1}));
  }
  return {};
}

Status OutputQueue::remember(Status status) {
  if (!status.ok()) {
    const MutexLock lock(mutex_);
    failure_ = status;
  }
  return status;
}

Status OutputQueue::flush() {
  const MutexLock lock(sink_mutex_);
  WEIR_TRY(send_queued());
  return std::exchange(needs_flush_, false) ? remember(sink_->flush().status()) : Status();
}

}  // namespace weir::internal
