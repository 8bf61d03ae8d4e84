#include "apps/lib/cli/stream_program.h"

#include "apps/lib/cli/bell.h"
#include "apps/lib/cli/console_server.h"
#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/cli/log_handle.h"
#include "apps/lib/cli/log_wait.h"
#include "apps/lib/cli/output.h"
#include "apps/lib/cli/progress.h"
#include "apps/lib/cli/set_aside.h"
#include "apps/lib/cli/status_server.h"
#include "apps/lib/cli/stop_signal.h"
#include "apps/lib/cli/stored_report.h"
#include "apps/lib/import/core/history_config.h"
#include "apps/lib/input/text/escape.h"

#include <weir/operators/app.h>
#include <weir/operators/internal/checkpoint_executor.h>
#include <weir/operators/internal/failed_rows.h>
#include <weir/operators/status_pages.h>
#include <weir/runtime/http_settings.h>
#include <weir/runtime/logger.h>
#include <weir/runtime/memory_budget.h>
#include <weir/runtime/thread_annotations.h>

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <map>
#include <thread>
#include <variant>

namespace weir::cli {
namespace {

constexpr auto kRedrawInterval = std::chrono::milliseconds(250);
constexpr auto kDrainTime = std::chrono::seconds(60);
constexpr auto kLingerTime = std::chrono::seconds(5);
// For the rebalance that follows when the session of a stopped instance has expired.
constexpr auto kRebalanceTime = std::chrono::seconds(10);
// An instance that stops while a shared directory changes its holder stays listed for three seconds.
constexpr auto kQuietWaitMax = std::chrono::seconds(4);
constexpr const char* kMemorySetting = "weir.memory.max.bytes";

class Run {
 public:
  Run(StreamProgram program, const StreamOptions& options)
      : program_(std::move(program)),
        options_(options),
        inputs_(options.other_inputs),
        start_(options.until_end ? AtOutage::kFail : AtOutage::kWait),
        display_(std::move(program_.display)) {
    if (!options.input.empty()) {
      inputs_.insert(inputs_.begin(), options.input);
    }
  }

  Status execute() {
    // From here to the end: whenever the signal comes, the directory is closed.
    const StopSignal signal([this] {
      stop_ = true;
      start_.stop();
      if (has_feeder_) {
        feeder_->stop();
      }
      if (program_.jobs != nullptr) {
        program_.jobs->stop();
      }
      bell_.ring();
    });
    const MemoryBudget::Limit memory_limit(memory_max_bytes());
    if (!options_.from_dir.empty()) {
      WEIR_TRY(open_stored());
    }
    WEIR_TRY(read_app_options(".").status());  // a mistake must not wait for the log
    Result<std::unique_ptr<LogHandle>> opened = start_.open(options_.common, Access::kCreate);
    if (start_.was_interrupted()) {
      return {};
    }
    WEIR_TRY_ASSIGN(log_, std::move(opened));
    Status done = log_->wait_until_ready([this] { return stop_.load(); });
    if (done.ok()) {
      done = execute_on_log();  // leaves the group before a node stops
      done = start_.was_interrupted() ? Status() : done;
      if (program_.jobs != nullptr) {
        const Status finished = program_.jobs->finish(log_->backend(), done.ok() && !stop_);
        done = done.ok() ? finished : done;
      }
    } else if (stop_) {
      done = Status();
    }
    Status closed = log_->close();
    return done.ok() || !log_->failure().ok() ? closed : done;
  }
  bool drained_in_time() const { return in_time_; }
  bool refused_input() const { return feeder_ && feeder_->refused(); }
  // A signal makes it no run to the end.
  bool report_set_aside() const {
    return set_aside_->report(program_.name, options_.allowed_losses) && !stop_;
  }
  bool lost_input() const { return losses_.ranges > 0; }

 private:
  // The budget applies before the log is opened. read_app_options() reports invalid settings.
  std::int64_t memory_max_bytes() const {
    const auto settings = parse_pairs(options_.config);
    if (!settings.ok() || !settings->contains(kMemorySetting)) {
      return program_.defaults.memory_max_bytes;
    }
    const Result<AppOptions> parsed =
        AppOptions::parse({{"application.id", options_.application_id},
                           {kMemorySetting, settings->at(kMemorySetting)}});
    return parsed.ok() ? parsed->memory_max_bytes : 0;
  }

