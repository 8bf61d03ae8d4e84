#include "apps/lib/cli/backfill.h"
#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/cli/progress.h"
#include "apps/lib/cli/stop_signal.h"
#include "apps/lib/cli/write_order.h"
#include "apps/lib/input/input_paths.h"
#include "apps/lib/input/line_input.h"
#include "apps/lib/input/parquet_input.h"
#include "apps/lib/report/json_values.h"
#include "apps/weir/commands.h"
#include "apps/weir/held_records.h"
#include "apps/weir/line_parser.h"
#include "apps/weir/written_offsets.h"

#include <weir/log/producer.h>
#include <weir/operators/internal/time_unit.h>
#include <weir/operators/task_time.h>
#include <weir/runtime/thread_annotations.h>

#include <fmt/format.h>

#include <atomic>
#include <filesystem>
#include <functional>
#include <optional>
#include <unistd.h>
#include <utility>

namespace weir::cli {
namespace {

struct Totals {
  std::atomic<std::uint64_t> records{0};  // Progress looks at it
  std::atomic<std::uint64_t> failed{0};   // of those, on a remote log
  std::uint64_t bytes = 0;
  std::uint64_t refused = 0;
};

// The size of all files; 0 if one of them is a pipe.
std::uint64_t total_bytes(const std::vector<std::string>& paths) {
  std::uint64_t total = 0;
  for (const std::string& path : paths) {
    std::error_code error;
    total += std::filesystem::file_size(path == "-" ? "/dev/stdin" : path, error);
    if (error) {
      return 0;
    }
  }
  return total;
}

// Calls `take` with the JSON and the number of each row, or only reads them if it is empty.
Status read_parquet(InputFile& file, const std::string& path, const LineParser& parser,
                    const std::function<Status(const LineReader::Line&)>& take) {
  ParquetInput rows(file, path, parser.parquet_columns(), parser.csv_options().format);
  WEIR_TRY(rows.open());
  for (std::string json;;) {
    WEIR_TRY_ASSIGN(const std::optional<std::string_view> row, rows.next());
    if (!row) {
      return {};
    }
    if (take) {
      rows.to_json(*row, json);
      WEIR_TRY(take({.text = json, .number = rows.row()}));
    }
  }
}

// A checksum follows the data that it covers. A pipe cannot be read twice.
Status verify_files(const std::vector<std::string>& paths, const FileFormat& format,
                    const LineParser& parser) {
  for (const std::string& path : paths) {
    if (std::error_code ignored; path != "-" && std::filesystem::is_other(path, ignored)) {
      continue;
    }
    WEIR_TRY_ASSIGN(const std::unique_ptr<InputFile> file, open_input(path, format));
    if (file->can_rewind()) {
      WEIR_TRY_ASSIGN(const bool has_parquet, parser.reads_parquet(*file, path));
      WEIR_TRY(has_parquet ? read_parquet(*file, path, parser, {}) : file->verify());
      WEIR_TRY(file->rewind());
    }
  }
  return {};
}

// Sends the lines of the files until their end or a signal.
class ProduceRun {
 public:
  ProduceRun(const CommonOptions& common, const ProduceOptions& options, LineParser& parser,
             Notices& notices, const log::ProducerOptions& settings)
      : common_(common),
        options_(options),
        parser_(parser),
        notices_(notices),
        limit_(settings.max_request_size),
        chooses_partitions_(settings.partitioner == log::Partitioner::kDefault &&
                            !settings.partitioner_ignore_keys) {}

