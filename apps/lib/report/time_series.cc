#include "apps/lib/report/time_series.h"

#include <algorithm>

namespace weir::report {

void TimeSeries::Extremes::include(SeriesPoint point) {
  Span& span = spans_.try_emplace(point.time >> shift_, Span{point, point}).first->second;
  span.low = point.value < span.low.value ? point : span.low;
  // A constant value keeps both ends of its span.
  span.high = point.value >= span.high.value ? point : span.high;
}

void TimeSeries::Extremes::add(SeriesPoint point) {
  include(point);
  while (spans_.size() > kPointsMax / 2) {
    ++shift_;
    const std::map<std::int64_t, Span> shorter = std::exchange(spans_, {});
    for (const auto& [index, span] : shorter) {
      include(span.low);
      include(span.high);
    }
  }
}

std::vector<SeriesPoint> TimeSeries::Extremes::points() const {
  std::vector<SeriesPoint> all;
  for (const auto& [index, span] : spans_) {
    const bool rises = span.low.time <= span.high.time;
    all.push_back(rises ? span.low : span.high);
    if (span.low != span.high) {
      all.push_back(rises ? span.high : span.low);
    }
  }
  return all;
}

void TimeSeries::store(Place place, double value) {
  exact_[place] = value;
  if (exact_.size() > kExactMax) {
    const auto oldest = exact_.extract(exact_.begin());
    extremes_.add({oldest.key().first, oldest.mapped()});
    folded_until_ = std::max(folded_until_, std::optional(oldest.key()));
    ++folded_;
  }
}

void TimeSeries::add(SeriesPoint point) {
  store({point.time, static_cast<std::int64_t>(size())}, point.value);
}

void TimeSeries::update(Timestamp start, Timestamp session_end, std::optional<double> value) {
  const Place place(start, session_end);
  late_updates_ += place <= folded_until_ ? 1U : 0U;
  if (value) {
    store(place, *value);
  } else {
    exact_.erase(place);
  }
}

std::vector<SeriesPoint> TimeSeries::points() const {
  std::vector<SeriesPoint> all;
  all.reserve(exact_.size());
  for (const auto& [place, value] : exact_) {
    all.push_back({place.first, value});
  }
  if (folded_ == 0 && all.size() <= kPointsMax) {
    return all;
  }
  Extremes reduced = extremes_;
  for (const SeriesPoint& point : all) {
    reduced.add(point);
  }
  return reduced.points();
}

}  // namespace weir::report
