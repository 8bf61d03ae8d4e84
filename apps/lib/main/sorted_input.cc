#include "apps/lib/main/sorted_input.h"

#include "apps/lib/cli/format_options.h"
#include "apps/lib/input/file_records.h"
#include "apps/lib/input/input_paths.h"
#include "apps/lib/input/text/escape.h"

#include <weir/operators/internal/time_unit.h>
#include <weir/runtime/murmur2.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>
#include <ranges>

namespace weir::main_program {

using internal::ExactTime;

namespace {

Error negative_time_error(Timestamp time) {
  return Error(
      Errc::kInvalidTimestamp,
      fmt::format("its event time is {}before 1970, which a record's timestamp cannot be; read it "
                  "as an ordinary member, or skip such records with --config "
                  "default.timestamp.extractor=LogAndSkipOnInvalidTimestamp",
                  time == kNoTimestamp ? "missing or " : ""));
}

}  // namespace

SortedInput::SortedInput(internal::UserTopics topics, const AppOptions& options,
                         Timestamps timestamps, cli::Notices& notices, Partitioning partitioning)
    : topics_(std::move(topics)),
      policies_(error_policies_of(options)),
      serdes_{options.schema_registry, options.serde_settings},
      timestamps_(timestamps),
      threads_(static_cast<std::size_t>(std::max<std::int64_t>(options.num_stream_threads, 1))),
      ahead_max_ms_(options.timestamp_after_max_ms < 0 ? INT64_MAX
                                                       : options.timestamp_after_max_ms),
      notices_(notices),
      partitioning_(std::move(partitioning)) {}

void SortedInput::divide(const std::string& topic, std::int32_t partitions) {
  divided_[topic].resize(static_cast<std::size_t>(partitions), SortingSpool(space_));
}

Status SortedInput::check_source(const InputSource& source) const {
  const FileInput& file = source.file;
  if (!topics_.inputs.contains(file.topic)) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("the topology has no input topic '{}'; it reads {}", file.topic,
                             fmt::join(std::views::keys(topics_.inputs), ", ")));
  }
  if (!file.key_of && topics_.inputs.at(file.topic).needs_keys && file.path != "/dev/null") {
    return Error(Errc::kInvalidArgument,
                 fmt::format("the rows of a table need keys; pass --key {}=MEMBER", file.topic));
  }
  return cli::check_format(file.format);
}

Status SortedInput::read(const std::vector<InputSource>& sources, FileProgress* progress) {
  for (const InputSource& source : sources) {
    WEIR_TRY(check_source(source));
  }
  std::map<std::string, const FileFormat*> formats;
  for (const InputSource& source : sources) {
    WEIR_TRY(read_source(source, progress));
    formats[source.file.topic] = &source.file.format;
  }
  for (const auto& [topic, format] : formats) {
    WEIR_TRY(check_readable(topic));
    WEIR_TRY(check_times(topic, *format));
    if (const internal::UserTopic& input = topics_.inputs.at(topic);
        !input.has_payload_time && !input.time_user.empty() && format->row_time.empty() &&
        totals_.at(topic).records > 0) {
      return Error(Errc::kInvalidArgument,
                   fmt::format("{} uses event time, but the rows of topic {} have none; name the "
                               "time in the source, as in from(topic, &Row::at), or give them the "
                               "time at which they are read with --row-time clock",
                               input.time_user, topic));
    }
  }
  return {};
}

Status SortedInput::read_source(const InputSource& source, FileProgress* progress) {
  const auto& [name, topic] = *topics_.inputs.find(source.file.topic);
  const auto divided = divided_.find(name);
  const Target target{
      name, totals_[name],
      divided == divided_.end() ? std::span(&undivided_, 1) : std::span(divided->second),
      topic.has_payload_time, source.file.keeps_order};
  topics_at_[undivided_.end()] = &name;
  RowDecoder decoder({source, topic, serdes_, partitioning_, threads_});
  const cli::RecordType type = decoder.record_type();
  const cli::Decoding decoding = decoder.decoding([&](std::span<InputLine> lines) -> Status {
    target.totals.lines += lines.size();
    if (progress != nullptr) {
      progress->set("read", static_cast<std::uint64_t>(count_) + lines.size());
    }
    for (InputLine& line : lines) {
      if (Status added = add(target, decoder, line); !added.ok()) {
        const Errc code = added.error().code();
        WEIR_TRY(code == Errc::kIo || code == Errc::kNoSpace ? std::move(added)
                                                             : skip(added.error(), line.line));
      }
    }
    return {};
  });
  WEIR_TRY_ASSIGN(
      const std::vector<std::string> paths,
      paths_.try_emplace(name, notices_).first->second.add(source.file.path, source.file.format));
  for (const std::string& path : paths) {
    files_.push_back(path == "-" ? "stdin" : cli::escaped(path));
    previous_time_ = {};
    WEIR_TRY(cli::read_file_records(path, type, source.file.format, notices_, decoding));
  }
  return {};
}

