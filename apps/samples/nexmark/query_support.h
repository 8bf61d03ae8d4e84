#pragma once

#include "apps/samples/nexmark/events.h"

#include <weir/operators/stream_builder.h>

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

namespace weir::nexmark {

inline constexpr Grace kGrace{kDisorderMax};

// FROM topic, with the columns of Row and event time from the column date_time.
template <class Row>
Stream<Id, Row> from(StreamBuilder& builder, std::string_view topic) {
  return builder.from(Topic<Id, Row>{topic}, [](const Row& row) { return row.date_time; });
}

// INSERT INTO topic.
template <class K, class V>
void insert_into(std::string_view topic, const Stream<K, V>& rows) {
  rows.to(Topic<K, V>::named(topic));
}

// Days since 1970. Like the functions below, it uses UTC.
inline std::int64_t day_of(Timestamp time) {
  return time / 86'400'000;
}

inline std::int64_t hour_of(Timestamp time) {
  return time / 3'600'000 % 24;
}

inline void put_two_digits(std::string& text, std::size_t position, std::int64_t number) {
  text[position] = static_cast<char>('0' + (number / 10 % 10));
  text[position + 1] = static_cast<char>('0' + (number % 10));
}

inline std::string day_text(std::int64_t day) {
  const std::chrono::year_month_day date{std::chrono::sys_days(std::chrono::days(day))};
  std::string text = "YYYY-MM-DD";
  put_two_digits(text, 0, static_cast<int>(date.year()) / 100);
  put_two_digits(text, 2, static_cast<int>(date.year()));
  put_two_digits(text, 5, static_cast<unsigned>(date.month()));
  put_two_digits(text, 8, static_cast<unsigned>(date.day()));
  return text;
}

inline std::string minute_text(Timestamp time) {
  std::string text = "hh:mm";
  put_two_digits(text, 0, hour_of(time));
  put_two_digits(text, 3, time / 60'000 % 60);
  return text;
}

}  // namespace weir::nexmark
