#include "operators/join/holding_operator.h"
#include "operators/join/join_planner.h"

#include <weir/operators/internal/time_order.h>

#include <fmt/format.h>

// The operator that holds records for a grace period and releases them by event time.

namespace weir::internal {
namespace {

class TimeOrder final : public HoldingOperator {
 public:
  TimeOrder(const TimeOrderSpec& spec, const NodeSlot& slot, Wiring& wiring)
      : HoldingOperator({"suppress", spec.grace_ms, GraceBuffer::Rank::kFraction, spec.types}, slot,
                        wiring),
        grace_ms_(spec.grace_ms),
        late_records_(spec.late_topic.has_value() ? &wiring.sink(*spec.late_topic) : nullptr),
        outlet_(spec.create_outlet(slot, wiring)) {
    subscribe(spec.types, wiring.emitter(slot.parents.front()),
              [this](const ErasedRecord& record, Flow& flow) { return receive(record, flow); });
  }

 private:
  Status receive(const ErasedRecord& record, Flow& flow) {
    if (record.key == nullptr) {
      return drop(DropReason::kNullKey, flow);
    }
    if (site_.task.refuses_time(flow, store_name_)) {
      return {};
    }
    if (!is_late(flow)) {
      return hold(record, flow);
    }
    report_late(LateKind::kOrder, flow, grace_ms_);
    if (late_records_ == nullptr) {
      return drop(DropReason::kLate, flow);
    }
    outlet_->write(record, site_, *late_records_, flow);
    return skip(DropReason::kLate, flow);
  }

  Status on_release(const ErasedRecord& record, Flow& flow) override {
    outlet_->forward(record, flow);
    return {};
  }

  std::int64_t grace_ms_;
  SinkBuffer* late_records_;  // null without a topic for them
  std::unique_ptr<TimeOrderOutlet> outlet_;
};

}  // namespace

GroupId add_time_order(const GroupInput& input, const StoreDeclaration& rows,
                       const TimeOrderSpec& spec) {
  PlanBuilder& plan = *input.plan;
  const std::string name(rows.name);
  const bool is_valid = spec.grace_ms >= 0 && spec.grace_ms <= kJoinDurationMsMax;
  if (!is_valid) {
    plan.mistake(fmt::format("in_time_order '{}' has a grace period of {} ms: use 0 to {}", name,
                             spec.grace_ms, kJoinDurationMsMax));
  }
  const NodeId node =
      plan.add_node(Operator::kTimeOrder, {input_with_shared_time(input, name)}, name,
                    std::make_shared<JoinFactory<TimeOrder, TimeOrderSpec>>(
                        spec, is_valid ? spec.grace_ms + 1 : 1));
  plan.plan().nodes[node].traits.grace_ms = spec.grace_ms;
  add_private_store(plan, node, name, rows);
  plan.plan().stores.back().is_buffer = true;
  if (spec.late_topic.has_value()) {
    // Only declares the topic. The operator writes to it.
    plan.add_sink(*spec.late_topic, node, std::make_shared<const PassFactory>(),
                  {.layout = rows.layout});
  }
  return plan.add_group(node, false, false);
}

}  // namespace weir::internal
