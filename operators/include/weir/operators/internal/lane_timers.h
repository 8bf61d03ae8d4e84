#pragma once

#include <weir/operators/async_session.h>
#include <weir/operators/timer_store.h>

#include <string_view>

// The half of the timers of lanes that runs in the lanes (docs/adr/0021-timers.md). A session keeps
// its timers in its state and asks the LaneClock to wake it at each of them.

namespace weir::internal {

// Marks the record with which the LaneClock wakes a session. Its value is the clock's time.
inline constexpr std::string_view kLaneWakeHeader = "weir.timer";

// Errors: kInvalidArgument (the time is out of range), kInvalidRecord (too many timers), those of
// the session's state.
Status set_lane_timer(SessionContext& session, Timestamp time);
Status cancel_lane_timer(SessionContext& session, Timestamp time);

// These run `on_timer` for the session's due timers, and then `handler` unless the record only
// wakes the session. `on_timer` receives a record with the key and the timer's time. A batch ends
// before a record that a timer may have to precede.
SessionHandler with_lane_timers(SessionHandler handler, TimerClock clock, SessionHandler on_timer);
AsyncSessionHandler with_lane_timers(AsyncSessionHandler handler, TimerClock clock,
                                     SessionHandler on_timer);

}  // namespace weir::internal
