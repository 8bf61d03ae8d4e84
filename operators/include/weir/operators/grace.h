#pragma once

#include <chrono>
#include <optional>

/// @file
/// The grace period of windows and joins.

namespace weir {

/// How long after its end, in event time, a window still accepts records.
struct Grace {
  std::chrono::milliseconds period;  ///< The length of the grace period.

  /// Converts to the type of `Joined::grace`.
  // NOLINTNEXTLINE(google-explicit-constructor): a Grace is accepted wherever one is meant
  constexpr operator std::optional<std::chrono::milliseconds>() const { return period; }
};
/// A grace period of zero: a window closes as soon as it ends.
inline constexpr Grace kNoGrace{};

}  // namespace weir
