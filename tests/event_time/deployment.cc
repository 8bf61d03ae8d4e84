#include "tests/event_time/deployment.h"

#include "tests/support/forwarding_source.h"

#include <weir/runtime/thread_annotations.h>

#include <fmt/core.h>

#include <algorithm>
#include <utility>

namespace weir::test::event_time {
namespace {

// Sometimes returns nothing although records are stored, as a consumer of a remote log does.
class StallingSource final : public ForwardingSource {
 public:
  StallingSource(std::unique_ptr<RecordSource> inner, std::uint64_t seed)
      : ForwardingSource(std::move(inner)), rng_(seed) {}

  Result<std::vector<RecordBlock>> poll(Duration timeout) override {
    if (stalled_polls_ > 0) {
      --stalled_polls_;
    } else if (rng_.chance(1, 10)) {
      stalled_polls_ = rng_.between(1, 12);
    }
    if (stalled_polls_ > 0) {
      return std::vector<RecordBlock>();
    }
    return ForwardingSource::poll(timeout);
  }
  bool at_end(std::uint32_t assignment) const override {
    return stalled_polls_ == 0 && ForwardingSource::at_end(assignment);
  }

 private:
  Rng rng_;
  std::int64_t stalled_polls_ = 0;
};

}  // namespace

Deployment::Deployment(const Options& options, std::function<Topology()> topology)
    : options_(options),
      topology_(std::move(topology)),
      rng_(options.seed),
      thread_executor_(options.has_threads ? make_asio_executor(1) : nullptr) {
  log::EmbeddedLogOptions log_options;
  log_options.files = &files_;
  log_options.clock = &environment().clock;
  log_options.executor = options.has_threads ? nullptr : &manual_executor_;
  log_options.seed = options.seed;
  log_options.wal_file_bytes_min = log_options.wal_file_bytes_max = 256U << 10U;
  log_options.disk_reserve_bytes = 0;
  log_options.offsets_partitions = log_options.transaction_partitions = 1;
  log_options.transaction_abort_interval_ms = 500;
  log_options.initial_task_delay_ms = 86'400'000;  // retention would delete the old records
  log_ = log::EmbeddedLog::open("data", log_options).value();
}

Environment Deployment::environment() {
  if (options_.has_threads) {
    return {system_clock(), files_, *thread_executor_};
  }
  return {clock_, files_, manual_executor_};
}

Result<std::unique_ptr<RecordSource>> Deployment::make_source(const SourceOptions& options) {
  SourceOptions small = options;
  if (!options_.is_uneven) {
    small.partition_bytes_max = std::min(options.partition_bytes_max, options_.fetch_bytes_max);
    return log_->make_source(small);
  }
  Rng rng((options_.seed * 1000) + sources_++);
  small.partition_bytes_max = std::size_t{256} << rng.below(6);
  small.poll_bytes_max = small.partition_bytes_max << rng.below(3);
  WEIR_TRY_ASSIGN(std::unique_ptr<RecordSource> inner, log_->make_source(small));
  return std::unique_ptr<RecordSource>(
      std::make_unique<StallingSource>(std::move(inner), rng.next()));
}

Status Deployment::start(const std::string& name, const Settings& settings) {
  WEIR_TRY_ASSIGN(AppOptions options, AppOptions::parse(settings));
  options.state_dir = "/" + name;
  options.manual_stepping = !options_.has_threads;
  if (options.manual_stepping) {
    options.max_poll_interval_ms = 3000;
    options.transaction_timeout_ms = 5000;
  }
  apps_[name] = std::make_unique<App>(topology_(), options, *this, environment());
  return apps_[name]->start();
}

Status Deployment::stop(const std::string& name) {
  Status stopped = apps_.at(name)->stop(std::chrono::seconds(120));
  apps_.erase(name);
  return stopped;
}

Status Deployment::step(std::int64_t steps) {
  for (; steps > 0; --steps) {
    for (const auto& [name, app] : apps_) {
      const bool pauses = options_.has_threads || (options_.is_uneven && rng_.chance(1, 3));
      WEIR_TRY(pauses ? app->error() : app->run_once(Duration::zero()));
    }
    if (options_.has_threads) {
      Mutex mutex;
      const MutexLock lock(mutex);
      CondVar().wait_for(mutex, std::chrono::milliseconds(2));
    } else {
      manual_executor_.run_ready();
      clock_.advance(kStep);
    }
  }
  return {};
}

Status Deployment::step_until(std::string_view what, const std::function<Result<bool>()>& done) {
  const Clock& clock = environment().clock;
  const MonotonicTime deadline = clock.monotonic() + std::chrono::seconds(180);
  while (clock.monotonic() < deadline) {
    WEIR_TRY_ASSIGN(const bool is_done, done());
    if (is_done) {
      return {};
    }
    WEIR_TRY(step());
  }
  return Error(Errc::kTimedOut, fmt::format("waited in vain for {}{}", what, describe_waits()));
}

std::string Deployment::describe_waits() {
  std::string text;
  for (const auto& [name, app] : apps_) {
    text += fmt::format("\ninstance {} is {}", name, app_state_name(app->state()));
    for (const MetricSample& sample : app->metrics().read()) {
      if (sample.value != 0 &&
          (sample.name == "weir_task_held_records" || sample.name == "weir_task_waiting_seconds")) {
        text += fmt::format("\n  {}{{{}}} {}", sample.name, sample.labels, sample.value);
      }
    }
  }
  const std::vector<std::string> groups = admin().list_groups().value();
  for (const std::string& group : groups) {
    const GroupDescription described = admin().describe_group(group).value();
    text += fmt::format("\ngroup {} is {} with {} members", group, described.state,
                        described.members.size());
    const std::vector<PartitionOffset> offsets = admin().group_offsets(group).value();
    for (const auto& [partition, committed] : offsets) {
      const PartitionOffsets ends = admin().offsets(partition).value();
      text += fmt::format("\n  {}-{}: committed {}, last stable {}, end {}", partition.topic,
                          partition.partition.value(), committed.offset.value(),
                          ends.last_stable.value(), ends.high_watermark.value());
    }
  }
  return text;
}

Status Deployment::drain() {
  WEIR_TRY_ASSIGN(const auto watch, apps_.begin()->second->watch_drain());
  return step_until("the input to be processed", [&] { return watch->done(); });
}

Status Deployment::finish_input() {
  // The group may still list an instance that has crashed.
  std::unique_ptr<DrainWatch> watch;
  WEIR_TRY(step_until("other instances to leave", [&]() -> Result<bool> {
    Result<std::unique_ptr<DrainWatch>> begun = apps_.begin()->second->finish_input();
    if (!begun.ok() && begun.error().code() == Errc::kUnsupported) {
      return false;
    }
    WEIR_TRY_ASSIGN(watch, std::move(begun));
    return true;
  }));
  return step_until("the windows to close", [&] { return watch->done(); });
}

double Deployment::metric(std::string_view name) const {
  double sum = 0;
  for (const auto& [instance, app] : apps_) {
    for (const MetricSample& sample : app->metrics().read()) {
      sum += sample.name == name ? sample.value : 0;
    }
  }
  return sum;
}

}  // namespace weir::test::event_time
