#pragma once

#include <weir/runtime/clock.h>
#include <weir/runtime/rng.h>

#include <cstdint>
#include <optional>

/// @file
/// Controls how failed records are retried.

namespace weir {

/// What happens to a record whose retries are exhausted.
enum class OnExhausted {
  kDeadLetter,  ///< It goes to the dead-letter topic, and the session continues without it.
  kBlock,       ///< It is retried indefinitely at the maximum backoff, and the session waits.
  kStop,        ///< The program stops, and the record stays unfinished.
  kDrop,        ///< It is counted and finished without effects.
  kQuarantine,  ///< It and all later records of its session go to the dead-letter topic, in order.
};

/// When and how often a failed record is retried.
struct RetryPolicy {
  Duration backoff_base = std::chrono::milliseconds(50);  ///< The delay after the first failure.
  /// The factor by which each further failure increases the delay (KIP-580).
  double backoff_multiplier = 2;
  Duration backoff_max = std::chrono::seconds(30);  ///< The maximum backoff.
  /// Multiplies each delay by a uniform random factor from `1 - jitter` to `1 + jitter`.
  double jitter = 0.2;
  std::uint32_t attempts_max = 15;  ///< The attempt limit, including the first; 0 means no limit.
  /// The time limit, from the first failure; zero means no limit.
  Duration elapsed_max = std::chrono::minutes(2);
  /// What happens when either limit is reached.
  OnExhausted on_exhausted = OnExhausted::kDeadLetter;
  /// How long a record's failures are not counted during an outage, in which nearly all attempts of
  /// many sessions fail. Zero always counts them. For the default, see outage_wait().
  std::optional<Duration> outage_max = {};
  /// How long after a record's first failure a retry with an Outcome::min_delay does not count
  /// toward either limit. Zero always counts it.
  Duration wait_max = std::chrono::hours(24);

  /// Returns `outage_max` if it is set. Otherwise returns one hour, or zero if the policy has
  /// non-default limits or uses `kStop`.
  Duration outage_wait() const;

  /// Returns the delay after failure number `failures`, counted from 1. It uses `rng` only if the
  /// jitter and the backoff are not zero.
  Duration backoff(std::uint32_t failures, Rng& rng) const;

  /// Returns whether the attempt limit or the time limit is reached.
  bool is_exhausted(std::uint32_t failures, Duration since_first_failure) const {
    return (attempts_max != 0 && failures >= attempts_max) ||
           (elapsed_max != Duration::zero() && since_first_failure >= elapsed_max);
  }
};

}  // namespace weir
