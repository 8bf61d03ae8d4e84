#include "operators/app/lanes_runner.h"

#include "operators/app/app_call.h"
#include "operators/app/lanes_setup.h"
#include "operators/commit/guarantee.h"
#include "operators/commit/state_directory.h"
#include "operators/query/store_registry.h"
#include "operators/session/lane_trace.h"
#include "operators/task/task_trace.h"
#include "operators/upgrade/accepted_changes.h"

#include <weir/operators/session_status.h>
#include <weir/runtime/logger.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace weir::internal {

namespace {

constexpr Duration kRetryInterval = std::chrono::milliseconds(100);
// After this time, unassigned partitions are assumed to belong to other instances.
constexpr Duration kAssignmentWait = std::chrono::seconds(30);

// Lanes count crashes only on request, because kills from outside count too and can dead-letter a
// healthy record.
bool has_own_crash_limit(const SessionOptions& options, const AppOptions& app) {
  return options.crashes_max != 0 && (options.crashes_max != SessionOptions().crashes_max ||
                                      app.session_settings.contains("session.crashes.max"));
}

AppOptions with_lanes_interval(AppOptions app, const SessionOptions& lanes) {
  app.commit_interval_ms = lanes.commit_interval / std::chrono::milliseconds(1);
  return app;
}

bool accepts_split(const AppOptions& app, const PlanNode& lanes,
                   const SessionProcessorOptions& options) {
  const Result<AcceptedChanges> accepted = AcceptedChanges::parse(app.accepted_changes);
  return accepted.ok() &&
         (accepted->kept.contains(lanes.name) || accepted->kept.contains(options.topics.front()));
}

std::shared_ptr<const LaneTrace> trace_of_lanes(const Plan& plan, const PlanNode& lanes) {
  if (plan.traces == nullptr) {
    return nullptr;
  }
  return std::make_shared<LaneTrace>(
      plan.traces->tracer(),
      TracedRows{lanes.name, lanes.lanes->session_layout, lanes.lanes->state_layout});
}

}  // namespace

LanesRunner::LanesRunner(AppCore& core, StoreRegistry& registry, LanesStatus& status,
                         LanesCalls& calls, std::size_t slot)
    : core_(core),
      registry_(registry),
      status_(status),
      calls_(calls),
      slot_(slot),
      sub_topology_(core.plan().sub_topologies[core.lanes()[slot - core.first_lanes_slot()]]),
      dropped_(status.dropped(
          lanes_group(core.options().application_id, core.plan().nodes[*sub_topology_.lanes]))),
      dropped_metric_(core.metrics_registry().add(
          [this, labels = metric_labels({{"lanes", core.plan().nodes[*sub_topology_.lanes].name}})](
              std::vector<MetricSample>& samples) {
            samples.push_back({"weir_lanes_dropped_records_total", labels,
                               static_cast<double>(dropped_.load(std::memory_order_relaxed)),
                               MetricKind::kCounter, "Records that lanes have left out."});
          })) {}

LanesRunner::~LanesRunner() {
  forget();
}

void LanesRunner::wake() {
  const AppCore::Directive directive = core_.directive(slot_, 0);
  const MutexLock lock(wake_mutex_);
  if (wake_processor_ != nullptr) {
    if (directive.stop && !directive.abort) {
      wake_processor_->announce_close(directive.deadline - core_.now());
    }
    wake_processor_->wake();
  }
}

void LanesRunner::step(Duration timeout) {
  if (is_stopped_) {
    return;
  }
  core_.supervise();
  const AppCore::Directive directive = core_.directive(slot_, generation_);
  if (directive.stop) {
    stop(directive);
    return;
  }
  if (directive.generation != generation_) {
    follow(directive);
  }
  if (directive.generation != generation_ || inputs_.empty()) {
    core_.wait_for_news(timeout);
  } else if (core_.now() < retry_at_) {
    core_.wait_for_news(std::min(timeout, Duration(retry_at_ - core_.now())));
  } else if (Status done = run(timeout); !done.ok()) {
    handle(std::move(done).error());
  }
}