  Status open_stored() {
    WEIR_TRY_ASSIGN(stored_, log::StoredLog::open(options_.from_dir));
    WEIR_TRY_ASSIGN(losses_, report_stored_topics(program_.name.c_str(), *stored_, inputs_,
                                                  options_.common.quiet));
    return {};
  }

  Result<std::unique_ptr<Backend>> make_overlay() {
    return stored_ == nullptr ? Result<std::unique_ptr<Backend>>(nullptr)
                              : log::read_topics_from(*stored_, inputs_, log_->backend());
  }

  Status execute_on_log() {
    WEIR_TRY_ASSIGN(AppOptions app_options, read_app_options(log_->state_directory()));
    if (program_.open_registry) {
      WEIR_TRY_ASSIGN(registry_, program_.open_registry(log_->backend()));
      app_options.schema_registry = registry_;
    }
    WEIR_TRY_ASSIGN(const std::unique_ptr<Backend> overlay, make_overlay());
    Backend& backend = overlay != nullptr ? *overlay : log_->backend();
    const ApplicationFolder application{.state_dir = app_options.state_dir,
                                        .application_id = options_.application_id};
    if (program_.jobs != nullptr) {
      WEIR_TRY(program_.jobs->start_inputs(log_->backend(), inputs_));
      if (stop_) {
        return {};
      }
    }
    WEIR_TRY(start_.retry([&] { return check_topics(backend, application); }));
    WEIR_TRY(open_feeder());

    const std::unique_ptr<Executor> executor = internal::make_checkpoint_executor(app_options);
    std::unique_ptr<App> started;
    const auto start_app = [&]() -> Status {
      WEIR_TRY(display_ ? display_->open(log_->backend(), application) : Status());
      WEIR_TRY_ASSIGN(Topology topology, program_.topology(backend.admin(), application));
      if (options_.until_end && topology.status().ok()) {
        topology = internal::with_observer(topology, set_aside_);
      }
      auto attempt = std::make_unique<App>(
          std::move(topology), app_options, backend,
          Environment{system_clock(), posix_file_system(), *executor, program_.before_commit});
      WEIR_TRY(attempt->start());
      started = std::move(attempt);
      return {};
    };
    WEIR_TRY(start_.retry(start_app));
    return serve(*started, backend.admin(), app_options.state_dir);
  }

  Status serve(App& app, Admin& admin, const std::string& state_dir) {
    OutputJobs jobs = start_output_jobs(app);
    WEIR_TRY_ASSIGN(const auto server,
                    StatusServer::open(http_settings_, app_pages(app),
                                       {program_.name, state_dir, options_.application_id,
                                        options_.common.quiet, log_->metrics()}));
    WEIR_TRY_ASSIGN(const auto web, ConsoleServer::open(console_settings_, *log_,
                                                        {.program = program_.name, .app = &app}));
    Status worked = work(app, admin);
    jobs.steps.request_stop();
    // Instances that end together take the cluster with them, so they read their results first.
    const bool ends_as_node = is_node() && worked.ok() && !stop_;
    if (ends_as_node && display_) {
      worked = display_->load();
    }
    Status stopped = app.stop(std::max<Duration>(kDrainTime, app.hand_over_max()));
    if (!stopped.ok() && stopped.error().code() == Errc::kTimedOut) {
      in_time_ = false;
    }
    if (!worked.ok()) {
      return worked.error();
    }
    if (!stopped.ok()) {
      return stopped.error();
    }
    if (!ends_as_node) {
      return load_and_print();
    }
    const Status printed = print();
    linger();
    return printed;
  }

  Status check_topics(Backend& backend, const ApplicationFolder& application) {
    WEIR_TRY(display_ ? display_->check(backend, application, inputs_) : Status());
    for (const std::string& input : inputs_) {
      WEIR_TRY(check_input(backend.admin(), application, input));
    }
    return {};
  }

  struct OutputJobs {
    std::jthread steps;
    MetricsRegistry::Handle metrics;
  };

  OutputJobs start_output_jobs(App& app) {
    if (program_.jobs == nullptr) {
      return {};
    }
    return {program_.jobs->start_outputs(log_->backend(), app),
            app.metrics().add(std::bind_front(&ProgramJobs::collect_metrics, program_.jobs))};
  }

  bool is_node() const { return options_.common.node.is_set(); }

