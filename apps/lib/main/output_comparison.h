#pragma once

#include "apps/lib/cli/sorted_rows.h"
#include "apps/lib/main/selection.h"

#include <weir/main.h>
#include <weir/operators/internal/user_topics.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

namespace weir::main_program {

// A result that the stored topic and the replay disagree on. At least one of them has it.
struct Difference {
  std::optional<FileRun::Output> stored;
  std::optional<FileRun::Output> replayed;
};

struct ComparisonCounts {
  std::uint64_t equal = 0;
  std::uint64_t added = 0;
  std::uint64_t missing = 0;
  std::uint64_t changed = 0;
  std::uint64_t pending = 0;    // left out, because the application need not have them
  std::uint64_t undecided = 0;  // those among them that differ, which input in progress may explain
  std::uint64_t copies = 0;     // missing results that equal another stored one
  std::uint64_t repeated = 0;   // left out, because they are stored more than once
  bool has_compacted = false;   // some of the pending ones have been replaced by later results

  std::uint64_t differences() const { return added + missing + changed; }
};

// Compares the stored records of an output topic with those of a replay. A table has one result for
// each key, its last row. The results of a stream are matched by their keys and timestamps.
//
// Bounds and errors: those of cli::SortedRows.
class OutputComparison {
 public:
  enum class Side : std::uint8_t {
    kStored,
    kReplayed,
    kPending,   // the replay has it, but the live application need not have written it yet
    kUncached,  // the row of a table in a second replay, whose caches merge no updates
  };
  struct Rules {
    TimeRange times = {};
    bool ignores_repeats = false;
    // Otherwise only the end of the input causes pending results, and one that is stored is final.
    bool has_input_in_progress = false;
    bool has_uncached_rows = false;
    std::uint64_t compacted_max = 0;  // how many records compaction can have removed
  };
  using Visitor = std::function<void(const Difference&)>;

  OutputComparison(internal::UserTopic topic, bool is_compacted)
      : topic_(std::move(topic)), is_compacted_(is_compacted && !topic_.is_table) {}

  const internal::UserTopic& topic() const { return topic_; }
  // Each side's records arrive in the order of their keys' partitions.
  Status add(const RecordView& record, Side side);
  // Visits the differences in the order of FileRun::outputs, and forgets the records.
  Status drain(const Rules& rules, const Visitor& visit, ComparisonCounts& counts);

 private:
  Status add_result(const RecordView& record, Side side);
  Status leave_out_compacted(std::uint64_t count_max, ComparisonCounts& counts);

  internal::UserTopic topic_;
  bool is_compacted_;  // and a stream
  cli::SortedRows
      by_key_;  // its records until drain(): of each key the stored ones, then the newest
  cli::SortedRows rows_;
  std::uint64_t added_ = 0;
};

}  // namespace weir::main_program
