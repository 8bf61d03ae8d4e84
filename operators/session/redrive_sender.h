#pragma once

#include "operators/session/redrive_lock.h"
#include "operators/session/redrive_placement.h"
#include "operators/session/redrive_routes.h"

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

// Sends dead-letter records and marks them in "<topic>.redriven". Records for a redrive topic are
// in one transaction with their marks. Copies to a source topic are not, because its consumers may
// read aborted records.
//
// Threading: not thread-safe.
// Bounds:    marks are written after at most 1,000 records.
class RedriveSender {
 public:
  // `log` and `routes` outlive it. Nothing is written or created before open().
  RedriveSender(Backend& log, std::string topic, RedriveRoutes& routes)
      : log_(log), topic_(std::move(topic)), routes_(routes), placement_(log) {}

  // Locks the topic until the sender is destroyed. Read its marks only after this call.
  Status open();
  // As read_dead_letters(). After open(), it renews the lock and commits in time.
  Status read(const DeadLetterFilter& filter, const TakeDeadLetter& take);
  // 0 if the topic does not exist.
  Result<std::int32_t> partitions_of(const std::string& topic);
  // Requires: the record has a source.
  Status send(const StoredDeadLetter& letter, const std::string& topic);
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

  struct Target {
    RecordSink* sink = nullptr;
    SinkTopic handle = 0;
    std::int32_t source_partitions = 0;
    std::vector<PartitionOffsets> source_offsets = {};  // empty if it is the source
  };

  Status create_redrive_topic(const std::string& name, const TopicDescription& source);
  Status check_sole_reader(const std::string& name, const std::string& source);
  Status open_transactions();
  Result<Target> open_target(const std::string& topic, const std::string& source);
  Status write_marks(RecordSink& sink, const std::vector<Mark>& marks);

  Backend& log_;
  std::string topic_;
  RedriveRoutes& routes_;
  RedrivePlacement placement_;
  Uuid topic_id_;
  std::unique_ptr<RedriveLock> lock_;  // outlives the sink
  std::unique_ptr<RecordSink> sink_;
  std::unique_ptr<RecordSink> transactions_;  // null until it is needed, or if the log refuses it
  bool is_in_transaction_ = false;
  std::map<std::string, Target> targets_;
  std::map<std::string, std::int32_t> partitions_;
  std::vector<Mark> unwritten_;
};

}  // namespace weir::internal
