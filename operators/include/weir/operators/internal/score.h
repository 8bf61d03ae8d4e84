#pragma once

#include <weir/state/decimal.h>
#include <weir/state/serde.h>

#include <bit>
#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

// Turns values into bytes that sort as the values do, for rankings and ordered maps.

namespace weir::internal {

void append_text_score(std::string_view text, std::string& out);
// Makes higher scores sort first.
void invert_score(std::string& score);

template <class T>
constexpr bool is_score() {
  if constexpr (
      std::is_arithmetic_v<T> || std::is_enum_v<T> || kIsDecimal<T> ||
      std::is_convertible_v<const T&, std::string_view> || requires { typename T::period; } ||
      requires(const T& time) { time.time_since_epoch(); }) {
    return true;
  } else if constexpr (requires { typename std::tuple_size<T>::type; }) {
    return []<std::size_t... Index>(std::index_sequence<Index...> /*indexes*/) {
      return (is_score<std::remove_cvref_t<std::tuple_element_t<Index, T>>>() && ...);
    }(std::make_index_sequence<std::tuple_size_v<T>>());
  } else {
    return false;
  }
}

// The bytes of one score are no prefix of another's.
template <class T>
void append_score(const T& score, std::string& out) {
  constexpr std::uint64_t kSign = std::uint64_t{1} << 63U;
  if constexpr (!is_score<T>()) {
    static_assert(
        is_score<T>(),
        "a score is a number, an enum, a time, a duration, a string, or a pair or tuple of them");
  } else if constexpr (std::is_enum_v<T>) {
    append_score(static_cast<std::underlying_type_t<T>>(score), out);
  } else if constexpr (kIsDecimal<T>) {
    append_score(score.unscaled(), out);
  } else if constexpr (std::is_floating_point_v<T>) {
    const auto bits = std::bit_cast<std::uint64_t>(static_cast<double>(score) + 0.0);  // not -0.0
    append_score((bits & kSign) != 0 ? ~bits : bits | kSign, out);
  } else if constexpr (std::is_signed_v<T>) {
    append_score(static_cast<std::uint64_t>(std::int64_t{score}) ^ kSign, out);
  } else if constexpr (std::is_unsigned_v<T>) {
    FixedSerde<std::uint64_t, std::uint64_t>::write(score, out);
  } else if constexpr (std::is_convertible_v<const T&, std::string_view>) {
    append_text_score(score, out);
  } else if constexpr (requires { score.time_since_epoch(); }) {
    append_score(score.time_since_epoch(), out);
  } else if constexpr (requires { typename T::period; }) {
    append_score(score.count(), out);
  } else {
    std::apply([&out](const auto&... parts) { (append_score(parts, out), ...); }, score);
  }
}

}  // namespace weir::internal
