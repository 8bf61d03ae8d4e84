#include "apps/lib/main/load_command.h"

#include "apps/lib/cli/stop_signal.h"
#include "apps/lib/import/core/history_config.h"
#include "apps/lib/input/ascii.h"

#include <weir/operators/internal/row_number.h>

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

namespace weir::main_program {
namespace {

// Of a batch with one record: its head, the record's, a schema id and Weir's headers.
constexpr std::size_t kLoadOverheadBytes = 160;

// A writer need not have the permission to read the settings.
Status check_largest_record(Admin& admin, const std::string& topic,
                            const SortedInput::Totals& totals) {
  const Result<std::vector<TopicSetting>> settings = admin.topic_settings(topic);
  if (!settings.ok()) {
    return {};
  }
  const auto setting = std::ranges::find(*settings, "max.message.bytes", &TopicSetting::name);
  const std::optional<std::int64_t> limit =
      setting == settings->end() ? std::nullopt : cli::whole_number(setting->value);
  const std::size_t needed = totals.largest_bytes + kLoadOverheadBytes;
  if (!limit || totals.records == 0 || std::cmp_less_equal(needed, *limit)) {
    return {};
  }
  return Error(Errc::kRecordTooLarge,
               fmt::format("{}: its record has {} bytes, but max.message.bytes of topic {} is {}; "
                           "raise that to at least {}. Nothing was written",
                           totals.largest_origin, totals.largest_bytes, topic, *limit, needed));
}

// A window or join would stop the application at such a record, at every start.
void warn_of_future(const SortedInput& input, const AppOptions& options, cli::Notices& notices) {
  constexpr std::int64_t kAheadMaxMs = 3'600'000;
  for (const auto& [topic, totals] : input.totals()) {
    if (options.timestamp_after_max_ms < 0 && totals.latest > system_clock().now() + kAheadMaxMs) {
      notices.warn(fmt::format(
          "topic {} gets event times in the future, up to {}, at which a window or join stops; to "
          "drop such records, run the program with --config weir.timestamp.after.max.ms={}",
          topic, event_time_text(totals.latest), kAheadMaxMs));
    }
  }
}

}  // namespace

// The group does not exist before the application's first start.
Result<std::optional<std::string>> name_if_running(Admin& admin, const std::string& application) {
  const Result<GroupDescription> group = admin.describe_group(application);
  if (!group.ok() && group.error().code() == Errc::kUnauthorized) {
    return group.error();
  }
  const bool is_running = group.ok() && !group->members.empty();
  return is_running ? std::optional<std::string>(application) : std::optional<std::string>();
}

Status create_missing_topics(Admin& admin, const std::map<std::string, TopicConfig>& topics,
                             std::int32_t partitions) {
  for (const auto& [name, config] : topics) {
    if (admin.describe_topic(name).ok()) {
      continue;
    }
    const Result<TopicDescription> created = admin.create_topic({name, partitions, config});
    if (!created.ok() && created.error().code() != Errc::kTopicExists) {
      return created.status();
    }
  }
  return {};
}

FileLoad::FileLoad(const std::string& program, const internal::UserTopics& topics,
                   const AppOptions& settings, const cli::StreamOptions& options,
                   const FileOptions& files)
    : program_(program),
      options_(options),
      files_(files),
      memory_limit_(settings.memory_max_bytes),
      notices_(notices_of(program, topics, options.common)),
      input_(topics, settings, {system_clock().now(), 0}, notices_),
      topics_(topics),
      serdes_{nullptr, settings.serde_settings} {}

Result<std::unique_ptr<FileLoad>> FileLoad::read(const std::string& program,
                                                 const Topology& topology, AppOptions defaults,
                                                 const cli::StreamOptions& options,
                                                 const FileOptions& files) {
  const internal::UserTopics topics = internal::user_topics(topology);
  WEIR_TRY_ASSIGN(const AppOptions settings, given_settings(std::move(defaults), options));
  WEIR_TRY_ASSIGN(std::vector<InputSource> sources, input_sources(files, topics));
  // A running application cannot wait for the record that should win a tie, so that is sent first.
  std::ranges::stable_sort(sources, {}, [&](const InputSource& source) {
    const internal::UserTopic& topic = topics.inputs.at(source.file.topic);
    return topic.has_payload_time && !files.keeps_order ? topic.tie_rank + 1 : 0;
  });
  const auto has_times = [&topics](const InputSource& source) {
    return topics.inputs.at(source.file.topic).has_payload_time;
  };
  if (files.speed > 0 && std::ranges::none_of(sources, has_times)) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("--speed needs event times, but the rows of topic {} have none; give "
                             "its source a timestamp function",
                             sources.front().file.topic));
  }
  std::unique_ptr<FileLoad> load(new FileLoad(program, topics, settings, options, files));
  load->input_.limit_records(static_cast<std::size_t>(log::ProducerOptions().max_request_size) -
                             kLoadOverheadBytes);
  FileProgress progress(program, options.common);
  WEIR_TRY(load->input_.read(sources, &progress));
  warn_of_future(load->input_, settings, load->notices_);
  return load;
}

Status FileLoad::run_alone(ProgramRegistry& registry) {
  const cli::StopSignal signal([this] { stop(); });
  WEIR_TRY_ASSIGN(const auto log, cli::LogHandle::open(options_.common, cli::Access::kCreate));
  const Status loaded = run_on(*log, registry);
  serdes_.schema_registry.reset();
  const Status closed = log->close();
  return loaded.ok() ? closed : loaded;
}

