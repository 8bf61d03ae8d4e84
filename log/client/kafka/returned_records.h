#pragma once

#include "log/client/kafka/handles.h"

#include <weir/runtime/backend.h>

#include <map>

namespace weir::log::kafka {

// A copy of a record that librdkafka has given up, and that its sink may send again.
struct ReturnedRecord {
  enum class Cause : std::uint8_t {
    kRefused,    // its batch got INVALID_RECORD
    kOvertaken,  // the same, and a later batch of its partition was written
    kUnsent,     // the producer stopped before it was written
    kUncertain,  // the producer stopped while it did not know whether it was written
  };

  static ReturnedRecord of(const rd_kafka_message_t& message, SinkTopic topic,
                           Duration earlier_age);
  RecordRef ref() const;

  SinkTopic topic = 0;
  TopicPartition partition;
  Cause cause = Cause::kRefused;
  std::optional<std::string> key;
  std::optional<std::string> value;
  Timestamp timestamp = kNoTimestamp;
  Headers headers = {};
  MonotonicTime sent_at{};
};

// The returned records of one sink.
// Threading: confined to its sink. Bounds: the sink accepts no record while there are any.
class ReturnedRecords {
 public:
  using BySequence = std::map<std::uint64_t, ReturnedRecord>;

  bool empty() const { return records_.empty(); }
  void add(std::uint64_t sequence, ReturnedRecord record);
  void note_written(std::uint64_t sequence, const TopicPartition& partition);
  // Requires: every record of the sink has had its delivery report.
  BySequence take();

 private:
  BySequence records_;
  std::map<TopicPartition, std::uint64_t> last_written_;
};

}  // namespace weir::log::kafka
