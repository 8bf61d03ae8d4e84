#include "operators/join/stream_join.h"

#include "operators/join/row_encoder.h"
#include "operators/join/unmatched_records.h"
#include "operators/task/release_pauses.h"
#include "operators/task/store_lateness.h"
#include "operators/task/stored_fractions.h"
#include "operators/task/task_trace.h"

#include <weir/operators/internal/processor_host.h>
#include <weir/operators/task_time.h>
#include <weir/runtime/logger.h>
#include <weir/state/timed_store.h>

#include <algorithm>
#include <functional>
#include <optional>

namespace weir::internal {
namespace {

// Joins each record with the other side's window store and then adds it to its own.
class WindowedJoin : public JoinOperator {
 public:
  OperatorClock clock() override {
    const Timestamp due = next_release_time();
    const bool is_self_join = spec_.window_stores[0] == spec_.window_stores[1];
    return {.kind = "join",
            .time = time_,
            .closes_at = due == INT64_MAX ? kNoTimestamp : due,
            .close_rule = "oldest unmatched record plus join window and grace",
            .grace_ms = spec_.grace_ms,
            .withholds_results = !spec_.unmatched_store.empty(),
            .stores = {spec_.window_stores[0],
                       is_self_join ? std::string_view() : spec_.window_stores[1]}};
  }

  bool init() override {
    stored_times_.init(time_);
    return false;
  }

 protected:
  struct Arrival {
    JoinSide side = kLeftSide;
    JoinKey key;
    const void* value = nullptr;
  };

  WindowedJoin(const StreamJoinSpec& spec, const NodeSlot& slot, Wiring& wiring)
      : JoinOperator(slot, wiring),
        spec_(spec),
        time_(wiring.operator_time(spec.window_stores[kLeftSide])),
        stored_times_(wiring.operator_time(spec.window_stores[kLeftSide] + "#")),
        key_(spec.left.key()),
        values_{spec.right.value(), spec.left.value()},
        encoders_{RowEncoder(*values_[0], wiring.task()), RowEncoder(*values_[1], wiring.task())},
        results_(spec.output, slot, wiring),
        windows_{state::WindowByteStore(wiring.store(spec.window_stores[0]).store()),
                 state::WindowByteStore(wiring.store(spec.window_stores[1]).store())} {
    JoinSide side = kLeftSide;
    for (const NodeId input : slot.plan->nodes[slot.id].join_inputs) {
      subscribe(side == kLeftSide ? spec.left : spec.right, wiring.emitter(input),
                [this, side](const ErasedRecord& record, const Flow& flow) {
                  return receive({side, join_key_of(record, *key_, flow), record.value}, flow);
                });
      side = kRightSide;
    }
  }

  virtual Status join(const Arrival& record, const Flow& flow) = 0;

  // Emits a result per partner, oldest first. `on_partner` is called with its time before.
  template <class OnPartner>
  Status join_partners(const Arrival& record, const Flow& flow, OnPartner on_partner) {
    const JoinSide other = other_side(record.side);
    const Timestamp timestamp = flow.record.timestamp;
    const auto join_row = [&](const state::TimedRow& row) -> Status {
      const FractionalValue stored = FractionalValue::parse(row.value);
      const ExactTime time = stored_times_.of(row.time, stored.nanos);
      if (!is_in_window(record.side, flow.exact_time(), time)) {
        return {};
      }
      WEIR_TRY(on_partner(time));
      WEIR_TRY_ASSIGN(const void* partner, values_[other]->read(stored.value));
      emit(record, partner, std::max(flow.exact_time(), time), flow);
      site_.task.timer().step();  // so that a slow fan-out ends the run after this record
      return {};
    };
    Status joined;
    const Timestamp from = std::max(shift_time(timestamp, -spec_.reach_ms[other]),
                                    std::min(windows_[other].visible_from(), needed_from()));
    WEIR_TRY(windows_[other].fetch(
        record.key.bytes,
        {.from = from, .to = window_end(record.side, timestamp), .includes_expired = true},
        [&](const state::TimedRow& row) {
          joined = join_row(row);
          return joined.ok();
        }));
    return joined;
  }