Status SortedInput::follow(const InputSource& source, cli::InputFile& file,
                           const std::function<Result<bool>(std::uint64_t line)>& wants,
                           const Visitor& visit) {
  const std::string& name = topics_.inputs.find(source.file.topic)->first;
  const internal::UserTopic& topic = topics_.inputs.at(name);
  const Target target{name, totals_[name], {}, topic.has_payload_time};
  RowDecoder decoder({source, topic, serdes_, partitioning_});
  const auto take = [&](InputLine& line) -> Status {
    const Timestamp now = system_clock().now();
    if (const Status checked = check(target, decoder, line, now); !checked.ok()) {
      return skip(checked.error(), line.line);
    }
    WEIR_TRY(target.totals.records == 1 ? check_times(name, source.file.format) : Status());
    return visit({name, line.key, line.value, now, previous_time_, PartitionId(0), line.line});
  };
  cli::Decoding decoding = decoder.decoding([&](std::span<InputLine> lines) -> Status {
    for (InputLine& line : lines) {
      WEIR_TRY_ASSIGN(const bool is_wanted, wants(line.line));
      WEIR_TRY(is_wanted ? take(line) : Status());
    }
    return {};
  });
  decoding.decoders_max = decoding.batch_bytes = 1;  // no row waits for the next one
  files_ = {file.name()};
  return cli::read_file_records(file, source.file.path, decoder.record_type(), source.file.format,
                                notices_, decoding);
}

