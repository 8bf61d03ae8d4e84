#pragma once

#include "operators/session/lanes_attempt.h"
#include "operators/session/session_effects.h"

#include <weir/operators/session.h>
#include <weir/runtime/clock.h>

#include <optional>

namespace weir::internal {

// What a context of either kind does with the attempt's scope. Borrows it.
template <class Base>
class ScopedContext : public Base, public LanesAttempt {
 public:
  ScopedContext(SessionEffects::Scope& scope, const Clock& clock, Duration handler_timeout)
      : scope_(scope),
        clock_(clock),
        handler_timeout_(handler_timeout),
        started_(handler_timeout > Duration::zero() ? clock.monotonic() : MonotonicTime()) {}
  Result<NullableBytes> get(ByteView name) override { return scope_.get(name); }
  Status put(ByteView name, NullableBytes value) override { return scope_.put(name, value); }
  void use_value_type(ByteView name, LayoutFunction layout) override {
    scope_.use_value_type(name, layout);
  }
  bool has_expiring_state() const override { return scope_.has_ttl(); }
  bool has_newer_record() const override {
    // Decoding a record changes nothing that the handler can see.
    return scope_.has_newer_record(const_cast<ScopedContext&>(*this));  // NOLINT(*-const-cast)
  }
  void set_input_check(InputCheck check) override { scope_.set_input_check(check); }
  void limit_waiting(std::size_t count) override { scope_.limit_waiting(count); }
  void treat_as_history(bool has_event_times) override { scope_.treat_as_history(has_event_times); }
  void add_calls(int count) override { scope_.add_calls(count); }
  std::span<const RecordView* const> waiting() const override { return scope_.waiting(); }
  void take_waiting(std::size_t count) override { scope_.take_waiting(count); }
  Status emit(std::uint32_t output, const RecordRef& record) override {
    if (trace_ == nullptr || has_own_trace(record.headers)) {
      return scope_.emit(output, record);
    }
    Headers headers(record.headers);
    headers.remove(kTraceParent);
    headers.remove(kTraceState);
    headers.add(kTraceParent, ByteView(trace_->traceparent()));
    if (!trace_->state.empty()) {
      headers.add(kTraceState, ByteView(trace_->state));
    }
    RecordRef traced = record;
    traced.headers = headers.view();
    return scope_.emit(output, traced);
  }

 protected:
  // Of the record, for its outputs; outlives the context.
  void set_trace(const TraceContext* trace) { trace_ = trace; }
  bool is_overdue() const {
    return handler_timeout_ > Duration::zero() && clock_.monotonic() - started_ >= handler_timeout_;
  }

 private:
  SerdeContext* serde_context(std::optional<std::uint32_t> output, RecordSide side,
                              const void* type) override {
    return scope_.serde_context(output, side, type);
  }
  void note_serde_failure(const Error& error) override { scope_.note_serde_failure(error); }
  const RecordView* input_record() const override { return &scope_.record(); }

  // The handler's; a copy of what came with the record is none. Requires: trace_.
  bool has_own_trace(HeadersView headers) const {
    if (!headers.last(kTraceParent).has_value()) {
      return false;
    }
    const std::optional<TraceContext> given = read_trace_context(headers);
    return !given.has_value() || given->parent_id != trace_->parent_id;
  }

  SessionEffects::Scope& scope_;
  const Clock& clock_;
  const Duration handler_timeout_;
  const MonotonicTime started_;
  const TraceContext* trace_ = nullptr;
};

}  // namespace weir::internal
