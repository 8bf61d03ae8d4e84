#pragma once

#include "operators/session/redrive_lock.h"
#include "operators/session/redrive_placement.h"

#include <weir/operators/dead_letters.h>

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace weir::internal {

// Whether a copy of the record belongs to the same session. Without the value, only the key can tell.
inline bool can_reach_session(const StoredDeadLetter& letter) {
  return !letter.is_value_omitted || letter.record.key.to_owned() == letter.session.to_owned();
}

// Sends dead-letter records back to their source, and records that in "<topic>.redriven".
//
// Threading: not thread-safe.
// Bounds:    marks are written after at most 1,000 records.
class RedriveSender {
 public:
  // `log` outlives it. Nothing is written or created before open().
  RedriveSender(Backend& log, std::string topic)
      : log_(log), topic_(std::move(topic)), placement_(log) {}

  // Locks the topic until the sender is destroyed. Read its marks only after this call.
  Status open();
  // 0 if the topic does not exist.
  Result<std::int32_t> partitions_of(const std::string& topic);
  // Requires: the record has a source.
  Status send(const StoredDeadLetter& letter);
  // `mark` is kMarkSent or kMarkDiscarded. It is written after what has been sent before.
  // `checksum` is the letter's record_checksum().
  Status mark(const TopicPartition& partition, Offset offset, std::uint32_t checksum,
              std::string_view mark);
  Status flush();

 private:
  struct Mark {
    std::string key;
    std::string_view value;
    std::uint32_t checksum = 0;
  };

  Backend& log_;
  std::string topic_;
  RedrivePlacement placement_;
  Uuid topic_id_;
  std::unique_ptr<RedriveLock> lock_;  // outlives the sink
  std::unique_ptr<RecordSink> sink_;
  SinkTopicInfo marks_;
  std::map<std::string, SinkTopicInfo> targets_;
  std::map<std::string, std::int32_t> partitions_;
  std::vector<Mark> unwritten_;
};

}  // namespace weir::internal
