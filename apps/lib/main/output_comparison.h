#pragma once

#include "apps/cli/sorted_rows.h"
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
  std::uint64_t pending = 0;        // left out, because they are not final
  std::uint64_t differ_so_far = 0;  // open windows among those
  std::uint64_t undecided = 0;      // others among those, which input in progress may explain
  std::uint64_t copies = 0;         // missing results that equal another stored one
  std::uint64_t repeated = 0;       // left out, because they are stored more than once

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
    kPending,  // the replay has it, but the live application need not have written it yet
  };
  struct Rules {
    TimeRange times = {};
    bool ignores_repeats = false;
    // Otherwise only the end of the input causes pending results, and one that is stored is final.
    bool has_input_in_progress = false;
    std::function<bool(ByteView key)> is_open = {};  // of a table with windows
  };
  using Visitor = std::function<void(const Difference&)>;

  explicit OutputComparison(internal::UserTopic topic) : topic_(std::move(topic)) {}

  const internal::UserTopic& topic() const { return topic_; }
  // Each side's records arrive in the order of their keys' partitions.
  Status add(const RecordView& record, Side side);
  // Visits the differences in the order of FileRun::outputs, and forgets the records.
  Status drain(const Rules& rules, const Visitor& visit, ComparisonCounts& counts);

 private:
  internal::UserTopic topic_;
  cli::SortedRows rows_;
  std::uint64_t added_ = 0;
};

}  // namespace weir::main_program
