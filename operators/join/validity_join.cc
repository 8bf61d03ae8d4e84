#include "operators/join/join_operator.h"
#include "operators/join/join_planner.h"
#include "operators/join/keyed_records.h"
#include "operators/join/partner_values.h"
#include "operators/task/release_pauses.h"
#include "operators/task/stored_fractions.h"
#include "operators/task/task_trace.h"
#include "operators/task/timer_queue.h"

#include <weir/operators/timer_store.h>

#include <fmt/format.h>

#include <algorithm>
#include <optional>

// The join of two streams in which a left record is valid until a time of its own, or for ever.

namespace weir::internal {
namespace {

struct ValidityJoinSpec : JoinSpec {
  JoinValidity validity = {};
  bool has_unique_left = false;

  bool is_bounded() const { return validity.until.create != nullptr; }
};

// The positions in the node's stores.
enum ValidityStore : std::uint8_t { kValidityKeys, kValidityRows, kValidityExpiry };

// A left record is valid from its timestamp to its end, a right record only at its timestamp. Each
// is kept until its end is before the horizon: the join's time minus the grace period.
class ValidityJoin final : public JoinOperator {
 public:
  ValidityJoin(const ValidityJoinSpec& spec, const NodeSlot& slot, Wiring& wiring)
      : JoinOperator(slot, wiring),
        spec_(spec),
        store_name_(slot.stores[kValidityRows]),
        bounds_(store_bounds_of(wiring)),
        release_(release_pauses_of(wiring).declare(
            slot, store_name_,
            [this](ByteView /*cursor*/, Flow& /*cause*/) { check(expire(kNoTimestamp)); })),
        key_(spec.left.key()),
        left_values_(spec.left.value),
        results_(spec.output, slot, wiring),
        records_(wiring.store(slot.stores[kValidityKeys]).store(),
                 wiring.store(slot.stores[kValidityRows]).store()) {
    values_[kLeftSide] = spec.left.value();
    values_[kRightSide] = spec.right.value();
    if (spec.is_bounded()) {
      until_ = spec.validity.until.create();
      time_ = &wiring.operator_time(store_name_);
      stored_times_.emplace(wiring.operator_time(std::string(store_name_) + "#"));
      expiry_.emplace(wiring.store(slot.stores[kValidityExpiry]).store());
    }
    const std::vector<NodeId>& inputs = slot.plan->nodes[slot.id].join_inputs;
    for (const JoinSide side : {kLeftSide, kRightSide}) {
      subscribe(side == kLeftSide ? spec.left : spec.right,
                wiring.emitter(side == kLeftSide ? inputs.front() : inputs.back()),
                [this, side](const ErasedRecord& record, const Flow& flow) {
                  return receive(side, record, flow);
                });
    }
  }

  bool init() override {
    if (expiry_.has_value()) {
      check(expiry_->load());
    }
    if (stored_times_.has_value()) {
      stored_times_->init(*time_);
    }
    return false;
  }

  void advance_time(Timestamp time, Flow& /*flow*/) override { check(expire(time)); }

  OperatorClock clock() override {
    if (time_ == nullptr) {
      return {};
    }
    return {.kind = "join",
            .time = *time_,
            .grace_ms = spec_.validity.grace_ms,
            .stores = {store_name_, {}}};
  }

 private:
  using Row = KeyedRecords::Row;

  Timestamp horizon() const { return time_ == nullptr ? 0 : *time_ - spec_.validity.grace_ms; }
  ExactTime time_of(const Row& stored) const {
    return stored_times_.has_value() ? stored_times_->of(stored.timestamp, stored.nanos)
                                     : ExactTime{stored.timestamp, stored.nanos};
  }
  static ExactTime end_of(const Row& left) { return {left.end, left.end_nanos}; }
  bool covers(ExactTime start, const Row& left, ExactTime right) const {
    return !spec_.is_bounded() || (is_not_after(start, right) && right <= end_of(left));
  }

  Status receive(JoinSide side, const ErasedRecord& record, const Flow& flow) {
    if (record.key == nullptr || record.value == nullptr) {
      return drop(record.value == nullptr ? DropReason::kNullValue : DropReason::kNullKey, flow);
    }
    const Timestamp timestamp = flow.record.timestamp;
    bounds_.make_room();
    WEIR_TRY(expire(clock_.admit(site_.task.time_of(flow))));
    if (time_ != nullptr && timestamp < horizon()) {
      site_.task.late_records().add(
          {LateKind::kJoin, store_name_, *time_ - timestamp, spec_.validity.grace_ms});
      set_aside(DropReason::kLate, flow);
    }
    const JoinKey key = join_key_of(record, *key_, flow);
    WEIR_TRY(records_.select(key.bytes));
    return side == kLeftSide ? join_left(key, record.value, flow)
                             : join_right(key, record.value, flow);
  }