  Status load_and_print() {
    Status loaded = display_ ? display_->load() : Status();
    if (loaded.ok()) {
      return print();
    }
    if (is_node() && is_retriable(loaded.error().code())) {
      say("{}: the results are stored, but too few nodes are left to show them\n", program_.name);
      return {};
    }
    return loaded;
  }

  Status print() { return display_ ? display_->print() : Status(); }

  // Keeps this node in the quorum while other instances may be about to finish.
  void linger() {
    const MonotonicTime deadline = system_clock().monotonic() + kLingerTime;
    while (!stop_ && system_clock().monotonic() < deadline) {
      const Result<GroupDescription> group = log_->admin().describe_group(options_.application_id);
      if (!group.ok() || group->members.empty()) {
        return;
      }
      bell_.wait(std::chrono::milliseconds(50));
    }
  }

  // An input that was read before may be gone for now. One that never was is a mistake, which to
  // wait for has no end.
  Status check_input(Admin& admin, const ApplicationFolder& application, const std::string& input) {
    const Result<ApplicationPlan> plan = read_application_plan(posix_file_system(), application);
    const std::vector<std::string> known =
        plan.ok() ? plan->input_topics : std::vector<std::string>();
    if (std::ranges::find(known, input) != known.end()) {
      return {};
    }
    if (!program_.open_feeder && options_.until_end) {
      WEIR_TRY(admin.describe_topic(input).status());
    }
    // Other processes feed a program that has no file to read.
    if (!program_.open_feeder && stored_ == nullptr && !options_.common.is_cluster() &&
        !admin.describe_topic(input).ok()) {
      WEIR_TRY(make_input(input));
    }
    if (!known.empty() && !options_.common.quiet) {
      say("{}: application {} previously read {}, and records from {} are added to those results; "
          "for separate results, choose another --application-id and {}\n",
          program_.name, options_.application_id, fmt::join(known, ", "), input,
          options_.output.empty() ? "rename the outputs with --topic NAME=OTHER" : "--output");
    }
    return {};
  }

  Status make_input(const std::string& name) {
    return make_topic(log_->admin(), program_.name, options_, name, history_config());
  }

  Status open_feeder() {
    if (!program_.open_feeder) {
      return {};
    }
    WEIR_TRY_ASSIGN(feeder_, program_.open_feeder(log_->backend()));
    const auto open_producer = [this]() -> Status {
      for (const std::string& input : inputs_) {
        WEIR_TRY(make_input(input));
      }
      log::ProducerOptions options;
      options.batch_size = 64 << 10;
      options.stops_at_failure = true;
      WEIR_TRY_ASSIGN(producer_, log::Producer::open(log_->backend(), options));
      return {};
    };
    WEIR_TRY(start_.retry(open_producer));
    has_feeder_ = true;
    return stop_ ? Status() : feeder_->preload(*producer_);
  }

  Result<AppOptions> read_app_options(const std::string& state_directory_of_log) {
    WEIR_TRY_ASSIGN(auto settings, parse_pairs(options_.config));
    for (auto setting = settings.lower_bound(std::string(kHttpSettings));
         setting != settings.end() && setting->first.starts_with(kHttpSettings);) {
      http_settings_.insert(settings.extract(setting++));
    }
    if (!options_.http.empty()) {
      http_settings_[kHttpListen] = options_.http;
    }
    WEIR_TRY_ASSIGN(console_settings_, take_console_settings(settings, options_.console));
    settings["application.id"] = options_.application_id;
    if (options_.threads != program_.defaults.num_stream_threads) {
      settings["num.stream.threads"] = std::to_string(options_.threads);
    }
    if (!options_.common.state_dir.empty()) {
      settings.erase("state.dir");
    }
    if (!options_.common.state_dir.empty() || program_.defaults.state_dir.empty()) {
      settings.try_emplace("state.dir", state_directory_of_log);
    }
    if (is_node() && program_.defaults.session_timeout_ms == AppOptions().session_timeout_ms) {
      settings.try_emplace("session.timeout.ms", "6000");  // group.min.session.timeout.ms
    }
    return override_settings(program_.defaults, settings);
  }

