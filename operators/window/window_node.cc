#include "operators/plan/record_path.h"
#include "operators/window/window_aggregator.h"

#include <weir/operators/internal/window_plan.h>

#include <fmt/format.h>

namespace weir::internal {
namespace {

std::unique_ptr<WindowLogic> make_window_logic(const WindowParts& parts) {
  const WindowShape& shape = *parts.options.shape;
  if (parts.input.top != nullptr) {
    return make_window_top(parts);
  }
  if (shape.kind == WindowKind::kSession) {
    return make_session_aggregator(parts);
  }
  if (shape.kind == WindowKind::kSliding) {
    return make_sliding_aggregator(parts);
  }
  if (deferred_merging(parts) >= Merging::kAssociative) {
    return make_pane_aggregator(parts);
  }
  return make_aligned_aggregator(parts);
}

}  // namespace

void WindowNodeBase::connect(const NodeSlot& slot, Wiring& wiring, const WindowOptions& options,
                             WindowInput input) {
  if (options.shape->kind == WindowKind::kSliding) {
    input.takes_null_values = false;
  }
  input.holds_objects = input.objects != nullptr && may_hold_objects(slot, input.objects->traits);
  takes_null_values_ = input.takes_null_values;
  counts_partials_ = options.counts_partials;
  has_final_results_ = options.emit == Emit::kOnClose || feeds_final_suppress(*slot.plan, slot.id);
  const std::string& store = slot.stores.front();
  row_states_ = make_row_states(slot, wiring);
  const WindowParts parts{
      .site = site_,
      .cache = wiring.store(store),
      .bounds = store_bounds_of(wiring),
      .pauses = release_pauses_of(wiring),
      .clock = node_clock_of(wiring),
      .slot = slot,
      .options = options,
      .input = input,
      .open_from = wiring.operator_time(fmt::format("{}:{}", store, options.clock_number)),
      .sends_old_values = slot.sends_old_values,
      .host = wiring.processor_host(),
      .processing_time =
          options.shape->is_processing_time ? &wiring.operator_time(store + ":clock") : nullptr,
      .states = row_states_.get()};
  logic_ = make_window_logic(parts);
  if (options.shape->is_processing_time) {
    logic_ = make_processing_time_windows(std::move(logic_), parts);
  }
  if (options.late_topic.has_value()) {
    late_records_ = &wiring.sink(*options.late_topic);
  } else if (input.is_count && !options.counts_partials && !options.shape->is_processing_time) {
    raw_ = logic_.get();
  }
}

}  // namespace weir::internal
