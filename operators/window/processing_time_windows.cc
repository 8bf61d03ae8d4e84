#include "operators/window/window_aggregator.h"

#include <weir/operators/internal/processor_host.h>
#include <weir/runtime/assert.h>

#include <algorithm>
#include <utility>

namespace weir::internal {
namespace {

// Gives each record the time of the clock, and closes the windows with a wall-clock timer. The time
// that chooses the windows never decreases, so no record is late.
//
// A record that is processed again after a crash falls into a later window. If consumers can see
// aborted output, a window is therefore emitted only after a commit has fixed its content.
class ProcessingTimeWindows final : public WindowLogic {
 public:
  ProcessingTimeWindows(std::unique_ptr<WindowLogic> windows, const WindowParts& parts)
      : windows_(std::move(windows)),
        options_(parts.options),
        task_(parts.site.task),
        host_(parts.host),
        time_(*parts.processing_time) {}

  bool init() override {
    windows_->init();
    committed_time_ = time_;
    schedule(windows_->next_release_time());
    return false;
  }

  bool process(ByteView key, Flow& flow) override {
    Flow timed = flow;
    timed.record.timestamp = host_.wall_clock_time();  // a changelog may refuse time_
    time_ = std::max(time_, timed.record.timestamp);
    if (due_ == INT64_MAX && options_.emit == Emit::kOnClose) {
      schedule(options_.shape->slice_of(time_).closes_at);
    }
    return windows_->process(key, timed);
  }

  void receive_run(std::span<const RecordView> /*records*/, Flow& /*flow*/,
                   std::size_t& /*progress*/) override {
    WEIR_ASSERT(!options_.shape->is_processing_time);  // the node offers no raw receiver
  }

  // Event time has no effect, except for the advance that follows closing_time().
  Timestamp closing_time() override { return closing_time_ = windows_->closing_time(); }
  void advance_time(Timestamp time, Flow& flow) override {
    if (time == std::exchange(closing_time_, kNoTimestamp)) {
      time_ = std::max(time_, time);
      windows_->advance_time(time, flow);
    }
  }

  void flush_buffered(Timestamp stream_time, bool early) override {
    windows_->flush_buffered(stream_time, early);
  }

  OperatorClock clock() override {
    OperatorClock now = windows_->clock();
    now.time = std::max(time_, host_.wall_clock_time());
    now.is_processing_time = true;
    if (now.closes_at <= now.time && !now.withholds_results) {
      now.closes_at = now.window_start = now.window_end = kNoTimestamp;
    }
    return now;
  }

  void on_commit() override {
    committed_time_ = time_;
    if (std::exchange(awaits_commit_, false)) {
      schedule(due_);
    }
  }

 private:
  void schedule(Timestamp due) {
    due_ = due;
    if (due != INT64_MAX) {
      timer_ = host_.schedule(PunctuationType::kWallClockTime, 1, due,
                              [this](Timestamp now) { close_windows(now); });
    }
  }

  void close_windows(Timestamp now) {
    host_.cancel(timer_);
    time_ = std::max(time_, now);
    const Timestamp settled = task_.exposes_aborted_output() ? committed_time_ : time_;
    if (settled < due_) {
      awaits_commit_ = true;
      host_.request_commit();
      return;
    }
    Flow flow;
    flow.record.timestamp = settled;
    flow.record.stream_time = host_.stream_time();
    windows_->advance_time(settled, flow);
    schedule(windows_->next_release_time());
  }

  std::unique_ptr<WindowLogic> windows_;
  const WindowOptions& options_;
  TaskContext& task_;
  ProcessorHost& host_;
  Timestamp& time_;
  Timestamp committed_time_ = kNoTimestamp;
  Timestamp closing_time_ = kNoTimestamp;
  Timestamp due_ = INT64_MAX;  // when the next window closes
  std::uint64_t timer_ = 0;
  bool awaits_commit_ = false;
};

}  // namespace

std::unique_ptr<WindowLogic> make_processing_time_windows(std::unique_ptr<WindowLogic> windows,
                                                          const WindowParts& parts) {
  return std::make_unique<ProcessingTimeWindows>(std::move(windows), parts);
}

}  // namespace weir::internal