  Status execute(LogHandle& log, log::Producer& producer, const std::vector<std::string>& paths) {
    if (Status verified = verify_files(paths, options_.format, parser_); !verified.ok()) {
      return Error(verified.error().code(), verified.error().message() + ". Nothing was written");
    }
    WEIR_TRY(open(paths.front()));
    WEIR_TRY(parser_.open_schemas(log.backend()));
    Backfill::Options how{options_.topic, total_bytes(paths), chooses_partitions_};
    admin_ = &log.admin();
    producer_ = &producer;
    is_pipe_ = how.input_bytes == 0;
    if (log.embedded() == nullptr) {
      how.done = [this](const Result<log::RecordMetadata>& sent) {
        totals_.failed += sent.ok() ? 0U : 1U;
        if (sent.ok() && sent->has_offset()) {
          written_.add(sent->partition.partition, sent->offset);
        }
      };
    } else {
      first_ends_ = WrittenOffsets::ends_of(log.admin(), options_.topic);
    }
    WEIR_TRY_ASSIGN(Backfill backfill,
                    Backfill::open(log.admin(), producer, notices_, std::move(how)));
    const StopSignal signal([this] { stop(); });
    std::optional<Progress> progress;
    if (options_.file != "-" || ::isatty(STDIN_FILENO) == 0) {  // not over typed input
      progress.emplace(common_, counted("records", [this] { return totals_.records.load(); }));
    }
    WEIR_TRY(needs_whole_input() ? hold_and_send(backfill, paths) : read_files(backfill, paths));
    WEIR_TRY(producer.flush());
    if (order_.has_value()) {
      order_->finish();
    }
    return {};
  }

  const Totals& totals() const { return totals_; }
  // Call it after the producer's last flush.
  std::string written_offsets(Admin& admin) {
    if (!first_ends_.empty()) {
      written_.add_growth(first_ends_, WrittenOffsets::ends_of(admin, options_.topic));
    }
    return written_.text();
  }

 private:
  // Whether files are sorted, or a later row can raise a doubt about the earlier ones.
  bool needs_whole_input() const {
    return !is_pipe_ &&
           (options_.timestamp_field || parser_.reads_csv() || !options_.format.time_zone.empty());
  }

  Status read_files(Backfill& backfill, const std::vector<std::string>& paths) {
    for (const std::string& path : paths) {
      WEIR_TRY(&path == &paths.front() ? Status() : open(path));
      file_names_.push_back(path == options_.file ? "" : input_->name());
      notices_.set_file(file_names_.back());
      WEIR_TRY(send_file(backfill, path));
      if (!input_->at_end()) {
        return held_ ? Error(Errc::kClosed, "a signal interrupted the input") : Status();
      }
      earlier_bytes_ += input_->position();
    }
    return {};
  }

  Status hold_and_send(Backfill& backfill, const std::vector<std::string>& paths) {
    held_.emplace(options_.timestamp_field && !options_.keeps_order
                      ? HeldRecords::Order::kByTimestamp
                      : HeldRecords::Order::kAsAdded);
    if (const Status read = read_files(backfill, paths); !read.ok()) {
      return Error(read.error().code(), read.error().message() + ". Nothing was written");
    }
    const double bytes_per_record =
        static_cast<double>(earlier_bytes_) / static_cast<double>(held_->size() + 1);
    double read_bytes = 0;
    std::uint64_t file = file_names_.size() - 1;
    return std::move(*held_).drain([&](const ParsedLine& parsed) -> Status {
      if (is_stopped_) {
        return Error(Errc::kClosed, "a signal interrupted the command");
      }
      if (std::exchange(file, parsed.file) != parsed.file) {
        notices_.set_file(file_names_[file]);
      }
      read_bytes += bytes_per_record;
      return write(backfill, parsed, static_cast<std::uint64_t>(read_bytes));
    });
  }

  Status open(const std::string& path) {
    WEIR_TRY_ASSIGN(std::unique_ptr<InputFile> input, open_input(path, options_.format));
    const MutexLock lock(mutex_);
    input_ = std::move(input);
    if (is_stopped_) {
      input_->stop();
    }
    return {};
  }

  void stop() {
    const MutexLock lock(mutex_);
    is_stopped_ = true;
    input_->stop();
  }