  // Records of the input that this run has processed.
  Result<Progress::Text> processed(const App& app, Admin& admin) const {
    WEIR_TRY_ASSIGN(const std::vector<PartitionOffset> committed,
                    admin.group_offsets(options_.application_id));
    std::map<TopicPartition, Offset> begins;
    for (const auto& [partition, at] : committed) {
      begins.emplace(partition, at.offset);
    }
    return counted("records processed", [this, &app, &admin, begins]() mutable {
      std::int64_t count = 0;
      for (const auto& [partition, offset] : app.committed_offsets()) {
        if (std::ranges::count(inputs_, partition.topic) == 0) {
          continue;
        }
        if (!begins.contains(partition)) {
          const Result<PartitionOffsets> at = admin.offsets(partition);
          begins.emplace(partition, at.ok() ? at->log_start : offset);
        }
        count += offset.value() - begins.at(partition).value();
      }
      return static_cast<std::uint64_t>(std::max<std::int64_t>(count, 0));
    });
  }

  // Until the end, a signal or an error.
  Status work(App& app, Admin& admin) {
    Progress::Text text;
    WEIR_TRY(start_.retry([&]() -> Status {
      WEIR_TRY_ASSIGN(text, processed(app, admin));
      return {};
    }));
    const Progress progress(options_.common, std::move(text));
    std::thread feeding;
    if (feeder_) {
      feeding = std::thread([this] {
        Status fed = feeder_->run(*producer_, options_.input);
        {
          const MutexLock lock(mutex_);
          fed_ = std::move(fed);
          feeding_ = false;
        }
        bell_.ring();
      });
    } else {
      const MutexLock lock(mutex_);
      feeding_ = false;
    }
    Status result = watch(app);
    if (feeding.joinable()) {
      feeder_->stop();
      feeding.join();
      const MutexLock lock(mutex_);
      if (result.ok()) {
        result = fed_;
      }
    }
    return result;
  }

  Status watch(App& app) {
    std::unique_ptr<DrainWatch> drain;
    Duration pause = std::chrono::milliseconds(2);  // grows: a short input is done at once
    while (!stop_) {
      WEIR_TRY(log_->failure());
      WEIR_TRY(app.error());
      WEIR_TRY(program_.jobs != nullptr ? program_.jobs->failure() : Status());
      bool fed = false;
      {
        const MutexLock lock(mutex_);
        fed = !feeding_;
        WEIR_TRY(fed_);
      }
      if (fed && options_.until_end) {
        const Result<bool> done = has_ended(app, drain);
        if (!done.ok() && awaits_other_instances(app, done.error())) {
          drain.reset();
        } else if (!done.ok() || *done) {
          return done.status();
        }
      }
      WEIR_TRY(display_ ? display_->update() : Status());
      bell_.wait(pause);
      pause =
          std::min<Duration>(pause * 2, drain ? std::chrono::milliseconds(20) : kRedrawInterval);
    }
    return {};
  }

  Result<bool> has_ended(App& app, std::unique_ptr<DrainWatch>& drain) const {
    if (!drain) {
      WEIR_TRY_ASSIGN(drain, program_.finishes_input ? app.finish_input() : app.watch_drain());
    }
    WEIR_TRY_ASSIGN(const bool is_drained, drain->done());
    WEIR_TRY(is_drained ? internal::check_failed_rows(app) : Status());
    return is_drained;
  }

  // An instance that stopped without leaving its group keeps its tasks until its session expires.
  // One that has them for longer is running, and finish_input()'s refusal is then reported.
  bool awaits_other_instances(const App& app, const Error& error) {
    if (!program_.finishes_input || error.code() != Errc::kUnsupported || !app.error().ok()) {
      return false;
    }
    const MonotonicTime now = system_clock().monotonic();
    const MonotonicTime began = waits_since_.value_or(now);
    waits_since_ = began;
    const Duration wait_max =
        std::chrono::milliseconds(app.options().session_timeout_ms) + kRebalanceTime;
    if (now - began >= kQuietWaitMax && !std::exchange(has_announced_wait_, true)) {
      WEIR_WARN("--finish waits up to {} seconds for other instances to leave application={}",
                wait_max / std::chrono::seconds(1), options_.application_id);
    }
    return now - began < wait_max;
  }

