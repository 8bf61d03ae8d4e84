#pragma once

#include <weir/runtime/lanes.h>
#include <weir/runtime/session_report.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <unordered_map>
#include <vector>

// What a worker says of its lanes when somebody asks.

namespace weir::internal {

// Names the record of an attempt in one word, for readers on other threads.
struct RunningRecord {
  std::uint32_t partition = 0;
  std::uint32_t epoch = 0;
  std::uint32_t failures = 0;
  std::uint32_t seq = 0;

  // Never 0. 20 bits are of the partition, 4 of the epoch, 8 of the failures: what is above is cut.
  std::uint64_t word() const {
    return std::uint64_t{partition + 1} << 44U | (epoch & 0xfULL) << 40U |
           (failures & 0xffULL) << 32U | seq;
  }
  static RunningRecord of(std::uint64_t word) {
    return {.partition = static_cast<std::uint32_t>(word >> 44U) - 1,
            .epoch = static_cast<std::uint32_t>(word >> 40U & 0xfU),
            .failures = static_cast<std::uint32_t>(word >> 32U & 0xffU),
            .seq = static_cast<std::uint32_t>(word)};
  }
  bool is_of(std::uint32_t whole_epoch) const { return epoch == (whole_epoch & 0xfU); }
};

// Since when each open attempt runs. Handlers that end before the next one begins cost a few
// stores. Threading: confined to the worker. Bounds: LaneOptions::running_max and what outlived its
// epoch.
class OpenRuns {
 public:
  void begin(RunId run, MonotonicTime now) {
    if (last_.number != 0) [[unlikely]] {
      earlier_.insert_or_assign(last_.lane, Run{last_, since_});
    }
    last_ = run;
    since_ = now;
  }
  void end(RunId run) {
    if (run == last_) {
      last_ = {};
    } else if (const auto found = earlier_.find(run.lane);
               found != earlier_.end() && found->second.run == run) {
      earlier_.erase(found);
    }
  }
  // Calls `visit(lane, since)`.
  template <class Visit>
  void for_each(Visit visit) const {
    if (last_.number != 0) {
      visit(last_.lane, since_);
    }
    for (const auto& [lane, run] : earlier_) {
      visit(lane, run.since);
    }
  }

 private:
  struct Run {
    RunId run;
    MonotonicTime since{};
  };
  RunId last_;
  MonotonicTime since_{};
  std::unordered_map<std::uint32_t, Run> earlier_;  // by lane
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
};

}  // namespace weir::internal