  // Decides within the first and the last millisecond of the window of a record on `side`.
  bool is_in_window(JoinSide side, ExactTime time, ExactTime partner) const {
    const Timestamp first = shift_time(time.timestamp, -spec_.reach_ms[other_side(side)]);
    const Timestamp last = shift_time(time.timestamp, spec_.reach_ms[side]);
    return (partner.timestamp != first || is_not_after({first, time.nanos}, partner)) &&
           (partner.timestamp != last || is_not_after(partner, {last, time.nanos}));
  }

  // Valid until the next call.
  ByteView stored_value(const Arrival& record, const Flow& flow) {
    return FractionalValue{flow.exact_time().nanos, encoders_[record.side].encode(record.value)}
        .stored(scratch_);
  }

  void emit(const Arrival& record, const void* partner, ExactTime time, const Flow& cause) {
    Flow flow = result_flow(cause, record.key, time);
    const bool is_left = record.side == kLeftSide;
    results_.emit(record.key.object, is_left ? record.value : partner,
                  is_left ? partner : record.value, flow);
  }

  Timestamp window_end(JoinSide side, Timestamp timestamp) const {
    return std::max<Timestamp>(0, shift_time(timestamp, spec_.reach_ms[side]));
  }

  // At the end of the input, the last results of one side can be far ahead of what the other still
  // withholds. The stores must not expire their rows by those.
  Timestamp needed_from() const {
    return clock_.is_limited() ? shift_time(time_, -spec_.retention_ms()) : INT64_MAX;
  }

  const StreamJoinSpec& spec_;
  Timestamp& time_;
  StoredTimes stored_times_;
  std::unique_ptr<ErasedSerde> key_;
  std::array<std::unique_ptr<ErasedSerde>, 2> values_;
  std::array<RowEncoder, 2> encoders_;

  void retain_rows() const {
    for (const state::WindowByteStore& rows : windows_) {
      rows.retain_from(needed_from());
    }
  }

 private:
  Status receive(const Arrival& record, const Flow& flow) {
    if (record.key.object != nullptr &&
        site_.task.refuses_time(flow, spec_.window_stores[record.side])) {
      return {};
    }
    windows_[record.side].prefetch_put(record.key.bytes, flow.record.timestamp);
    WEIR_TRY(join(record, flow));
    retain_rows();
    if (record.key.object == nullptr) {
      return {};
    }
    NullableBytes value;
    if (record.value != nullptr) {
      value = stored_value(record, flow);
    }
    const Timestamp timestamp = flow.record.timestamp;
    WEIR_TRY_ASSIGN(const bool is_stored,
                    windows_[record.side].put(record.key.bytes, timestamp, value, timestamp));
    const Timestamp last_partner = std::max(timestamp, window_end(record.side, timestamp));
    if (is_stored && shift_time(last_partner, spec_.grace_ms) >= time_) {
      return {};
    }
    site_.task.late_records().add(
        {LateKind::kJoin, spec_.window_stores[record.side], time_ - timestamp, spec_.grace_ms});
    if (is_stored) {
      set_aside(DropReason::kLate, flow);
      return {};
    }
    const Timestamp kept_until = shift_time(timestamp, spec_.retention_ms() - spec_.grace_ms - 1);
    note_needed_grace(site_.task, spec_.window_stores[record.side],
                      time_ - std::min(last_partner, kept_until));
    return drop(DropReason::kLate, flow);
  }

  JoinResults results_;
  std::array<state::WindowByteStore, 2> windows_;
  std::string scratch_;
};

class TwoStreamJoin final : public WindowedJoin {
 public:
  TwoStreamJoin(const StreamJoinSpec& spec, const NodeSlot& slot, Wiring& wiring)
      : WindowedJoin(spec, slot, wiring),
        host_(wiring.processor_host()),
        bounds_(store_bounds_of(wiring)) {
    if (!spec.unmatched_store.empty()) {
      unmatched_.emplace(
          wiring.store(spec.unmatched_store).store(),
          std::array{spec.reach_ms[0] + spec.grace_ms, spec.reach_ms[1] + spec.grace_ms});
      committed_trigger_ = &wiring.operator_time(spec.unmatched_store + "#");
      release_ = &release_pauses_of(wiring).declare(
          slot, spec.unmatched_store, [this](ByteView cursor, Flow& cause) {
            run(cause, [&] { return release_unmatched(cursor, cause); });
          });
    }
  }

