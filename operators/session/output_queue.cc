#include "operators/session/output_queue.h"

#include "operators/session/session_partition.h"

#include <weir/runtime/logger.h>
#include <weir/runtime/session_engine.h>

#include <algorithm>
#include <iterator>
#include <utility>

namespace weir::internal {
namespace {

constexpr std::size_t kQueuedBytesMax = 4U << 20U;
// A larger record may exceed a limit of the client, which the topic's settings do not show.
constexpr std::size_t kQueuedRecordBytesMax = 64U << 10U;
// Attempts share an entry, and so a check of the lease, up to this many outputs.
constexpr std::size_t kEntryOutputsMax = 16;
constexpr Duration kResendTimeMax = std::chrono::minutes(5);

// An output that has its partition needs none.
Result<KeyLayout> layout_for(const OutputRecord& output, const KeyedTopic& topic) {
  return output.session_hash.has_value() ? topic.layout() : KeyLayout();
}

PartitionId partition_of(const OutputRecord& output, const KeyLayout& layout) {
  return output.session_hash.has_value() ? place_output(output, layout) : output.partition;
}

std::vector<OutputRecord> moved_from(std::span<OutputRecord> outputs) {
  return {std::make_move_iterator(outputs.begin()), std::make_move_iterator(outputs.end())};
}

}  // namespace

PartitionId place_output(const OutputRecord& output, const KeyLayout& layout) {
  if (output.key.has_value()) {
    return layout.place(ByteView(*output.key));
  }
  return PartitionId(static_cast<std::int32_t>(output.session_hash.value_or(0) %
                                               static_cast<std::uint64_t>(layout.partitions)));
}

Status send_output(RecordSink& sink, const KeyedTopic& topic, const OutputRecord& output) {
  WEIR_TRY_ASSIGN(const KeyLayout layout, layout_for(output, topic));
  const RecordRef record = output.ref();
  return sink.send(topic.info().handle, partition_of(output, layout), {&record, 1});
}

Status OutputQueue::open_topic(SinkTopic topic) {
  const MutexLock lock(sink_mutex_);
  WEIR_TRY_ASSIGN(const KeyedTopic opened, KeyedTopic::open(*sink_, topics_.name(topic)));
  handles_.insert_or_assign(topic, opened);
  return {};
}

Status OutputQueue::push(std::span<OutputRecord> outputs,
                         const std::shared_ptr<SessionPartition>& source) {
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
      enqueue(outputs, source);
      if (std::exchange(queued_bytes_, queued_bytes_ + bytes) > 0) {
        return {};  // a flush was requested already
      }
    }
  }
  Status sent = is_queued ? Status() : send_directly({moved_from(outputs), source});
  waker_();
  return sent;
}

void OutputQueue::enqueue(std::span<OutputRecord> outputs,
                          const std::shared_ptr<SessionPartition>& source) {
  if (queued_.empty() || queued_.back().source != source ||
      queued_.back().outputs.size() + outputs.size() > kEntryOutputsMax) {
    queued_.push_back({moved_from(outputs), source});
    return;
  }
  queued_.back().outputs.reserve(kEntryOutputsMax);
  std::ranges::move(outputs, std::back_inserter(queued_.back().outputs));
}

Status OutputQueue::send_directly(Entry entry) {
  const MutexLock lock(sink_mutex_);
  const Result<bool> earlier = send_queued();
  if (!earlier.ok()) {
    return Error(Errc::kIo, "an earlier output may be lost: " + earlier.error().to_string());
  }
  if (!*earlier || !lease_.is_held() || entry.source->is_retired) {
    return Error(Errc::kFenced,
                 "the partition may have another owner: the attempt's effects are discarded, and "
                 "its owner repeats the record");
  }
  for (const OutputRecord& output : entry.outputs) {
    WEIR_TRY(sink_->check(handles_.at(output.topic).info().handle, output.partition, output.ref()));
  }
  Status sent = send(entry.outputs);
  if (sent.ok()) {
    keep_until_flush(std::move(entry));
    return {};
  }
  if (on_timeout_ == OnTimeout::kResend && is_retriable(sent.error().code())) {
    return Error(Errc::kFenced,
                 sent.error().message());  // the next flush() handles earlier records
  }
  // Any other error may report the loss of earlier records.
  const bool is_rejected =
      sent.error().code() == Errc::kTimedOut || refused(sent.error()).kind == Outcome::Kind::kDead;
  return is_rejected ? std::move(sent) : remember(std::move(sent));
}

