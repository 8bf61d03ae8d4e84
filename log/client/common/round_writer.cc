#include "log/client/common/round_writer.h"

#include <cstring>

namespace weir::log {
namespace {

constexpr std::uint64_t kRecordsPerClockRead = 64;

// A record that the sink accepted may have been written, which kTimedOut says and the other
// retriable codes deny.
Status outcome_after_sending(const Status& status) {
  if (status.ok() || !is_retriable(status.error().code())) {
    return status;
  }
  return Error(Errc::kTimedOut, status.error().message());
}

}  // namespace

void WriteRound::add(const RecordRouter::Route& route, const RecordRef& record,
                     Producer::Callback done) {
  const auto copy = [this](NullableBytes from) -> NullableBytes {
    if (from.view_or_empty().empty()) {
      return from.is_null() ? from : ByteView();
    }
    void* to = std::memcpy(storage.allocate(from.size(), 1), from.view().data(), from.size());
    return ByteView(static_cast<const char*>(to), from.size());
  };
  const HeadersView headers(copy(record.headers.encoded()).view(), record.headers.count());
  entries.push_back(
      {route, {copy(record.key), copy(record.value), record.timestamp, headers}, std::move(done)});
}

void WriteRound::fail(const Status& status) {
  for (Entry& entry : entries) {
    if (!entry.outcome) {
      entry.outcome = status;
    }
  }
}

Status RoundWriter::open() {
  using std::chrono::milliseconds;
  SinkOptions options;
  options.batch_bytes = static_cast<std::size_t>(options_.batch_size);
  options.buffer_bytes_max = SIZE_MAX;  // a round is bounded
  // A remote flush can be repeated, and short waits let close() keep its deadline.
  options.block_max = milliseconds(backend_.is_shared() ? 100 : options_.delivery_timeout_ms);
  options.acks_all = options_.acks == Acks::kAll;
  options.compression = options_.compression;
  options.checks_timestamps = false;
  options.transactional_id = options_.transactional_id;
  options.transaction_timeout = milliseconds(options_.transaction_timeout_ms);
  options.delivery_timeout = milliseconds(std::max<std::int64_t>(options_.delivery_timeout_ms, 1));
  options.on_delivery = [this](const DeliveryReport& report) { on_delivery(report); };
  WEIR_TRY_ASSIGN(sink_, backend_.make_sink(options));
  return {};
}

bool RoundWriter::may_retry(const Status& status, MonotonicTime deadline) const {
  return !status.ok() && backend_.is_shared() &&
         (status.error().code() == Errc::kTimedOut ||
          status.error().code() == Errc::kUnavailable) &&
         system_clock().monotonic() < deadline && !gives_up_();
}

Status RoundWriter::send(WriteRound::Entry& entry, MonotonicTime deadline) {
  SinkTopicInfo& topic = topics_[entry.route.topic];
  if (entry.route.partition.value() >= topic.partitions) {
    Result<SinkTopicInfo> opened = sink_->open_topic(*entry.route.topic);
    while (may_retry(opened.status(), deadline)) {
      opened = sink_->open_topic(*entry.route.topic);
    }
    WEIR_TRY_ASSIGN(topic, std::move(opened));
  }
  entry.handle = topic.handle;
  in_flight_.push_back(&entry);  // its report can arrive during send()
  Status sent = sink_->send(topic.handle, entry.route.partition, {&entry.record, 1});
  if (!sent.ok()) {
    in_flight_.pop_back();
    if (sent.error().code() == Errc::kUnknownTopic) {
      topic = {};  // it may be created again
    }
  }
  return sent;
}

void RoundWriter::on_delivery(const DeliveryReport& report) {
  if (report.sequence >= first_sequence_ && report.sequence - first_sequence_ < in_flight_.size()) {
    WriteRound::Entry& entry = *in_flight_[report.sequence - first_sequence_];
    entry.outcome = outcome_after_sending(report.status);
    entry.offset = report.offset;
    entry.record.timestamp = report.timestamp;
    // The records of a batch are reported together, so the clock is read about once per batch.
    if (entry.route != last_delivered_ || report.sequence % kRecordsPerClockRead == 0) {
      last_delivered_ = entry.route;
      delays_[entry.route] = system_clock().monotonic() - started_at_;
    }
  }
}

// Without delivery reports, the records of a partition are consecutive.
void RoundWriter::derive_offsets(const std::vector<FlushedPartition>& flushed) {
  std::map<std::pair<SinkTopic, PartitionId>, Offset> ends;
  for (const FlushedPartition& partition : flushed) {
    ends[{partition.topic, partition.partition}] = partition.end_offset;
  }
  for (std::size_t i = in_flight_.size(); i-- > 0;) {
    if (WriteRound::Entry& entry = *in_flight_[i]; !entry.outcome) {
      Offset& end = ends[{entry.handle, entry.route.partition}];
      entry.offset = end = std::max(end.plus(-1), kNoOffset);
      entry.outcome = Status();
    }
  }
}

void RoundWriter::write(WriteRound& round) {
  const Duration timeout =
      std::chrono::milliseconds(options_.delivery_timeout_ms + options_.linger_ms);
  const MonotonicTime start = system_clock().monotonic();
  started_at_ = start;
  last_delivered_ = {};
  if (gives_up_()) {
    round.fail(Error(Errc::kClosed, "the record was not written before close() gave up"));
  } else if (start > round.opened_at + timeout) {
    round.fail(Error(Errc::kTimedOut, "the record was not written within delivery.timeout.ms"));
  }
  // After a failure that the caller may retry, later records must not overtake the failed one.
  Status blocked;
  for (WriteRound::Entry& entry : round.entries) {
    if (entry.outcome) {
      continue;
    }
    if (const Status sent = blocked.ok() ? send(entry, round.opened_at + timeout) : blocked;
        !sent.ok()) {
      entry.outcome = sent;
      blocked = is_retriable(sent.error().code()) ? sent : Status();
    }
  }

  // The sink expires its records first, unless a request is stuck.
  const MonotonicTime deadline = start + timeout + std::chrono::seconds(5);
  Result<std::vector<FlushedPartition>> flushed = sink_->flush();
  while (may_retry(flushed.status(), deadline)) {
    flushed = sink_->flush();
  }
  if (flushed.ok()) {
    derive_offsets(*flushed);
  } else {
    round.fail(outcome_after_sending(flushed.status()));
  }
  first_sequence_ += in_flight_.size();
  in_flight_.clear();
  round.delays = std::exchange(delays_, {});
}

}  // namespace weir::log