  bool init() override {
    retain_rows();
    if (unmatched_.has_value()) {
      check(unmatched_->load(*committed_trigger_));
    }
    return WindowedJoin::init();
  }

  // The trigger may decrease, which is safe because a change is committed with all inputs.
  void flush_buffered(Timestamp /*stream_time*/, bool /*early*/) override {
    if (unmatched_.has_value()) {
      *committed_trigger_ = unmatched_->trigger();
    }
  }

  void advance_time(Timestamp time, Flow& flow) override {
    finish_release();
    time_ = std::max(time_, time);
    if (unmatched_.has_value()) {
      unmatched_->begin_release(time_);
      run(flow, [&] { return release_unmatched(kByTime, flow); });
    }
  }

  Timestamp closing_time() override {
    return unmatched_.has_value() ? unmatched_->closing_time() : kNoTimestamp;
  }

  Timestamp next_release_time() override {
    return unmatched_.has_value() ? unmatched_->next_release_time() : INT64_MAX;
  }

 private:
  // What caused a release. This is its cursor, because the released rows are deleted.
  static constexpr ByteView kByRecord = "record";
  static constexpr ByteView kByTime = "time";

  void finish_release() {
    if (release_ != nullptr) {
      release_->finish();
    }
  }

  Status join(const Arrival& record, const Flow& flow) override {
    finish_release();
    const Timestamp timestamp = flow.record.timestamp;
    const JoinKind kind = spec_.output.kind;
    const bool is_outer =
        kind == JoinKind::kOuter || (kind == JoinKind::kLeft && record.side == kLeftSide);
    time_ = std::max(time_, clock_.admit(site_.task.time_of(flow)));
    bounds_.make_room();
    if (record.value == nullptr) {
      return drop(DropReason::kNullValue, flow);
    }
    if (record.key.object == nullptr) {
      return is_outer ? keep_or_emit(record, flow) : drop(DropReason::kNullKey, flow);
    }
    if (timestamp >= time_ && starts_release(record.side)) {
      unmatched_->begin_release(time_);
      WEIR_TRY(release_unmatched(kByRecord, flow));
    }
    std::optional<Timestamp> matched;  // the timestamp of the latest partner
    WEIR_TRY(join_partners(record, flow, [&](ExactTime partner) {
      finish_release();
      const bool is_first = std::exchange(matched, partner.timestamp) != partner.timestamp;
      return is_first && unmatched_.has_value() ? remove_matched(record, partner.timestamp, flow)
                                                : Status();
    }));
    const bool is_matched = matched.has_value();
    if (awaits_match_) [[unlikely]] {
      awaits_match_ = !is_matched && !warn_of_misses(record.side, timestamp);
    }
    return is_outer && !is_matched ? keep_or_emit(record, flow) : Status();
  }

  // The record's partners of this timestamp no longer wait. Requires: unmatched_.
  Status remove_matched(const Arrival& record, Timestamp partners, const Flow& flow) {
    const auto is_partner = [&](ByteView stored) {
      return is_in_window(record.side, flow.exact_time(),
                          stored_times_.of(partners, FractionalValue::parse(stored).nanos));
    };
    return unmatched_->remove({partners, other_side(record.side), record.key.bytes},
                              flow.record.timestamp, std::cref(is_partner));
  }

  // Counts a record without a partner, and returns whether it has warned.
  bool warn_of_misses(JoinSide side, Timestamp timestamp) {
    constexpr std::uint64_t kMissesMax = 1000;
    ++misses_[side];
    last_misses_[side] = timestamp;
    if (std::min(misses_[0], misses_[1]) < kMissesMax) {
      return false;
    }
    WEIR_WARN(
        "a join has found no pair among {} records of each input; unless pairs are that rare, "
        "check "
        "the keys, time units and time zones of both join={} left_time={} right_time={}",
        kMissesMax, site_.name, event_time_text(last_misses_[kLeftSide]),
        event_time_text(last_misses_[kRightSide]));
    return true;
  }