Result<bool> OutputQueue::send_queued() {
  std::vector<Entry> entries;
  {
    const MutexLock lock(mutex_);
    WEIR_TRY(Status(failure_));
    if (awaits_flush_) {
      return false;
    }
    entries.swap(queued_);
    queued_bytes_ = 0;
  }
  for (std::size_t i = 0; i < entries.size(); ++i) {
    Entry& entry = entries[i];
    if (entry.source->is_retired) {
      continue;
    }
    if (!lease_.is_held()) {
      put_back(std::span(entries).subspan(i));
      return false;
    }
    if (Status taken = send(entry.outputs); !taken.ok()) {
      put_back(std::span(entries).subspan(i));
      WEIR_TRY(requeue_after(taken.error()) ? Status() : remember(std::move(taken)));
      return false;
    }
    keep_until_flush(std::move(entry));
  }
  return true;
}

void OutputQueue::keep_until_flush(Entry entry) {
  if (on_timeout_ == OnTimeout::kResend) {
    unflushed_.push_back(std::move(entry));
  }
}

bool OutputQueue::requeue_after(const Error& error) {
  const MonotonicTime now = lease_.now().monotonic;
  failing_since_ = failing_since_.value_or(now);
  if (on_timeout_ != OnTimeout::kResend || !is_retriable(error.code()) ||
      now - *failing_since_ >= kResendTimeMax) {
    return false;
  }
  awaits_flush_ = true;
  WEIR_WARN("outputs were not acknowledged in time and are written again error=\"{}\"",
            error.to_string());
  put_back(unflushed_);
  unflushed_.clear();
  return true;
}

void OutputQueue::put_back(std::span<Entry> entries) {
  const MutexLock lock(mutex_);
  for (const Entry& entry : entries) {
    for (const OutputRecord& output : entry.outputs) {
      queued_bytes_ += output.bytes();
    }
  }
  queued_.insert(queued_.begin(), std::make_move_iterator(entries.begin()),
                 std::make_move_iterator(entries.end()));
}

void OutputQueue::reopen_grown_topics() {
  for (auto& [topic, opened] : handles_) {
    // A deleted or recreated topic is reported by the old handle.
    const Result<KeyedTopic> now = KeyedTopic::open(*sink_, topics_.name(topic));
    if (now.ok() && now->info().id == opened.info().id &&
        now->info().partitions > opened.info().partitions) {
      opened = *now;
    }
  }
}

// Consecutive outputs for one partition are sent together.
Status OutputQueue::send(const std::vector<OutputRecord>& outputs) {
  if (has_old_topics_ && has_old_topics_.exchange(false)) {
    reopen_grown_topics();
  }
  for (auto next = outputs.begin(); next != outputs.end();) {
    const OutputRecord& first = *next;
    const KeyedTopic& topic = handles_.at(first.topic);
    needs_flush_ = true;
    WEIR_TRY_ASSIGN(const KeyLayout layout, layout_for(first, topic));
    const PartitionId partition = partition_of(first, layout);
    const auto joins_batch = [&](const OutputRecord& output) {
      return output.topic == first.topic &&
             output.session_hash.has_value() == first.session_hash.has_value() &&
             partition_of(output, layout) == partition;
    };
    batch_.assign(1, first.ref());
    for (++next; next != outputs.end() && joins_batch(*next); ++next) {
      batch_.push_back(next->ref());
    }
    WEIR_TRY(sink_->send(topic.info().handle, partition, batch_));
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
  WEIR_TRY_ASSIGN(bool is_complete, send_queued());
  if (std::exchange(needs_flush_, false)) {
    if (Status flushed = sink_->flush().status(); !flushed.ok()) {
      WEIR_TRY(requeue_after(flushed.error()) ? Status() : remember(std::move(flushed)));
      is_complete = false;
    }
    unflushed_.clear();
  }
  awaits_flush_ = false;
  if (is_complete) {
    failing_since_.reset();
  }
  is_withholding_ = !is_complete;
  return {};
}

}  // namespace weir::internal
