#pragma once

#include <weir/runtime/metrics.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace weir::internal {

// What a record was too late for.
enum class LateKind : std::uint8_t {
  kWindow,     // a window had closed
  kJoin,       // its partners may have expired
  kDistinct,   // an earlier copy may have been forgotten
  kSuppress,   // the window's final result was already emitted
  kWrite,      // a store rejected it as expired
  kLookup,     // its time is before the history of a versioned store
  kTimer,      // a timer that it set for a later time was already due
  kUnordered,  // newer records of an ordered repartition topic were already processed
  kOrder,      // in_time_order() had released newer records
  kHistory,    // its time is before the history of join_asof()
  kRolling,    // rolling() had a newer record of its key
};

// One late record.
struct Lateness {
  LateKind kind = LateKind::kWindow;
  std::string_view source = {};  // the store; for kUnordered, the topic
  std::int64_t lateness_ms = 0;  // how far the record is behind the operator's time
  std::int64_t limit_ms = 0;     // the grace period or retention
};

// The late records of one source and kind.
struct LateSummary {
  LateKind kind = LateKind::kWindow;
  std::string source;
  std::uint64_t records = 0;
  std::int64_t lateness_max_ms = 0;
  std::int64_t limit_ms = 0;
};

// Counts the late records of a task and sums them up for warnings.
//
// Bounds:    one summary per source and kind.
// Threading: confined to the task, except that any thread may read the counters.
class LateRecords {
 public:
  void add(const Lateness& late);
  // The summaries since the last call.
  std::vector<LateSummary> take() { return std::exchange(summaries_, {}); }
  // The summaries since the task was created.
  const std::vector<LateSummary>& totals() const { return totals_; }

  const Counter& late_counter() const { return late_; }  // all kinds except kUnordered
  const Counter& unordered_counter() const { return unordered_; }

 private:
  Counter late_;
  Counter unordered_;
  std::vector<LateSummary> summaries_;
  std::vector<LateSummary> totals_;
};

}  // namespace weir::internal
