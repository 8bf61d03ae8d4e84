#include "apps/samples/orders/event_feeder.h"

#include "apps/lib/cli/output.h"
#include "apps/lib/input/iso_time.h"
#include "apps/samples/orders/events.h"

#include <weir/runtime/clock.h>

#include <algorithm>
#include <array>
#include <future>
#include <type_traits>
#include <utility>

namespace weir::orders {
namespace {

constexpr std::size_t kLineBytesMax = 256U << 10U;
constexpr std::uint64_t kReportedLinesMax = 20;

template <class Event>
Result<KeyAndTime> event_key(ByteView line) {
  WEIR_TRY_ASSIGN(const Event event, Serde<Event>::read(line));
  if constexpr (!std::is_same_v<Event, Customer>) {
    if (event.time - system_clock().now() > kFutureMsMax) {
      return Error(Errc::kInvalidTimestamp, R"("time" is more than an hour in the future)");
    }
  }
  return KeyAndTime{event.key(), event.time};
}

}  // namespace

Result<std::unique_ptr<cli::Feeder>> EventFeeder::open(const Inputs& paths, const Inputs& topics) {
  if (std::ranges::count(std::array{paths.customers, paths.orders, paths.payments}, "-") > 1) {
    return Error(Errc::kInvalidArgument, "only one input can be stdin; use files or named pipes");
  }
  auto feeder = std::make_unique<EventFeeder>();
  WEIR_TRY(feeder->add(paths.customers, topics.customers, event_key<Customer>, true));
  WEIR_TRY(feeder->add(paths.orders, topics.orders, event_key<Order>, false));
  WEIR_TRY(feeder->add(paths.payments, topics.payments, event_key<Payment>, false));
  return std::unique_ptr<cli::Feeder>(std::move(feeder));
}

Status EventFeeder::add(const std::string& path, const std::string& topic, KeyOf key_of,
                        bool is_table) {
  if (!path.empty()) {
    WEIR_TRY_ASSIGN(auto file, cli::InputFile::open(path, "JSON Lines file"));
    const bool is_preloaded = is_table || file->can_rewind();
    sources_.push_back({std::move(file), topic, key_of, is_preloaded});
  }
  return {};
}

Status EventFeeder::preload(log::Producer& producer) {
  for (Source& source : sources_) {
    if (source.is_preloaded) {
      WEIR_TRY(send_all(source, producer));
    }
  }
  return {};
}

Status EventFeeder::run(log::Producer& producer, const std::string& /*topic*/) {
  std::vector<std::future<Status>> readers;
  for (Source& source : sources_) {
    if (source.is_preloaded) {
      continue;
    }
    readers.push_back(std::async(std::launch::async, [this, &source, &producer] {
      Status sent = send_all(source, producer);
      if (!sent.ok()) {
        stop();
      }
      return sent;
    }));
  }
  for (std::future<Status>& reader : readers) {
    WEIR_TRY(reader.get());
  }
  return {};
}

void EventFeeder::stop() {
  for (const Source& source : sources_) {
    source.file->stop();
  }
}

bool EventFeeder::refused() const {
  return std::ranges::any_of(sources_,
                             [](const Source& source) { return source.invalid_lines > 0; });
}

Status EventFeeder::send_all(Source& source, log::Producer& producer) {
  cli::LineReader reader(*source.file, kLineBytesMax);
  std::uint64_t lines = 0;
  for (;; ++lines) {
    WEIR_TRY_ASSIGN(const auto line, reader.next());
    if (!line.has_value() || line->is_cut) {
      break;
    }
    WEIR_TRY(send(source, *line, producer));
  }
  if (source.is_preloaded && !source.file->at_end()) {
    cli::say("orders: stopped after line {} of {}; the rest was not sent\n", lines,
             source.file->name());
  }
  if (source.invalid_lines > 0) {
    cli::say("orders: {}: skipped {} of {} lines; correct them and send them again\n",
             source.file->name(), source.invalid_lines, lines);
  }
  return producer.flush();
}

Status EventFeeder::send(Source& source, const cli::LineReader::Line& line,
                         log::Producer& producer) {
  Result<bool> found = source.json_lines.is_record(line);
  if (!found.ok()) {
    return std::move(found).error().with_context(source.file->name());
  }
  std::string_view text = *found ? line.text : "";
  if (text.empty()) {
    return {};
  }
  Result<KeyAndTime> event = line.too_long
                                 ? Error(Errc::kRecordTooLarge, "it is longer than 256 KiB")
                                 : source.key_of(text);
  // Seconds with a fraction are invalid as milliseconds.
  const bool may_have_seconds = !line.too_long && (!event.ok() || cli::is_in_1970(event->time));
  const auto converted = may_have_seconds ? with_time_in_milliseconds(text) : std::nullopt;
  if (converted) {
    text = *converted;
    event = source.key_of(text);
    if (!std::exchange(source.has_seconds, true)) {
      cli::say("orders: {}: line {}: times with ten digits are read as Unix seconds\n",
               source.file->name(), line.number);
    }
  }
  if (!event.ok()) {
    if (++source.invalid_lines <= kReportedLinesMax) {
      cli::say("orders: {}: line {}: {}\n", source.file->name(), line.number,
               event.error().message());
    }
    return {};
  }
  log::ProducerRecord record;
  record.topic = source.topic;
  record.key = ByteView(event->key);
  record.value = text;
  return producer.send(record);
}

}  // namespace weir::orders
