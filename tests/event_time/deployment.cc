#include "tests/event_time/deployment.h"

#include "tests/support/forwarding_source.h"

#include <weir/runtime/murmur2.h>
#include <weir/runtime/thread_annotations.h>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <future>
#include <utility>

namespace weir::test::event_time {
namespace {

// Short, because the groups wait this long for each instance that dies.
constexpr std::int64_t kInterruptedPollIntervalMs = 600;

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

// This log has no heartbeats, so only the poll interval removes a member that has died.
Result<std::unique_ptr<Group>> Deployment::make_group_member(const std::string& id,
                                                             const GroupOptions& options) {
  GroupOptions member = options;
  if (options_.is_interrupted) {
    member.max_poll_interval = std::chrono::milliseconds(kInterruptedPollIntervalMs);
  }
  return log_->make_group_member(id, member);
}

// An instance would draw its id at random, and the assignment of tasks depends on it.
Status Deployment::create_process_ids(const AppOptions& options) {
  Rng ids(options_.seed ^ static_cast<std::uint32_t>(murmur2(options.state_dir)));
  for (const std::string& owner :
       {options.application_id, join_path(kSessionGroup, "processor-0")}) {
    const std::string folder = join_path(options.state_dir, owner);
    WEIR_TRY(files_.create_directories(folder));
    WEIR_TRY(replace_file(files_, join_path(folder, "process.id"), ids.uuid().to_string()));
  }
  return {};
}

Status Deployment::start(const std::string& name, const Settings& settings, Fate fate) {
  WEIR_TRY_ASSIGN(AppOptions options, AppOptions::parse(settings));
  options.state_dir = "/" + name;
  options.passes = options_.passes;
  options.manual_stepping = !options_.has_threads;
  if (options.manual_stepping) {
    options.max_poll_interval_ms = options_.is_interrupted ? kInterruptedPollIntervalMs : 3000;
    options.transaction_timeout_ms = options.max_poll_interval_ms * 5 / 3;
  }
  WEIR_TRY(create_process_ids(options));
  WEIR_ASSERT(!instances_.contains(name));
  Instance& instance = instances_[name];
  Backend* backend = this;
  if (options_.is_interrupted) {
    instance.backend = std::make_unique<InterruptedBackend>(
        *this, [this, &instance](InterruptedBackend::Call call) { on_call(instance, call); });
    backend = instance.backend.get();
  }
  instance.fate = fate;
  instance.app = std::make_unique<App>(topology_(), options, *backend, environment());
  const auto open = [&]() -> Status {
    WEIR_TRY(instance.app->start());
    if (options_.open_sessions) {
      WEIR_TRY_ASSIGN(instance.sessions, options_.open_sessions(*backend, environment(), options));
    }
    return {};
  };
  WEIR_TRY(run(instance, open));
  return interrupt(name, instance.fate);
}

Status Deployment::stop(const std::string& name, Fate fate) {
  constexpr Duration kDeadline = std::chrono::seconds(120);
  Instance& instance = instances_.at(name);
  instance.fate = fate;
  Status stopped = run(instance, [&]() -> Status {
    WEIR_TRY(instance.app->stop(kDeadline));
    return instance.sessions == nullptr
               ? Status()
               : instance.sessions->close(SessionEngine::Close::kDrainRunning, kDeadline);
  });
  crash(name);
  return stopped;
}

void Deployment::crash(const std::string& name) {
  if (Instance& instance = instances_.at(name); instance.is_dead()) {
    dead_.push_back(std::move(instance.backend));
  }
  instances_.erase(name);
}

Status Deployment::interrupt(const std::string& name, Fate fate) {
  Instance& instance = instances_.at(name);
  instance.fate = fate;
  WEIR_TRY(step_until("a call to the log", [&] { return instance.fate == Fate::kLives; }));
  if (instance.is_dead()) {
    crash(name);
  }
  return {};
}

// The errors of an instance that has died are only those of its backend.
Status Deployment::run(Instance& instance, const std::function<Status()>& work) {
  instance.is_running = true;
  const Status outcome = work();
  instance.is_running = false;
  WEIR_TRY(failure_in_call_);
  return instance.is_dead() ? Status() : outcome;
}

void Deployment::on_call(Instance& instance, InterruptedBackend::Call call) {
  if (call != InterruptedBackend::Call::kRead && instance.calls_left > 0) {
    --instance.calls_left;
    if (instance.calls_left == 0) {
      instance.backend->die();
      return;
    }
  }
  // Reads are far more frequent than the calls of a commit.
  constexpr std::array<std::uint32_t, 3> kOdds{150, 30, 6};
  if (!instance.is_running || is_in_call_ ||
      !rng_.chance(1, kOdds.at(static_cast<std::size_t>(call)))) {
    return;
  }
  const Fate fate = std::exchange(instance.fate, Fate::kLives);
  if (fate == Fate::kDies) {
    instance.backend->die();
    return;
  }
  is_in_call_ = true;
  const auto run_others = [&] {
    return fate == Fate::kHangs
               ? step(2 * std::chrono::milliseconds(kInterruptedPollIntervalMs) / kStep)
               : step_instances();
  };
  // This thread holds the locks of its instance. No deployment takes another's inside them.
  failure_in_call_ = std::async(std::launch::async, run_others).get();
  is_in_call_ = false;
}

Status Deployment::step_instances() {
  for (auto& entry : instances_) {
    Instance& instance = entry.second;
    if (instance.is_running || instance.is_dead()) {
      continue;
    }
    if (options_.has_threads || (options_.is_uneven && rng_.chance(1, 3))) {
      WEIR_TRY(instance.app->error());
      continue;
    }
    const auto run_once = [&]() -> Status {
      WEIR_TRY(instance.app->run_once(Duration::zero()));
      return instance.sessions == nullptr ? Status()
                                          : instance.sessions->run_once(Duration::zero());
    };
    WEIR_TRY(run(instance, run_once));
  }
  return {};
}

Status Deployment::step(std::int64_t steps) {
  for (; steps > 0; --steps) {
    WEIR_TRY(step_instances());
    WEIR_TRY(options_.each_step ? options_.each_step() : Status());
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
  for (const auto& [name, instance] : instances_) {
    text += fmt::format("\ninstance {} is {}", name, app_state_name(instance.app->state()));
    for (const MetricSample& sample : instance.app->metrics().read()) {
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
    for (const GroupMemberDescription& member : described.members) {
      text += "\n  member " + member.client_id + ":";
      for (const TopicPartition& partition : member.partitions) {
        text += " " + partition.to_string();
      }
    }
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
  WEIR_TRY_ASSIGN(const auto watch, instances_.begin()->second.app->watch_drain());
  return step_until("the input to be processed", [&] { return watch->done(); });
}

Status Deployment::await_departures() {
  return step_until("the instances to leave", [&]() -> Result<bool> {
    WEIR_TRY_ASSIGN(const auto groups, admin().list_groups());
    for (const std::string& group : groups) {
      WEIR_TRY_ASSIGN(const GroupDescription described, admin().describe_group(group));
      if (!described.members.empty()) {
        return false;
      }
    }
    WEIR_TRY_ASSIGN(const auto transactions, admin().list_transactions());
    return std::ranges::none_of(transactions, &TransactionListing::is_open);
  });
}

Status Deployment::finish_input() {
  std::unique_ptr<DrainWatch> watch;
  const auto is_done = [&]() -> Result<bool> {
    if (watch == nullptr) {
      WEIR_TRY_ASSIGN(watch, instances_.begin()->second.app->finish_input());
    }
    return watch->done();
  };
  return step_until("the windows to close", [&]() -> Result<bool> {
    Result<bool> done = is_done();
    if (!done.ok() && done.error().code() == Errc::kUnsupported) {
      watch.reset();  // the group still lists an instance that has crashed
      return false;
    }
    return done;
  });
}

double Deployment::metric(std::string_view name) const {
  double sum = 0;
  for (const auto& [ignored, instance] : instances_) {
    for (const MetricSample& sample : instance.app->metrics().read()) {
      sum += sample.name == name ? sample.value : 0;
    }
  }
  return sum;
}

}  // namespace weir::test::event_time
