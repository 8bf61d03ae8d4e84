#pragma once

#include "runtime/lane/spilled_sessions.h"

#include <weir/runtime/backend.h>

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

namespace weir::internal {

// Reads the records of a Refill from a source of its own, one poll at a time, and copies them: a
// block that was fetched would hold all its other records, too.
//
// Bounds:    bytes_max of records, exceeded by one, and one poll.
// Threading: confined to the polling thread.
class SpillReader {
 public:
  using LogStart = std::function<Result<Offset>(const TopicPartition&)>;
  struct Found {
    Refill refill;  // only the offsets that were looked for
    RecordBlock block;
  };

  // `source` outlives it.
  SpillReader(RecordSource& source, LogStart log_start, std::size_t bytes_max);

  bool is_reading() const { return !refill_.offsets.empty(); }
  // Requires: nothing is being read.
  Status begin(const TopicPartition& partition, Refill refill);
  // Polls once, for a moment; nullopt: more is to come. Errors: those of the log; the same step
  // may be taken again. Requires: is_reading().
  Result<std::optional<Found>> step();
  // The partition was released.
  void cancel(std::uint32_t partition);

 private:
  // Polls toward `wanted`, unless the last poll has reached it.
  Status fetch(Offset wanted);
  Status take(const RecordBlock& block);
  void take_record(const RecordView& record);
  // Nothing below `offset` will come any more.
  void pass(Offset offset);

  RecordSource& source_;
  LogStart log_start_;
  const std::size_t bytes_max_;
  TopicPartition partition_;
  std::vector<RecordBlock> fetched_;  // by the last poll
  Offset fetched_from_ = kNoOffset;   // where that began, if it can serve again
  Refill refill_;
  std::size_t next_ = 0;  // of the offsets: the first that was not looked for yet
  std::size_t bytes_ = 0;
  RecordBlock block_;
  std::shared_ptr<std::vector<std::unique_ptr<char[]>>> copies_;
};

}  // namespace weir::internal