// What was handled is committed before the topics may change. A blocked handler is waited for: it
// still reads the store that may be moved, and a new processor would run its session concurrently.
void LanesRunner::follow(const AppCore::Directive& directive) {
  if (Status closed = close(MonotonicTime::max()); !closed.ok()) {
    WEIR_WARN(
        "last commit of lanes before a new assignment failed: its records are handled again "
        "error=\"{}\"",
        closed.error().to_string());
  }
  if (!directive.assignment.has_value()) {
    core_.released(slot_, directive.generation);
    return;
  }
  generation_ = directive.generation;
  inputs_.clear();
  families_ = static_cast<std::int32_t>(directive.assignment->tasks.size());
  for (const TaskSpec& part : directive.assignment->tasks) {
    inputs_.insert(inputs_.end(), part.inputs.begin(), part.inputs.end());
  }
  if (inputs_.empty()) {
    core_.running(slot_, generation_);
  }
}

Status LanesRunner::open() {
  const PlanNode& lanes = core_.plan().nodes[*sub_topology_.lanes];
  SessionProcessorOptions options = lanes_options(core_.plan(), sub_topology_, core_.options());
  options.member = core_.member_options("lanes");
  const std::string group = options.group;
  const std::string folder =
      StateDirectory::path_of(core_.options().state_dir, core_.options().application_id);
  if (options.state_dir.empty() && has_own_crash_limit(options.lanes, core_.options())) {
    options.state_dir = folder;
    options.files = &core_.environment().files;
  }
  order_.emplace(core_, core_.lanes()[slot_ - core_.first_lanes_slot()]);
  WEIR_TRY(order_->commit_start(families_));
  const SessionHost host{.application_id = core_.options().application_id,
                         .process_id = core_.process_id(),
                         .database = core_.directory().database(),
                         .executor = &core_.environment().executor,
                         .registry = registry_.is_lanes(lanes.name) ? &registry_ : nullptr,
                         .query_name = lanes.name,
                         .stamps = order_->stamps(),
                         .has_repartitioned_input = core_.is_repartition(options.topics.front()),
                         .accepts_split = accepts_split(core_.options(), lanes, options),
                         .status_dir = options.state_dir.empty() ? join_path(folder, group) : "",
                         .files = &core_.environment().files,
                         .allows_early_commits = lanes_commit_early(
                             with_lanes_interval(core_.options(), options.lanes)),
                         .families = families_,
                         .metrics = &core_.metrics_registry(),
                         .before_commit = core_.environment().before_commit,
                         .while_draining = [this] { return order_->step(); },
                         .logs_dead_letters = core_.environment().logs_dead_letters,
                         .is_replay = lanes.lanes->is_replay,
                         .calls = calls_.of_group(group),
                         .trace = trace_of_lanes(core_.plan(), lanes)};
  SessionHandlers handlers = lanes_handlers(
      lanes, {dropped_, core_.plan().observer.get(), core_.environment().keeps_state});
  if (handlers.blocking) {
    handlers.blocking = [this, handle = std::move(handlers.blocking)](const SessionRecord& record,
                                                                      SessionContext& session) {
      const AppCall call(core_);
      return handle(record, session);
    };
  }
  WEIR_TRY_ASSIGN(processor_, open_sessions(core_.backend(), core_.environment().clock,
                                            std::move(options), std::move(handlers), host));
  opened_at_ = core_.now();
  status_.publish(group, *processor_);
  session_metrics_ = core_.metrics_registry().add(
      [processor = processor_.get()](std::vector<MetricSample>& samples) {
        collect_session_metrics(processor->status({.stuck_max = 0}), samples);
      });
  published_.clear();
  published_commits_ = 0;
  const MutexLock lock(wake_mutex_);
  wake_processor_ = processor_.get();
  return {};
}

Status LanesRunner::run(Duration timeout) {
  if (processor_ == nullptr) {
    WEIR_TRY(open());
    is_starting_ = true;
  }
  WEIR_TRY(processor_->run_once(timeout));
  WEIR_TRY(publish());
  WEIR_TRY(order_->step());
  if (failures_.is_open() && has_caught_up()) {
    failures_.end();
  }
  if (is_starting_ && processor_->starting_partitions() == 0) {
    is_starting_ = false;
    core_.running(slot_, generation_);
  }
  return {};
}