  Status join_right(const JoinKey& key, const void* value, const Flow& flow) {
    const ExactTime time = flow.exact_time();
    for (std::uint32_t i = 0; i < records_.size(kLeftSide); ++i) {
      bounds_.make_room();
      WEIR_TRY_ASSIGN(const Row left, records_.get(kLeftSide, i));
      if (!covers(time_of(left), left, time)) {
        continue;
      }
      WEIR_TRY_ASSIGN(const void* partner, left_values_.read(key.bytes, left.value));
      emit(key, partner, value, time_of(left), flow);
      if (spec_.has_unique_left) {
        return {};
      }
    }
    const Timestamp end = spec_.is_bounded() ? time.timestamp : INT64_MAX;
    return keep(kRightSide, key, value, {time.timestamp, end, {}, time.nanos}, flow);
  }

  Status join_left(const JoinKey& key, const void* value, const Flow& flow) {
    const ExactTime time = flow.exact_time();
    Row left{time.timestamp, INT64_MAX, {}, time.nanos};
    if (until_ != nullptr) {
      const auto end =
          *static_cast<const ExactTime*>(until_->invoke(key.object, value, nullptr, flow));
      left.end = end.timestamp;
      left.end_nanos = end.nanos;
      if (end < time) {
        return {};
      }
    }
    if (spec_.has_unique_left) {
      WEIR_TRY(require_no_overlap(left));
    }
    for (std::uint32_t i = 0; i < records_.size(kRightSide); ++i) {
      bounds_.make_room();
      WEIR_TRY_ASSIGN(const Row right, records_.get(kRightSide, i));
      if (right.end >= horizon() && covers(time, left, time_of(right))) {
        WEIR_TRY_ASSIGN(const void* partner, values_[kRightSide]->read(right.value));
        emit(key, value, partner, time_of(right), flow);
      }
    }
    while (spec_.has_unique_left && !spec_.is_bounded() && records_.size(kRightSide) > 0) {
      WEIR_TRY(records_.erase(kRightSide, 0));
    }
    return keep(kLeftSide, key, value, left, flow);
  }

  // Throws, so that the record follows processing.exception.handler.
  Status require_no_overlap(const Row& left) {
    for (std::uint32_t i = 0; i < records_.size(kLeftSide); ++i) {
      WEIR_TRY_ASSIGN(const Row other, records_.get(kLeftSide, i));
      if (time_of(other) <= end_of(left) &&
          ExactTime{left.timestamp, left.nanos} <= end_of(other)) {
        throw_returned(Error(
            Errc::kInvalidRecord,
            fmt::format("the join has unique_left, but the left records of one key at {} and {} "
                        "are valid at the same time; remove duplicates with distinct()",
                        other.timestamp, left.timestamp)));
      }
    }
    return {};
  }

  void emit(const JoinKey& key, const void* left, const void* right, ExactTime partner,
            const Flow& cause) {
    Flow flow = result_flow(cause, key, std::max(cause.exact_time(), partner));
    results_.emit(key.object, left, right, flow);
  }

  // Right records leave in their order of arrival, so only the first one needs a timer.
  Status keep(JoinSide side, const JoinKey& key, const void* value, Row row, const Flow& flow) {
    if (row.end < horizon()) {  // receive() has set it aside
      return skip(DropReason::kLate, flow);
    }
    row.value = values_[side]->write(value);
    WEIR_TRY(records_.push_back(side, row));
    return side == kLeftSide || records_.size(side) == 1 ? expire_later(key.bytes, row) : Status();
  }

  Status expire_later(ByteView key, const Row& row) {
    return expiry_.has_value() && row.end <= kTimerTimeMax
               ? expiry_->set(key, row.end, row.timestamp)
               : Status();
  }

  // The record that advanced the time matches none of these rows, so it need not wait for them.
  Status expire(Timestamp time) {
    if (!expiry_.has_value()) {
      return {};
    }
    release_.finish();
    *time_ = std::max(*time_, time);
    release_.begin();
    while (expiry_->next_time() < std::min(horizon(), kTimerTimeMax + 1)) {
      if (release_.should_pause() && release_.pause({})) {
        break;
      }
      WEIR_TRY_ASSIGN(const auto timer, expiry_->pop(expiry_->next_time()));
      if (timer.has_value()) {
        release_.begin_row(timer->key);
        const CauseScope cause(site_.task, TraceCause::Kind::kExpiry, *time_);
        WEIR_TRY(expire_key(timer->key));
      }
    }
    return {};
  }

