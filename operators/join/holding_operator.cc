#include "operators/join/holding_operator.h"

#include "operators/plan/time_plan.h"
#include "operators/task/store_lateness.h"
#include "operators/task/task_trace.h"

#include <weir/runtime/assert.h>

#include <algorithm>

namespace weir::internal {

HoldingOperator::HoldingOperator(const Holding& holding, const NodeSlot& slot, Wiring& wiring)
    : JoinOperator(slot, wiring),
      store_name_(slot.stores.front()),
      bounds_(store_bounds_of(wiring)),
      holding_(holding),
      release_(release_pauses_of(wiring).declare(
          slot, store_name_, [this](ByteView /*cursor*/, Flow& cause) { check(release(cause)); })),
      released_(wiring.operator_time(store_name_)),
      buffer_(wiring.store(store_name_).store(), wiring.operator_time(slot.stores.front() + "#")),
      key_(holding.types.key()),
      value_(holding.types.value()) {}

void HoldingOperator::advance_time(Timestamp time, Flow& flow) {
  release_.finish();
  released_ = std::max(released_, time - holding_.grace_ms);
  check(release(flow));
}

Timestamp HoldingOperator::closing_time() {
  return due_time(buffer_.latest_due());
}

Timestamp HoldingOperator::next_release_time() {
  return add_or_max(buffer_.earliest_due(), holding_.grace_ms);
}

OperatorClock HoldingOperator::clock() {
  return {.kind = holding_.kind,
          .time = released_ < 0 ? kNoTimestamp : add_or_max(released_, holding_.grace_ms),
          .closes_at = due_time(buffer_.first_due()),
          .close_rule = "oldest buffered record plus grace",
          .grace_ms = holding_.grace_ms,
          .withholds_results = true,
          .stores = {store_name_}};
}

Timestamp HoldingOperator::due_time(const Result<Timestamp>& held) {
  check(held.status());
  return held.ok() && *held >= 0 ? add_or_max(*held, holding_.grace_ms) : kNoTimestamp;
}

bool HoldingOperator::is_late(const Flow& flow) {
  // Any later record sorts after those that are due, and the paused release reaches it in time.
  if (flow.record.timestamp <= released_) {
    release_.finish();
  }
  return flow.record.timestamp < released_;
}

void HoldingOperator::report_late(LateKind kind, const Flow& flow, std::int64_t limit_ms) {
  WEIR_ASSERT(flow.record.timestamp < released_);
  const std::int64_t lateness_ms = add_or_max(released_ - flow.record.timestamp, holding_.grace_ms);
  site_.task.late_records().add({kind, store_name_, lateness_ms, limit_ms});
  if (kind == LateKind::kOrder) {
    note_needed_grace(site_.task, store_name_, lateness_ms);
  }
}

Status HoldingOperator::hold(const ErasedRecord& record, const Flow& flow) {
  WEIR_ASSERT(record.key != nullptr);
  WEIR_ASSERT(flow.record.timestamp >= released_);
  bounds_.make_room();
  WEIR_TRY(buffer_.add(join_key_of(record, *key_, flow).bytes,
                       record.value == nullptr ? NullableBytes() : value_->write(record.value),
                       flow.record, holding_.rank));
  return pass(flow);
}

Status HoldingOperator::pass(const Flow& flow) {
  const Timestamp time = flow.record.timestamp;
  released_ =
      std::max(released_, std::min(clock_.admit(time), time - holding_.lag_ms) - holding_.grace_ms);
  return release_.is_paused() ? Status() : release(flow);
}

Status HoldingOperator::release(const Flow& cause) {
  return buffer_.release(released_, cause, release_, [&](Flow& flow) {
    const CauseScope held(site_.task, flow.record);
    run(flow, [&] { return decode_held(flow); });
    return site_.task.status();
  });
}

Status HoldingOperator::decode_held(Flow& flow) {
  const RecordView& held = *flow.source;
  ErasedRecord record;
  WEIR_TRY_ASSIGN(record.key, key_->read(held.key.view()));
  if (!held.value.is_null()) {
    WEIR_TRY_ASSIGN(record.value, value_->read(held.value.view()));
  }
  return on_release(record, flow);
}

}  // namespace weir::internal