  Status send_file(Backfill& backfill, const std::string& path) {
    WEIR_TRY_ASSIGN(const bool has_parquet, parser_.reads_parquet(*input_, path));
    if (has_parquet) {
      const CsvInput::Options& how = parser_.csv_options();
      JsonMembers times(timestamp_fields(how.values), how.times, notices_);
      return read_parquet(*input_, path, parser_, [&](const LineReader::Line& row) {
        const Result<std::string_view> json = times.convert(row.text, row.number);
        return json.ok() ? send(backfill, {*json, row.number})
                         : refuse(row, json.error().message());
      });
    }
    return parser_.reads_csv() ? send_rows(backfill) : send_lines(backfill);
  }

  Status send_lines(Backfill& backfill) {
    LineInput reader(*input_, options_.format,
                     parser_.line_options(static_cast<std::size_t>(limit_)), notices_);
    WEIR_TRY(reader.open());
    for (;;) {
      WEIR_TRY_ASSIGN(const std::optional<LineReader::Line> line, reader.next());
      if (!line) {
        return {};
      }
      WEIR_TRY(line->too_long || !parser_.skips(line->text) ? send(backfill, *line) : Status());
    }
  }

  Status send_rows(Backfill& backfill) {
    CsvInput::Options how = parser_.csv_options();
    how.row_bytes_max = static_cast<std::size_t>(limit_);
    CsvInput rows(*input_, how, notices_);
    WEIR_TRY(rows.open());
    for (;;) {
      WEIR_TRY_ASSIGN(const std::optional<CsvRow> row, rows.next());
      if (!row) {
        return {};
      }
      const LineReader::Line line{.text = row->value, .number = row->line};
      WEIR_TRY(row->problem.empty() ? send_record(backfill, line, parser_.parse(*row))
                                    : refuse(line, row->problem));
    }
  }

  // A record, or a message that says which line was not written and why.
  Status send(Backfill& backfill, const LineReader::Line& line) {
    if (line.is_cut) {
      return refuse(line, "a signal interrupted the input in the middle of the line");
    }
    if (line.too_long) {
      return refuse(
          line, fmt::format("it has {} bytes, max.request.size is {}; raise that with --config, "
                            "and max.message.bytes of the topic",
                            line.size, limit_));
    }
    return send_record(backfill, line, parser_.parse(line.text, line.number));
  }

  // A few lines from a pipe, without times, are live events and have no order to keep.
  Status keep_order(const Backfill& backfill, const log::ProducerRecord& record,
                    std::uint64_t line) {
    constexpr std::uint64_t kLiveRecordsMax = 1000;
    const bool has_time =
        record.timestamp != kNoTimestamp && (options_.timestamp_field || !options_.timestamp);
    if (has_time && !record.partition) {
      check_tie(record, line);
      check_time(record.timestamp, line);
    }
    if (!order_.has_value() && backfill.spreads(record) &&
        (has_time || !is_pipe_ || totals_.records >= kLiveRecordsMax)) {
      order_.emplace([this] { return find_reader(); },
                     has_time ? WriteOrder::Times::kKnown : WriteOrder::Times::kUnknown, notices_);
    }
    return order_.has_value() ? order_->await_turn(*producer_, {record.timestamp}) : Status();
  }

  Result<std::optional<std::string>> find_reader() {
    Result<std::optional<std::string>> reader = find_running_reader(*admin_, options_.topic);
    if (reader.ok() && !reader->has_value() && options_.timestamp_field) {
      WEIR_TRY(check_groups_are_visible(*admin_));
    }
    return reader;
  }

