#include "operators/join/holding_operator.h"
#include "operators/join/join_planner.h"
#include "operators/join/value_history.h"
#include "operators/plan/time_plan.h"

#include <weir/operators/internal/asof_join.h>

#include <fmt/format.h>

#include <algorithm>

// The join of each left record with the last right record at or before its exact time.

namespace weir::internal {
namespace {

struct AsofJoinSpec : JoinSpec {
  AsofPeriods periods;
};

// Inputs are merged by whole milliseconds, so a left record waits until its millisecond has passed.
class AsofJoin final : public HoldingOperator {
 public:
  AsofJoin(const AsofJoinSpec& spec, const NodeSlot& slot, Wiring& wiring)
      : HoldingOperator({"join", spec.periods.grace_ms, GraceBuffer::Rank::kAfterFraction,
                         spec.left, plan_timing(*slot.plan)[slot.id].lag_ms},
                        slot, wiring),
        spec_(spec),
        results_(spec.output, slot, wiring),
        history_(wiring.store(slot.stores.back()).store(), bounds_),
        horizon_(wiring.operator_time(slot.stores.back())),
        joined_(wiring.operator_time(slot.stores.back() + "#")),
        key_(spec.left.key()),
        right_value_(spec.right.value()) {
    const std::vector<NodeId>& inputs = slot.plan->nodes[slot.id].join_inputs;
    // In a join of a stream with itself, a late record must find its own value.
    subscribe(
        spec.right, wiring.emitter(inputs.back()),
        [this](const ErasedRecord& record, Flow& flow) { return receive_right(record, flow); });
    subscribe(
        spec.left, wiring.emitter(inputs.front()),
        [this](const ErasedRecord& record, Flow& flow) { return receive_left(record, flow); });
  }

  void flush_buffered(Timestamp /*stream_time*/, bool early) override {
    if (!early) {
      raise_horizon();
      check(history_.expire(std::min(horizon_, oldest_held())));
    }
  }

 private:
  void raise_horizon() { horizon_ = std::max(horizon_, released() - spec_.periods.history_ms); }

  bool accepts(const ErasedRecord& record, const Flow& flow) {
    if (record.key == nullptr) {
      site_.drop(DropReason::kNullKey, flow);
      return false;
    }
    raise_horizon();
    return !site_.task.refuses_time(flow, store_name_);
  }

  Status receive_right(const ErasedRecord& record, const Flow& flow) {
    if (!accepts(record, flow)) {
      return {};
    }
    if (is_late(flow) && flow.record.timestamp <= joined_) {
      report_late(LateKind::kJoin, flow, spec_.periods.grace_ms);
      set_aside(DropReason::kLate, flow);
    }
    const NullableBytes value = record.value == nullptr
                                    ? NullableBytes()
                                    : NullableBytes(right_value_->write(record.value));
    WEIR_TRY(history_.put(join_key_of(record, *key_, flow).bytes, flow.exact_time(), value,
                          std::min(horizon_, oldest_held())));
    return pass(flow);
  }

  Status receive_left(const ErasedRecord& record, Flow& flow) {
    if (record.key == nullptr && record.value != nullptr && spec_.output.kind == JoinKind::kLeft) {
      finish_release();
      results_.emit(nullptr, record.value, nullptr, flow);
      return {};
    }
    if (record.key != nullptr && record.value == nullptr) {
      return drop(DropReason::kNullValue, flow);
    }
    if (!accepts(record, flow)) {
      return {};
    }
    if (!is_late(flow)) {
      return hold(record, flow);
    }
    if (flow.record.timestamp >= horizon_) {
      return on_release(record, flow);
    }
    report_late(LateKind::kHistory, flow, spec_.periods.history_ms);
    return drop(DropReason::kLate, flow);
  }

  Status on_release(const ErasedRecord& record, Flow& flow) override {
    joined_ = std::max(joined_, flow.record.timestamp);
    WEIR_TRY_ASSIGN(const NullableBytes found,
                    history_.find(join_key_of(record, *key_, flow).bytes, flow.exact_time()));
    const void* partner = nullptr;
    if (found.is_null()) {
      site_.task.join_misses().add(1);
    } else {
      WEIR_TRY_ASSIGN(partner, right_value_->read(found.view()));
    }
    if (partner != nullptr || spec_.output.kind == JoinKind::kLeft) {
      results_.emit(record.key, record.value, partner, flow);
    }
    return {};
  }

  const AsofJoinSpec& spec_;
  JoinResults results_;
  ValueHistory history_;
  Timestamp& horizon_;  // the history is complete from here on, also if its length changes
  Timestamp& joined_;   // the latest left record that was joined
  std::unique_ptr<ErasedSerde> key_;
  std::unique_ptr<ErasedSerde> right_value_;
};

std::int64_t checked_asof_period(const JoinPlanner& planner, const char* what, std::int64_t ms) {
  if (ms < 0 || ms > kJoinDurationMsMax) {
    planner.refuse(fmt::format("has a {} of {} ms: use 0 to {}", what, ms, kJoinDurationMsMax));
  }
  return std::clamp<std::int64_t>(ms, 0, kJoinDurationMsMax);
}

void add_history_store(PlanBuilder& plan, NodeId join, const std::string& name,
                       StoreDeclaration rows) {
  rows.key = type_info<Bytes>();
  rows.layout.key = compose_layout("pair", {rows.layout.key, layout_of<Bytes>()});
  plan.add_store(join, name, rows, false);
  plan.plan().stores.back().is_keyed_by_record = false;
  plan.plan().stores.back().has_paired_keys = true;
}

}  // namespace

Handle add_asof_join(std::string_view name, const AsofInput& left, const AsofInput& right,
                     const JoinOutput& output, AsofPeriods periods) {
  PlanBuilder& plan = *left.group.plan;
  Handle ungrouped{left.group.plan, plan.group(left.group.group).parent};
  const JoinPlanner planner({ungrouped, left.types, left.rows}, name);
  if (!planner.accepts(right.group.plan)) {
    return ungrouped;
  }
  planner.require_name("stores");
  const AsofJoinSpec spec{{left.types, right.types, output},
                          {checked_asof_period(planner, "history", periods.history_ms),
                           checked_asof_period(planner, "grace period", periods.grace_ms)}};
  const std::string prefix = planner.next_name("KSTREAM-JOIN-", "");
  const std::vector<NodeId> inputs{input_with_shared_time(left.group, prefix + "-left"),
                                   input_with_shared_time(right.group, prefix + "-right")};
  const NodeId join = plan.add_node(
      Operator::kAsofJoin,
      {planner.add_step({inputs[0]}, prefix + "-this-join"),
       planner.add_step({inputs[1]}, prefix + "-other-join")},
      prefix,
      std::make_shared<JoinFactory<AsofJoin, AsofJoinSpec>>(spec, spec.periods.grace_ms + 1));
  planner.node(join).join_inputs = inputs;
  planner.node(join).traits.grace_ms = spec.periods.grace_ms;
  if (output.kind == JoinKind::kLeft) {
    planner.keep_null_keys(inputs.front());
  }
  add_private_store(plan, join, prefix + "-waiting", left.rows);
  plan.plan().stores.back().is_buffer = true;
  add_history_store(plan, join, prefix + "-history", right.rows);
  return planner.handle(join);
}

}  // namespace weir::internal
