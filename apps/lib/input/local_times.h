#pragma once

#include <weir/operators/internal/time_zone.h>

#include <cstdint>
#include <optional>

namespace weir::cli {

// Converts the local times of one column to UTC. It must get each row once, in the order of the
// file, because that order decides about a time that the clocks show twice. Times are seconds.
class LocalTimes {
 public:
  // The first and the last instant of a local time. One that the clocks skip is their change.
  struct Instants {
    std::int64_t first = 0;
    std::int64_t last = 0;
    bool is_skipped = false;
  };

  // The zone outlives it.
  explicit LocalTimes(const internal::TimeZone& zone) : zone_(&zone) {}

  Instants instants_of(std::int64_t local);
  // Returns the time of the next row.
  std::int64_t choose(const Instants& instants);
  // Whether there was a repeated time, although the rows, or those with such times, have no order.
  bool has_guessed() const;
  bool operator==(const LocalTimes&) const = default;

 private:
  // Rows are often out of order by that much, so a smaller step shows nothing.
  static constexpr std::int64_t kJitter = 60;

  // The steps in one direction of time.
  struct Steps {
    std::uint64_t count = 0;
    std::int64_t longest = 0;
    std::int64_t longest_short = 0;  // below a quarter of an hour
    bool operator==(const Steps&) const = default;
  };
  // Adjacent rows with one time.
  struct Run {
    std::int64_t time = 0;
    std::uint64_t rows = 0;
    bool operator==(const Run&) const = default;
  };

  // Adjacent rows with repeated times, and the steps between them on the clock.
  struct RepeatedRows {
    std::int64_t step_end = 0;
    std::uint64_t rises = 0;
    std::uint64_t falls = 0;
    bool operator==(const RepeatedRows&) const = default;
  };

  std::int64_t by_order(const Instants& instants) const;
  void follow(std::int64_t time);
  void follow_repeated(const Instants& instants);

  const internal::TimeZone* zone_;
  // The last local day that was far from a change of the clocks, and the zone's offset on it.
  std::optional<std::int64_t> steady_day_;
  std::int64_t steady_offset_ = 0;
  Steps rises_;
  Steps falls_;
  std::int64_t step_end_ = 0;  // where the last counted step led
  bool has_repeated_time_ = false;
  std::optional<RepeatedRows> repeated_;  // if the last row is one
  Run run_;
  Run previous_run_;
};

}  // namespace weir::cli
