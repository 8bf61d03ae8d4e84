#include "log/client/common/round_writer.h"

#include "log/client/common/gapless_sink.h"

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
  if (auto* const gapless = dynamic_cast<GaplessSink*>(sink_.get());
      gapless != nullptr && options_.stops_at_failure) {
    gapless->stop_at_failure();
  }
  auto* const keyed = dynamic_cast<weir::internal::KeyedSink*>(sink_.get());
  reports_moves_ =
      keyed != nullptr && keyed->report_moves([this](std::uint64_t sequence, PartitionId to) {
        if (WriteRound::Entry* entry = find_in_flight(sequence)) {
          entry->route.partition = to;
        }
      });
  return {};
}

bool RoundWriter::may_retry(const Status& status, MonotonicTime deadline) const {
  return !status.ok() && backend_.is_shared() &&
         (status.error().code() == Errc::kTimedOut ||
          status.error().code() == Errc::kUnavailable) &&
         system_clock().monotonic() < deadline && !gives_up_();
}

Result<weir::internal::KeyLayout> RoundWriter::find_layout(Topic& topic, const std::string& name) {
  if (!reports_moves_) {
    WEIR_TRY_ASSIGN(const TopicDescription description, backend_.admin().describe_topic(name));
    return weir::internal::KeyLayout::of(description);
  }
  if (!topic.keyed) {
    WEIR_TRY_ASSIGN(topic.keyed, weir::internal::KeyedTopic::open(*sink_, name));
  }
  return topic.keyed->layout();
}

Status RoundWriter::prepare(Topic& topic, WriteRound::Entry& entry) {
  RecordRouter::Route& route = entry.route;
  if (route.partitions < std::exchange(topic.routed_among, route.partitions)) {
    topic = {};  // it was created again with fewer partitions
  }
  if (route.is_by_key) {
    if (!topic.layout) {
      WEIR_TRY_ASSIGN(topic.layout, find_layout(topic, *route.topic));
    }
    route.partition = topic.layout->place(entry.record.key.view());
    if (topic.keyed) {
      entry.handle = topic.keyed->info().handle;
      return {};
    }
  }
  if (route.partition.value() >= topic.plain.partitions ||
      (route.is_by_key && topic.layout->partitions > topic.plain.partitions)) {
    WEIR_TRY_ASSIGN(topic.plain, sink_->open_topic(*route.topic));
  }
  entry.handle = topic.plain.handle;
  return {};
}

Status RoundWriter::send(WriteRound::Entry& entry, MonotonicTime deadline) {
  Topic& topic = topics_[entry.route.topic];
  Status sent = prepare(topic, entry);
  while (may_retry(sent, deadline)) {
    sent = prepare(topic, entry);
  }
  while (sent.ok()) {
    in_flight_.push_back(&entry);  // its report can arrive during send()
    sent = sink_->send(entry.handle, entry.route.partition, {&entry.record, 1});
    if (sent.ok()) {
      return {};
    }
    in_flight_.pop_back();
    // A sink that does not move records refuses them if the topic has grown during the round.
    if (sent.error().code() == Errc::kInvalidRecord && entry.route.is_by_key && !reports_moves_) {
      const auto before = std::exchange(topic.layout, std::nullopt);
      sent = prepare(topic, entry).ok() && topic.layout != before ? Status() : sent;
    }
  }
  if (sent.error().code() == Errc::kUnknownTopic) {
    topic = {};  // it may be created again
  }
  return sent;
}

WriteRound::Entry* RoundWriter::find_in_flight(std::uint64_t sequence) {
  const bool is_found =
      sequence >= first_sequence_ && sequence - first_sequence_ < in_flight_.size();
  return is_found ? in_flight_[sequence - first_sequence_] : nullptr;
}

void RoundWriter::on_delivery(const DeliveryReport& report) {
  if (WriteRound::Entry* found = find_in_flight(report.sequence)) {
    WriteRound::Entry& entry = *found;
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
  for (auto& [name, topic] : topics_) {
    topic.layout.reset();
  }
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
      blocked = options_.stops_at_failure || is_retriable(sent.error().code()) ? sent : Status();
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
