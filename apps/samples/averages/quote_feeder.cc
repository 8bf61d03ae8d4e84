#include "apps/samples/averages/quote_feeder.h"

#include "apps/lib/input/ascii.h"
#include "apps/lib/input/text/escape.h"

#include <weir/runtime/clock.h>

#include <fmt/format.h>

#include <filesystem>
#include <utility>

namespace weir::averages {
namespace {

constexpr int kPollIntervalMs = 100;
// Rows that are held back are reported once the input has been idle for this long.
constexpr int kStalledMs = 3000;

cli::FollowPosition::Options position_options(const std::string& topic, const std::string& path) {
  return {"averages-file-positions", topic, path, "quotes",
          "--input, --output and --application-id"};
}

}  // namespace

QuoteFeeder::QuoteFeeder(Backend& log, Options options, std::unique_ptr<cli::InputFile> file)
    : log_(log), options_(std::move(options)), file_(std::move(file)) {
  notices_.set_file(file_->name());
}

Result<std::unique_ptr<cli::Feeder>> QuoteFeeder::open(Backend& log, const Options& options) {
  WEIR_TRY_ASSIGN(std::unique_ptr<cli::InputFile> file,
                  cli::InputFile::open(
                      options.path, "price file",
                      options.follow ? cli::InputFile::AtEnd::kWait : cli::InputFile::AtEnd::kEnd));
  return std::unique_ptr<cli::Feeder>(std::make_unique<QuoteFeeder>(log, options, std::move(file)));
}

Status QuoteFeeder::run(log::Producer& producer, const std::string& topic) {
  topic_ = topic;
  WEIR_TRY(read_limits());
  const Status read = options_.follow && is_named_file() ? follow(producer) : send_once(producer);
  WEIR_TRY(producer.flush());
  if (!read.ok()) {
    const std::string partial = fmt::format(
        "; already sent: {} up to line {}, which you must omit when you send the input again",
        cli::count_with_noun(sent_, "quote"), line_);
    return Error(read.error().code(), fmt::format("{}: {}{}", file_->name(), read.error().message(),
                                                  sent_ > 0 && !position_ ? partial : ""));
  }
  if (!options_.quiet) {
    cli::say("averages: {} sent to topic {}, {}\n", cli::count_with_noun(sent_, "quote"), topic_,
             cli::count_with_noun(bad_, "bad line"));
  }
  return {};
}

QuoteReader QuoteFeeder::create_reader() {
  return QuoteReader(options_.csv,
                     is_named_file() ? std::filesystem::path(options_.path).stem().string() : "",
                     system_clock().now(),
                     {.quote = [this](const Quote& quote) { return take(quote); },
                      .notice = [this](const std::string& text) { notice(text); }});
}

Status QuoteFeeder::read_limits() {
  WEIR_TRY_ASSIGN(const std::vector<TopicSetting> settings, log_.admin().topic_settings(topic_));
  for (const TopicSetting& setting : settings) {
    if (setting.name == "message.timestamp.before.max.ms") {
      before_max_ms_ = cli::whole_number(setting.value).value_or(INT64_MAX);
    } else if (setting.name == "message.timestamp.after.max.ms") {
      after_max_ms_ = cli::whole_number(setting.value).value_or(INT64_MAX);
    }
  }
  return {};
}

Status QuoteFeeder::send_once(log::Producer& producer) {
  if (file_->can_rewind() && !options_.follow) {
    WEIR_TRY(read_all().status());
    WEIR_TRY(file_->rewind());
  }
  producer_ = &producer;
  WEIR_TRY_ASSIGN(const cli::FileMark mark, read_all());
  if (!file_->at_end() && !options_.follow) {
    cli::say("averages: stopped after line {} of {}; the rest was not sent\n", line_,
             file_->name());
  }
  if (!is_named_file() || sent_ == 0) {
    return {};
  }
  // A later run with --follow resumes here.
  WEIR_TRY_ASSIGN(
      cli::FollowPosition position,
      cli::FollowPosition::open(log_, producer, position_options(topic_, options_.path)));
  position.advance(line_);
  position.set_columns(columns_);
  return position.save(mark);
}

Result<cli::FileMark> QuoteFeeder::read_all() {
  line_ = 0;
  QuoteReader reader = create_reader();
  cli::FileMarker marker;
  for (;;) {
    if (file_->is_idle_for(kStalledMs)) {
      WEIR_TRY(check_stalled(reader));
    }
    WEIR_TRY_ASSIGN(const std::string_view chunk, file_->read());
    if (chunk.empty()) {
      break;
    }
    marker.add(chunk);
    WEIR_TRY(reader.read(chunk, TextEnd::kOpen));
  }
  // A line that stop() cut off could end in a price without its last digits.
  if (file_->at_end()) {
    WEIR_TRY(reader.read({}, TextEnd::kComplete));
  } else if (options_.follow) {
    WEIR_TRY(report_unsent(reader));
  }
  columns_ = reader.header();
  return marker.mark();
}

Status QuoteFeeder::follow(log::Producer& producer) {
  producer_ = &producer;
  WEIR_TRY_ASSIGN(
      cli::FollowPosition position,
      cli::FollowPosition::open(log_, producer, position_options(topic_, options_.path)));
  WEIR_TRY(position.restore());
  position_.emplace(std::move(position));
  cli::FollowedFile file(options_.path, position_->mark());
  for (;;) {
    WEIR_TRY_ASSIGN(const bool is_replaced, follow_until_replaced(file));
    if (!is_replaced) {
      return {};
    }
    for (const std::string& skipped : file.skipped()) {
      warn(fmt::format(
          "{} was not read; if it is a rotated file, send it in a run without --follow", skipped));
    }
    notice(
        "the file was rotated, truncated or rewritten; reading the new file from its start, so any "
        "old rows that it repeats are counted again");
    position_->reset();
    refused_early_.clear();
    unrecognized_line_ = 0;
  }
}

// Returns false after stop().
Result<bool> QuoteFeeder::follow_until_replaced(cli::FollowedFile& file) {
  QuoteReader reader = create_reader();
  reader.inherit(position_->columns());
  for (int idle_ms = 0; !file_->wait_for_stop(idle_ms > 0 ? kPollIntervalMs : 0);) {
    WEIR_TRY_ASSIGN(const cli::FollowedFile::Event event, file.poll());
    if (event == cli::FollowedFile::Event::kReplaced) {
      WEIR_TRY(reader.read({}, TextEnd::kCut));
      return true;
    }
    if (event == cli::FollowedFile::Event::kData) {
      idle_ms = 0;
      WEIR_TRY(position_->save(file.mark()));
      WEIR_TRY(reader.read(file.bytes(), TextEnd::kOpen));
      position_->set_columns(reader.header());
      WEIR_TRY(position_->save(file.mark()));
    } else if (idle_ms < kStalledMs) {
      idle_ms += kPollIntervalMs;
    } else {
      WEIR_TRY(check_stalled(reader));
    }
  }
  WEIR_TRY(report_unsent(reader));
  return false;
}

Status QuoteFeeder::check_stalled(const QuoteReader& reader) {
  const std::uint64_t line = reader.blocked_line().value_or(0);
  if (std::exchange(blocked_line_, line) != line && line != 0) {
    notice(
        fmt::format("later rows are waiting for the quotation mark in line {} to be closed", line));
  }
  WEIR_TRY(reader.check_decided());
  return report_unrecognized(reader);
}

// A row without a date or a price may still turn out to be a title, so it is not counted yet.
Status QuoteFeeder::report_unrecognized(const QuoteReader& reader) {
  for (const ParsedRow& row : reader.unrecognized_rows()) {
    const Quote& quote = row.quote;
    if (quote.line <= unrecognized_line_ || (position_ && position_->is_handled(quote.line))) {
      continue;
    }
    unrecognized_line_ = quote.line;
    if (row.date.is_valid() || row.price.is_valid()) {
      WEIR_TRY(refuse(quote, quote.error));
      refused_early_.insert(quote.line);
    } else if (options_.bad_lines != BadLines::kSkip) {
      warn(
          fmt::format("line {} is not a known header or a valid row ({}); waiting for a row that "
                      "shows the format",
                      quote.line, quote.error));
    }
  }
  return {};
}

// After stop(): reports the rows that are still held back.
Status QuoteFeeder::report_unsent(const QuoteReader& reader) {
  if (const Status decided = reader.check_decided(); !decided.ok()) {
    warn(fmt::format("stopped with rows that were not sent: {}", decided.error().message()));
    return {};
  }
  return report_unrecognized(reader);
}

Status QuoteFeeder::take(const Quote& quote) {
  if (!position_ || !position_->is_handled(quote.line)) {
    const std::string problem = quote.error.empty() ? check_time(quote) : quote.error;
    if (problem.empty()) {
      WEIR_TRY(send(quote));
    } else if (!refused_early_.contains(quote.line)) {
      WEIR_TRY(refuse(quote, problem));
    }
  }
  line_ = quote.last_line;
  if (position_) {
    position_->advance(line_);
  }
  return {};
}

std::string QuoteFeeder::check_time(const Quote& quote) const {
  const Timestamp age = system_clock().now() - std::max<Timestamp>(quote.time, 0);
  if (-age > after_max_ms_) {
    return fmt::format(
        "the date {} is further in the future than topic {} allows "
        "(message.timestamp.after.max.ms={})",
        quote.date, topic_, after_max_ms_);
  }
  if (age > before_max_ms_) {
    return fmt::format(
        "the date {} is older than topic {} allows (message.timestamp.before.max.ms={})",
        quote.date, topic_, before_max_ms_);
  }
  return {};
}

Status QuoteFeeder::send(const Quote& quote) {
  if (producer_ == nullptr) {
    return {};
  }
  if (const std::optional<std::string> other = spellings_.add(quote.symbol)) {
    notice(fmt::format("'{}' in line {} and '{}' are averaged as different symbols", quote.symbol,
                       quote.line, *other));
  }
  Headers headers;
  if (quote.time < 0) {  // record timestamps cannot be negative
    headers.add("date", ByteView(quote.date));
  }
  if (position_) {
    headers.add(cli::FollowPosition::kHeader, ByteView(position_->header(quote.line)));
  }
  WEIR_TRY(producer_->send({.topic = topic_,
                            .partition = {},
                            .key = ByteView(quote.symbol),
                            .value = ByteView(quote.price),
                            .timestamp = std::max<Timestamp>(quote.time, 0),
                            .headers = headers.view()}));
  ++sent_;
  return {};
}

Status QuoteFeeder::refuse(const Quote& quote, const std::string& why) {
  std::string cause = cli::escaped(why);
  if (quote.last_line != quote.line) {
    cause += fmt::format("; the row ends in line {}", quote.last_line);
  }
  if (options_.bad_lines == BadLines::kStop) {
    return Error(Errc::kInvalidRecord,
                 fmt::format("line {} is invalid: {} (--bad-lines skip ignores such rows)",
                             quote.line, cause));
  }
  if (producer_ == nullptr) {
    return {};
  }
  bad_ += quote.last_line - quote.line + 1;
  const bool is_repeat =
      quote.has_unknown_date_format && std::exchange(reported_date_format_, true);
  if (!is_repeat && options_.bad_lines == BadLines::kReport) {
    notices_.warn("skipped lines", quote.line, "skipped: " + cause);
  }
  return {};
}

void QuoteFeeder::notice(const std::string& text) const {
  if (!options_.quiet) {
    warn(text);
  }
}

void QuoteFeeder::warn(const std::string& text) const {
  if (producer_ != nullptr) {
    cli::say("averages: {}: {}\n", file_->name(), cli::escaped(text));
  }
}

}  // namespace weir::averages