Status FileLoad::run_on(cli::LogHandle& log, ProgramRegistry& registry) {
  WEIR_TRY(log.wait_until_ready([this] { return stop_.load(); }));
  WEIR_TRY(open(log.backend(), registry));
  log::ProducerOptions options;
  options.batch_size = 64 << 10;
  options.stops_at_failure = true;
  WEIR_TRY_ASSIGN(const std::unique_ptr<log::Producer> producer,
                  log::Producer::open(log.backend(), options));
  const Status sent = run(*producer, {});
  const Status closed = producer->close();
  return sent.ok() ? closed : sent;
}

Status FileLoad::open(Backend& log, ProgramRegistry& registry) {
  WEIR_TRY_ASSIGN(serdes_.schema_registry, registry.open(log));
  Admin& admin = log.admin();
  admin_ = &admin;
  std::int64_t partitions = 0;
  for (const auto& [topic, totals] : input_.totals()) {
    WEIR_TRY(create_missing_topics(admin, {{topic, cli::history_config()}},
                                   options_.partitions.value_or(1)));
    WEIR_TRY_ASSIGN(const TopicDescription found, admin.describe_topic(topic));
    WEIR_TRY(check_largest_record(admin, topic, totals));
    partitions += totals.has_keys ? found.partitions : 1;
    if (topics_.has_ordered_topics && totals.has_keys && found.partitions > 1) {
      numbered_topics_.insert(topic);
    }
  }
  if (partitions > 1 && files_.speed > 0) {
    order_.emplace();
  } else if (partitions > 1) {
    order_.emplace([this] { return name_if_running(*admin_, options_.application_id); },
                   cli::WriteOrder::Times::kKnown, notices_);
  }
  return {};
}

// Partitions are merged by timestamp, so only sorted input can be divided among them.
Status FileLoad::run(log::Producer& producer, const std::string& /*topic*/) {
  std::map<std::string, Target> targets;
  std::uint64_t total = 0;
  for (const auto& [topic, totals] : input_.totals()) {
    total += totals.records;
    WEIR_TRY_ASSIGN(cli::Backfill backfill,
                    cli::Backfill::open(*admin_, producer, notices_,
                                        {topic, files_.keeps_order ? 0 : totals.bytes}));
    targets.emplace(
        topic, Target{std::move(backfill),
                      std::make_unique<TopicRecords>(topic, topics_.inputs.at(topic), serdes_)});
  }
  std::optional<FileProgress> progress;
  if (files_.speed == 0) {  // otherwise the application may have the status line
    progress.emplace(program_, options_.common);
  }
  Status sent = input_.drain([&](const SortedInput::Record& record) {
    if (written_ % 1024 == 0 && progress.has_value()) {
      progress->set("loaded", written_, total);
    }
    return send(producer, targets.at(record.topic), record);
  });
  if (Status flushed = producer.flush(); !flushed.ok()) {
    return std::move(flushed).error().with_context(
        "the load is incomplete, and another --load would repeat the records that were written");
  }
  progress.reset();
  if (order_.has_value()) {
    order_->finish();
  }
  if (!sent.ok()) {
    return std::move(sent).error().with_context(fmt::format(
        "only the first {} in time order were written, which another --load would repeat",
        cli::count_with_noun(written_, "record")));
  }
  for (const auto& [topic, totals] : input_.totals()) {
    if (!options_.common.quiet) {
      cli::say("{}: loaded {} into topic {}\n", program_,
               cli::count_with_noun(totals.records, "record"), topic);
    }
  }
  if (input_.skipped() > 0) {
    cli::say("{}: skipped {}\n", program_, cli::count_with_noun(input_.skipped(), "line"));
  }
  return {};
}

void FileLoad::stop() {
  stop_ = true;
  bell_.ring();
}

void FileLoad::await_turn(Timestamp event_time) {
  const auto [first_time, began] =
      first_.value_or(std::pair(event_time, system_clock().monotonic()));
  first_ = {first_time, began};
  using Milliseconds = std::chrono::duration<double, std::milli>;
  const Milliseconds due(static_cast<double>(event_time - first_time) / files_.speed);
  for (Milliseconds left = due - (system_clock().monotonic() - began); left.count() > 0 && !stop_;
       left = due - (system_clock().monotonic() - began)) {
    bell_.wait(std::chrono::ceil<Duration>(std::min<Milliseconds>(left, std::chrono::hours(1))));
  }
}

// The records get the time of the clock, so that retention counts from now. Untimed files follow
// each other, as they do with --read.
Status FileLoad::send(log::Producer& producer, Target& target, const SortedInput::Record& record) {
  if (files_.speed > 0 && record.event_time.timestamp >= 0) {
    await_turn(record.event_time.timestamp);
  }
  if (stop_) {
    return Error(Errc::kClosed, "interrupted");
  }
  time_ = std::max(time_ + (target.sent_bytes == 0 ? 1 : 0), system_clock().now());
  const internal::ExactTime time =
      record.event_time.timestamp >= 0 ? record.event_time : internal::ExactTime{time_};
  if (order_.has_value()) {
    const bool orders_keys =
        record.event_time.timestamp >= 0 && numbered_topics_.contains(record.topic);
    WEIR_TRY(order_->await_turn(
        producer, time, {record.topic, orders_keys ? record.key.view_or_empty() : ByteView()}));
  }
  Headers headers;
  target.ties = std::exchange(target.time, time) == time ? target.ties : 0;
  if (target.ties > 0 && numbered_topics_.contains(record.topic)) {
    internal::add_row_number(target.ties, headers);
  }
  ++target.ties;
  NullableBytes key = record.key;
  NullableBytes value = record.value;
  WEIR_TRY(target.records->convert(key, value, headers));
  WEIR_TRY(target.backfill.send({record.topic, {}, key, value, time_, headers.view()},
                                target.sent_bytes));
  target.sent_bytes += std::max<std::size_t>(record.value.size(), 1);
  ++written_;
  return {};
}

}  // namespace weir::main_program
