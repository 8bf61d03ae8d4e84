#include "apps/lib/main/sorted_input.h"

#include "apps/cli/escape.h"
#include "apps/input/format_options.h"
#include "apps/input/input_paths.h"
#include "apps/lib/main/file_records.h"
#include "apps/lib/main/row_fields.h"

#include <fmt/core.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>
#include <ranges>

namespace weir::main_program {

SortedInput::SortedInput(internal::UserTopics topics, const AppOptions& options,
                         Timestamps timestamps, cli::Notices& notices)
    : topics_(std::move(topics)),
      policies_(error_policies_of(options)),
      serdes_{options.schema_registry, options.serde_settings},
      timestamps_(timestamps),
      notices_(notices) {}

Status SortedInput::read(const std::vector<InputSource>& sources) {
  for (const auto& [file, key_member] : sources) {
    if (!topics_.inputs.contains(file.topic)) {
      return Error(Errc::kInvalidArgument,
                   fmt::format("the topology has no input topic '{}'; it reads {}", file.topic,
                               fmt::join(std::views::keys(topics_.inputs), ", ")));
    }
    if (!file.key_of && topics_.inputs.at(file.topic).needs_keys) {
      return Error(Errc::kInvalidArgument,
                   fmt::format("the rows of a table need keys; pass --key {}=MEMBER", file.topic));
    }
    WEIR_TRY(cli::check_format(file.format));
  }
  std::map<std::string, const FileFormat*> formats;
  for (const InputSource& source : sources) {
    WEIR_TRY(read_source(source));
    formats[source.file.topic] = &source.file.format;
  }
  for (const auto& [topic, format] : formats) {
    WEIR_TRY(check_times(topic, *format));
  }
  return {};
}

Status SortedInput::read_source(const InputSource& source) {
  const internal::UserTopic& topic = topics_.inputs.at(source.file.topic);
  const RecordType type{topic.value_layout, source.key_member, topic.key_layout};
  const TakeValue take = [&](const Result<std::string_view>& value, std::uint64_t line) -> Status {
    Status added = value.status();
    if (added.ok()) {
      note_origin(line);
      added = add(source, *value);
    }
    const bool is_of_line =
        !added.ok() && added.error().code() != Errc::kIo && added.error().code() != Errc::kNoSpace;
    return is_of_line ? skip(added.error(), line) : added;
  };
  totals_.try_emplace(source.file.topic);
  WEIR_TRY_ASSIGN(const std::vector<std::string> paths,
                  cli::input_paths(source.file.path, notices_));
  for (const std::string& path : paths) {
    files_.push_back(path == "-" ? "stdin" : cli::escaped(path));
    previous_time_ = kNoTimestamp;
    WEIR_TRY(read_file_records(path, type, source.file.format, notices_, take));
  }
  return {};
}

Status SortedInput::skip(const Error& problem, std::uint64_t line) {
  const bool is_of_time =
      problem.code() == Errc::kHandlerThrew || problem.code() == Errc::kInvalidTimestamp;
  if (is_of_time) {
    return Error(problem).with_context(notices_.place(line));
  }
  if (policies_.deserialization == ErrorResponse::kFail) {
    return Error(problem.code(), fmt::format("{}: {}; to skip such lines, pass --config "
                                             "deserialization.exception.handler=continue",
                                             notices_.place(line), problem.message()));
  }
  ++skipped_;
  notices_.warn("skipped lines", line, "skipped: " + problem.message());
  return {};
}

// A record that the error policies let pass stays after its predecessor. The application skips it,
// counts it and writes its dead letter.
Result<Timestamp> SortedInput::time_of(const RecordView& record, const std::string& topic) {
  const internal::UserTopic& input = topics_.inputs.at(topic);
  Result<Timestamp> time = input.probe(record, {topic, PartitionId(0)}, &serdes_);
  if (!time.ok() && time.error().code() == Errc::kHandlerThrew) {
    if (policies_.processing == ErrorResponse::kFail) {
      return Error(Errc::kHandlerThrew,
                   fmt::format("the timestamp function failed: {}; to skip such records, pass "
                               "--config processing.exception.handler=continue",
                               time.error().message()));
    }
  } else if (!time.ok()) {
    const bool becomes_dead_letter = policies_.deserialization == ErrorResponse::kContinue &&
                                     !policies_.dead_letter_topic.empty();
    WEIR_TRY(becomes_dead_letter ? Status() : time.status());
  } else if (*time < 0 && policies_.invalid_timestamp == InvalidTimestamp::kFail) {
    return Error(Errc::kInvalidTimestamp,
                 "its event time is before 1970; correct it, or skip such records with --config "
                 "default.timestamp.extractor=LogAndSkipOnInvalidTimestamp");
  } else if (*time >= 0 && input.has_payload_time) {
    Totals& totals = totals_.at(topic);
    totals.earliest = std::min(totals.earliest, *time);
    totals.latest = std::max(totals.latest, *time);
    previous_time_ = *time;
  }
  return previous_time_;
}

Status SortedInput::add(const InputSource& source, std::string_view value) {
  const FileInput& file = source.file;
  std::optional<std::string> owned_key;
  if (file.key_of) {
    WEIR_TRY_ASSIGN(owned_key, file.key_of(value));
  }
  const NullableBytes key = owned_key ? NullableBytes(*owned_key) : NullableBytes();
  const Timestamp timestamp = timestamps_.first_timestamp + (count_ * timestamps_.step_ms);
  WEIR_TRY_ASSIGN(const Timestamp time,
                  time_of({key, value, Offset(count_), timestamp, {}}, file.topic));
  Totals& totals = totals_.at(file.topic);
  ++totals.records;
  totals.bytes += value.size();
  totals.has_keys = totals.has_keys || !key.is_null();

  // The rank is the time and the number, and the row begins with that number.
  constexpr std::size_t kTimeBytes = sizeof(Timestamp);
  row_.clear();
  append_signed_rank(row_, file.keeps_order ? kNoTimestamp : time);
  append_unsigned(row_, static_cast<std::uint64_t>(count_++));
  append_unsigned(row_, static_cast<std::uint64_t>(std::distance(topics_.inputs.begin(),
                                                                 topics_.inputs.find(file.topic))));
  append_nullable_field(row_, key);
  row_ += value;
  return rows_.add(ByteView(row_).substr(0, 2 * kTimeBytes), ByteView(row_).substr(kTimeBytes));
}

// An integer member has no unit that the reader could check.
Status SortedInput::check_times(const std::string& topic, const FileFormat& format) const {
  constexpr Timestamp kYear1971 = 31'536'000'000;
  constexpr Timestamp kYear1980 = 315'532'800'000;
  constexpr Timestamp kYear2100 = 4'102'444'800'000;
  const Totals& times = totals_.at(topic);
  if (times.latest < 0 || format.time_unit == "ms") {
    return {};
  }
  const auto are_within = [&times](Timestamp first, Timestamp end) {
    return times.earliest >= first && times.latest < end;
  };
  const char* likely = nullptr;
  if (are_within(kYear1980 / 1000, kYear2100 / 1000)) {
    likely = "seconds";
  } else if (are_within(19'000'101, 21'000'000)) {
    likely = "dates in digits";
  } else if (are_within(kYear1980 * 1000, INT64_MAX)) {
    likely = "microseconds or nanoseconds";
  }
  if (likely != nullptr) {
    return Error(
        Errc::kInvalidRecord,
        fmt::format("the event times of topic {} are {} to {} milliseconds after 1970, "
                    "which look like {}; declare the member as std::chrono::sys_seconds or "
                    "another sys_time, or confirm the unit with --time-unit ms",
                    topic, times.earliest, times.latest, likely));
  }
  if (times.earliest < kYear1971 && format.time_unit.empty()) {
    notices_.warn(fmt::format(
        "topic {} has event times in 1970, such as {}; if the file counts in another unit than the "
        "program, set --time-unit, and if it lacks the date, add that",
        topic, event_time_text(times.earliest)));
  }
  return {};
}

void SortedInput::note_origin(std::uint64_t line) {
  const Origin origin{files_.size() - 1, line};
  if (!origins_.empty()) {
    const auto& [first, last] = *origins_.rbegin();
    if (last.file == origin.file &&
        last.line + static_cast<std::uint64_t>(count_ - first) == line) {
      return;
    }
  }
  if (origins_.size() <= kOriginsMax) {
    origins_[count_] = origins_.size() < kOriginsMax ? origin : Origin();
  }
}

std::string SortedInput::origin_of(std::int64_t number) const {
  const auto after = origins_.upper_bound(number);
  if (after == origins_.begin() || number >= count_ || std::prev(after)->second.file == SIZE_MAX) {
    return {};
  }
  const auto& [first, origin] = *std::prev(after);
  return fmt::format("{}:{}", files_[origin.file],
                     origin.line + static_cast<std::uint64_t>(number - first));
}

Status SortedInput::drain(const std::function<Status(const Record&)>& visit) {
  Status visited;
  WEIR_TRY(rows_.drain([&](ByteView row) {
    const auto number = static_cast<std::int64_t>(take_unsigned(row));
    const auto topic = static_cast<std::ptrdiff_t>(take_unsigned(row));
    const NullableBytes key = take_nullable_field(row);
    visited = visit({std::next(topics_.inputs.begin(), topic)->first, key, row, number});
    return visited.ok();
  }));
  return visited;
}

}  // namespace weir::main_program
