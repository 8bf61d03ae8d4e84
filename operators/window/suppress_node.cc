#include "operators/calendar/window_shape.h"
#include "operators/plan/time_plan.h"
#include "operators/task/node_clock.h"
#include "operators/task/task_trace.h"
#include "operators/window/suppress_buffer.h"

#include <weir/operators/internal/suppress_node.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::internal {
namespace {

// Except for sessions, Kafka Streams counts the initial aggregate of a new key toward the bound.
// Its size is not known here, so this is a lower estimate.
std::size_t initial_aggregate_bytes(const SuppressOptions& options) {
  return options.windows != nullptr && options.windows->kind == WindowKind::kSession ? 0 : 1;
}

}  // namespace

SuppressNodeBase::SuppressNodeBase(const NodeSlot& slot, Wiring& wiring,
                                   const SuppressOptions& options)
    : site_{wiring.task(), slot.name},
      options_(options),
      sends_old_values_(slot.sends_old_values),
      clock_(node_clock_of(wiring)),
      released_through_(wiring.operator_time(slot.stores.front())),
      buffer_(std::make_unique<SuppressBuffer>(
          wiring.store(slot.stores.front()).store(),
          release_pauses_of(wiring).declare(
              slot, slot.stores.front(),
              [this](ByteView /*cursor*/, Flow& cause) { check(release(cause)); }),
          initial_aggregate_bytes(options))) {}

SuppressNodeBase::~SuppressNodeBase() = default;

bool SuppressNodeBase::init() {
  check(buffer_->load(released_through_));
  return false;
}

void SuppressNodeBase::check(Status status) {
  if (!status.ok()) {
    site_.task.fail(
        std::move(status).error().with_context("store " + buffer_->store().options().name),
        FailureKind::kInfrastructure);
  }
}

Timestamp SuppressNodeBase::window_end(ByteView key) const {
  if (options_.windows == nullptr) {
    return kNoTimestamp;
  }
  const std::size_t times = options_.windows->kind == WindowKind::kSession ? 2 : 1;
  return options_.windows->end_of(
      load_be<Timestamp>(key.substr(key.size() - (times * sizeof(Timestamp))).data()));
}

void SuppressNodeBase::hold(const SuppressedChange& change, Flow& flow) {
  if (site_.task.refuses_time(flow, buffer_->store().options().name)) {
    return;
  }
  const Timestamp time = flow.record.timestamp;
  if (options_.until_window_closes && time < released_through_ &&
      window_end(change.key) <= released_through_) [[unlikely]] {
    site_.task.late_records().add({LateKind::kSuppress, buffer_->store().options().name,
                                   add_or_max(released_through_ - time, options_.delay_ms),
                                   options_.delay_ms});
  }
  const Timestamp buffer_time = options_.until_window_closes ? window_end(change.key) : time;
  // Any other update sorts after those that are due, and the paused release reaches it in time.
  if (buffer_->release().is_paused()) [[unlikely]] {
    const Result<bool> is_due = buffer_->is_due(change.key, released_through_);
    check(is_due.status());
    if (buffer_time <= released_through_ || (is_due.ok() && *is_due)) {
      buffer_->release().finish();
    }
  }
  check(buffer_->put(change.key, {.context = flow.record,
                                  .forwarded_value = change.old_value,
                                  .old_value = change.old_value,
                                  .new_value = change.new_value,
                                  .buffer_time = buffer_time}));
  // Unless the schedule flushes it, the window's cache has updates from before the clock's limit.
  // The later ones are at most the lag older than this one.
  const NodeRelease& plan = clock_.plan();
  const std::int64_t lag_ms = plan.role == ReleaseRole::kNone ? plan.record_lag_ms.value_or(0) : 0;
  advance_time(std::min(clock_.admit(time), time - lag_ms), flow);
  if (is_over_bound()) {
    const bool by_records = buffer_->size() > options_.records_max;
    site_.task.fail(Error(
        Errc::kNoSpace,
        fmt::format(
            "the buffer of suppress '{}' exceeds its limit of {} {}; raise max_{}() or use {}",
            site_.name, by_records ? options_.records_max : options_.bytes_max,
            by_records ? "records" : "bytes", by_records ? "records" : "bytes",
            options_.until_window_closes ? "Emit::kOnClose" : "emit_early_when_full()")));
  }
  if (buffer_->store().needs_early_commit()) {
    site_.task.set_awaits_commit(true);
    site_.task.interrupt();
  }
}

bool SuppressNodeBase::is_over_bound() const {
  return buffer_->size() > options_.records_max || buffer_->bytes() > options_.bytes_max;
}

void SuppressNodeBase::advance_time(Timestamp time, Flow& flow) {
  if (time >= options_.delay_ms) {
    released_through_ = std::max(released_through_, time - options_.delay_ms);
  }
  if (!buffer_->release().is_paused()) {
    check(release(flow));
  }
  if (is_over_bound()) {
    buffer_->release().finish();  // updates that are due do not count
  }
}

Status SuppressNodeBase::release(const Flow& cause) {
  buffer_->release().begin();
  while (
      buffer_->size() > 0 && !site_.task.failed() &&
      (buffer_->first_time() <= released_through_ || (options_.emits_early && is_over_bound()))) {
    if (buffer_->release().should_pause() && !is_over_bound() && buffer_->pause(cause)) {
      break;
    }
    WEIR_TRY(release_first(cause));
  }
  return buffer_->delete_taken();
}

Status SuppressNodeBase::release_first(const Flow& cause) {
  WEIR_TRY_ASSIGN(const SuppressBuffer::Taken taken, buffer_->take_first(released_through_));
  const BufferedUpdate& update = taken.update;
  if (options_.until_window_closes && update.new_value.is_null()) {
    return {};
  }
  buffer_->release().begin_row(taken.key);
  Flow flow{.record = update.context, .key_bytes = ByteView(taken.key), .has_key_bytes = true};
  flow.record.stream_time = cause.record.stream_time;
  const CauseScope held(site_.task, flow.record);
  site_.guard(flow, [&] {
    forward(
        {taken.key, update.new_value, sends_old_values_ ? update.forwarded_value : NullableBytes()},
        flow);
  });
  return {};
}

Timestamp SuppressNodeBase::next_release_time() {
  return buffer_->size() == 0 ? INT64_MAX : add_or_max(buffer_->first_time(), options_.delay_ms);
}

OperatorClock SuppressNodeBase::clock() {
  OperatorClock now{.kind = "suppress",
                    .grace_ms = options_.delay_ms,
                    .withholds_results = true,
                    .stores = {buffer_->store().options().name, {}}};
  if (released_through_ >= 0) {
    now.time = add_or_max(released_through_, options_.delay_ms);
  }
  if (buffer_->size() > 0) {
    now.closes_at = next_release_time();
    now.close_rule =
        options_.until_window_closes ? "end plus grace" : "first update plus time limit";
    now.window_end = options_.until_window_closes ? buffer_->first_time() : kNoTimestamp;
  }
  return now;
}

Timestamp SuppressNodeBase::closing_time() {
  return buffer_->size() == 0 ? kNoTimestamp : add_or_max(buffer_->last_time(), options_.delay_ms);
}

}  // namespace weir::internal
