#pragma once

#include <atomic>
#include <cstdint>

// Not part of the public API.

namespace weir::internal {

// Lets a warning through once for each log sink, so that what a sink receives does not depend on
// what happened before it was set. Threading: thread-safe.
class WarnOnce {
 public:
  bool is_due();

 private:
  std::atomic<std::uint64_t> warned_sink_{0};
};

}  // namespace weir::internal
