#pragma once

#include <weir/log/internal/log_survey.h>
#include <weir/runtime/thread_annotations.h>

#include <map>
#include <optional>
#include <span>
#include <tuple>
#include <vector>

namespace weir::report {

// Finds the first record that a group has not read. It remembers the answers for a minute, so a
// group that does not move costs no further reads.
//
// Threading: thread-safe.
// Bounds:    kEntriesMax answers; above that, it forgets all.
class UnreadRecords {
 public:
  struct Range {
    log::ReadPosition from;
    Offset end;
  };

  // For each range, its first committed record, or else the first record of an open transaction.
  // An offset at or above `end` means that there is none. nullopt where the read failed or did not
  // begin within `budget`; earlier ranges are read first.
  std::vector<std::optional<log::NextRecord>> find(log::LogSurvey& survey,
                                                   std::span<const Range> ranges, Duration budget);

 private:
  static constexpr std::size_t kEntriesMax = 100'000;
  using Key = std::tuple<Uuid, TopicPartition, Offset>;
  using Answers = std::vector<std::optional<log::NextRecord>>;
  struct Entry {
    log::NextRecord next;
    MonotonicTime expiry;
  };

  Answers recall(std::span<const Range> ranges, MonotonicTime now);
  void remember(std::span<const Range> ranges, const Answers& answers, MonotonicTime now);

  Mutex mutex_;
  std::map<Key, Entry> entries_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::report
