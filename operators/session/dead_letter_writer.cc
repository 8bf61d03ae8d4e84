#include "operators/session/dead_letter_writer.h"

#include <weir/runtime/logger.h>
#include <weir/runtime/session_hash.h>

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace weir::internal {

namespace {

Headers our_headers(HeadersView headers) {
  Headers ours;
  for (const HeaderView& header : headers) {
    if (header.name.starts_with(kDeadLetterPrefix)) {
      ours.add(header.name, header.value);
    }
  }
  return ours;
}

}  // namespace

DeadLetterWriter::DeadLetterWriter(std::unique_ptr<RecordSink> sink,
                                   const SessionProcessorOptions& options,
                                   const SessionPartitions& partitions, const Clock& clock)
    : sink_(std::move(sink)), options_(options), partitions_(partitions), clock_(clock) {}

Result<SinkTopicInfo> DeadLetterWriter::topic_of(const std::string& source) {
  const auto known = topics_.find(source);
  if (known != topics_.end()) {
    return known->second;
  }
  WEIR_TRY_ASSIGN(const SinkTopicInfo topic,
                  sink_->open_topic(dead_letter_topic_of(options_, source)));
  topics_.emplace(source, topic);
  return topic;
}

Timestamp DeadLetterWriter::wall_time(MonotonicTime time) const {
  const auto age = std::chrono::duration_cast<std::chrono::milliseconds>(clock_.monotonic() - time);
  return clock_.now() - age.count();
}

Status DeadLetterWriter::send(const DeadLetter& letter, const QuarantineMarks& marks) {
  const std::shared_ptr<SessionPartition> partition = partitions_.get(letter.partition);
  WEIR_ASSERT(partition != nullptr);
  WEIR_TRY_ASSIGN(const SinkTopicInfo topic, topic_of(partition->source.topic));
  const RecordView source = partition->as_in_source(*letter.record);
  DeadLetter described = letter;
  described.record = &source;
  Headers headers = dead_letter_headers(
      described,
      {.source = partition->source,
       .group = options_.group,
       .app_id = options_.app_id.empty() ? options_.group : options_.app_id,
       .app_version = options_.app_version,
       .quarantine_head = marks.head,
       .first_failure = letter.attempts == 0 ? kNoTimestamp : wall_time(letter.first_failure),
       .last_failure = letter.attempts == 0 ? kNoTimestamp : wall_time(letter.last_failure),
       .families = options_.dead_letter_headers,
       .quarantine_ticket = marks.ticket});
  const std::uint64_t hash = letter.session.is_null()
                                 ? static_cast<std::uint64_t>(partition->source.partition.value())
                                 : session_hash(letter.session.view());
  const PartitionId target(
      static_cast<std::int32_t>(hash % static_cast<std::uint64_t>(topic.partitions)));
  return send_reduced(topic.handle, target,
                      {.key = source.key,
                       .value = source.value,
                       .timestamp = source.timestamp,
                       .headers = headers.view()},
                      headers);
}

// One reason may hide another, so after each omission all may come again.
Status DeadLetterWriter::send_reduced(SinkTopic topic, PartitionId partition, RecordRef record,
                                      Headers& headers) {
  const auto add_omitted = [&headers](std::string_view what) {
    headers.add(ByteView(fmt::format("{}{}.omitted", kDeadLetterPrefix, what)), ByteView("true"));
  };
  enum class Omitted : std::uint8_t { kNothing, kValue, kAll } omitted = Omitted::kNothing;
  while (true) {
    Status sent = sink_->send(topic, partition, {&record, 1});
    const Errc code = sent.ok() ? Errc::kInternal : sent.error().code();
    if (code == Errc::kInvalidTimestamp && record.timestamp != kNoTimestamp) {
      record.timestamp = kNoTimestamp;  // that of the letter, then
    } else if (code == Errc::kRecordTooLarge && omitted == Omitted::kNothing) {
      omitted = Omitted::kValue;
      add_omitted("value");
      record.value = {};
    } else if (code == Errc::kRecordTooLarge && omitted == Omitted::kValue) {
      // Its key or its own headers, then: where it was is what is left.
      omitted = Omitted::kAll;
      headers = our_headers(headers.view());
      add_omitted("key");
      add_omitted("headers");
      record.key = {};
    } else {
      return sent;
    }
    record.headers = headers.view();
  }
}

std::size_t DeadLetterWriter::write(std::span<const DeadLetter> letters, const Answer& answer,
                                    const QuarantineMarks& marks) {
  Status status;
  std::vector<bool> is_sent(letters.size());
  for (std::size_t i = 0; i < letters.size(); ++i) {
    Status sent = send(letters[i], marks);
    is_sent[i] = sent.ok();
    if (sent.ok()) {
      continue;
    }
    const Errc code = sent.error().code();
    if (code == Errc::kRecordTooLarge || code == Errc::kInvalidRecord) {
      WEIR_ERROR(
          "a dead-letter record was refused and its session waits topic={} error=\"{}\"",
          dead_letter_topic_of(options_, partitions_.get(letters[i].partition)->source.topic),
          sent.error().to_string());  // nothing of it was appended
    } else if (status.ok()) {
      status = std::move(sent);
    }
  }
  const Result<std::vector<FlushedPartition>> flushed = sink_->flush();
  // A failed send may tell of an append before it: then no letter of this round counts.
  const bool is_durable = flushed.ok() && status.ok();
  if (!is_durable) {
    const Error& error = flushed.ok() ? status.error() : flushed.error();
    WEIR_WARN("cannot write dead-letter records; retrying records={} error=\"{}\"", letters.size(),
              error.to_string());
    topics_.clear();  // one may have been deleted: opened again
  }
  for (std::size_t i = 0; i < letters.size(); ++i) {
    answer(letters[i].id, is_durable && is_sent[i]);
  }
  return is_durable ? static_cast<std::size_t>(std::count(is_sent.begin(), is_sent.end(), true))
                    : 0;
}

}  // namespace weir::internal
