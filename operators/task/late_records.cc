#include "operators/plan/plan.h"
#include "operators/task/store_lateness.h"

#include <weir/operators/internal/late_records.h>
#include <weir/operators/internal/run_observer.h>
#include <weir/state/timed_store.h>

#include <algorithm>

namespace weir::internal {
namespace {

void add_to_summaries(const Lateness& late, std::vector<LateSummary>& summaries) {
  auto summary = std::ranges::find_if(summaries, [&](const LateSummary& one) {
    return one.kind == late.kind && one.source == late.source;
  });
  if (summary == summaries.end()) {
    summary = summaries.insert(summary, {late.kind, std::string(late.source), 0, 0, late.limit_ms});
  }
  ++summary->records;
  summary->lateness_max_ms = std::max(summary->lateness_max_ms, late.lateness_ms);
}

}  // namespace

void LateRecords::add(const Lateness& late) {
  (late.kind == LateKind::kUnordered ? unordered_ : late_).add(1);
  add_to_summaries(late, summaries_);
  add_to_summaries(late, totals_);
}

Lateness lateness_in(state::KeyValueStore& store, LateKind kind, Timestamp time) {
  const state::TimedStore rows(store);
  std::int64_t lateness_ms = 0;
  if (__builtin_sub_overflow(rows.observed_time(), time, &lateness_ms)) {
    lateness_ms = time < 0 ? INT64_MAX : 0;  // a processor can pass any time
  }
  return {kind, store.options().name, lateness_ms, rows.schema().retention_ms};
}

void note_needed_grace(const TaskContext& task, std::string_view store, std::int64_t grace_ms) {
  if (const Plan* const plan = task.place().plan; plan != nullptr && plan->observer != nullptr) {
    plan->observer->needed_grace(store, grace_ms);
  }
}

}  // namespace weir::internal
