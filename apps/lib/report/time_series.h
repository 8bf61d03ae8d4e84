#pragma once

#include <weir/runtime/types.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

namespace weir::report {

struct SeriesPoint {
  Timestamp time = 0;
  double value = 0;
  friend bool operator==(const SeriesPoint&, const SeriesPoint&) = default;
};

// The values of one line of a chart, which arrive in any order.
//
// Bounds:    kExactMax values. Beyond them, time is divided into spans of equal length, and at most
//            kPointsMax / 2 spans keep their lowest and their highest value, so no peak is lost.
// Threading: confined to its owner.
class TimeSeries {
 public:
  static constexpr std::size_t kPointsMax = 1200;
  static constexpr std::size_t kExactMax = 10'000;

  // Values of the same time stand side by side.
  void add(SeriesPoint point);
  // Replaces the value of a window, or removes it. Sessions can share a start.
  void update(Timestamp start, Timestamp session_end, std::optional<double> value);

  // By time. They are all the values, unless there are more than kPointsMax.
  std::vector<SeriesPoint> points() const;
  std::uint64_t size() const { return exact_.size() + folded_; }
  // Updates that came too late to replace a value, because only the extremes of its time were left.
  std::uint64_t late_updates() const { return late_updates_; }

 private:
  using Place = std::pair<Timestamp, std::int64_t>;

  class Extremes {
   public:
    void add(SeriesPoint point);
    std::vector<SeriesPoint> points() const;

   private:
    struct Span {
      SeriesPoint low;
      SeriesPoint high;
    };
    void include(SeriesPoint point);

    std::map<std::int64_t, Span> spans_;  // by time >> shift_
    int shift_ = 0;
  };

  void store(Place place, double value);

  std::map<Place, double> exact_;  // the newest, which an update is most likely to replace
  Extremes extremes_;
  std::optional<Place> folded_until_;
  std::uint64_t folded_ = 0;
  std::uint64_t late_updates_ = 0;
};

}  // namespace weir::report