  Status expire_key(ByteView key) {
    WEIR_TRY(records_.select(key));
    for (std::uint32_t i = 0; i < records_.size(kLeftSide);) {
      bounds_.make_room();
      WEIR_TRY_ASSIGN(const Row left, records_.get(kLeftSide, i));
      if (left.end < horizon()) {
        WEIR_TRY(records_.erase(kLeftSide, i));
      } else {
        ++i;
      }
    }
    while (records_.size(kRightSide) > 0) {
      bounds_.make_room();
      WEIR_TRY_ASSIGN(std::optional<Row> front, records_.erase_front(kRightSide, horizon()));
      if (front.has_value() && front->end >= horizon()) {
        // Expired rows never match, so they can wait and leave together with their successors.
        const Timestamp delay = spec_.validity.grace_ms / 8;
        front->end += front->end <= kTimerTimeMax - delay ? delay : 0;
        return expire_later(key, *front);
      }
    }
    return {};
  }

  const ValidityJoinSpec& spec_;
  std::string_view store_name_;  // the plan's
  StoreBounds& bounds_;
  Release& release_;
  std::unique_ptr<ErasedSerde> key_;
  std::array<std::unique_ptr<ErasedSerde>, 2> values_;
  PartnerValues left_values_;
  JoinResults results_;
  KeyedRecords records_;
  // These only with bounds.
  std::unique_ptr<ErasedFunction> until_;
  Timestamp* time_ = nullptr;
  std::optional<StoredTimes> stored_times_;
  std::optional<TimerQueue> expiry_;
};

// The upgrade check compares the parameters. With unique_left, matched records were never stored.
void add_validity_stores(const JoinPlanner& planner, NodeId join, const std::string& prefix,
                         const ValidityJoinSpec& spec, const StoreDeclaration& rows) {
  StoreDeclaration keys = rows;
  const StoreDeclaration bytes = declare_store<std::string, std::string>({});
  keys.value = {bytes.value.id, "bytes"};
  keys.layout.value = compose_layout("join", {bytes.layout.value});
  keys.schema.parameters =
      fmt::format("a join {}{}", spec.is_bounded() ? "with bounds" : "without bounds",
                  spec.has_unique_left ? " and unique left records" : "");
  planner.builder().add_store(join, prefix + "-join-keys", keys, false);
  planner.plan().stores.back().is_keyed_by_record = false;  // it cannot move without the others
  add_private_store(planner.builder(), join, prefix + "-join-records", rows);
  if (spec.is_bounded()) {
    keys.schema = timer_schema(TimerClock::kEventTime);
    planner.builder().add_store(join, prefix + "-join-expiry", keys, false);
    planner.plan().stores.back().is_keyed_by_record = false;
    planner.plan().stores.back().is_buffer = true;
  }
}

}  // namespace

Handle add_validity_join(const JoinInput& left, const JoinInput& right, const JoinOutput& output,
                         const JoinValidity& validity, const ValidityJoined& options) {
  const JoinPlanner planner(left, options.name);
  if (!planner.accepts(right.handle.plan)) {
    return left.handle;
  }
  if (validity.grace_ms < 0 || validity.grace_ms > kJoinDurationMsMax) {
    planner.refuse(fmt::format("has a grace period of {} ms: use 0 to {}", validity.grace_ms,
                               kJoinDurationMsMax));
  }
  planner.require_name("stores");
  const std::vector<NodeId> inputs{planner.partition_by_key(left, "-left"),
                                   planner.partition_by_key(right, "-right")};
  const std::vector<NodeId> sides{
      planner.add_step({inputs[0]}, planner.next_name("KSTREAM-JOINTHIS-", "-this-join")),
      planner.add_step({inputs[1]}, planner.next_name("KSTREAM-JOINOTHER-", "-other-join"))};
  const ValidityJoinSpec spec{{left.types, right.types, output}, validity, options.unique_left};
  const std::string name = planner.next_name("KSTREAM-JOIN-", "");
  const NodeId join = planner.builder().add_node(
      Operator::kValidityJoin, sides, name,
      std::make_shared<JoinFactory<ValidityJoin, ValidityJoinSpec>>(spec));
  planner.node(join).join_inputs = inputs;
  planner.node(join).traits.time = spec.is_bounded() ? TimeUse::kMeasures : TimeUse::kNone;
  StoreDeclaration rows = left.rows;
  rows.layout.value = compose_layout("either", {rows.layout.value, right.rows.layout.value});
  add_validity_stores(planner, join, name, spec, rows);
  return planner.handle(join);
}

}  // namespace weir::internal
