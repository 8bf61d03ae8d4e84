#pragma once

#include <weir/runtime/clock.h>

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace weir::internal {

// Decides whether the repartitions of a stream thread go through memory or through their topics
// (docs/adr/0073-waves.md). Pure: the caller supplies the time.
//
// Bounds: the writers stand still for at most kPatience without progress, and kDrainMax with it.
//         After that, or a refused record, they use the topics for kRestMin, which doubles up to kRestMax while that recurs.
class WaveSwitch {
 public:
  static constexpr Duration kPatience = std::chrono::milliseconds(500);
  static constexpr Duration kDrainMax = std::chrono::seconds(2);
  static constexpr Duration kRestMin = std::chrono::seconds(1);
  static constexpr Duration kRestMax = std::chrono::seconds(64);

  enum class Route {
    kTopics,
    kDraining,  // the same, but the writers pause so that the readers can empty the topics
    kMemory,
  };
  struct Facts {
    bool owns_all = false;       // the thread runs every task of the application
    std::uint64_t progress = 0;  // changes when the writers and readers make some
    bool is_waiting = false;     // in memory: one of them has records to process
    bool has_refused = false;    // in memory: a record has needed its topic
    // While draining: all that was written to the topics is committed and processed.
    bool are_topics_empty = false;
  };

  Route route() const { return route_; }
  // Call before each round of processing. Memory is entered only from kDraining.
  Route next(const Facts& facts, MonotonicTime now) {
    const bool was_idle = route_ == Route::kMemory && !was_waiting_;
    if (facts.progress != progress_ || was_idle) {
      progressed_at_ = now;
    }
    progress_ = facts.progress;
    was_waiting_ = facts.is_waiting;
    const bool is_draining = route_ == Route::kDraining;
    const bool is_stalled =
        ((facts.is_waiting || is_draining) && now - progressed_at_ >= kPatience) ||
        (is_draining && now - entered_at_ >= kDrainMax);
    if (!facts.owns_all) {
      enter(Route::kTopics, now);
    } else if (route_ == Route::kTopics) {
      enter(now < rested_at_ ? Route::kTopics : Route::kDraining, now);
    } else if (is_draining && facts.are_topics_empty) {
      enter(Route::kMemory, now);
    } else if (facts.has_refused || is_stalled) {
      rest_ = now - rested_at_ < kRestMax ? std::clamp(2 * rest_, kRestMin, kRestMax) : kRestMin;
      rested_at_ = now + rest_;
      enter(Route::kTopics, now);
    }
    return route_;
  }
  // A commit has written records to the topics, or the tasks have changed.
  void leave_memory(MonotonicTime now) { enter(Route::kTopics, now); }

 private:
  void enter(Route route, MonotonicTime now) {
    route_ = route;
    entered_at_ = progressed_at_ = now;
  }

  Route route_ = Route::kTopics;
  std::uint64_t progress_ = 0;
  bool was_waiting_ = false;
  MonotonicTime entered_at_{};
  MonotonicTime progressed_at_{};
  MonotonicTime rested_at_{};
  Duration rest_ = Duration::zero();
};

}  // namespace weir::internal
