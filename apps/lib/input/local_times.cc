#include "apps/lib/input/local_times.h"

#include <algorithm>
#include <chrono>
#include <cstdlib>

namespace weir::cli {

LocalTimes::Instants LocalTimes::instants_of(std::int64_t local) {
  constexpr std::int64_t kDay = 86'400;
  const std::int64_t day =
      std::chrono::floor<std::chrono::days>(std::chrono::seconds(local)).count();
  if (day != steady_day_) {
    // No offset exceeds a day, and no zone changes twice within two days.
    const auto offset_after = [&](std::int64_t days) {
      return zone_->offset_at((day + days) * kDay);
    };
    if (const std::int64_t offset = offset_after(1);
        offset == offset_after(-1) && offset == offset_after(3)) {
      steady_day_ = day;
      steady_offset_ = offset;
    }
  }
  if (day == steady_day_) {
    return {local - steady_offset_, local - steady_offset_};
  }
  const std::int64_t first = zone_->first_time_at(local);
  const std::int64_t last = local - zone_->offset_at(first + kDay);
  const bool is_repeated = last > first && last + zone_->offset_at(last) == local;
  return {first, is_repeated ? last : first, first + zone_->offset_at(first) != local};
}

std::int64_t LocalTimes::choose(const Instants& instants) {
  const bool has_choice = instants.first != instants.last && run_.rows > 0;
  const std::int64_t time = has_choice ? by_order(instants) : instants.first;
  follow(time);
  follow_repeated(instants);
  return time;
}

std::int64_t LocalTimes::by_order(const Instants& instants) const {
  // A file that is sorted by key first steps against its direction once for each key.
  const bool falls =
      rises_.count + falls_.count == 0 ? run_.time > instants.last : falls_.count > rises_.count;
  const Steps& along = falls ? falls_ : rises_;
  const Steps& against = falls ? rises_ : falls_;
  if (along.count < 2 * against.count) {
    return instants.first;  // the rows have no order
  }
  const std::int64_t near = falls ? instants.last : instants.first;
  const std::int64_t far = falls ? instants.first : instants.last;
  // Hourly rows never step back. Each hour has as many as the one before it, one for each key.
  if (run_.time == near && near - previous_run_.time == far - near &&
      run_.rows == previous_run_.rows) {
    return far;
  }
  const auto continues = [&](std::int64_t time) {
    return (falls ? time - run_.time : run_.time - time) <=
           std::max(kJitter, 2 * against.longest_short);
  };
  // A row that is a little late must not imply a gap such as the file has never had.
  const bool is_plausible =
      std::abs(far - run_.time) <= std::max(std::abs(near - run_.time), 2 * along.longest);
  return !continues(near) && continues(far) && is_plausible ? far : near;
}

// In order, the clock steps once against the direction of the rows.
bool LocalTimes::has_guessed() const {
  const auto are_mixed = [](std::uint64_t a, std::uint64_t b) { return a < 2 * b && b < 2 * a; };
  return has_repeated_time_ && (are_mixed(rises_.count, falls_.count) ||
                                (repeated_ && std::min(repeated_->rises, repeated_->falls) > 1 &&
                                 are_mixed(repeated_->rises, repeated_->falls)));
}

void LocalTimes::follow_repeated(const Instants& instants) {
  if (instants.first == instants.last) {
    repeated_.reset();
  } else if (!repeated_) {
    repeated_ = RepeatedRows{instants.first};
    has_repeated_time_ = true;
  } else if (std::abs(instants.first - repeated_->step_end) > kJitter) {
    ++(instants.first > repeated_->step_end ? repeated_->rises : repeated_->falls);
    repeated_->step_end = instants.first;
  }
}

void LocalTimes::follow(std::int64_t time) {
  constexpr std::int64_t kQuarterHour = 900;
  if (run_.rows == 0) {
    step_end_ = time;
  } else if (const std::int64_t length = std::abs(time - step_end_); length > kJitter) {
    Steps& steps = time > step_end_ ? rises_ : falls_;
    ++steps.count;
    steps.longest = std::max(steps.longest, length);
    steps.longest_short = std::max(steps.longest_short, length < kQuarterHour ? length : 0);
    step_end_ = time;
  }
  if (time != run_.time) {
    previous_run_ = run_;
    run_ = {time, 0};
  }
  ++run_.rows;
}

}  // namespace weir::cli
