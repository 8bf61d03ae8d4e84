#include "operators/app/late_warnings.h"

#include <fmt/format.h>

#include <algorithm>

namespace weir::internal {
namespace {

std::string late_warning(const LateSummary& late) {
  const auto of_store = [&](std::string_view text, std::string_view limit) {
    return fmt::format("{} store={} records={} lateness_max_ms={} {}={}", text, late.source,
                       late.records, late.lateness_max_ms, limit, late.limit_ms);
  };
  switch (late.kind) {
    case LateKind::kWindow:
      return of_store("late records were dropped from closed windows; raise the grace period",
                      "grace_ms");
    case LateKind::kOrder:
      return of_store("late records were dropped by in_time_order; raise the grace period",
                      "grace_ms");
    case LateKind::kHistory:
      return of_store("late records were dropped by join_asof; raise its history", "history_ms");
    case LateKind::kJoin:
      return of_store("late records may have missed their join partners; raise the grace period",
                      "grace_ms");
    case LateKind::kDistinct:
      return of_store("late records were dropped by distinct; raise its period", "period_ms");
    case LateKind::kSuppress:
      return of_store("late updates followed the final result of a window; raise the grace period",
                      "grace_ms");
    case LateKind::kWrite:
      return of_store("late records were not stored; raise the store's retention", "retention_ms");
    case LateKind::kLookup:
      return of_store("late records found no version in a table's history; raise its retention",
                      "retention_ms");
    case LateKind::kTimer:
      return fmt::format(
          "late records set timers that were already due and fired at once; raise the grace period "
          "store={} records={} lateness_max_ms={}",
          late.source, late.records, late.lateness_max_ms);
    case LateKind::kRolling:
      return fmt::format(
          "records that were older than the latest of their key were dropped by rolling; call "
          "in_time_order() before it store={} records={} lateness_max_ms={}",
          late.source, late.records, late.lateness_max_ms);
    case LateKind::kUnordered:
      break;
  }
  return fmt::format(
      "records arrived too late to be ordered, so a replay can give other results; look for a "
      "stalled producer or a timestamp in the future topic={} records={} lateness_max_ms={}",
      late.source, late.records, late.lateness_max_ms);
}

}  // namespace

void LateWarnings::add(const LateSummary& late) {
  LateSummary& sum = pending_[{late.source, late.kind}].sum;
  sum = {late.kind, late.source, sum.records + late.records,
         std::max(sum.lateness_max_ms, late.lateness_max_ms), late.limit_ms};
}

std::vector<std::string> LateWarnings::take(MonotonicTime now) {
  std::vector<std::string> warnings;
  for (auto& [key, pending] : pending_) {
    if (pending.sum.records > 0 && pending.warned_at <= now - kInterval) {
      warnings.push_back(late_warning(pending.sum));
      pending = {{}, now};
    }
  }
  return warnings;
}

}  // namespace weir::internal
