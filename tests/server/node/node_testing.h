#pragma once

#include "log/storage/partition/notifier.h"

#include <weir/runtime/clock.h>

#include <fmt/format.h>

#include <functional>
#include <string>
#include <unistd.h>

namespace weir::log::net_testing {

// Polls for up to two minutes.
inline bool eventually(const std::function<bool()>& condition) {
  const MonotonicTime deadline = system_clock().monotonic() + std::chrono::minutes(2);
  for (Notifier pause; !condition(); pause.wait(0, std::chrono::milliseconds(5))) {
    if (system_clock().monotonic() > deadline) {
      return false;
    }
  }
  return true;
}

// A loopback address that no other test process uses, so that ports can be chosen in advance.
inline std::string private_host() {
  const auto pid = static_cast<unsigned>(::getpid());
  return fmt::format("127.{}.{}.{}", 192 + (pid >> 16U), (pid >> 8U) & 255U, pid & 255U);
}

}  // namespace weir::log::net_testing
