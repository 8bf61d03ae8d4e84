#include <weir/operators/internal/time_zone.h>

#include <algorithm>

namespace weir::internal {
namespace {

constexpr std::int64_t kOffsetHour = 3600;

// In hours. CST, IST, BST and others are left out, because several large regions use them.
constexpr std::pair<std::string_view, std::int64_t> kCommonAbbreviations[] = {
    {"UTC", 0},   {"GMT", 0},   {"UT", 0},    {"Z", 0},     {"EST", -5},  {"EDT", -4},
    {"CDT", -5},  {"MST", -7},  {"MDT", -6},  {"PST", -8},  {"PDT", -7},  {"AKST", -9},
    {"AKDT", -8}, {"HST", -10}, {"WET", 0},   {"WEST", 1},  {"CET", 1},   {"CEST", 2},
    {"MEZ", 1},   {"MESZ", 2},  {"EET", 2},   {"EEST", 3},  {"HKT", 8},   {"SGT", 8},
    {"JST", 9},   {"KST", 9},   {"AEST", 10}, {"AEDT", 11}, {"NZST", 12}, {"NZDT", 13}};

std::optional<std::int64_t> offset_of_abbreviation(std::string name, std::int64_t local,
                                                   const TimeZone* zone) {
  for (char& letter : name) {
    letter = letter >= 'a' && letter <= 'z' ? static_cast<char>(letter - 'a' + 'A') : letter;
  }
  if (const auto own = zone != nullptr ? zone->offset_named(name, local) : std::nullopt) {
    return own;
  }
  for (const auto& [common, hours] : kCommonAbbreviations) {
    if (common == name) {
      return hours * kOffsetHour;
    }
  }
  const bool is_central = name == "CST" && zone != nullptr && zone->offset_at(local) < 0;
  return is_central ? std::optional(-6 * kOffsetHour) : std::nullopt;
}

}  // namespace

std::optional<std::int64_t> take_utc_offset(std::string_view& text) {
  const auto is_digit_at = [&](std::size_t at) {
    return at < text.size() && text[at] >= '0' && text[at] <= '9';
  };
  const auto two_digits = [&](std::size_t at) {
    return (10 * (text[at] - '0')) + (text[at + 1] - '0');
  };
  if (!is_digit_at(1) || (text[0] != '+' && text[0] != '-')) {
    return std::nullopt;
  }
  std::size_t end = is_digit_at(2) ? 3 : 2;
  const std::int64_t hours = end == 3 ? two_digits(1) : text[1] - '0';
  std::int64_t minutes = 0;
  if (const std::size_t at = end + (text.substr(end).starts_with(':') ? 1 : 0);
      is_digit_at(at) && is_digit_at(at + 1)) {
    minutes = two_digits(at);
    end = at + 2;
  }
  if (hours > 23 || minutes > 59 || is_digit_at(end)) {
    return std::nullopt;
  }
  const std::int64_t offset = ((hours * kOffsetHour) + (minutes * 60)) * (text[0] == '-' ? -1 : 1);
  text.remove_prefix(end);
  return offset;
}

std::optional<std::int64_t> offset_of_zone_name(std::string_view name, std::int64_t local,
                                                const TimeZone* zone) {
  // In POSIX, GMT+1 is west of Greenwich, and elsewhere it is east.
  const bool has_prefix = name.starts_with("GMT") || name.starts_with("UTC");
  std::string_view rest = name.substr(has_prefix ? 3 : 0);
  if (const std::optional<std::int64_t> offset = take_utc_offset(rest)) {
    return rest.empty() && (!has_prefix || offset == 0) ? offset : std::nullopt;
  }
  if (name.find('/') == std::string_view::npos) {
    const auto own = zone != nullptr ? zone->offset_named(name, local) : std::nullopt;
    return own ? own : offset_of_abbreviation(std::string(name), local, zone);
  }
  // The name comes from the data, so it must not lead out of the folder of the zones.
  constexpr std::size_t kNameBytesMax = 64;
  if (name.size() > kNameBytesMax || name.starts_with('/') || name.find('.') < name.size()) {
    return std::nullopt;
  }
  const std::optional<TimeZone>& named = TimeZone::cached(name);
  return named ? std::optional(local - named->first_time_at(local)) : std::nullopt;
}

}  // namespace weir::internal
