#include "apps/lib/main/load_command.h"

#include "apps/cli/history_config.h"
#include "apps/cli/log_handle.h"
#include "apps/cli/stop_signal.h"
#include "apps/input/backfill.h"

#include <weir/runtime/memory_budget.h>

#include <fmt/format.h>

#include <atomic>
#include <map>

namespace weir::main_program {
namespace {

// One run of --load on an open log.
class Load {
 public:
  Load(SortedInput& input, cli::Notices& notices, const std::atomic<bool>& stop)
      : input_(input), notices_(notices), stop_(stop) {}

  // Partitions are merged by timestamp, so only sorted input can be divided among them.
  Status run(cli::LogHandle& log, std::int32_t partitions, const FileOptions& files) {
    WEIR_TRY(log.wait_until_ready([this] { return stop_.load(); }));
    log::ProducerOptions options;
    options.batch_size = 64 << 10;
    WEIR_TRY_ASSIGN(producer_, log::Producer::open(log.backend(), options));
    for (const auto& [topic, totals] : input_.totals()) {
      WEIR_TRY(create_missing_topics(log.admin(), {{topic, cli::history_config()}}, partitions));
      WEIR_TRY_ASSIGN(cli::Backfill backfill,
                      cli::Backfill::open(log.admin(), *producer_, notices_,
                                          {topic, files.keeps_order ? 0 : totals.bytes}));
      topics_.emplace(topic, Target{std::move(backfill)});
    }
    Status sent = input_.drain([this](const SortedInput::Record& record) { return send(record); });
    Status closed = producer_->close();
    if (!sent.ok() && closed.ok()) {
      return std::move(sent).error().with_context(
          fmt::format("only the first {} in time order were written, which another --load would "
                      "repeat",
                      cli::count_with_noun(written_, "record")));
    }
    return closed;
  }

 private:
  struct Target {
    cli::Backfill backfill;
    std::uint64_t sent_bytes = 0;
  };

  // The records get the time of the clock, so that retention counts from now. Untimed files follow
  // each other, as they do with --read.
  Status send(const SortedInput::Record& record) {
    if (stop_) {
      return Error(Errc::kClosed, "interrupted");
    }
    Target& target = topics_.at(record.topic);
    time_ = std::max(time_ + (target.sent_bytes == 0 ? 1 : 0), system_clock().now());
    WEIR_TRY(target.backfill.send({record.topic, {}, record.key, record.value, time_, {}},
                                  target.sent_bytes));
    target.sent_bytes += std::max<std::size_t>(record.value.size(), 1);
    ++written_;
    return {};
  }

  SortedInput& input_;
  cli::Notices& notices_;
  const std::atomic<bool>& stop_;
  std::unique_ptr<log::Producer> producer_;
  std::map<std::string, Target> topics_;
  Timestamp time_ = 0;
  std::uint64_t written_ = 0;
};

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

Status run_load_command(const std::string& program, const Topology& topology, AppOptions defaults,
                        const cli::StreamOptions& options, const FileOptions& files) {
  const internal::UserTopics topics = internal::user_topics(topology);
  WEIR_TRY_ASSIGN(const AppOptions settings, given_settings(std::move(defaults), options));
  WEIR_TRY_ASSIGN(const std::vector<InputSource> sources, input_sources(files, topics));
  const MemoryBudget::Limit memory_limit(settings.memory_max_bytes);
  cli::Notices notices = notices_of(program, topics);
  SortedInput input(topics, settings, {system_clock().now(), 0}, notices);
  WEIR_TRY(input.read(sources));
  warn_of_future(input, settings, notices);

  std::atomic<bool> stop{false};
  const cli::StopSignal signal([&stop] { stop = true; });
  WEIR_TRY_ASSIGN(const auto log, cli::LogHandle::open(options.common, cli::Access::kCreate));
  const Status loaded = Load(input, notices, stop).run(*log, options.partitions.value_or(1), files);
  const Status closed = log->close();
  WEIR_TRY(loaded.ok() ? closed : loaded);
  for (const auto& [topic, totals] : input.totals()) {
    if (!options.common.quiet) {
      cli::say("{}: loaded {} into topic {}\n", program,
               cli::count_with_noun(totals.records, "record"), topic);
    }
  }
  if (input.skipped() > 0) {
    cli::say("{}: skipped {}\n", program, cli::count_with_noun(input.skipped(), "line"));
  }
  return {};
}

}  // namespace weir::main_program
