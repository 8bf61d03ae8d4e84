#include "apps/lib/report/scan_cursor.h"

#include <weir/runtime/crc32c.h>
#include <weir/runtime/endian.h>
#include <weir/runtime/iso_8601.h>
#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <limits>
#include <vector>

// A cursor is a list of numbers in base 36: the members of CursorField, the positions, and a
// checksum that includes the topic's name. A position follows its partition's number unless the
// cursor has all partitions. Values that can be -1 are stored plus one.

namespace weir::report {
namespace {

enum CursorField : std::uint8_t {
  kCursorFlags,
  kCursorStartKind,
  kCursorStartValue,
  kCursorTopicId,
  kCursorAnchorPartition,
  kCursorAnchorOffset,
  kCursorAnchorChecksum,
  kCursorFields
};
constexpr std::uint64_t kNewestFirstFlag = 1;
constexpr std::uint64_t kReadCommittedFlag = 2;
constexpr std::uint64_t kAllPartitionsFlag = 4;
constexpr int kCursorBase = 36;
// Leaves room to add one.
constexpr std::uint64_t kCursorValueMax = std::numeric_limits<std::int64_t>::max() - 1;

std::string cursor_number(std::uint64_t value) {
  std::array<char, 16> digits{};
  return {digits.data(),
          std::to_chars(digits.data(), digits.data() + digits.size(), value, kCursorBase).ptr};
}

std::optional<std::uint64_t> parse_cursor_number(std::string_view text, int base) {
  std::uint64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value, base);
  return error == std::errc() && end == text.data() + text.size() ? std::optional(value)
                                                                  : std::nullopt;
}

std::string cursor_checksum(std::string_view topic, std::string_view numbers) {
  return cursor_number(crc32c_extend(crc32c(topic), numbers));
}

// Empty if the text is not valid.
std::vector<std::uint64_t> cursor_numbers(std::string_view topic, std::string_view text) {
  std::string_view rest = text.substr(0, text.rfind('.') + 1);
  if (text.substr(rest.size()) != cursor_checksum(topic, rest)) {
    return {};
  }
  std::vector<std::uint64_t> numbers;
  while (!rest.empty()) {
    const std::string_view digits = rest.substr(0, rest.find('.'));
    const std::optional<std::uint64_t> number = parse_cursor_number(digits, kCursorBase);
    if (!number || (*number > kCursorValueMax && numbers.size() != kCursorTopicId)) {
      return {};
    }
    numbers.push_back(*number);
    rest.remove_prefix(digits.size() + 1);
  }
  return numbers;
}

}  // namespace

Result<ScanStart> ScanStart::parse(std::string_view text) {
  if (text == "earliest" || text == "latest") {
    return ScanStart{text == "earliest" ? Kind::kEarliest : Kind::kLatest};
  }
  const bool is_time = text.starts_with("time:");
  if (is_time || text.starts_with("offset:")) {
    const std::string_view argument = text.substr(text.find(':') + 1);
    if (const auto number = parse_cursor_number(argument, 10);
        number && *number <= kCursorValueMax) {
      return ScanStart{is_time ? Kind::kTime : Kind::kOffset, static_cast<std::int64_t>(*number)};
    }
    if (const auto time = internal::parse_iso_8601(argument); time && is_time) {
      const auto since_epoch =
          time->seconds + std::chrono::floor<std::chrono::milliseconds>(time->fraction);
      return ScanStart{Kind::kTime, std::max<std::int64_t>(since_epoch.count(), 0)};
    }
  }
  return Error(Errc::kInvalidArgument,
               fmt::format("from={} is not valid; write earliest, latest, offset:42, "
                           "time:1767225600000 or time:2026-01-01T00:00:00Z",
                           json_string(text.substr(0, 64))));
}

ScanAnchor ScanAnchor::of(std::int32_t partition, const RecordView& record) {
  std::array<char, sizeof(Timestamp)> time{};
  store_be(time.data(), record.timestamp);
  const std::uint32_t of_key =
      crc32c_extend(crc32c({time.data(), time.size()}), record.key.view_or_empty());
  return {partition, record.offset, crc32c_extend(of_key, record.value.view_or_empty())};
}

std::string ScanCursor::encode(std::string_view topic) const {
  std::string text;
  const auto add = [&text](auto value) {
    text += cursor_number(static_cast<std::uint64_t>(value)) + ".";
  };
  add((order == ScanOrder::kNewestFirst ? kNewestFirstFlag : 0) |
      (read_committed ? kReadCommittedFlag : 0) | (has_all_partitions ? kAllPartitionsFlag : 0));
  add(start.kind);
  add(start.value);
  add(topic_id);
  add(anchor ? anchor->partition + 1 : 0);
  add(anchor ? anchor->offset.value() : 0);
  add(anchor ? anchor->checksum : 0);
  for (const auto& [partition, position] : positions) {
    if (!has_all_partitions) {
      add(partition);
    }
    add(position.value() + 1);
  }
  return text + cursor_checksum(topic, text);
}

Result<ScanCursor> ScanCursor::decode(std::string_view topic, std::string_view text) {
  Error invalid(Errc::kInvalidArgument,
                fmt::format("the cursor is incomplete or does not belong to topic {}; start "
                            "again without it",
                            topic));
  const std::vector<std::uint64_t> numbers = cursor_numbers(topic, text);
  if (numbers.size() <= kCursorFields || numbers[kCursorAnchorPartition] > INT32_MAX ||
      numbers[kCursorStartKind] > static_cast<std::uint64_t>(ScanStart::Kind::kTailTime)) {
    return invalid;
  }
  const std::uint64_t flags = numbers[kCursorFlags];
  ScanCursor cursor{
      .order = (flags & kNewestFirstFlag) != 0 ? ScanOrder::kNewestFirst : ScanOrder::kOldestFirst,
      .read_committed = (flags & kReadCommittedFlag) != 0,
      .has_all_partitions = (flags & kAllPartitionsFlag) != 0,
      .start = {static_cast<ScanStart::Kind>(numbers[kCursorStartKind]),
                static_cast<std::int64_t>(numbers[kCursorStartValue])},
      .topic_id = numbers[kCursorTopicId]};
  if (numbers[kCursorAnchorPartition] > 0) {
    cursor.anchor = {static_cast<std::int32_t>(numbers[kCursorAnchorPartition] - 1),
                     Offset(static_cast<std::int64_t>(numbers[kCursorAnchorOffset])),
                     static_cast<std::uint32_t>(numbers[kCursorAnchorChecksum])};
  }
  for (std::size_t i = kCursorFields; i < numbers.size(); ++i) {
    const std::uint64_t partition = cursor.has_all_partitions ? i - kCursorFields : numbers[i++];
    if (i == numbers.size() || partition > INT32_MAX) {
      return invalid;
    }
    cursor.positions[static_cast<std::int32_t>(partition)] =
        Offset(static_cast<std::int64_t>(numbers[i]) - 1);
  }
  return cursor;
}

}  // namespace weir::report
