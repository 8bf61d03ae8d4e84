#include "apps/lib/cli/window_text.h"
#include "apps/lib/main/program_parts.h"

#include <weir/main/program.h>

#include <fmt/format.h>

#include <charconv>

namespace weir {
namespace {

template <class T>
std::optional<T> number_within(std::string_view text, T min, T max) {
  T value{};
  const char* const end = text.data() + text.size();
  const auto [rest, error] = std::from_chars(text.data(), end, value);
  return error == std::errc() && rest == end && value >= min && value <= max ? std::optional(value)
                                                                             : std::nullopt;
}

// `parse` returns nullopt for a text that is not what `expected` describes.
template <class T, class Parse>
T value_of_option(main_program::OwnOptions& options, main_program::OwnOptions::Option option,
                  T fallback, const std::string& expected, Parse parse) {
  const std::optional<std::string> text = options.declare(std::move(option));
  const std::optional<T> value = text.has_value() ? parse(*text) : fallback;
  if (!value.has_value()) {
    options.refuse(expected);
  }
  return value.value_or(fallback);
}

template <class T>
T integer_option(main_program::OwnOptions& options, std::string_view name, T fallback, T max,
                 std::string_view help) {
  const T min = std::is_signed_v<T> ? ~max : 0;
  return value_of_option(options,
                         {std::string(name), std::string(help), "INT", std::to_string(fallback)},
                         fallback, fmt::format("a whole number from {} to {}", min, max),
                         [=](std::string_view text) { return number_within(text, min, max); });
}

}  // namespace

bool Program::flag(std::string_view name, bool fallback, std::string_view help) {
  const auto parse = [](std::string_view text) {
    return text == "true" || text == "false" ? std::optional(text == "true") : std::nullopt;
  };
  return value_of_option(parts_.options,
                         {std::string(name), std::string(help), "", fmt::to_string(fallback)},
                         fallback, "true or false", parse);
}

double Program::number(std::string_view name, double fallback, std::string_view help) {
  constexpr double kMax = std::numeric_limits<double>::max();
  return value_of_option(parts_.options,
                         {std::string(name), std::string(help), "NUMBER", fmt::to_string(fallback)},
                         fallback, "a number, such as 2.5",
                         [](std::string_view text) { return number_within(text, -kMax, kMax); });
}

std::int64_t Program::signed_integer(std::string_view name, std::int64_t fallback, std::int64_t max,
                                     std::string_view help) {
  return integer_option(parts_.options, name, fallback, max, help);
}

std::uint64_t Program::unsigned_integer(std::string_view name, std::uint64_t fallback,
                                        std::uint64_t max, std::string_view help) {
  return integer_option(parts_.options, name, fallback, max, help);
}

std::string Program::option(std::string_view name, std::string_view fallback,
                            std::string_view help) {
  const std::string text(fallback);
  return parts_.options.declare({std::string(name), std::string(help), "TEXT", text})
      .value_or(text);
}

std::chrono::milliseconds Program::option(std::string_view name, std::chrono::milliseconds fallback,
                                          std::string_view help) {
  return value_of_option(
      parts_.options,
      {std::string(name), std::string(help), "DURATION", cli::duration_text(fallback)}, fallback,
      "a duration, such as 250ms, 45s, 30min, 12h, 7d or 2w", cli::parse_duration);
}

std::shared_ptr<SchemaRegistry> Program::schema_registry() const {
  return parts_.registry;
}

void Program::add_job(Job job) {
  parts_.jobs.push_back(std::move(job));
}

}  // namespace weir
