#include "apps/lib/main/time_cut.h"

#include "apps/lib/cli/output.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <vector>

namespace weir::main_program {
namespace {

constexpr std::int64_t kFutureMs = 3'600'000;  // a record further ahead advances no time
constexpr std::uint64_t kHiddenMax = 100'000;  // a further unreadable record stops the run

// kNoTimestamp for a record that advances no time, such as one that the application rejects.
Result<Timestamp> event_time_of(const RecordView& record, const TopicPartition& partition,
                                const internal::UserTopic& topic, const SerdeEnvironment& serdes) {
  if (!topic.has_payload_time) {
    return record.timestamp;
  }
  if (record.value.is_null() && !topic.has_timed_tombstones) {
    return kNoTimestamp;
  }
  const Result<internal::ExactTime> time = topic.probe(record, {partition}, &serdes);
  if (!time.ok() && is_serde_outage(time.error().code())) {
    return time.error();
  }
  return time.ok() ? time->timestamp : kNoTimestamp;
}

// `highest`: the highest time of the records before this one in its partition.
void add_to_cut(Timestamp time, TimeCut& cut, TimeCut::Partition& part, Offset offset,
                Timestamp own, Timestamp highest) {
  if (own >= time) {
    part.end = std::min(part.end, offset);
  } else if (offset < part.end) {
    ++part.earlier_before;
    part.after_earlier = Offset(offset.value() + 1);
  } else {
    ++part.earlier_behind;
    cut.complete_after = std::max(cut.complete_after, highest);
  }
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

std::uint64_t TimeCut::apply(HistoryLog& history) const {
  std::uint64_t omitted = 0;
  for (const auto& [partition, part] : partitions) {
    omitted += part.earlier_behind;
  }
  for (const TopicPartition& withheld : history.limit(
           [this](const TopicPartition& partition) { return partitions.at(partition).end; })) {
    omitted += partitions.at(withheld).earlier_before;
  }
  return omitted;
}

bool TimeCut::omits_records() const {
  return std::ranges::any_of(partitions,
                             [](const auto& one) { return one.second.end < Offset(INT64_MAX); });
}

Result<std::map<Timestamp, TimeCut>> find_cuts(HistoryLog& history,
                                               const std::set<Timestamp>& times,
                                               const internal::UserTopics& topics,
                                               const SerdeEnvironment& serdes) {
  const Timestamp future = system_clock().now() + kFutureMs;
  std::map<Timestamp, TimeCut> cuts;
  for (const auto& stored : history.stored_offsets()) {
    const TopicPartition& partition = stored.first;
    std::vector<TimeCut::Partition*> parts;  // in the order of `cuts`
    parts.reserve(times.size());
    for (const Timestamp time : times) {
      parts.push_back(&cuts[time].partitions[partition]);
    }
    // A copy, because its timestamp function may carry state from record to record.
    const internal::UserTopic topic = topics.inputs.at(partition.topic);
    Timestamp highest = kNoTimestamp;
    const auto take = [&](const RecordView& record) -> Status {
      WEIR_TRY_ASSIGN(const Timestamp own, event_time_of(record, partition, topic, serdes));
      auto part = parts.begin();
      for (auto& [time, cut] : cuts) {
        if (own >= 0 && (own <= future || own < time)) {
          add_to_cut(time, cut, **part, record.offset, own, highest);
        }
        ++part;
      }
      highest = own <= future ? std::max(highest, own) : highest;
      return {};
    };
    WEIR_TRY(topic.is_untimed || *times.begin() == INT64_MAX
                 ? Status()
                 : scan_partition(history, partition, take));
  }
  for (const Timestamp time : times) {  // a history can have no partition
    cuts.try_emplace(time);
  }
  return cuts;
}

Status hide_unreadable_from(HistoryLog& history, Timestamp time, const TimeCut& cut,
                            const internal::UserTopics& topics, const SerdeEnvironment& serdes,
                            const cli::Notices& notices) {
  std::vector<std::pair<TopicPartition, Offset>> found;
  std::string first;
  for (const auto& one : cut.partitions) {
    const TopicPartition& partition = one.first;
    const internal::UserTopic topic = topics.inputs.at(partition.topic);
    const auto take = [&](const RecordView& record) -> Status {
      const bool is_beyond =
          record.timestamp >= time || (topic.has_payload_time && record.offset > one.second.end);
      if (!is_beyond || record.value.is_null() || found.size() >= kHiddenMax) {
        return {};
      }
      Status read = topic.probe(record, {partition}, &serdes).status();
      if (read.ok() || is_serde_outage(read.error().code())) {
        return read;
      }
      if (found.empty()) {
        first = fmt::format("{} offset {}: {}", partition.to_string(), record.offset.value(),
                            read.error().message());
      }
      found.emplace_back(partition, record.offset);
      return {};
    };
    WEIR_TRY(topic.is_untimed || !topic.probe
                 ? Status()
                 : scan_partition(history, partition, take, one.second.after_earlier));
  }
  for (const auto& [partition, offset] : found) {
    history.hide(partition, offset);
  }
  if (!found.empty()) {
    notices.warn(fmt::format(
        "left out {} after the last one of the range, which a run without --to-time would stop "
        "at; the first is {}",
        cli::count_with_noun(found.size(), "unreadable record"), first));
  }
  return {};
}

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
  WEIR_TRY_ASSIGN(const auto cuts, find_cuts(history, {time}, topics, serdes));
  history.limit([&](const TopicPartition& partition) {
    return std::min(cuts.at(time).partitions.at(partition).end, ends(partition));
  });
  return {};
}

}  // namespace weir::main_program
