#include "operators/app/app_call.h"
#include "operators/app/app_core.h"
#include "operators/app/assignment_runner.h"
#include "operators/app/drain_watch.h"
#include "operators/app/global_runner.h"
#include "operators/app/lanes_runtime.h"
#include "operators/app/peer_watcher.h"
#include "operators/app/pipeline_metrics.h"
#include "operators/app/repartition_purger.h"
#include "operators/app/take_snapshot.h"
#include "operators/app/worker.h"

#include <weir/operators/app.h>
#include <weir/operators/internal/lanes_settings.h>
#include <weir/operators/session.h>
#include <weir/runtime/internal/host_owned.h>
#include <weir/runtime/internal/host_process.h>
#include <weir/runtime/logger.h>
#include <weir/runtime/memory_origin.h>

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>
#include <vector>

namespace weir {
namespace {

using internal::AppCall;
using OpenTransactions = internal::StagedDrainWatch::OpenTransactions;

Result<std::unique_ptr<DrainWatch>> watch_stages(internal::AppCore& core, OpenTransactions open) {
  WEIR_TRY_ASSIGN(std::unique_ptr<DrainWatch> watch, internal::StagedDrainWatch::make(core, open));
  return watch;
}

// `until`: see EndOfInput::watch().
Result<std::unique_ptr<DrainWatch>> watch_end(App& app, internal::AppCore& core, Timestamp until) {
  const auto check_alone = [&core]() -> Status {
    const std::string& id = core.options().application_id;
    if (const auto view = core.peers().describe(id);
        view.ok() && view->is_stable && !view->is_local()) {
      return Error(Errc::kUnsupported,
                   fmt::format("application {} can close its windows only if one instance runs all "
                               "tasks; stop the other instances, and if they have a "
                               "group.instance.id or were killed, let this one run for "
                               "session.timeout.ms first",
                               id));
    }
    return {};
  };
  const auto drain = [&core, check_alone]() -> Result<std::unique_ptr<DrainWatch>> {
    WEIR_TRY(check_alone());
    const bool uses_time =
        std::ranges::any_of(core.order().plan().parts, &internal::OrderPlan::Part::uses_time);
    return watch_stages(core, uses_time ? OpenTransactions::kAwait : OpenTransactions::kLeaveOut);
  };
  return core.end_of_input().watch(core.plan(), core.first_lanes_slot(),
                                   {.drain = drain,
                                    .check_alone = check_alone,
                                    .tasks = [&core] { return core.task_count(); },
                                    .prepare = [&core] { return core.order().prepare_closing(); },
                                    .error = [&app] { return app.error(); }},
                                   until);
}

// Returns null if the plan has no lanes.
std::unique_ptr<internal::LanesRuntime> lanes_runtime_of(internal::AppCore& core,
                                                         internal::StoreRegistry& registry) {
  for (const internal::PlanNode& node : core.plan().nodes) {
    if (node.lanes != nullptr) {
      return node.lanes->make_runtime(core, registry);
    }
  }
  return nullptr;
}

}  // namespace

// Threading: as App.
class App::Impl final : public internal::HostOwned {
 public:
  Impl(Topology topology, AppOptions options, Backend& backend, Environment environment)
      : log_(pin(&backend)),
        executor_(pin(&environment.executor)),
        core_(std::move(topology), std::move(options), backend, std::move(environment)),
        registry_(std::make_shared<internal::StoreRegistry>(core_.options().application_id,
                                                            core_.plan().all_stores())),
        lanes_(lanes_runtime_of(core_, *registry_)),
        purger_(core_),
        recorder_(core_) {
    pipeline_metrics_ = core_.metrics_registry().add([this](std::vector<MetricSample>& samples) {
      internal::collect_pipeline_metrics(internal::snapshot_of_tasks(core_), samples);
    });
  }
  ~Impl() override { leave(); }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  Status start();
  Status run_once(Duration timeout);
  Status stop(Duration deadline);
  internal::AppCore& core() { return core_; }
  const std::shared_ptr<internal::StoreRegistry>& registry() const { return registry_; }
  internal::LanesRuntime* lanes() const { return lanes_.get(); }