  Status keep_or_emit(const Arrival& record, const Flow& flow) {
    const Timestamp timestamp = flow.record.timestamp;
    if (unmatched_.has_value() && record.key.object != nullptr &&
        shift_time(window_end(record.side, timestamp), spec_.arrival_grace_ms) >= time_) {
      return unmatched_->add({timestamp, record.side, record.key.bytes},
                             stored_value(record, flow));
    }
    finish_release();
    emit(record, nullptr, flow.exact_time(), flow);
    return {};
  }

  bool starts_release(JoinSide side) {
    if (!unmatched_.has_value() || !unmatched_->is_release_due(side, time_)) {
      return false;
    }
    if (spec_.emit_interval_ms > 0) {
      const Timestamp now = host_.wall_clock_time();
      if (now < next_release_) {
        return false;
      }
      next_release_ = shift_time(now, spec_.emit_interval_ms);
    }
    return true;
  }

  Status release_unmatched(ByteView cursor, const Flow& cause) {
    release_->begin();
    return unmatched_->release(
        time_, cursor == kByRecord ? std::optional(cause.record.timestamp) : std::nullopt,
        [&] { return release_->should_pause() && release_->pause(cause, cursor); },
        [&](const UnmatchedKey& row, ByteView stored) -> Status {
          const auto [nanos, bytes] = FractionalValue::parse(stored);
          bounds_.make_room();
          release_->begin_row(row.key, row.side);
          WEIR_TRY_ASSIGN(const void* key, key_->read(row.key));
          WEIR_TRY_ASSIGN(const void* value, values_[row.side]->read(bytes));
          // If the joiner fails, this is the dead-letter record, not the one that advanced the time.
          const RecordView source{row.key, bytes, kNoOffset, row.timestamp, {}};
          Flow flow = cause;
          flow.source = &source;
          const CauseScope closed(site_.task, TraceCause::Kind::kWindow, time_);
          emit({row.side, {key, row.key}, value}, nullptr, {row.timestamp, nanos}, flow);
          return {};
        });
  }

  ProcessorHost& host_;
  StoreBounds& bounds_;
  std::optional<UnmatchedRecords> unmatched_;
  Timestamp* committed_trigger_ = nullptr;  // with unmatched_
  Release* release_ = nullptr;              // with unmatched_
  Timestamp next_release_ = 0;              // wall-clock time
  bool awaits_match_ = true;                // until the task's first pair, or the warning
  std::array<std::uint64_t, 2> misses_ = {};
  std::array<Timestamp, 2> last_misses_ = {};
};

// Each record is joined first as the left and then as the right side, with one store for both.
class SelfJoin final : public WindowedJoin {
 public:
  SelfJoin(const StreamJoinSpec& spec, const NodeSlot& slot, Wiring& wiring)
      : WindowedJoin(spec, slot, wiring) {}

 private:
  Status join(const Arrival& record, const Flow& flow) override {
    if (record.key.object == nullptr || record.value == nullptr) {
      return drop(record.value == nullptr ? DropReason::kNullValue : DropReason::kNullKey, flow);
    }
    const Timestamp timestamp = flow.record.timestamp;
    time_ = std::max(time_, clock_.admit(timestamp));
    WEIR_TRY(join_partners(record, flow, [](ExactTime /*partner*/) { return Status(); }));
    bool joins_itself = timestamp > shift_time(time_, 1 - spec_.retention_ms());
    const auto join_itself = [&] {
      if (std::exchange(joins_itself, false)) {
        emit(record, record.value, flow.exact_time(), flow);
      }
    };
    WEIR_TRY(join_partners({kRightSide, record.key, record.value}, flow, [&](ExactTime partner) {
      if (partner.timestamp > timestamp) {
        join_itself();
      }
      return Status();
    }));
    join_itself();
    return {};
  }
};

}  // namespace

FactoryPtr stream_join_factory(const StreamJoinSpec& spec) {
  if (spec.window_stores[kLeftSide] == spec.window_stores[kRightSide]) {
    return std::make_shared<JoinFactory<SelfJoin, StreamJoinSpec>>(spec);
  }
  const std::int64_t delay_ms =
      spec.unmatched_store.empty() ? 0 : std::ranges::max(spec.reach_ms) + spec.grace_ms + 1;
  return std::make_shared<JoinFactory<TwoStreamJoin, StreamJoinSpec>>(spec, delay_ms);
}

}  // namespace weir::internal