  // Only --load can give ties an order that does not depend on their arrival.
  void check_tie(const log::ProducerRecord& record, std::uint64_t line) {
    const bool is_tie =
        record.timestamp == last_time_ && (record.key.is_null() || record.key.view() != last_key_);
    last_key_ = record.key.view_or_empty();
    if (is_tie && order_ && order_->is_kept() && !std::exchange(has_warned_of_ties_, true)) {
      notices_.warn(fmt::format(
          "{}: records of several keys have the time {}, and the running application can take "
          "them in another order than a replay; if that matters, write them with its --load",
          notices_.place(line), event_time_text(record.timestamp)));
    }
  }

  void check_time(Timestamp time, std::uint64_t line) {
    if (time < std::exchange(last_time_, time) && !options_.keeps_order &&
        !std::exchange(has_warned_of_times_, true)) {
      notices_.warn(fmt::format(
          "{}: the time goes back to {}, so such records can be late for an application; sort the "
          "input, or write it from a file with --timestamp-field, which sorts it",
          notices_.place(line), event_time_text(time)));
    }
  }

  // A number has no unit, unless --time-unit gives it one.
  void check_unit(Timestamp time, std::uint64_t line) {
    if (!options_.timestamp_field || std::exchange(has_checked_unit_, true) ||
        !options_.format.time_unit.empty()) {
      return;
    }
    if (const std::string_view unit = internal::likely_time_unit(time, time); !unit.empty()) {
      notices_.doubt(line, fmt::format("the time {} looks like {}, not like milliseconds; set "
                                       "--time-unit to s, ms, us or ns, or --date-format",
                                       time, unit));
    }
  }

  // Mistakes of the line are said, the others end the run.
  Status send_record(Backfill& backfill, const LineReader::Line& line,
                     const Result<log::ProducerRecord>& record) {
    if (record.ok()) {
      check_unit(record->timestamp, line.number);
    }
    if (!notices_.certainty().ok()) {
      return notices_.certainty();
    }
    if (!record.ok()) {
      return refuse_or_fail(line.number, record.error());
    }
    const ParsedLine parsed{*record, file_names_.size() - 1, line.number, line.text.size()};
    return held_ ? held_->add(parsed)
                 : write(backfill, parsed, earlier_bytes_ + input_->position());
  }

  Status write(Backfill& backfill, const ParsedLine& parsed, std::uint64_t read_bytes) {
    WEIR_TRY(keep_order(backfill, parsed.record, parsed.line));
    if (const Status sent = backfill.send(parsed.record, read_bytes); !sent.ok()) {
      return refuse_or_fail(parsed.line, sent.error());
    }
    ++totals_.records;
    totals_.bytes += parsed.text_bytes;
    return {};
  }

  Status refuse_or_fail(std::uint64_t line, const Error& error) {
    const Errc code = error.code();
    const bool of_the_line = code == Errc::kRecordTooLarge || code == Errc::kInvalidRecord ||
                             code == Errc::kInvalidTimestamp ||
                             (code == Errc::kUnknownTopic && parser_.reads_partitions());
    return of_the_line ? refuse({.text = {}, .number = line}, error.message()) : Status(error);
  }

  Status refuse(const LineReader::Line& line, std::string_view why) {
    WEIR_TRY(Status(notices_.certainty()));
    say("{}: {} was not written: {}\n", kProgram, notices_.place(line.number), why);
    ++totals_.refused;
    return {};
  }

