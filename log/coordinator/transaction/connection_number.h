#pragma once

#include <atomic>
#include <cstdint>

namespace weir::log {

// Orders the connections of this process by the time at which they were accepted, so that a
// transaction coordinator can recognize a request from one that its client has abandoned.
using ConnectionNumber = std::uint64_t;
inline constexpr ConnectionNumber kNoConnection = 0;  // the caller is in this process

// Higher than every earlier result. Thread-safe.
inline ConnectionNumber next_connection_number() {
  static std::atomic<ConnectionNumber> last{kNoConnection};
  return ++last;
}

}  // namespace weir::log
