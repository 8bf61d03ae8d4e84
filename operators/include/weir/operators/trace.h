#pragma once

#include <weir/runtime/clock.h>
#include <weir/runtime/lanes.h>
#include <weir/runtime/record.h>

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

// Traces through session handlers: W3C Trace Context in the headers `traceparent` and `tracestate`
// of records. No tracer is needed; SessionProcessorOptions::on_span is where
// one is connected.

namespace weir {

inline constexpr std::string_view kTraceParent = "traceparent";
inline constexpr std::string_view kTraceState = "tracestate";

// Where one attempt at a record stands in its trace. Value.
struct TraceContext {
  std::array<std::uint8_t, 16> trace_id{};
  std::array<std::uint8_t, 8> parent_id{};  // the span that sent the record
  std::array<std::uint8_t, 8> span_id{};    // the attempt's own
  std::uint8_t flags = 0;
  std::string state;  // tracestate as it came; empty: none, or malformed

  bool is_sampled() const { return (flags & 1U) != 0; }
  // The headers of what the attempt sends, also of a request to another service: its span is the
  // parent. Outputs that have no traceparent of their own get them by themselves.
  std::string traceparent() const;
};

// An attempt that has ended, for a tracer: a span `process <topic>` of kind consumer. Borrows all.
struct SessionSpan {
  const TraceContext& trace;
  const TopicPartition& partition;
  const RecordView& record;
  NullableBytes session;
  std::uint32_t attempt = 1;
  Timestamp began = 0;
  Duration took{};
  const Outcome& outcome;
};

// Called on the workers' threads, for attempts at records with a valid traceparent only.
using OnSessionSpan = std::function<void(const SessionSpan&)>;

// The context of a record's headers, without a span_id. nullopt: there is no traceparent, several,
// or a malformed one, and then tracestate is not looked at; a malformed tracestate alone is left
// out.
std::optional<TraceContext> read_trace_context(HeadersView headers);

}  // namespace weir