// Where a partition starts is seen before anything of it can have ended; from then on only what is
// durable counts.
Status LanesRunner::publish() {
  std::vector<std::pair<TopicPartition, Offset>> news;
  for (const auto& [partition, offset] : processor_->positions()) {
    if (published_.try_emplace(partition, offset).second) {
      news.emplace_back(partition, offset);
    }
  }
  const std::uint64_t commits = processor_->signals().commits;
  if (commits != published_commits_) {
    published_commits_ = commits;
    order_->committed();
    failures_.end();
    const std::string group =
        lanes_group(core_.options().application_id, core_.plan().nodes[*sub_topology_.lanes]);
    WEIR_TRY_ASSIGN(const std::vector<PartitionOffset> committed,
                    core_.backend().admin().group_offsets(group));
    for (const auto& [partition, offset] : committed) {
      if (std::ranges::count(inputs_, partition.topic, &TopicPartition::topic) > 0) {
        published_[partition] = offset.offset;
        news.emplace_back(partition, offset.offset);
      }
    }
  }
  if (!news.empty()) {
    core_.publish_commit(news, slot_);
  }
  return {};
}

// Everything is committed: no commit will tell that the log is well again.
bool LanesRunner::has_caught_up() const {
  const auto owned = processor_->positions();
  return (owned.size() >= inputs_.size() || core_.now() - opened_at_ >= kAssignmentWait) &&
         std::ranges::all_of(owned, [&](const auto& entry) {
           const auto committed = published_.find(entry.first);
           const Result<PartitionOffsets> log = core_.backend().admin().offsets(entry.first);
           return log.ok() && committed != published_.end() &&
                  committed->second >= log->high_watermark;
         });
}

void LanesRunner::handle(Error error) {
  const MonotonicTime now = core_.now();
  const auto timeout = std::chrono::milliseconds(core_.options().task_timeout_ms);
  error = std::move(error).with_context("lanes " + core_.plan().nodes[*sub_topology_.lanes].name);
  if (is_fatal(error.code()) || failures_.add(now, timeout)) {
    core_.fail(std::move(error));
    return;
  }
  WEIR_WARN("lanes are opened again error=\"{}\"", error.to_string());
  retry_at_ = now + kRetryInterval;
  forget();
  if (error.code() == Errc::kUnknownTopic) {
    follow_topics();
  }
}

// An input topic that was deleted is waited for; internal ones are made again.
void LanesRunner::follow_topics() {
  const std::string topic = inputs_.front().topic;
  const Result<TopicDescription> found = core_.backend().admin().describe_topic(topic);
  const bool is_gone = !found.ok() && found.error().code() == Errc::kUnknownTopic;
  if (is_gone && !core_.is_repartition(topic)) {
    inputs_.clear();
    core_.topic_gone(topic);
  } else {
    core_.request_rebalance();
  }
}

void LanesRunner::forget() {
  {
    const MutexLock lock(wake_mutex_);
    wake_processor_ = nullptr;
  }
  session_metrics_ = MetricsRegistry::Handle();
  status_.withdraw(processor_.get());
  processor_.reset();
}

Status LanesRunner::close(MonotonicTime deadline) {
  if (processor_ == nullptr) {
    return {};
  }
  const Duration left = deadline == MonotonicTime::max()
                            ? processor_->hand_over_max()
                            : std::max(Duration(deadline - core_.now()), Duration::zero());
  Status closed = processor_->close(SessionEngine::Close::kDrainRunning, left);
  if (closed.ok()) {
    closed = publish();
  }
  forget();
  return closed;
}

void LanesRunner::stop(const AppCore::Directive& directive) {
  Status outcome;
  if (directive.abort) {
    forget();
  } else {
    outcome = close(directive.deadline);
  }
  core_.stopped(slot_, std::move(outcome));
  is_stopped_ = true;
}

}  // namespace weir::internal
