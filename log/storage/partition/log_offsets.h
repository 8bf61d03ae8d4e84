#pragma once

#include "log/storage/partition/unstable_transactions.h"

#include <weir/runtime/types.h>

#include <optional>

namespace weir::log {

struct WatermarkSlot;  // log/storage/partition/watermarks.h

// The log start, log end, durable end, high watermark and last stable offset of one log. Changes
// that concern read-only processes are published in the watermark slot.
//
// Threading: confined to its owner.
class LogOffsets {
 public:
  // Unless the log is replicated, the high watermark follows the durable end. `slot` may be null.
  LogOffsets(bool replicated, WatermarkSlot* slot) : replicated_(replicated), slot_(slot) {}

  Offset start() const { return start_; }
  Offset end() const { return end_; }
  Offset durable_end() const { return durable_end_; }
  Offset high_watermark() const { return high_watermark_; }
  Offset last_stable() const;

  // A log that is durable up to `end`. The high watermark is clamped to [start, end].
  void reset(Offset start, Offset end, Offset high_watermark, UnstableTransactions unstable);
  // A read-only log, as the writer published it.
  void follow(Offset start, Offset end, Offset high_watermark, Offset last_stable);
  bool follows(Offset start, Offset high_watermark, std::optional<Offset> last_stable) const;

  void set_start(Offset start);
  void set_end(Offset end) { end_ = end; }
  void advance_durable_end(Offset end);
  // Returns whether it moved. It never passes the log end.
  bool advance_high_watermark(Offset offset);
  // Before a truncation: lowers the log start and the high watermark to at most `limit`.
  void lower_to(Offset limit);

  UnstableTransactions& transactions() { return unstable_; }
  void stop_publishing() { slot_ = nullptr; }

 private:
  void publish();

  const bool replicated_;
  WatermarkSlot* slot_;
  Offset start_;
  Offset end_;
  Offset durable_end_;
  Offset high_watermark_;
  UnstableTransactions unstable_;
  std::optional<Offset> published_last_stable_;  // of a read-only log
};

}  // namespace weir::log
