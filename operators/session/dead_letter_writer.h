#pragma once

#include "operators/session/dead_letter_headers.h"
#include "operators/session/session_partition.h"

#include <weir/operators/session.h>

#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

namespace weir::internal {

// The quarantine.head and quarantine.ticket headers; empty: none. Borrows.
struct QuarantineMarks {
  std::string_view head = {};
  std::string_view ticket = {};
};

// Writes dead letters: one session always to one partition, acknowledged by all before it is
// answered. What was not written stays pending: the lane waits and tries again.
//
// Threading: confined to a worker's thread; a write waits for the log.
// Bounds:    a record whose timestamp the topic refuses gets that of its letter. One that it
//            refuses for its size goes without its value, with value.omitted=true and its
//            coordinates; then also without its key and headers.
class DeadLetterWriter {
 public:
  using Answer = std::function<void(RunId letter, bool ok)>;

  // Borrows all but the sink.
  DeadLetterWriter(std::unique_ptr<RecordSink> sink, const SessionProcessorOptions& options,
                   const SessionPartitions& partitions, const Clock& clock);
  // Answers each letter once. Returns how many were written.
  std::size_t write(std::span<const DeadLetter> letters, const Answer& answer,
                    const QuarantineMarks& marks = {});

 private:
  Status send(const DeadLetter& letter, const QuarantineMarks& marks);
  // Leaves out what the topic refuses. `headers` are the record's.
  Status send_reduced(SinkTopic topic, PartitionId partition, RecordRef record, Headers& headers);
  Result<SinkTopicInfo> topic_of(const std::string& source);
  Timestamp wall_time(MonotonicTime time) const;

  std::unique_ptr<RecordSink> sink_;
  const SessionProcessorOptions& options_;
  const SessionPartitions& partitions_;
  const Clock& clock_;
  std::map<std::string, SinkTopicInfo> topics_;  // by source topic
};

}  // namespace weir::internal
