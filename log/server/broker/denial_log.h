#pragma once

#include "log/server/broker/client_info.h"

#include <weir/runtime/clock.h>
#include <weir/runtime/thread_annotations.h>

#include <cstddef>
#include <string_view>
#include <vector>

namespace weir::log {

// Logs what the ACLs have denied.
// Threading: thread-safe.
// Bounds: in each window a line appears once, a principal on a host has at most kLinesPerClientMax
// lines, and there are at most kLinesMax. The number of omitted denials is logged with the first
// denial of a later window, or at destruction. An omitted denial allocates nothing.
class DenialLog {
 public:
  static constexpr Duration kWindow = std::chrono::seconds(10);
  static constexpr std::size_t kLinesPerClientMax = 10;
  static constexpr std::size_t kLinesMax = 100;

  struct Denial {
    const ClientInfo& client;
    std::string_view operation;
    std::string_view resource_type;
    std::string_view resource_name;
    std::string_view cause;
  };

  ~DenialLog();
  void add(const Denial& denial, MonotonicTime now);

 private:
  // Hashes of what was logged.
  struct Line {
    std::size_t client = 0;
    std::size_t request = 0;
  };
  void end_window() WEIR_REQUIRES(mutex_);

  Mutex mutex_;
  MonotonicTime window_end_ WEIR_GUARDED_BY(mutex_) = {};
  std::vector<Line> lines_ WEIR_GUARDED_BY(mutex_);
  std::size_t omitted_ WEIR_GUARDED_BY(mutex_) = 0;
};

}  // namespace weir::log
