#pragma once

#include <weir/runtime/lanes.h>
#include <weir/runtime/session_report.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

// What a worker says of its lanes when somebody asks.

namespace weir::internal {

// The worker and start time of each open attempt. Attempts that do not overlap cost a few stores.
// Threading: not thread-safe. Bounds: LaneOptions::running_max and attempts of earlier epochs.
class OpenRuns {
 public:
  void begin(RunId run, MonotonicTime now, std::uint32_t worker) {
    if (last_.run.number != 0) [[unlikely]] {
      earlier_.insert_or_assign(last_.run.lane, last_);
    }
    last_ = {run, now, worker};
  }
  // nullopt: the attempt is not open.
  std::optional<std::uint32_t> worker_of(RunId run) const {
    if (run == last_.run && run.number != 0) {
      return last_.worker;
    }
    const auto found = earlier_.find(run.lane);
    return found != earlier_.end() && found->second.run == run ? std::optional(found->second.worker)
                                                               : std::nullopt;
  }
  // Returns worker_of(run).
  std::optional<std::uint32_t> end(RunId run, MonotonicTime now) {
    const std::optional<std::uint32_t> worker = worker_of(run);
    if (worker.has_value()) {
      const Run ended =
          run == last_.run ? std::exchange(last_, {}) : earlier_.extract(run.lane).mapped();
      durations_[ended_++ % durations_.size()] = now - ended.since;
    }
    return worker;
  }
  // The median duration of the last attempts; zero if there were few.
  Duration usual_duration() const {
    auto sorted = durations_;
    std::ranges::sort(sorted);
    return sorted[sorted.size() / 2];
  }
  // Calls `visit(lane, since)`.
  template <class Visit>
  void for_each(Visit visit) const {
    if (last_.run.number != 0) {
      visit(last_.run.lane, last_.since);
    }
    for (const auto& [lane, run] : earlier_) {
      visit(lane, run.since);
    }
  }

 private:
  struct Run {
    RunId run;
    MonotonicTime since{};
    std::uint32_t worker = 0;
  };
  Run last_;
  std::unordered_map<std::uint32_t, Run> earlier_;  // by lane
  std::array<Duration, 16> durations_{};
  std::size_t ended_ = 0;
};

// A record that runs, has failed, or is on its way to the dead-letter topic. All others wait for
// their turn.
struct ActiveRecord {
  std::uint32_t partition = 0;
  std::uint32_t epoch = 0;
  std::uint32_t seq = 0;
  RecordState state = RecordState::kQueued;
  MonotonicTime since{};
  std::uint32_t failures = 0;
  std::uint32_t behind = 0;
  std::string cause;
  std::optional<MonotonicTime> retry_at = {};
};

struct LaneSurvey {
  static constexpr std::size_t kActiveMax = 10'000;  // the oldest
  static constexpr std::size_t kDepthsMax = 10'000;  // lanes
  static constexpr std::size_t kCauseMax = 256;      // bytes

  struct Stash {
    std::uint32_t partition = 0;
    std::uint32_t epoch = 0;
    std::uint32_t records = 0;
  };
  std::uint64_t lanes = 0;
  std::uint64_t ready = 0;
  std::uint64_t running = 0;
  std::uint64_t retrying = 0;
  std::uint64_t dead_letter = 0;
  std::uint64_t behind_failures = 0;  // records
  std::uint64_t created = 0;
  std::uint64_t evicted = 0;
  LaneDepths depths;
  std::uint64_t retries = 0;
  std::array<std::uint64_t, kErrorsMax> retries_by_error{};
  std::array<std::uint64_t, kDeadLetterReasonsMax> letters{};
  std::uint64_t letter_failures = 0;
  std::vector<Stash> stashes;  // that are not empty
  std::vector<ActiveRecord> active;
  std::uint32_t workers = 0;
  std::uint32_t workers_busy = 0;
  bool is_outage = false;
};

}  // namespace weir::internal
