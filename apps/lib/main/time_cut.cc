#include "apps/lib/main/time_cut.h"

#include "apps/cli/output.h"

#include <weir/operators/task_time.h>

#include <fmt/format.h>

#include <algorithm>
#include <map>

namespace weir::main_program {
namespace {

constexpr std::int64_t kFutureMs = 3'600'000;  // a record further ahead advances no time

struct PartitionCut {
  Offset end{INT64_MAX};
  std::uint64_t earlier_before = 0;  // records before the time, on either side of the end
  std::uint64_t earlier_behind = 0;
};

// kNoTimestamp for a record that advances no time, such as one that the application rejects.
Result<Timestamp> event_time_of(const RecordView& record, const TopicPartition& partition,
                                const internal::UserTopic& topic, const SerdeEnvironment& serdes) {
  if (!topic.has_payload_time) {
    return record.timestamp;
  }
  if (record.value.is_null() && !topic.has_timed_tombstones) {
    return kNoTimestamp;
  }
  const Result<internal::ExactTime> time = topic.probe(record, partition, &serdes);
  if (!time.ok() && is_serde_outage(time.error().code())) {
    return time.error();
  }
  return time.ok() ? time->timestamp : kNoTimestamp;
}

Result<PartitionCut> find_cut(HistoryLog& history, const TopicPartition& partition, Timestamp time,
                              const internal::UserTopic& topic, const SerdeEnvironment& serdes) {
  const Timestamp future = system_clock().now() + kFutureMs;
  PartitionCut cut;
  WEIR_TRY(scan_partition(history, partition, [&](const RecordView& record) -> Status {
    WEIR_TRY_ASSIGN(const Timestamp own, event_time_of(record, partition, topic, serdes));
    if (own >= time && own <= future) {
      cut.end = std::min(cut.end, record.offset);
    } else if (own >= 0 && own < time) {
      ++(record.offset < cut.end ? cut.earlier_before : cut.earlier_behind);
    }
    return {};
  }));
  return cut;
}

Result<std::map<TopicPartition, PartitionCut>> find_cuts(HistoryLog& history, Timestamp time,
                                                         const internal::UserTopics& topics,
                                                         const SerdeEnvironment& serdes) {
  std::map<TopicPartition, PartitionCut> cuts;
  for (const auto& [partition, offsets] : history.stored_offsets()) {
    // A copy, because its timestamp function may carry state from record to record.
    const internal::UserTopic topic = topics.inputs.at(partition.topic);
    WEIR_TRY_ASSIGN(cuts[partition], topic.is_untimed || time == INT64_MAX
                                         ? PartitionCut()
                                         : find_cut(history, partition, time, topic, serdes));
  }
  return cuts;
}

// The time at which a merge takes the first record from `end` on; INT64_MAX if there is none.
Result<Timestamp> merge_time_at(HistoryLog& history, const TopicPartition& partition, Offset end,
                                const internal::UserTopic& topic, const SerdeEnvironment& serdes) {
  const Timestamp future = system_clock().now() + kFutureMs;
  Timestamp time = kNoTimestamp;
  bool is_found = false;
  WEIR_TRY(scan_partition(history, partition, [&](const RecordView& record) -> Status {
    if (!is_found) {
      WEIR_TRY_ASSIGN(const Timestamp own, event_time_of(record, partition, topic, serdes));
      time = own <= future ? std::max(time, own) : time;
      is_found = record.offset >= end && own >= 0;
    }
    return {};
  }));
  return is_found ? time : INT64_MAX;
}

}  // namespace

Status cut_merge_before(HistoryLog& history, const HistoryLog::EndOf& ends,
                        const internal::UserTopics& topics, const SerdeEnvironment& serdes) {
  const std::shared_ptr<const OffsetRanges> ranges = history.admin().ranges();
  Timestamp time = INT64_MAX;
  for (const auto& [partition, range] : *ranges) {
    const internal::UserTopic topic = topics.inputs.at(partition.topic);
    if (ranges->size() > 1 && !topic.is_untimed && ends(partition) < range.end) {
      WEIR_TRY_ASSIGN(const Timestamp own,
                      merge_time_at(history, partition, ends(partition), topic, serdes));
      time = std::min(time, own);
    }
  }
  WEIR_TRY_ASSIGN(const auto cuts, find_cuts(history, time, topics, serdes));
  history.limit([&](const TopicPartition& partition) {
    return std::min(cuts.at(partition).end, ends(partition));
  });
  return {};
}

Status cut_at_time(HistoryLog& history, Timestamp time, const internal::UserTopics& topics,
                   const SerdeEnvironment& serdes, const cli::Notices& notices) {
  WEIR_TRY_ASSIGN(const auto cuts, find_cuts(history, time, topics, serdes));
  std::uint64_t omitted = 0;
  for (const auto& [partition, cut] : cuts) {
    omitted += cut.earlier_behind;
  }
  for (const TopicPartition& withheld :
       history.limit([&cuts](const TopicPartition& partition) { return cuts.at(partition).end; })) {
    omitted += cuts.at(withheld).earlier_before;
  }
  if (omitted > 0) {
    notices.warn(
        fmt::format("tables and stores as of {} lack {} with an earlier time that arrived after "
                    "later ones, as they did in a live run at that time",
                    event_time_text(time), cli::count_with_noun(omitted, "record")));
  }
  return {};
}

}  // namespace weir::main_program
