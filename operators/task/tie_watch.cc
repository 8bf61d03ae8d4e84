#include "operators/task/tie_watch.h"

#include "operators/plan/record_path.h"

#include <weir/operators/task_time.h>
#include <weir/runtime/logger.h>

#include <functional>
#include <utility>

namespace weir::internal {

void TieWatch::observe(std::span<const RecordView> records, std::span<const Place> places) {
  for (std::size_t i = 0; i < records.size() && warnings_ != nullptr; ++i) {
    const Place& place = places[i];
    const std::size_t key = std::hash<ByteView>()(records[i].key.view_or_empty());
    if (std::exchange(stamp_, place.stamp) != place.stamp || origin_ != place.origin()) {
      origin_ = place.origin();
      first_ = {key, place.writer};
      if (!writers_.empty()) {
        writers_.clear();
      }
      continue;
    }
    writers_.insert(first_);
    const auto known = writers_.find(key);
    if (known == writers_.end() && writers_.size() < kKeysMax) {
      writers_.emplace(key, place.writer);
    } else if (known != writers_.end() && known->second != place.writer &&
               std::exchange(warnings_, nullptr)->is_first(user_)) {
      WEIR_WARN(
          "{} receives simultaneous records for one key from several partitions, in the order of "
          "those partitions; use keys that differ in their first 40 bytes, or call "
          "repartition({{.partitions = 1}}) before the operator that emits them "
          "event_time={}",
          operator_text(plan_->nodes[user_]), event_time_text(place.stamp.time));
    }
  }
}

}  // namespace weir::internal
