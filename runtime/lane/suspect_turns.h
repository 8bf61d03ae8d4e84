#pragma once

#include "runtime/lane/lane_messages.h"

#include <weir/runtime/clock.h>

#include <cstdint>
#include <deque>
#include <optional>

namespace weir::internal {

// Records that are given up if the process ends once more while they run. They
// run one after the other with nothing beside them, for whatever runs beside a record that ends the
// process is taken for its cause, too. All workers start nothing, say when nothing runs any more,
// and one suspect begins.
//
// Pure. Bounds: a handler that does not end must not stop everything. Others are waited for during
//               `alone_max`, and hold still as long again; then they go on, beside a suspect that
//               still runs, and for as long as they held still before the next suspect's turn. That
//               comes after `turn_max` at the latest: should the process end then, one that hangs
//               is blamed, too, but else all sessions behind a suspect would wait for ever.
// Threading:    confined to the dispatcher.
class SuspectTurns {
 public:
  struct Order {
    ShardCommand command;
    std::optional<std::uint32_t> worker;  // none: all of them
  };

  SuspectTurns(std::uint32_t workers, Duration alone_max, Duration turn_max)
      : workers_(workers), alone_max_(alone_max), turn_max_(turn_max) {}

  void take(std::uint32_t worker, const ShardReport& report);
  // What the workers are to do now, if that changes.
  std::optional<Order> next(MonotonicTime now);
  bool are_held() const { return stage_ != Stage::kFree; }
  // When next() may have something to say without a report; nullopt: never.
  std::optional<MonotonicTime> next_due() const;

 private:
  enum class Stage : std::uint8_t {
    kFree,      // all start what they like; a suspect may still run
    kClearing,  // nobody starts anything, what runs may end
    kAlone,     // a suspect runs
  };

  Order give_turn(MonotonicTime now);

  const std::uint32_t workers_;
  const Duration alone_max_;
  const Duration turn_max_;
  std::deque<std::uint32_t> waiting_;  // workers, once for each suspect
  Stage stage_ = Stage::kFree;
  bool is_running_ = false;  // a suspect has its turn
  std::uint32_t turn_ = 0;   // number of the present or last one
  MonotonicTime turn_end_{};
  std::uint32_t hold_ = 0;   // number of the present or last one
  std::uint32_t quiet_ = 0;  // workers that have answered it
  MonotonicTime since_{};    // of the hold
  MonotonicTime until_{};    // the stage ends then, whatever has happened
};

}  // namespace weir::internal
