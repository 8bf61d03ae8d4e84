#pragma once

#include <weir/state/decimal.h>

#include <fmt/format.h>

#include <string>
#include <string_view>

/// @file
/// Lets the fmt library format a Decimal.

/// @cond INTERNAL
// It takes an alignment and a width. fmt refuses what follows them, such as a precision.
template <class T>
  requires weir::internal::kIsDecimal<T>
struct fmt::formatter<T, char> {
  constexpr auto parse(fmt::format_parse_context& context) {
    const auto* end = context.begin();
    const auto is_alignment = [&](const char* at) {
      return at < context.end() && (*at == '<' || *at == '>' || *at == '^');
    };
    if (end != context.end() && *end != '}') {
      end += is_alignment(end + 1) ? 2 : is_alignment(end) ? 1 : 0;
    }
    for (char lowest = '1'; end != context.end() && *end >= lowest && *end <= '9'; lowest = '0') {
      ++end;
    }
    specification_ = {context.begin(), end};
    return end;
  }
  template <class Context>
  auto format(T number, Context& context) const {
    const bool is_width = specification_.find_first_of("<>^") == std::string_view::npos;
    const std::string text = number.to_string();
    const std::string format = std::string(is_width ? "{:>" : "{:").append(specification_) + "}";
    return fmt::vformat_to(context.out(), fmt::string_view(format), fmt::make_format_args(text));
  }

 private:
  std::string_view specification_;
};
/// @endcond
