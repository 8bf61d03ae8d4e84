#pragma once

#include <weir/operators/internal/exact_time.h>
#include <weir/runtime/result.h>

#include <concepts>
#include <type_traits>

// The times that a program passes to timers and receives from them.

namespace weir::internal {

// Rounds down to the millisecond, and warns once if that changes a time.
Timestamp timer_timestamp(ExactTime time);
// Errors: kInvalidArgument if `timer` is decades before the record that sets it, as a delay would be.
Status check_timer_distance(Timestamp timer, Timestamp record);

// What a timer function takes between the key and the rest of its arguments.
template <class F, class Key, class... Rest>
using TimerTime = std::conditional_t<std::invocable<F&, const Key&, Timestamp, Rest&...>, Timestamp,
                                     MillisecondTime>;

template <class F, class Key, class... Rest>
concept TakesTimer = std::invocable<F&, const Key&, TimerTime<F, Key, Rest...>, Rest&...>;

template <class F, class Key, class... Rest>
TimerTime<F, Key, Rest...> timer_argument(Timestamp time) {
  if constexpr (std::is_same_v<TimerTime<F, Key, Rest...>, Timestamp>) {
    return time;
  } else {
    return to_time_point(time);
  }
}

}  // namespace weir::internal