  const CommonOptions& common_;
  const ProduceOptions& options_;
  LineParser& parser_;
  Notices& notices_;
  const std::int64_t limit_;
  const bool chooses_partitions_;
  Mutex mutex_;  // held to replace input_, and for the signal's thread to use it
  std::unique_ptr<InputFile> input_;
  std::atomic<bool> is_stopped_{false};
  std::vector<std::string> file_names_;  // for messages
  std::optional<HeldRecords> held_;
  bool has_checked_unit_ = false;
  std::uint64_t earlier_bytes_ = 0;  // of the files before input_
  Admin* admin_ = nullptr;
  log::Producer* producer_ = nullptr;
  bool is_pipe_ = false;
  std::optional<WriteOrder> order_;  // once the records are spread over partitions
  Timestamp last_time_ = kNoTimestamp;
  std::string last_key_;
  bool has_warned_of_times_ = false;
  bool has_warned_of_ties_ = false;
  Totals totals_;
  WrittenOffsets written_;
  std::vector<Offset> first_ends_;  // of an embedded log, which needs no callback for each record
};

Result<log::ProducerOptions> read_options(const ProduceOptions& options) {
  WEIR_TRY_ASSIGN(auto settings, parse_pairs(options.config));
  settings.try_emplace("batch.size", "65536");
  if (options.acks) {
    settings["acks"] = *options.acks;
  }
  if (options.compression) {
    settings["compression.type"] = *options.compression;
  }
  WEIR_TRY_ASSIGN(log::ProducerOptions producing, log::ProducerOptions::parse(settings));
  producing.stops_at_failure = true;
  return producing;
}

Status send_all(LogHandle& log, const ProduceOptions& options,
                const log::ProducerOptions& producer_options, const std::vector<std::string>& paths,
                ProduceRun& run) {
  if (Result<TopicDescription> topic = log.admin().describe_topic(options.topic); !topic.ok()) {
    if (topic.error().code() != Errc::kUnknownTopic) {
      return topic.status();
    }
    return Error(topic.error().code(), fmt::format("{}; create it with: weir topic create {}",
                                                   topic.error().message(), options.topic));
  }
  WEIR_TRY_ASSIGN(const std::unique_ptr<log::Producer> producer,
                  log::Producer::open(log.backend(), producer_options));
  Status done = run.execute(log, *producer, paths);
  if (done.ok()) {
    return done;
  }
  producer->flush().ignore("the first error is reported");
  if (const std::uint64_t failed = run.totals().failed; failed > 0) {
    return Error(done.error().code(),
                 fmt::format("{}. Not acknowledged: {} of {}", done.error().message(), failed,
                             count_with_noun(run.totals().records.load(), "record")));
  }
  if (const std::string offsets = run.written_offsets(log.admin());
      run.totals().records > 0 && !offsets.empty()) {
    return Error(done.error().code(),
                 fmt::format("{}. Records were already written{}; another run would repeat them",
                             done.error().message(), offsets));
  }
  return done;
}

}  // namespace

int produce(const CommonOptions& common, const ProduceOptions& options) {
  const Result<log::ProducerOptions> producer_options = read_options(options);
  if (!producer_options.ok()) {
    return report(kProgram, producer_options.error());
  }
  Notices notices([](const std::string& text) { say("{}: warning: {}\n", kProgram, text); });
  if (common.quiet) {
    notices.silence_readers();
  }
  const Result<std::vector<std::string>> paths =
      InputPaths(notices).add(options.file, options.format);
  if (!paths.ok()) {
    return report(kProgram, paths.error());
  }
  Result<LineParser> parser = LineParser::create(options, *paths, notices);
  if (!parser.ok()) {
    return report(kProgram, parser.error());
  }
  ProduceRun run(common, options, *parser, notices, *producer_options);
  const int code = with_log_for_transfer(common, Access::kWrite, [&](LogHandle& log) {
    return send_all(log, options, *producer_options, *paths, run);
  });
  const Totals& totals = run.totals();
  if (code == kOk && common.format == Format::kJson) {
    Output out;
    out.line(report::json_text({{"topic", options.topic},
                                {"records", totals.records.load()},
                                {"bytes", totals.bytes},
                                {"refused", totals.refused}}));
  } else if (code == kOk && !common.quiet) {
    say("{}, {} acknowledged by topic {}\n", count_with_noun(totals.records.load(), "record"),
        count_with_noun(totals.bytes, "byte"), options.topic);
  }
  return code == kOk && totals.refused > 0 ? static_cast<int>(kRuntimeFailure) : code;
}

}  // namespace weir::cli