  StreamProgram program_;
  const StreamOptions& options_;
  std::vector<std::string> inputs_;
  LogWait start_;
  std::optional<MonotonicTime> waits_since_;  // for other instances
  bool has_announced_wait_ = false;
  std::unique_ptr<log::StoredLog> stored_;
  StoredLosses losses_;
  const std::shared_ptr<SetAsideRecords> set_aside_ = std::make_shared<SetAsideRecords>();
  std::unique_ptr<LogHandle> log_;
  std::shared_ptr<SchemaRegistry> registry_;  // also for the jobs, which end after the application
  std::unique_ptr<Feeder> feeder_;
  std::unique_ptr<log::Producer> producer_;
  std::unique_ptr<ResultDisplay> display_;
  std::map<std::string, std::string> http_settings_;
  ConsoleSettings console_settings_;
  Bell bell_;
  std::atomic<bool> has_feeder_{false};  // the signal thread may use feeder_
  std::atomic<bool> stop_{false};
  Mutex mutex_;
  bool feeding_ WEIR_GUARDED_BY(mutex_) = true;
  Status fed_ WEIR_GUARDED_BY(mutex_);
  bool in_time_ = true;
};

}  // namespace

Result<AppOptions> override_settings(AppOptions defaults,
                                     const std::map<std::string, std::string>& settings) {
  WEIR_TRY_ASSIGN(AppOptions parsed, AppOptions::parse(settings));
  for (const Property<AppOptions>& property : app_properties()) {
    if (settings.contains(std::string(property.name))) {
      std::visit([&](auto member) { defaults.*member = parsed.*member; }, property.member);
    }
  }
  if (parsed.early_commit != AppOptions().early_commit) {  // commit.interval.ms can imply it
    defaults.early_commit = parsed.early_commit;
  }
  parsed.serde_settings.merge(defaults.serde_settings);
  defaults.serde_settings = std::move(parsed.serde_settings);
  parsed.session_settings.merge(defaults.session_settings);
  defaults.session_settings = std::move(parsed.session_settings);
  return defaults;
}

Status make_topic(Admin& admin, const std::string& program, const StreamOptions& options,
                  const std::string& name, const TopicConfig& config) {
  // An existing topic must not require the permission to create one.
  if (!admin.describe_topic(name).ok()) {
    const Result<TopicDescription> made =
        admin.create_topic({name, options.partitions.value_or(1), config});
    if (made.ok() || made.error().code() != Errc::kTopicExists) {
      return made.status();
    }
  }
  WEIR_TRY_ASSIGN(const TopicDescription topic, admin.describe_topic(name));
  if (!options.common.quiet && options.partitions.value_or(topic.partitions) != topic.partitions) {
    say("{}: topic {} already exists and keeps its partition count of {}; --partitions applies "
        "only to new topics (see `weir topic alter`)\n",
        program, name, topic.partitions);
  }
  return {};
}

void add_application_options(CLI::App& app, StreamOptions& options) {
  add_common_options(app, options.common);
  add_listen_options(app, options.common);
  app.add_option("--application-id", options.application_id,
                 "An existing id resumes; a new id reads the input topic from the beginning")
      ->capture_default_str();
  app.add_option("--partitions", options.partitions, "Number of partitions for new topics")
      ->default_str("1");
  app.add_option("--threads", options.threads, "Stream threads")->capture_default_str();
  app.add_flag("--until-end", options.until_end,
               "Exit once the current input is processed and committed");
  app.add_option("--allow-loss", options.allowed_losses,
                 "Exit with 0 although the results lack records or timers for this reason; "
                 "repeatable")
      ->check(one_of_values(
          {"late", "null_key", "failed_row", "future_timestamp", "timers", "dead_letter"}))
      ->type_name("REASON");
  add_http_option(app, options.http);
  add_console_options(app, options.console);
  app.add_option("--config", options.config,
                 "Application setting, such as processing.guarantee=exactly_once_v2, or a "
                 "session.* setting for lanes; repeatable")
      ->type_name("K=V")
      ->expected(1)
      ->take_all();
}

int run_stream_program(StreamProgram program, const StreamOptions& options) {
  const std::string name = program.name;
  Run run(std::move(program), options);
  const Status done = run.execute();
  if (!run.drained_in_time()) {
    say("{}: shutdown timed out; uncommitted records are processed at the next start\n", name);
    return kDrainDeadline;
  }
  if (!done.ok()) {
    const Error& error = done.error();
    const bool is_list = error.code() == Errc::kInvalidConfig;
    return report(name.c_str(), Error(error.code(), is_list ? escaped_lines(error.message())
                                                            : escaped(error.message())));
  }
  if (run.report_set_aside() || run.refused_input()) {
    return kRuntimeFailure;
  }
  return run.lost_input() ? kDamage : kOk;
}

}  // namespace weir::cli
