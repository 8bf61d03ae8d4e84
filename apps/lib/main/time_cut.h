#pragma once

#include "apps/lib/input/notices.h"
#include "apps/lib/main/history_log.h"

#include <weir/operators/internal/user_topics.h>
#include <weir/state/serde_context.h>

#include <cstdint>
#include <map>
#include <set>

namespace weir::main_program {

// The records of each partition before its first one with an event time of at least some time.
// These are what a merge by time has processed when it reaches that time.
struct TimeCut {
  struct Partition {
    Offset end{INT64_MAX};
    Offset after_earlier{0};           // follows the last record before both the time and the end
    std::uint64_t earlier_before = 0;  // records before the time, on either side of the end
    std::uint64_t earlier_behind = 0;
  };

  // Ends the history there. Returns how many records before the time this leaves out.
  std::uint64_t apply(HistoryLog& history) const;
  bool omits_records() const;

  std::map<TopicPartition, Partition> partitions;
  // A merge has processed all records before the time once it has passed this one.
  Timestamp complete_after = kNoTimestamp;
};

// Reads and decodes the whole history once.
Result<std::map<Timestamp, TimeCut>> find_cuts(HistoryLog& history,
                                               const std::set<Timestamp>& times,
                                               const internal::UserTopics& topics,
                                               const SerdeEnvironment& serdes);

// Hides the records that cannot be decoded and that nothing places before `time`, whose cut is
// `cut`, and warns of them.
Status hide_unreadable_from(HistoryLog& history, Timestamp time, const TimeCut& cut,
                            const internal::UserTopics& topics, const SerdeEnvironment& serdes,
                            const cli::Notices& notices);

// Limits the partitions to what a merge by time has processed when it first needs a record at or
// beyond `ends`. The records that it leaves out can then follow without being late.
Status cut_merge_before(HistoryLog& history, const HistoryLog::EndOf& ends,
                        const internal::UserTopics& topics, const SerdeEnvironment& serdes);

}  // namespace weir::main_program
