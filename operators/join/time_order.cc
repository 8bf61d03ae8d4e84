#include "operators/join/grace_buffer.h"
#include "operators/join/join_operator.h"
#include "operators/join/join_planner.h"
#include "operators/task/release_pauses.h"
#include "operators/task/time_plan.h"

#include <weir/operators/internal/time_order.h>

#include <fmt/format.h>

#include <algorithm>

// The operator that holds records for a grace period and releases them by timestamp.

namespace weir::internal {
namespace {

class TimeOrder final : public JoinOperator {
 public:
  TimeOrder(const TimeOrderSpec& spec, const NodeSlot& slot, Wiring& wiring)
      : JoinOperator(slot, wiring),
        store_name_(slot.stores.front()),
        grace_ms_(spec.grace_ms),
        bounds_(store_bounds_of(wiring)),
        release_(release_pauses_of(wiring).declare(
            slot, store_name_,
            [this](ByteView /*cursor*/, Flow& cause) { check(release(cause)); })),
        released_(wiring.operator_time(store_name_)),
        buffer_(wiring.store(store_name_).store(), wiring.operator_time(slot.stores.front() + "#")),
        late_records_(spec.late_topic.has_value() ? &wiring.sink(*spec.late_topic) : nullptr),
        outlet_(spec.create_outlet(slot, wiring)),
        key_(spec.types.key()),
        value_(spec.types.value()) {
    subscribe(spec.types, wiring.emitter(slot.parents.front()),
              [this](const ErasedRecord& record, Flow& flow) { return receive(record, flow); });
  }

  void advance_time(Timestamp time, Flow& flow) override {
    release_.finish();
    released_ = std::max(released_, time - grace_ms_);
    check(release(flow));
  }

  Timestamp closing_time() override { return due_time(buffer_.latest_timestamp()); }
  Timestamp next_release_time() override {
    return add_or_max(buffer_.earliest_timestamp(), grace_ms_);
  }

  OperatorClock clock() override {
    return {.kind = "suppress",
            .time = released_ < 0 ? kNoTimestamp : add_or_max(released_, grace_ms_),
            .closes_at = due_time(buffer_.first_timestamp()),
            .close_rule = "oldest buffered record plus grace",
            .grace_ms = grace_ms_,
            .withholds_results = true,
            .stores = {store_name_}};
  }

 private:
  Timestamp due_time(const Result<Timestamp>& held) {
    check(held.status());
    return held.ok() && *held >= 0 ? add_or_max(*held, grace_ms_) : kNoTimestamp;
  }

  Status receive(const ErasedRecord& record, Flow& flow) {
    if (record.key == nullptr) {
      return drop(DropReason::kNullKey, flow);
    }
    if (site_.task.refuses_time(flow, store_name_)) {
      return {};
    }
    const Timestamp time = flow.record.timestamp;
    // Any later record sorts after those that are due, and the paused release reaches it in time.
    if (time <= released_) {
      release_.finish();
    }
    if (time < released_) {
      site_.task.late_records().add(
          {LateKind::kOrder, store_name_, add_or_max(released_ - time, grace_ms_), grace_ms_});
      if (late_records_ != nullptr) {
        outlet_->write(record, site_, *late_records_, flow);
      }
      return drop(DropReason::kLate, flow);
    }
    released_ = std::max(released_, time - grace_ms_);
    bounds_.make_room();
    WEIR_TRY(buffer_.add(join_key_of(record, *key_, flow).bytes,
                         record.value == nullptr ? NullableBytes() : value_->write(record.value),
                         flow.record));
    return release_.is_paused() ? Status() : release(flow);
  }

  Status release(const Flow& cause) {
    release_.begin();
    return buffer_.release(
        released_, cause, [&] { return release_.should_pause() && release_.pause(cause); },
        [&](Flow& flow) {
          run(flow, [&] { return forward(*flow.source, flow); });
          return site_.task.status();
        });
  }

  Status forward(const RecordView& held, Flow& flow) {
    ErasedRecord record;
    WEIR_TRY_ASSIGN(record.key, key_->read(held.key.view()));
    if (!held.value.is_null()) {
      WEIR_TRY_ASSIGN(record.value, value_->read(held.value.view()));
    }
    outlet_->forward(record, flow);
    return {};
  }

  std::string_view store_name_;
  std::int64_t grace_ms_;
  StoreBounds& bounds_;
  Release& release_;
  // Earlier records are late. Unlike the operator's time, it stays valid if the grace period changes.
  Timestamp& released_;
  GraceBuffer buffer_;
  SinkBuffer* late_records_;  // null without a topic for them
  std::unique_ptr<TimeOrderOutlet> outlet_;
  std::unique_ptr<ErasedSerde> key_;
  std::unique_ptr<ErasedSerde> value_;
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
  const NodeId node = plan.add_node({input_with_shared_time(input, name)}, name,
                                    std::make_shared<JoinFactory<TimeOrder, TimeOrderSpec>>(
                                        spec, is_valid ? spec.grace_ms + 1 : 1));
  plan.plan().nodes[node].orders_records = true;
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
