#pragma once

#include <weir/operators/app.h>
#include <weir/operators/app_snapshot.h>
#include <weir/runtime/bytes.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

// The changes of one key's state with their causes (docs/adr/0078-why.md).

namespace weir::internal {

struct TraceCause {
  // All but kRecord are the passing of time. kRelease stands for any other result that was withheld.
  enum class Kind : std::uint8_t { kRecord, kTimer, kExpiry, kWindow, kRelease };

  Kind kind = Kind::kRelease;
  RecordPlace place = {};  // only kRecord has more than a timestamp
  // Sorts the effects in all tasks: it never decreases in a task, or on the way to the next one.
  Timestamp moment = kNoTimestamp;
};

// The rows of a store, or the records that an operator drops.
struct TracedRows {
  std::string name = {};
  // The time of a window, session or version is a part of the key, as in an output topic.
  std::string key_layout = {};
  std::string value_layout = {};
  bool has_paired_keys = false;  // the key of the record, and that of an element
};

struct TraceEvent {
  const TracedRows& rows;
  const TraceCause& cause;
  ByteView key;
  NullableBytes before = {};
  NullableBytes after = {};
  std::string_view drop_reason = {};  // empty for a change
};

// Threading: implementations are thread-safe.
class KeyTracer {
 public:
  virtual ~KeyTracer() = default;
  virtual bool selects(const TracedRows& rows, ByteView key) = 0;
  // Of a selected key, in the order of each task. A write may have left the value as it was.
  virtual void add(const TraceEvent& event) = 0;
};

// Turns off what would merge the changes of a row, or let threads choose their order.
AppOptions traced_options(AppOptions options);
// A copy that reports to `tracer`. Its records carry their causes in a header, so run it only with
// traced_options(), on a log that keeps nothing.
Topology with_key_tracer(const Topology& topology, std::shared_ptr<KeyTracer> tracer);

}  // namespace weir::internal
