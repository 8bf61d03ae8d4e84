#pragma once

#include <chrono>

namespace weir {

// How long after its end, in event time, a window still accepts records.
struct Grace {
  std::chrono::milliseconds period;
};
inline constexpr Grace kNoGrace{};

}  // namespace weir
