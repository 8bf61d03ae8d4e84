#include "operators/calendar/civil_date.h"

#include <weir/operators/internal/time_zone.h>
#include <weir/runtime/endian.h>
#include <weir/runtime/file_system.h>

#include <algorithm>
#include <cstdlib>
#include <map>
#include <utility>

namespace weir::internal {
namespace {

constexpr std::size_t kTzifHeaderSize = 44;
constexpr std::size_t kTzifTypeSize = 6;

struct TzifBlock {
  std::size_t transitions = 0;
  std::size_t types = 0;
  std::string_view data;
};

// Removes a header and its data from the front of `rest`.
std::optional<TzifBlock> take_tzif_block(std::string_view& rest, std::size_t time_size) {
  if (rest.size() < kTzifHeaderSize || !rest.starts_with("TZif")) {
    return std::nullopt;
  }
  const auto count = [&](std::size_t index) -> std::size_t {
    return load_be<std::uint32_t>(rest.data() + 20 + (4 * index));
  };
  const std::size_t size = count(0) + count(1) + (count(2) * (time_size + 4)) +
                           (count(3) * (time_size + 1)) + (count(4) * kTzifTypeSize) + count(5);
  if (count(4) == 0 || size > rest.size() - kTzifHeaderSize) {
    return std::nullopt;
  }
  const TzifBlock block{count(3), count(4), rest.substr(kTzifHeaderSize, size)};
  rest.remove_prefix(kTzifHeaderSize + size);
  return block;
}

// The offset of "UTC", of "-05:00" or of a name like "Fixed/UTC-03:30:00", up to a day.
std::optional<std::int64_t> fixed_zone_offset(std::string_view name) {
  if (name == "UTC") {
    return 0;
  }
  if (const std::optional<std::int64_t> offset = take_utc_offset(name)) {
    return name.empty() ? offset : std::nullopt;
  }
  constexpr std::string_view kPattern = "Fixed/UTC+00:00:00";
  constexpr std::size_t kSign = kPattern.find('+');
  const auto matches = [](char c, char pattern) {
    return c == pattern || (pattern == '+' && c == '-') || (pattern == '0' && c >= '0' && c <= '9');
  };
  if (!std::ranges::equal(name, kPattern, matches)) {
    return std::nullopt;
  }
  int seconds = 0;
  for (std::size_t i = kSign + 1; i < name.size(); i += 3) {
    seconds = (60 * seconds) + (10 * (name[i] - '0')) + (name[i + 1] - '0');
  }
  if (seconds > civil::kSecondsPerDay) {
    return std::nullopt;
  }
  return name[kSign] == '-' ? -seconds : seconds;
}

Result<std::string> read_zone_file(const std::string& name) {
  const auto read_from = [&name](const char* folder) {
    return read_file(posix_file_system(), join_path(folder, name));
  };
  const char* directory = std::getenv("TZDIR");  // NOLINT(concurrency-mt-unsafe): never set by Weir
  if (directory != nullptr && *directory != '\0') {
    return read_from(directory);
  }
  if (Result<std::string> file = read_from("/usr/share/zoneinfo"); file.ok()) {
    return file;
  }
  return read_from(WEIR_ZONEINFO_DIR);
}

}  // namespace

std::optional<TimeZone> TimeZone::load(const std::string& name) {
  if (const std::optional<std::int64_t> offset = fixed_zone_offset(name)) {
    TimeZone zone;
    zone.offsets_ = {*offset};
    return zone;
  }
  const Result<std::string> file = read_zone_file(name);
  return file.ok() ? parse(*file) : std::nullopt;
}

// Bounds: kZonesMax, which is more than there are; then the thread loads them again.
const std::optional<TimeZone>& TimeZone::cached(std::string_view name) {
  constexpr std::size_t kZonesMax = 1000;
  thread_local std::map<std::string, std::optional<TimeZone>, std::less<>> zones;
  if (const auto found = zones.find(name); found != zones.end()) {
    return found->second;
  }
  if (zones.size() == kZonesMax) {
    zones.clear();
  }
  return zones.emplace(name, load(std::string(name))).first->second;
}

// The first block, with 32-bit times, is only for readers of version 1.
std::optional<TimeZone> TimeZone::parse(std::string_view tzif) {
  const std::optional<TzifBlock> block =
      take_tzif_block(tzif, 4) ? take_tzif_block(tzif, 8) : std::nullopt;
  if (!block || tzif.size() < 2 || tzif.front() != '\n' || tzif.back() != '\n') {
    return std::nullopt;
  }
  const char* indexes = block->data.data() + (8 * block->transitions);
  const char* types = indexes + block->transitions;
  TimeZone zone;
  zone.offsets_ = {load_be<std::int32_t>(types)};
  for (std::size_t i = 0; i < block->transitions; ++i) {
    const auto type = static_cast<unsigned char>(indexes[i]);
    if (type >= block->types) {
      return std::nullopt;
    }
    zone.transitions_.push_back(load_be<std::int64_t>(block->data.data() + (8 * i)));
    zone.offsets_.push_back(load_be<std::int32_t>(types + (type * kTzifTypeSize)));
  }
  const std::string_view names =
      block->data.substr((9 * block->transitions) + (block->types * kTzifTypeSize));
  for (const char* type = types; type != names.data(); type += kTzifTypeSize) {
    constexpr std::size_t kNameBytesMax = 8;
    const std::string_view name = names.substr(
        std::min<std::size_t>(static_cast<unsigned char>(type[5]), names.size()), kNameBytesMax);
    zone.abbreviations_.emplace_back(name.substr(0, name.find('\0')), load_be<std::int32_t>(type));
  }
  const std::string_view footer = tzif.substr(1, tzif.size() - 2);
  zone.rule_ = YearlyRule::parse(footer);
  if ((!zone.rule_ && !footer.empty()) || !std::ranges::is_sorted(zone.transitions_)) {
    return std::nullopt;
  }
  // Some versions of zic write a rule that contradicts the last transition.
  const bool is_consistent =
      zone.transitions_.empty() || zone.offset_at(zone.transitions_.back()) == zone.offsets_.back();
  return is_consistent ? std::optional(std::move(zone)) : std::nullopt;
}

std::int64_t TimeZone::offset_at(std::int64_t time) const {
  const auto next = std::ranges::upper_bound(transitions_, time);
  return next == transitions_.end() && rule_
             ? rule_->offset_at(time)
             : offsets_[static_cast<std::size_t>(next - transitions_.begin())];
}

// No offset exceeds a day, and no zone changes twice within two days.
std::int64_t TimeZone::first_time_at(std::int64_t local) const {
  const std::int64_t before = offset_at(local - civil::kSecondsPerDay);
  std::int64_t high = local - before;
  if (offset_at(high) == before) {
    return high;
  }
  // The offset has changed by then. If the clocks skipped `local`, the change is the answer.
  std::int64_t low = local - offset_at(high);
  while (low < high) {
    const std::int64_t middle = low + ((high - low) / 2);
    if (offset_at(middle) == before) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return low;
}

// Some loggers keep standard time all year, so the abbreviation need not be in use on that day.
std::optional<std::int64_t> TimeZone::offset_named(std::string_view abbreviation,
                                                   std::int64_t local) const {
  for (const std::int64_t days : {0, -90, 90, -180, 180}) {
    for (const auto& [name, offset] : abbreviations_) {
      if (name == abbreviation &&
          offset_at(local - offset + (days * civil::kSecondsPerDay)) == offset) {
        return offset;
      }
    }
  }
  return std::nullopt;
}

}  // namespace weir::internal