Status SortedInput::skip(const Error& problem, std::uint64_t line) {
  const bool is_of_time =
      problem.code() == Errc::kHandlerThrew || problem.code() == Errc::kInvalidTimestamp;
  if (is_of_time || problem.code() == Errc::kInvalidConfig) {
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
Status SortedInput::follow_time(const Target& target, const InputLine& line) {
  const Status& read = line.time_error;
  target.totals.readable += read.ok() && (line.time.timestamp >= 0 ||
                                          policies_.invalid_timestamp != InvalidTimestamp::kSkip)
                                ? 1U
                                : 0U;
  if (!read.ok() && internal::is_skipped_line(read.error())) {
    ++target.totals.irrelevant;
  } else if (!read.ok() && read.error().code() == Errc::kHandlerThrew) {
    if (policies_.processing == ErrorResponse::kFail) {
      return Error(Errc::kHandlerThrew,
                   fmt::format("the timestamp function failed: {}; to skip such records, pass "
                               "--config processing.exception.handler=continue",
                               read.error().message()));
    }
  } else if (!read.ok()) {
    const bool becomes_dead_letter = policies_.deserialization == ErrorResponse::kContinue &&
                                     !policies_.dead_letter_topic.empty();
    WEIR_TRY(becomes_dead_letter ? Status() : read);
  } else if (line.time.timestamp < 0 && policies_.invalid_timestamp == InvalidTimestamp::kFail) {
    return negative_time_error(line.time.timestamp);
  } else if (line.time.timestamp >= 0 && target.has_payload_time) {
    if (line.time.timestamp - now_ > ahead_max_ms_) {
      now_ = system_clock().now();  // a pipe can stay open for hours
    }
    if (line.time.timestamp - now_ > ahead_max_ms_ &&
        target.totals.latest - now_ <= ahead_max_ms_) {
      notices_.warn(
          "future times", line.line,
          fmt::format("its event time {} is the first of topic {} that is too far in the future",
                      event_time_text(line.time.timestamp), target.topic));
    }
    target.totals.earliest = std::min(target.totals.earliest, line.time.timestamp);
    target.totals.latest = std::max(target.totals.latest, line.time.timestamp);
    previous_time_ = line.time;
  }
  return {};
}

Status SortedInput::check(const Target& target, RowDecoder& decoder, InputLine& line,
                          Timestamp timestamp) {
  if (line.problem.ok()) {
    note_origin(line.line);
    decoder.finish(line, Offset(count_++), timestamp);
  }
  WEIR_TRY(std::move(line.problem));
  const std::size_t bytes = line.key.size() + line.value.size();
  if (bytes > record_bytes_max_) {
    return Error(Errc::kRecordTooLarge,
                 fmt::format("its record has {} bytes, but at most {} can be loaded; shorten it",
                             bytes, record_bytes_max_));
  }
  WEIR_TRY(follow_time(target, line));
  if (bytes > target.totals.largest_bytes) {
    target.totals.largest_bytes = bytes;
    target.totals.largest_origin = notices_.place(line.line);
  }
  ++target.totals.records;
  target.totals.bytes += line.value.size();
  target.totals.has_keys = target.totals.has_keys || !line.key.is_null();
  return {};
}

Status SortedInput::add(const Target& target, RowDecoder& decoder, InputLine& line) {
  const Timestamp timestamp = timestamps_.first_timestamp + (count_ * timestamps_.step_ms);
  WEIR_TRY(check(target, decoder, line, timestamp));
  const ExactTime time = target.keeps_order ? ExactTime() : previous_time_;
  const auto partitions = static_cast<std::int32_t>(target.partitions.size());
  if (partitions > 1 && !line.key.is_null()) {
    line.partition =
        static_cast<std::uint32_t>(partition_for_key(line.key.view(), partitions).value());
  }
  return target.partitions[line.partition].append({line.key, line.value, timestamp, {}}, time);
}

// An error policy is meant for some bad lines, not for a wrong format.
Status SortedInput::check_readable(const std::string& topic) const {
  const Totals& totals = totals_.at(topic);
  if (totals.readable == 0 && totals.lines > totals.irrelevant) {
    return Error(Errc::kInvalidRecord,
                 fmt::format("no record of topic {} could be read; run without the error policy to "
                             "see the first cause, and correct the file's options or the type",
                             topic));
  }
  if (totals.readable == 0 && totals.lines > 0) {
    notices_.warn(fmt::format(
        "the parser skipped every line of topic {}; check that it fits the file", topic));
  }
  return {};
}

// An integer member has no unit that the reader could check.
Status SortedInput::check_times(const std::string& topic, const FileFormat& format) const {
  constexpr Timestamp kYear1971 = 31'536'000'000;
  const Totals& times = totals_.at(topic);
  if (times.latest < 0 || format.time_unit == "ms") {
    return {};
  }
  if (const std::string_view likely = internal::likely_time_unit(times.earliest, times.latest);
      !likely.empty()) {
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

std::vector<Spool> SortedInput::take_unchanged(const std::string& topic) {
  std::vector<SortingSpool>& partitions = divided_.at(topic);
  std::vector<Spool> unchanged;
  if (std::ranges::all_of(partitions, &SortingSpool::is_sorted)) {
    for (SortingSpool& partition : std::exchange(partitions, {})) {
      unchanged.push_back(std::move(partition).take());
    }
  }
  return unchanged;
}

Status SortedInput::drain(const Visitor& visit) {
  for (auto& entry : std::exchange(divided_, {})) {
    std::int32_t index = 0;
    for (SortingSpool& records : entry.second) {
      const PartitionId partition(index++);
      WEIR_TRY(std::move(records).drain([&](const RecordView& record, ExactTime time) {
        return visit(
            {entry.first, record.key, record.value.view(), record.timestamp, time, partition});
      }));
    }
  }
  return std::exchange(undivided_, SortingSpool(space_))
      .drain([&](const RecordView& record, ExactTime time) {
        const std::string& topic = *std::prev(topics_at_.upper_bound(record.offset))->second;
        return visit({topic, record.key, record.value.view(), record.timestamp, time});
      });
}

}  // namespace weir::main_program
