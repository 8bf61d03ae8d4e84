#pragma once

#include <weir/runtime/clock.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace weir::internal {

// Work that has made no progress for `age`. It fails /health, and is a finding.
struct Stall {
  Duration age{};
  std::string cause = {};

  std::string text() const {
    return "no progress for " + std::to_string(age / std::chrono::seconds(1)) + " s: " + cause;
  }
};

// The one rule for stream threads and session processors: work that waits for 20 seconds without
// progress is stalled, whatever the cause.
//
// Bounds:    one entry for each wait of the last observation.
// Threading: confined to the thread that does the work.
class ProgressWatch {
 public:
  static constexpr Duration kStalledAfter = std::chrono::seconds(20);
  static constexpr const char* kUnconfirmedCause =
      "the coordinator does not confirm the membership of the group; check the connection to it";

  struct Wait {
    std::string subject;         // identifies it from one observation to the next
    std::uint64_t progress = 0;  // any value that each step changes
    std::string cause = {};
    Duration allowance{};  // for how much longer it may rightly stand still
  };

  bool is_due(MonotonicTime now) const { return !observed_at_ || now - *observed_at_ >= kInterval; }

  // `waits` is all the work that is pending. Returns the longest stall.
  std::optional<Stall> observe(std::vector<Wait> waits, MonotonicTime now) {
    const Duration step = std::min<Duration>(now - observed_at_.value_or(now), kStepMax);
    observed_at_ = now;
    const std::map<std::string, Entry> before = std::exchange(entries_, {});
    std::optional<Stall> longest;
    for (Wait& wait : waits) {
      const auto known = before.find(wait.subject);
      const bool stands = known != before.end() && known->second.progress == wait.progress;
      const Duration age = stands ? known->second.age + step : Duration::zero();
      entries_[wait.subject] = {wait.progress, age};
      if (age - wait.allowance >= kStalledAfter && (!longest || age > longest->age)) {
        longest = Stall{age, std::move(wait.cause)};
      }
    }
    return longest;
  }

 private:
  static constexpr Duration kInterval = std::chrono::seconds(1);
  // A process that resumes after a pause has had no chance to make progress yet.
  static constexpr Duration kStepMax = std::chrono::seconds(5);

  struct Entry {
    std::uint64_t progress = 0;
    Duration age{};
  };

  std::optional<MonotonicTime> observed_at_;
  std::map<std::string, Entry> entries_;
};

}  // namespace weir::internal
