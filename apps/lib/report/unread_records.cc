#include "apps/lib/report/unread_records.h"

namespace weir::report {
namespace {

// Reads on where an answer has neither a record nor the end.
void read_unsettled(log::LogSurvey& survey, std::span<const UnreadRecords::Range> ranges,
                    log::IsolationLevel isolation, MonotonicTime deadline,
                    std::vector<std::optional<log::NextRecord>>& answers) {
  std::vector<std::size_t> asked;
  std::vector<log::ReadPosition> positions;
  for (std::size_t i = 0; i < ranges.size(); ++i) {
    if (answers[i] && !answers[i]->timestamp && answers[i]->offset < ranges[i].end) {
      asked.push_back(i);
      positions.push_back({ranges[i].from.partition, answers[i]->offset});
    }
  }
  if (!positions.empty()) {
    const auto found = survey.next_records(positions, isolation, deadline);
    for (std::size_t i = 0; i < asked.size(); ++i) {
      answers[asked[i]] = found[i];
    }
  }
}

}  // namespace

std::vector<std::optional<log::NextRecord>> UnreadRecords::find(log::LogSurvey& survey,
                                                                std::span<const Range> ranges,
                                                                Duration budget) {
  const MonotonicTime now = system_clock().monotonic();
  Answers answers = recall(ranges, now);
  read_unsettled(survey, ranges, log::IsolationLevel::kReadCommitted, now + budget, answers);
  remember(ranges, answers, now);
  // These records may still be aborted, so they are not remembered.
  read_unsettled(survey, ranges, log::IsolationLevel::kReadUncommitted, now + budget, answers);
  return answers;
}

UnreadRecords::Answers UnreadRecords::recall(std::span<const Range> ranges, MonotonicTime now) {
  const MutexLock lock(mutex_);
  std::erase_if(entries_, [now](const auto& entry) { return entry.second.expiry <= now; });
  Answers answers;
  answers.reserve(ranges.size());
  for (const auto& [from, end] : ranges) {
    const auto found = entries_.find({from.partition->topic_id, from.partition->name, from.offset});
    answers.emplace_back(found != entries_.end() ? found->second.next
                                                 : log::NextRecord{from.offset});
  }
  return answers;
}

void UnreadRecords::remember(std::span<const Range> ranges, const Answers& answers,
                             MonotonicTime now) {
  const MutexLock lock(mutex_);
  for (std::size_t i = 0; i < ranges.size(); ++i) {
    if (!answers[i]) {
      continue;
    }
    if (entries_.size() >= kEntriesMax) {
      entries_.clear();
    }
    const log::ReadPosition& from = ranges[i].from;
    const Key key{from.partition->topic_id, from.partition->name, from.offset};
    // A known entry keeps its expiry, because compaction or a truncation may outdate it.
    entries_.try_emplace(key, Entry{{}, now + std::chrono::minutes(1)}).first->second.next =
        *answers[i];
  }
}

}  // namespace weir::report
