#include "log/storage/partition/log_offsets.h"

#include "log/storage/partition/watermarks.h"

#include <weir/runtime/assert.h>

#include <algorithm>
#include <utility>

namespace weir::log {

Offset LogOffsets::last_stable() const {
  // Records of an open transaction may have been deleted.
  return std::max(start_, published_last_stable_
                              ? std::min(*published_last_stable_, high_watermark_)
                              : unstable_.last_stable(high_watermark_));
}

void LogOffsets::reset(Offset start, Offset end, Offset high_watermark,
                       UnstableTransactions unstable) {
  WEIR_ASSERT(start <= end);
  start_ = start;
  end_ = end;
  durable_end_ = end;
  high_watermark_ = std::clamp(high_watermark, start, end);
  unstable_ = std::move(unstable);
  unstable_.advance(high_watermark_);
  publish();
}

void LogOffsets::follow(Offset start, Offset end, Offset high_watermark, Offset last_stable) {
  start_ = start;
  end_ = end;
  durable_end_ = high_watermark;
  high_watermark_ = high_watermark;
  published_last_stable_ = last_stable;
}

bool LogOffsets::follows(Offset start, Offset high_watermark,
                         std::optional<Offset> last_stable) const {
  return start_ == start && high_watermark_ == high_watermark &&
         (!last_stable || last_stable == published_last_stable_);
}

void LogOffsets::set_start(Offset start) {
  WEIR_ASSERT(start >= start_);
  start_ = start;
  publish();
}

void LogOffsets::advance_durable_end(Offset end) {
  durable_end_ = std::max(durable_end_, end);
  if (!replicated_) {
    advance_high_watermark(end);
  }
}

bool LogOffsets::advance_high_watermark(Offset offset) {
  offset = std::min(offset, end_);
  if (offset <= high_watermark_) {
    return false;
  }
  high_watermark_ = offset;
  unstable_.advance(offset);
  publish();
  return true;
}

void LogOffsets::lower_to(Offset limit) {
  start_ = std::min(start_, limit);
  high_watermark_ = std::min(high_watermark_, limit);
  publish();
}

void LogOffsets::publish() {
  WEIR_ASSERT(start_ <= high_watermark_);
  WEIR_ASSERT(high_watermark_ <= end_);
  WEIR_ASSERT(last_stable() <= high_watermark_);
  if (slot_ != nullptr) {
    slot_->publish(start_, high_watermark_, last_stable());
  }
}

}  // namespace weir::log
