#include "log/client/kafka/returned_records.h"

#include <weir/runtime/clock.h>

#include <set>
#include <utility>

namespace weir::log::kafka {
namespace {

NullableBytes bytes_at(const void* data, std::size_t size) {
  return data == nullptr ? NullableBytes() : ByteView(static_cast<const char*>(data), size);
}

ReturnedRecord::Cause cause_of_return(const rd_kafka_message_t& message) {
  if (message.err == RD_KAFKA_RESP_ERR_INVALID_RECORD) {
    return ReturnedRecord::Cause::kRefused;
  }
  return rd_kafka_message_status(&message) == RD_KAFKA_MSG_STATUS_NOT_PERSISTED
             ? ReturnedRecord::Cause::kUnsent
             : ReturnedRecord::Cause::kUncertain;
}

// librdkafka hides the timestamp of a message that has an error.
Timestamp timestamp_despite_error(const rd_kafka_message_t& message) {
  auto& writable = const_cast<rd_kafka_message_t&>(message);
  const Code error = std::exchange(writable.err, kNoError);
  const Timestamp time = rd_kafka_message_timestamp(&message, nullptr);
  writable.err = error;
  return time;
}

}  // namespace

ReturnedRecord ReturnedRecord::of(const rd_kafka_message_t& message, SinkTopic topic,
                                  Duration earlier_age) {
  const std::chrono::microseconds age(
      std::max<std::int64_t>(rd_kafka_message_latency(&message), 0));
  ReturnedRecord record{
      .topic = topic,
      .partition = {rd_kafka_topic_name(message.rkt), PartitionId(message.partition)},
      .cause = cause_of_return(message),
      .key = bytes_at(message.key, message.key_len).to_owned(),
      .value = bytes_at(message.payload, message.len).to_owned(),
      .timestamp = timestamp_despite_error(message),
      .sent_at = system_clock().monotonic() - age - earlier_age};
  rd_kafka_headers_t* list = nullptr;
  rd_kafka_message_headers(&message, &list);
  const char* name = nullptr;
  const void* data = nullptr;
  std::size_t size = 0;
  for (std::size_t i = 0;
       list != nullptr && rd_kafka_header_get_all(list, i, &name, &data, &size) == kNoError; ++i) {
    record.headers.add(ByteView(name), bytes_at(data, size));
  }
  return record;
}

RecordRef ReturnedRecord::ref() const {
  return {key ? NullableBytes(*key) : NullableBytes(),
          value ? NullableBytes(*value) : NullableBytes(), timestamp, headers.view()};
}

void ReturnedRecords::add(std::uint64_t sequence, ReturnedRecord record) {
  records_.emplace(sequence, std::move(record));
}

void ReturnedRecords::note_written(std::uint64_t sequence, const TopicPartition& partition) {
  last_written_[partition] = sequence;
}

ReturnedRecords::BySequence ReturnedRecords::take() {
  using Cause = ReturnedRecord::Cause;
  std::set<TopicPartition> refusing;
  for (auto& [sequence, record] : records_) {
    const auto written = last_written_.find(record.partition);
    const bool is_overtaken = written != last_written_.end() && written->second > sequence;
    if (record.cause == Cause::kRefused) {
      record.cause = is_overtaken ? Cause::kOvertaken : Cause::kRefused;
      refusing.insert(record.partition);
    } else if (refusing.contains(record.partition)) {
      record.cause = Cause::kUnsent;  // the broker accepts nothing behind a gap in the sequence
    }
  }
  last_written_.clear();
  return std::exchange(records_, {});
}

}  // namespace weir::log::kafka
