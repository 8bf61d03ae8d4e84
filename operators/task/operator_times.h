#pragma once

#include <weir/runtime/result.h>
#include <weir/runtime/types.h>

#include <cstddef>
#include <map>
#include <string>
#include <string_view>

namespace weir::internal {

// The stamp times in (end, until] order the results that close at the end of the input. Event time
// stays at `end` during them, so that no row expires and no timer fires because of them.
struct ClosingSpan {
  Timestamp end = kNoTimestamp;
  Timestamp until = kNoTimestamp;

  bool contains(Timestamp time) const { return time <= until && time > end; }
  Timestamp event_time(Timestamp stamp_time) const {
    return contains(stamp_time) ? end : stamp_time;
  }
};

// The named times of a task's operators. They are stored in the metadata of the task's committed
// offsets, and therefore change atomically with its state. Threading: confined to the task.
class OperatorTimes {
 public:
  using Values = std::map<std::string, Timestamp>;

  // The address is stable. The value starts at kNoTimestamp and must never decrease.
  Timestamp& declare(std::string_view name);
  // Errors: kInvalidConfig if the declared times do not fit into the metadata of an offset,
  // beside an order section of `order_bytes`.
  Status check_size(std::size_t order_bytes = 0) const;

  // Call with the metadata of each input. The highest value wins; unknown times are ignored.
  void restore(const Values& stored);
  const Values& values() const { return values_; }
  bool has_changed() const { return values_ != committed_; }
  void committed() { committed_ = values_; }

  // One more name is present from the end of the input until the task's next record.
  static bool has_finished(const Values& values);
  void set_finished(bool is_finished);

  // Two more names hold the span of the last end of the input. The address is stable.
  const ClosingSpan& closing_span() const { return closing_span_; }
  // Adds the next stamp time of closing results to the span, or begins one if input came between.
  void extend_closing_span(Timestamp stamp_time);

  // While a release is paused, one more name holds the bytes that describe it (ReleasePauses).
  static bool has_paused(const Values& values);
  bool has_paused() const { return has_paused(values_); }
  // Requires: has_paused(). Empty if the name is damaged.
  std::string paused() const;
  bool has_room_for_paused(std::string_view bytes) const;
  // Empty bytes remove the name.
  void set_paused(std::string_view bytes);

 private:
  void set_closing_span(ClosingSpan span);

  ClosingSpan closing_span_;
  Values values_;
  Values committed_;
};

}  // namespace weir::internal