 private:
  void leave();
  Status check_options() const;
  Status prepare_outputs() const;
  Status open();
  Status launch();
  bool wait_for_start(Duration deadline);
  void step(internal::Runner& runner, Duration timeout);
  void run_thread(internal::Runner& runner);
  void join();
  Status finish(MonotonicTime until, Duration deadline) WEIR_REQUIRES(life_mutex_);

  const Pin log_;
  const Pin executor_;
  // Held throughout start(), run_once() and stop(), so that they take turns.
  Mutex life_mutex_;
  Mutex start_mutex_;
  CondVar started_;
  bool is_starting_ WEIR_GUARDED_BY(start_mutex_) = false;
  internal::AppCore core_;
  std::shared_ptr<internal::StoreRegistry> registry_;  // shared: query handles may outlive the App
  std::unique_ptr<internal::LanesRuntime> lanes_;      // null if the plan has no lanes
  internal::RepartitionPurger purger_;                 // stepped with the first runner
  internal::RunRecorder recorder_;
  std::vector<std::unique_ptr<internal::Runner>> runners_;
  std::vector<std::thread> threads_;
  MetricsRegistry::Handle restore_metrics_;
  MetricsRegistry::Handle pipeline_metrics_;
};

Status App::Impl::check_options() const {
  const AppOptions& options = core_.options();
  if (!internal::is_legal_name(options.application_id)) {
    return Error(Errc::kInvalidConfig,
                 fmt::format("application.id '{}' is not legal: use 1 to 249 of [A-Za-z0-9._-]",
                             options.application_id));
  }
  if (!options.group_instance_id.empty() && !internal::is_legal_name(options.group_instance_id)) {
    return Error(Errc::kInvalidConfig,
                 fmt::format("group.instance.id '{}' is not legal: use only [A-Za-z0-9._-]",
                             options.group_instance_id));
  }
  // Values that were set without parse() follow the same rules.
  std::map<std::string, std::string> as_text;
  for (const Property<AppOptions>& property : app_properties()) {
    as_text.emplace(property.name, property_text(property, options));
  }
  if (options.auto_offset_reset.empty()) {
    as_text.erase("auto.offset.reset");
  }
  WEIR_TRY(AppOptions::parse(as_text).status());
  if (options.state_dir.empty()) {
    return Error(Errc::kInvalidConfig, "state.dir must name a folder for the application's state");
  }
  return {};
}

// The tasks wait out an outage. Refused credentials are reported at once.
Status App::Impl::prepare_outputs() const {
  for (const internal::PlanNode& node : core_.plan().nodes) {
    if (node.kind != internal::NodeKind::kSink || node.is_internal || node.topics.empty()) {
      continue;
    }
    Status prepared;
    try {
      prepared = node.factory->prepare_output(core_.serdes(), node.topics.front());
    } catch (const std::exception& thrown) {
      prepared = Error(Errc::kHandlerThrew, thrown.what());
    } catch (...) {
      prepared = Error(Errc::kHandlerThrew, "an exception that is not a std::exception");
    }
    if (!prepared.ok()) {
      return is_retriable(prepared.error().code())
                 ? Status()
                 : std::move(prepared).error().with_context(
                       fmt::format("prepare output topic '{}'", node.topics.front()));
    }
  }
  return {};
}

Status App::Impl::open() {
  WEIR_TRY(check_options());
  WEIR_TRY(core_.plan().status);
  WEIR_TRY(prepare_outputs());
  WEIR_TRY(core_.open());
  const auto count = static_cast<std::size_t>(core_.options().num_stream_threads);
  for (std::size_t i = 0; i < count; ++i) {
    auto worker = std::make_unique<internal::Worker>(core_, *registry_, i);
    WEIR_TRY(worker->open());
    runners_.push_back(std::move(worker));
  }
  for (std::size_t i = 0; i < core_.lanes().size(); ++i) {
    runners_.push_back(lanes_->make_runner(count + i));
  }
  runners_.push_back(std::make_unique<internal::PeerWatcher>(core_, *registry_, recorder_));
  if (core_.peers().has_groups()) {
    runners_.push_back(std::make_unique<internal::AssignmentRunner>(core_));
  }
  if (!core_.plan().global_tables.empty()) {  // last, so that it is destroyed after the tasks
    auto globals = std::make_unique<internal::GlobalRunner>(core_, *registry_);
    WEIR_TRY_ASSIGN(core_.global_stores(), globals->load());
    runners_.push_back(std::move(globals));
  }
  restore_metrics_ = core_.metrics_registry().add([this](std::vector<MetricSample>& samples) {
    for (const RestoreProgress& one : core_.stores().progress()) {
      samples.push_back({"weir_store_restore_remaining_offsets",
                         metric_labels({{"store", one.store},
                                        {"partition", std::to_string(one.partition.value())},
                                        {"role", one.is_standby ? "standby" : "active"}}),
                         static_cast<double>(one.end.value() - one.position.value()),
                         MetricKind::kGauge,
                         "Changelog offsets that a restoring or standby store has yet to read."});
    }
  });
  return {};
}

Status App::Impl::start() {
  WEIR_TRY(check_process());
  WEIR_TRY(log_ != nullptr ? log_->check_process() : Status());
  const auto refuse = [this] {
    return Error(
        Errc::kInvalidArgument,
        fmt::format("application {} was started already; create another App to run it again",
                    core_.options().application_id));
  };
  if (AppCall::is_within(core_)) {
    return refuse();
  }
  const MutexLock lock(life_mutex_);
  if (core_.state() != AppState::kCreated) {
    return refuse();
  }
  const auto set_starting = [this](bool is_starting) {
    const MutexLock starting(start_mutex_);
    is_starting_ = is_starting;
    started_.notify_all();
  };
  set_starting(true);
  Status launched = launch();
  set_starting(false);
  return launched;
}

bool App::Impl::wait_for_start(Duration deadline) {
  const MutexLock lock(start_mutex_);
  while (is_starting_ && started_.wait_for(start_mutex_, deadline)) {
  }
  return !is_starting_;
}

Status App::Impl::launch() {
  const AppCall call(core_);
  if (Status opened = open(); !opened.ok()) {
    runners_.clear();
    core_.set_state(AppState::kNotRunning);
    core_.close().ignore("the first error is reported");
    return opened;
  }
  registry_->open();
  if (!core_.options().manual_stepping) {
    for (const std::unique_ptr<internal::Runner>& runner : runners_) {
      threads_.emplace_back([this, &runner = *runner] { run_thread(runner); });
    }
  }
  return {};
}

void App::Impl::step(internal::Runner& runner, Duration timeout) {
  runner.step(timeout);
  if (runner.is_stopped()) {
    registry_->close(core_.error());
  } else if (&runner == runners_.front().get()) {
    purger_.step();
  }
}

void App::Impl::run_thread(internal::Runner& runner) {
  const auto timeout = std::chrono::milliseconds(core_.options().poll_ms);
  internal::StoreRegistry::mark_stream_thread();
  const AppCall call(core_);
  while (!runner.is_stopped()) {
    step(runner, timeout);
  }
  // The stream threads may be waiting for these lanes to stop.
  for (std::size_t i = 0; i < core_.first_lanes_slot(); ++i) {
    runners_[i]->wake();
  }
}

Status App::Impl::run_once(Duration timeout) {
  WEIR_TRY(check_process());
  if (!core_.options().manual_stepping || AppCall::is_within(core_)) {
    return Error(
        Errc::kInvalidArgument,
        fmt::format("application {} cannot be stepped here: set AppOptions::manual_stepping, and "
                    "call run_once() outside its functions",
                    core_.options().application_id));
  }
  const MutexLock lock(life_mutex_);
  const AppCall call(core_);
  for (const std::unique_ptr<internal::Runner>& runner : runners_) {
    step(*runner, timeout);
  }
  return core_.error();
}

Status App::Impl::stop(Duration deadline) {
  WEIR_TRY(check_attended());
  deadline = std::min<Duration>(deadline, internal::kLongestAppWait);
  const MonotonicTime until = core_.now() + deadline;
  if (AppCall::is_within(core_)) {
    core_.set_state(AppState::kPendingShutdown);
    core_.request_stop(false, until);
    return Error(Errc::kTimedOut,
                 fmt::format("application {} stops only after the function that called stop() has "
                             "returned; call stop() again outside it for the result",
                             core_.options().application_id));
  }
  if (!wait_for_start(deadline)) {
    return Error(
        Errc::kTimedOut,
        fmt::format("application {} is still starting on another thread; call stop() again",
                    core_.options().application_id));
  }
  if (core_.options().manual_stepping && core_.state() != AppState::kCreated) {
    core_.request_stop(false, until);  // or a loop of run_once() could keep the mutex
  }
  const MutexLock lock(life_mutex_);
  const AppCall call(core_);
  return runners_.empty() || core_.state() == AppState::kNotRunning ? Status()
                                                                    : finish(until, deadline);
}

Status App::Impl::finish(MonotonicTime until, Duration deadline) {
  core_.set_state(AppState::kPendingShutdown);
  core_.request_stop(false, until);
  if (core_.options().manual_stepping) {
    for (const std::unique_ptr<internal::Runner>& runner : runners_) {
      step(*runner, Duration(0));
    }
  } else {
    for (const std::unique_ptr<internal::Runner>& runner : runners_) {
      runner->wake();
    }
    if (!core_.wait_stopped(
            std::clamp<Duration>(until - core_.now(), Duration::zero(), deadline))) {
      core_.request_stop(true, core_.now());
      return Error(
          Errc::kTimedOut,
          fmt::format("application {} did not stop within {} ms; what is not committed is "
                      "processed again after the next start",
                      core_.options().application_id,
                      std::chrono::duration_cast<std::chrono::milliseconds>(deadline).count()));
    }
    join();
  }
  Status outcome = core_.stop_outcome();
  if (outcome.ok()) {
    purger_.finish();
    core_.note_last_commits();
    // Before the members leave, or a tool would take this for a crash.
    recorder_.finish(until - core_.now());
  }
  runners_.clear();
  Status closed = core_.close();
  core_.set_state(AppState::kNotRunning);
  return outcome.ok() ? closed : outcome;
}

void App::Impl::join() {
  for (std::thread& thread : threads_) {
    thread.join();
  }
  threads_.clear();
}

void App::Impl::leave() {
  registry_->close({});
  core_.request_stop(true, core_.now());
  for (const std::unique_ptr<internal::Runner>& runner : runners_) {
    runner->wake();
  }
  join();
  runners_.clear();
  core_.close().ignore("a destructor cannot report; stop() does");
}

App::App(Topology topology, AppOptions options, Backend& backend, Environment environment) {
  options.state_dir = internal::absolute_path(&environment.files, options.state_dir);
  topology = internal::with_session_settings(std::move(topology), options.session_settings);
  impl_ = std::make_unique<Impl>(std::move(topology), std::move(options), backend,
                                 std::move(environment));
}

App::~App() {
  if (AppCall::is_within(impl_->core()) && impl_->check_attended().ok()) {
    internal::AppCore& core = impl_.release()->core();  // this thread is still using it
    core.request_stop(true, core.now());
    WEIR_ERROR(
        "an application was destroyed by one of its own functions, so its state directory stays "
        "locked; destroy it on another thread application={}",
        core.options().application_id);
  }
}

Status App::start() {
  WEIR_INFO("{}", describe_memory_budget());
  return impl_->start();
}
Status App::run_once(Duration timeout) {
  return impl_->run_once(timeout);
}
AppState App::state() const {
  return impl_->core().state();
}
Status App::error() const {
  return impl_->core().error();
}
const AppOptions& App::options() const {
  return impl_->core().options();
}
Status App::stop(Duration deadline) {
  return impl_->stop(deadline);
}

Duration App::hand_over_max() const {
  // The rest of the stop gets 30 seconds.
  constexpr Duration kStateHandOver = std::chrono::minutes(5) + std::chrono::seconds(30);
  Duration longest = impl_->core().can_hand_over() ? kStateHandOver : Duration::zero();
  for (const internal::PlanNode& node : impl_->core().plan().nodes) {
    if (node.lanes != nullptr) {
      longest = std::max(longest, session_hand_over_max(node.lanes->options.lanes));
    }
  }
  return longest;
}

std::vector<std::string> App::readiness_problems() const {
  if (const AppState now = state(); now != AppState::kRunning) {
    return {fmt::format("the application is {}", app_state_name(now))};
  }
  const auto outlook = impl_->core().board().outlook();
  if (outlook == nullptr || outlook->warm_ups.empty()) {
    return {};
  }
  return {fmt::format("this instance is restoring the state of {} tasks that move to it",
                      outlook->warm_ups.size())};
}

Result<std::unique_ptr<DrainWatch>> App::watch_drain() {
  return watch_stages(impl_->core(), OpenTransactions::kLeaveOut);
}

Result<std::unique_ptr<DrainWatch>> App::finish_input() {
  return watch_end(*this, impl_->core(), kNoTimestamp);
}

Result<std::unique_ptr<DrainWatch>> internal::advance_input(App& app, Timestamp time) {
  AppCore& core = app.impl_->core();
  return watch_end(app, core, std::clamp<Timestamp>(time, 0, core.environment().clock.now()));
}

Result<std::shared_ptr<internal::SessionCall>> internal::SessionCall::begin(
    App& app, const CallRequest& request) {
  WEIR_TRY(app.impl_->check_process());
  LanesRuntime* const lanes = app.impl_->lanes();
  return lanes != nullptr ? lanes->begin_call(request) : no_callable_lanes(request);
}

Result<KeyLocation> App::locate_bytes(std::string_view store, ByteView key) const {
  return internal::locate_key(impl_->core(), *impl_->registry(), store, key);
}

std::vector<RestoreProgress> App::restore_progress() const {
  return impl_->core().stores().progress();
}

std::vector<SessionStatus> App::session_status(const SessionQuery& query) const {
  return impl_->lanes() != nullptr ? impl_->lanes()->status(query) : std::vector<SessionStatus>();
}

std::map<TopicPartition, Offset> App::committed_offsets() const {
  return impl_->core().committed_offsets();
}

ReadOnlyByteStore App::store_bytes(std::string_view name, Duration timeout) const {
  // With manual stepping, the waiting thread is the one that would have to restore the store.
  return {impl_->registry(), name,
          impl_->core().options().manual_stepping ? Duration::zero() : timeout};
}

std::vector<StoreDescription> App::stores() const {
  return impl_->registry()->describe();
}

std::vector<TaskTime> App::task_times() const {
  return impl_->core().time_monitor().times();
}

AppSnapshot App::snapshot() const {
  AppSnapshot snapshot = internal::take_snapshot(impl_->core(), *impl_->registry());
  if (impl_->lanes() != nullptr) {
    impl_->lanes()->add_to_snapshot(snapshot);
  }
  return snapshot;
}

std::vector<std::string> App::serde_outages() const {
  std::vector<std::string> lines = impl_->core().serde_outages().problems();
  for (const SessionStatus& lanes : session_status({.stuck_max = 0, .wait = Duration::zero()})) {
    lines.insert(lines.end(), lanes.serde_outages.begin(), lanes.serde_outages.end());
  }
  return lines;
}

MetricsRegistry& App::metrics() {
  return impl_->core().metrics_registry();
}

}  // namespace weir
