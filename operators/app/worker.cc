#include "operators/app/worker.h"

#include "operators/commit/guarantee.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace weir::internal {

namespace {

constexpr Duration kUnstableWarningInterval = std::chrono::seconds(10);
constexpr Duration kTaskRetryInterval = std::chrono::milliseconds(100);
// How long running tasks wait for a restore that has no records.
constexpr Duration kRestoreWait = std::chrono::milliseconds(2);
// How long a thread continues a wave before it fetches, or commits without the rest.
constexpr Duration kWaveTimeMax = std::chrono::milliseconds(50);
// A turn may only release results, and each stage of a wave may need one.
constexpr int kWaveIdleTurnsMax = 8;

// An interval that the user has chosen is kept. Idle time allows for one interval at each
// repartition topic, so a longer transaction would look like idle input.
CommitPacer::Options pacer_options(const AppOptions& options) {
  return {.interval = std::chrono::milliseconds(options.commit_interval_ms),
          .transaction_timeout = std::chrono::milliseconds(options.transaction_timeout_ms),
          .batches_backlog = options.commit_interval_ms == AppOptions().commit_interval_ms &&
                             options.early_commit == "auto" && options.idle_advance_ms == 0};
}

Status call_before_commit(const std::function<Status()>& before_commit) {
  try {
    return before_commit();
  } catch (const std::exception& thrown) {
    return Error(Errc::kHandlerThrew, fmt::format("before_commit threw: {}", thrown.what()));
  } catch (...) {
    return Error(Errc::kHandlerThrew, "before_commit threw: not a std::exception");
  }
}

}  // namespace

bool is_fatal(Errc code) {
  switch (code) {
    case Errc::kFenced:
    case Errc::kUnauthorized:
    case Errc::kCorrupt:
    case Errc::kReadOnly:
    case Errc::kClosed:
    case Errc::kInvalidConfig:
    case Errc::kInvalidArgument:
    case Errc::kInvalidTopic:
    case Errc::kUnsupported:
    case Errc::kHandlerThrew:
    case Errc::kRecordTooLarge:  // reported late, by the flush of a commit
    case Errc::kInvalidTimestamp:
    case Errc::kInvalidRecord:
      return true;
    default:
      return false;
  }
}

Worker::Worker(AppCore& core, StoreRegistry& registry, std::size_t index)
    : core_(core),
      index_(index),
      membership_(core, index,
                  {.revoked =
                       [this](const std::set<TaskId>& ids) {
                         if (Status revoked = revoke(ids); !revoked.ok()) {
                           handle(std::move(revoked).error());
                         }
                       },
                   .lost = [this] { lose_tasks(); },
                   .replaced = [this] { was_fenced_ = true; }}),
      tasks_(core, registry, sampler_),
      inputs_(core),
      pacer_(pacer_options(core.options())),
      release_pacer_({.commits_early = threads_commit_early(core.plan(), core.options()),
                      .is_shared_log = core.backend().is_shared(),
                      .is_unlimited = core.options().early_commit == "immediately"}) {
  const std::string labels = fmt::format("thread=\"{}\"", index);
  const auto add = [&](const char* name, const Counter& counter, std::string_view help) {
    metric_handles_.push_back(core.metrics_registry().add(name, labels, counter, help));
  };
  add("weir_app_commits_total", commits_, "Commits of a stream thread.");
  add("weir_app_commit_failures_total", commit_failures_, "Commits that failed.");
  add("weir_app_restored_records_total", restored_records_,
      "Changelog records restored into stores.");
  add("weir_app_revivals_total", revivals_, "Times that tasks were recreated after an error.");
  add("weir_app_passed_records_total", waves_.passed_records(),
      "Records that crossed a repartition in memory.");
  core.end_of_input().set_waker(index, [this] { inputs_.wake(); });
}

Worker::~Worker() {
  metric_handles_.clear();
  waves_.clear();
  core_.end_of_input().set_waker(index_, nullptr);
}

Status Worker::open() {
  WEIR_TRY(membership_.open());
  return open_committer();
}

Status Worker::open_committer() {
  Committer::Options options = committer_options(
      core_.plan(), core_.options(), core_.peers().producer_id(core_.peers().thread_role(index_)),
      core_.backend().is_shared());
  options.is_member = core_.peers().has_groups();
  options.check_member = [this](const GroupMetadata& member) {
    return membership_.check_member(member);
  };
  if (core_.backend().is_shared()) {
    options.producer.delivery_timeout =
        delivery_timeout_within(std::chrono::milliseconds(core_.options().session_timeout_ms));
  }
  WEIR_TRY_ASSIGN(committer_,
                  Committer::open(core_.backend(), membership_.group(), std::move(options)));
  return {};
}

void Worker::step(Duration timeout) {
  if (!is_stopped()) {
    follow_directive(timeout);
    sampler_.step(tasks_.tasks(), inputs_);
    stalls_.step();
  }
}

void Worker::follow_directive(Duration timeout) {
  core_.supervise();
  AppCore::Directive directive = core_.directive(index_, generation_);
  if (directive.stop) {
    stop(directive);
    return;
  }
  if (directive.generation != generation_) {
    if (Status committed = commit_last(); !committed.ok()) {
      handle(std::move(committed).error());
    }
    close_tasks(true);  // the rebalance checkpoints the stores, whose changelogs may be gone
    membership_.leave();
    // The others cannot tell a member that rejoins from one that died, and fence its producer.
    was_fenced_ = was_fenced_ || (directive.generation > 1 && core_.peers().has_groups());
    if (!directive.assignment.has_value()) {
      core_.released(index_, directive.generation);
      core_.wait_for_news(timeout);
      return;
    }
    generation_ = directive.generation;
    membership_.set_candidates(std::move(directive.assignment->tasks));
  }
  if (core_.now() < retry_at_) {
    core_.wait_for_news(std::min(timeout, Duration(retry_at_ - core_.now())));
  } else if (Status done = run(timeout); !done.ok()) {
    handle(std::move(done).error());
  }
}

Status Worker::run(Duration timeout) {
  WEIR_TRY(membership_.poll());
  timeout = membership_.limit(timeout);
  if (!may_run_tasks()) {
    core_.wait_for_news(std::min(timeout, kRestoreWait));
    return {};
  }
  const std::size_t owned = membership_.owned().size();
  const auto is_complete = [&] {
    return membership_.is_complete() && tasks_.tasks().size() == owned;
  };
  const bool was_complete = is_complete();
  const bool was_restoring = tasks_.is_restoring();
  if (membership_.is_settled() && tasks_.count() < owned) {
    WEIR_TRY(create_tasks());
    timeout = std::min(timeout, kRestoreWait);
  }
  if (was_restoring) {
    WEIR_TRY(restore(tasks_.tasks().empty() ? timeout : std::min(timeout, kRestoreWait)));
  }
  if (was_restoring || tasks_.is_restoring()) {
    timeout = Duration::zero();
  }
  core_.running(index_, is_complete() ? generation_ : 0);
  if (was_complete) {
    WEIR_TRY(close_windows());
  } else if (is_complete()) {
    return {};
  }
  if (!tasks_.tasks().empty()) {
    return process(timeout);
  }
  if (was_complete) {
    failures_.end();
  }
  core_.wait_for_news(timeout);
  return {};
}

// False while another instance may own the tasks, such as after a pause.
bool Worker::may_run_tasks() {
  if (!core_.peers().has_groups()) {
    return true;
  }
  const std::size_t tasks = tasks_.tasks().size();
  const bool is_held = lease_keeper_.renew(
      membership_.group(), std::max<std::size_t>(tasks, tasks_.is_restoring() ? 1 : 0));
  return is_held || (tasks == 0 && !tasks_.is_restoring());
}

Status Worker::create_tasks() {
  if (tasks_.count() == 0) {
    // If the transaction did commit, the restore reads it from the changelogs. Only a member that
    // owns tasks replaces a fenced producer, so a zombie cannot fence its successor.
    const Status settled = committer_->settle().status();
    // Until this thread joined, the others took its producer for that of a departed predecessor.
    was_fenced_ = was_fenced_ || (commits_.value() == 0 && core_.peers().has_seen_others());
    WEIR_TRY(was_fenced_ && core_.peers().has_groups() ? open_committer() : settled);
    was_fenced_ = false;
  }
  return tasks_.create(membership_.owned(), *committer_);
}

Status Worker::restore(Duration timeout) {
  WEIR_TRY_ASSIGN(const bool has_restored, tasks_.restore(timeout));
  if (!has_restored) {
    return {};
  }
  if (!tasks_.tasks().empty() && has_uncommitted()) {
    WEIR_TRY(commit());
  }
  pacer_.begin_interval(core_.now());
  busy_since_ = core_.environment().clock.now();
  const auto started = tasks_.restored_tasks();
  const Status opened = inputs_.open(membership_.group(), started);
  if (!opened.ok() && opened.error().code() == Errc::kUnstableOffset) {
    warn_unstable(opened.error());
    core_.wait_for_news(timeout);  // the previous owner's transaction ends within its timeout
    return {};
  }
  unstable_warning_at_.reset();
  WEIR_TRY(Status(opened));
  if (const std::uint64_t restored = tasks_.activate(lease_); restored != 0) {
    restored_records_.add(restored);
    WEIR_INFO("stores restored thread={} records={}", index_, restored);
  }
  WEIR_TRY(committer_->commit({}, inputs_.uncommitted(false)));  // offsets that were reset
  inputs_.committed();
  for (const auto& [spec, task] : started) {
    WEIR_TRY(init_task(*task));
  }
  return {};
}

void Worker::warn_unstable(const Error& error) {
  const MonotonicTime now = core_.now();
  if (unstable_warning_at_.has_value() && now < *unstable_warning_at_) {
    return;
  }
  if (std::exchange(unstable_warning_at_, now + kUnstableWarningInterval).has_value()) {
    std::string partitions;
    for (const auto& [spec, task] : tasks_.restored_tasks()) {
      partitions += (partitions.empty() ? "" : ",") + spec->lead.to_string();
    }
    WEIR_WARN(
        "tasks wait for an open transaction of their previous owner, which ends within its "
        "transaction.timeout.ms thread={} partitions={} error=\"{}\"",
        index_, partitions, error.to_string());
  }
}

Status Worker::init_task(Task& task) {
  order_.add(task);
  WEIR_TRY(task.init());
  if (task.repeats_punctuation() && core_.options().repartition_order != "arrival" &&
      !std::exchange(has_warned_of_punctuation_, true)) {
    WEIR_WARN(
        "a stream-time punctuator runs again at the first record after a restart, so its results "
        "can differ from those of an uninterrupted run task={}",
        task.id().to_string());
  }
  return {};
}

Status Worker::revoke(const std::set<TaskId>& ids) {
  WEIR_TRY(leave_waves());
  for (Task* task : tasks_.tasks()) {
    if (ids.contains(task->id())) {
      WEIR_TRY(task->close());
    }
  }
  if (!tasks_.tasks().empty()) {
    WEIR_TRY(commit());
    WEIR_TRY(inputs_.remove(ids));
  }
  order_.remove(ids);
  tasks_.remove(ids);
  return {};
}

void Worker::lose_tasks() {
  WEIR_WARN(
      "thread lost its tasks and rejoins the group; see session.timeout.ms and "
      "max.poll.interval.ms thread={}",
      index_);
  committer_->settle().status().ignore("create_tasks() retries it");
  was_fenced_ = true;
  close_tasks(true);
}

Status Worker::close_windows() {
  if (!core_.end_of_input().is_closing()) {
    return {};
  }
  std::set<TaskId> ids;
  for (const Task* task : tasks_.tasks()) {
    ids.insert(task->id());
  }
  const auto round = core_.end_of_input().pending(index_, generation_, ids);
  if (!round.has_value()) {
    return {};
  }
  // After a crash, an uncommitted record would fall into a later processing-time window as well.
  if (!tasks_.tasks().empty() && has_uncommitted()) {
    WEIR_TRY(commit());
  }
  for (Task* task : tasks_.tasks()) {
    const bool announces = round->stage == EndOfInput::kAnnouncement;
    if (round->until == kNoTimestamp) {
      const Timestamp time = core_.order().closing_time(task->id().sub_topology);
      if (announces) {
        task->announce_closing(time);
      } else {
        WEIR_TRY(task->close_windows(round->stage, time));
      }
    } else if (announces) {
      task->announce_time(round->until);
    } else {
      WEIR_TRY(task->advance_stage(round->stage, round->until));
    }
  }
  if (!tasks_.tasks().empty()) {
    WEIR_TRY(commit());
  }
  core_.end_of_input().complete(index_, *round, ids);
  return {};
}

bool Worker::has_uncommitted() const {
  return std::ranges::any_of(tasks_.tasks(), &Task::has_work) || inputs_.has_uncommitted();
}

// Whether it has fetched records that need no commit to be processed.
bool Worker::has_records() const {
  return std::ranges::any_of(tasks_.tasks(), &Task::is_ready) || waves_.is_waiting();
}

Duration Worker::poll_timeout(Duration timeout) const {
  if (tasks_.is_warming()) {
    return Duration::zero();
  }
  const Timestamp now = core_.environment().clock.now();
  for (Task* task : tasks_.tasks()) {
    const Timestamp left = task->next_wall_clock_punctuation() - now;
    if (left < std::chrono::duration_cast<std::chrono::milliseconds>(timeout).count()) {
      timeout = std::chrono::milliseconds(std::max<Timestamp>(0, left));
    }
  }
  timeout = std::min(order_.limit(waves_.limit(timeout)),
                     release_pacer_.next(pending_output(), core_.now()).wait);
  return has_uncommitted() ? std::min(timeout, pacer_.wait_max(core_.now())) : timeout;
}

PendingOutput Worker::pending_output() const {
  return {.is_caught_up = inputs_.is_at_end() && !has_records(),
          .has_work = std::ranges::any_of(tasks_.tasks(), &Task::has_work) ||
                      inputs_.has_awaited_progress(),
          .is_buffered = committer_->has_plain_records()};
}

// Those who wait for a commit are a drain watch, or a writer that is paused.
CommitPacer::Input Worker::input_state(std::uint64_t processed_before) const {
  if (has_records() || !inputs_.is_exhausted()) {
    return pacer_.processed_total() > processed_before ? CommitPacer::Input::kBacklog
                                                       : CommitPacer::Input::kLive;
  }
  return order_.wants_commit() || core_.end_of_input().is_draining() ? CommitPacer::Input::kEnded
                                                                     : CommitPacer::Input::kLive;
}

Status Worker::publish_output_early() {
  const MonotonicTime began = core_.now();
  const ReleasePacer::Step step = release_pacer_.next(pending_output(), began);
  if (step.wait > Duration::zero()) {
    return {};
  }
  if (step.action == ReleasePacer::Action::kCommit) {
    WEIR_TRY(commit());
  } else if (Status flushed = committer_->flush_plain(); !flushed.ok()) {
    sampler_.count_producer_error();
    return tasks_.explain(std::move(flushed).error());
  }
  release_pacer_.released(began, core_.now());
  return {};
}

Status Worker::process(Duration timeout) {
  WEIR_TRY(inputs_.poll(poll_timeout(timeout)));
  const MonotonicTime began = core_.now();
  if (!std::ranges::any_of(tasks_.tasks(), &Task::has_work)) {
    pacer_.idle(began);
    busy_since_ = core_.environment().clock.now();
  }
  WEIR_TRY(waves_.begin_wave(tasks_.tasks(), *committer_));
  WEIR_TRY(order_.check());
  const std::uint64_t processed_before = pacer_.processed_total();
  WEIR_TRY(tasks_.process(pacer_));
  WEIR_TRY(finish_wave(WaveDriver::Flush::kOrdered));
  pacer_.observe(input_state(processed_before));
  const MonotonicTime now = core_.now();
  release_pacer_.observe(pacer_.processed_total());
  core_.time_monitor().observe(tasks_.tasks());
  const bool commits = tasks_.wants_commit() || committer_->wants_commit() ||
                       waves_.wants_commit() ||
                       (pacer_.until_due(now) == Duration::zero() && has_uncommitted());
  WEIR_TRY(commits ? commit() : publish_output_early());
  if (commits) {
    release_pacer_.committed();
  }
  // After a restart, loading the stores gets as much time as processing.
  WEIR_TRY(tasks_.maintain(std::min(Duration(now - began), pacer_.until_due(core_.now()))));
  // The error may recur once the records are fetched again, or a store has loaded the same key.
  if (failures_.is_open() && (commits || inputs_.is_at_end()) && !has_uncommitted() &&
      !tasks_.is_warming()) {
    failures_.end();
  }
  return {};
}

// A task that wants a commit may have a full store, and then must not get further records.
Status Worker::finish_wave(WaveDriver::Flush flush) {
  const MonotonicTime deadline = core_.now() + kWaveTimeMax;
  if (flush == WaveDriver::Flush::kAll) {
    waves_.end_counting();
  }
  for (int idle_turns = 0; !tasks_.wants_commit() && idle_turns < kWaveIdleTurnsMax;) {
    WEIR_TRY_ASSIGN(const bool is_ready, waves_.pass_on(flush));
    if (!is_ready || core_.now() >= deadline) {
      break;
    }
    const std::uint64_t processed_before = pacer_.processed_total();
    WEIR_TRY(tasks_.process(pacer_));
    idle_turns = pacer_.processed_total() == processed_before ? idle_turns + 1 : 0;
  }
  return {};
}

// A closed task can process no records, so those in memory come first.
Status Worker::leave_waves() {
  WEIR_TRY(finish_wave(WaveDriver::Flush::kAll));
  return waves_.stop();
}

// Every caller relies on a commit that leaves nothing half released.
Status Worker::commit() {
  WEIR_TRY(finish_wave(WaveDriver::Flush::kAll));
  WEIR_TRY(commit_piece());
  while (std::ranges::any_of(tasks_.tasks(), &Task::continues_release)) {
    busy_since_ = core_.environment().clock.now();
    for (Task* task : tasks_.tasks()) {
      WEIR_TRY(task->continues_release() ? task->continue_release() : Status());
    }
    WEIR_TRY(commit_piece());
    failures_.end();  // a release that outlasts max.poll.interval.ms still makes progress
  }
  return {};
}

Status Worker::commit_piece() {
  WEIR_TRY(tasks_.flush_results());
  if (Status spilled = waves_.spill(); !spilled.ok()) {
    return tasks_.explain(std::move(spilled).error());
  }
  if (const auto& before_commit = core_.environment().before_commit) {
    WEIR_TRY(call_before_commit(before_commit));
  }
  // The group fences only a transaction that has offsets, so a punctuator's needs one too.
  const bool writes =
      committer_->is_open() || std::ranges::any_of(tasks_.stores(), [](auto* store) {
        return !store->store().scope_empty();
      });
  if (Status done = committer_->commit(tasks_.stores(), inputs_.uncommitted(writes)); !done.ok()) {
    commit_failures_.add(1);
    sampler_.count_producer_error();
    return tasks_.explain(std::move(done).error());
  }
  std::ranges::for_each(tasks_.tasks(), &Task::committed);
  commits_.add(1);
  inputs_.committed();
  order_.committed();
  pacer_.committed(core_.now());
  return {};
}

Status Worker::commit_last() {
  if (tasks_.tasks().empty()) {
    return {};
  }
  WEIR_TRY(leave_waves());
  // A task may have just loaded a paused release, which cannot continue once a processor is closed.
  if (std::ranges::any_of(tasks_.tasks(), &Task::continues_release)) {
    WEIR_TRY(commit());
  }
  for (Task* task : tasks_.tasks()) {
    WEIR_TRY(task->close());
  }
  return commit();
}

// The log reports a timed-out transaction and a newer instance with the same errors.
Error Worker::explain_fence(Error error) const {
  if (!is_fence(error.code())) {
    return error;
  }
  if ((core_.peers().has_groups() || !committer_->is_fenced()) &&
      core_.environment().clock.now() - busy_since_ >= core_.options().transaction_timeout_ms) {
    return {Errc::kTimedOut,
            fmt::format(
                "a transaction exceeded transaction.timeout.ms={}; raise it if this repeats: {}",
                core_.options().transaction_timeout_ms, error.message())};
  }
  if (core_.peers().has_groups()) {
    return {Errc::kUnavailable,
            "a commit was fenced by a rebalance, or by an instance with the same process.id: " +
                error.message()};
  }
  return {Errc::kFenced, fmt::format("application {} was fenced by another instance or a consumer "
                                     "in its group; this log supports one instance: {}",
                                     core_.options().application_id, error.message())};
}

void Worker::handle(Error error) {
  committer_->settle().status().ignore("create_tasks() retries it");
  const bool is_record = std::ranges::any_of(tasks_.tasks(), &Task::failed_on_record);
  if (!is_record) {
    was_fenced_ = was_fenced_ || is_fence(error.code());
    error = explain_fence(std::move(error));
  }
  const MonotonicTime now = core_.now();
  const std::int64_t timeout_ms = core_.options().task_timeout_ms;
  const bool is_final = is_record || inputs_.is_start_refused() || is_fatal(error.code());
  if (is_final || failures_.add(now, std::chrono::milliseconds(timeout_ms))) {
    std::optional<RecordPlace> record;
    for (const Task* task : tasks_.tasks()) {
      record = record.has_value() || !is_final ? record : task->failed_record();
    }
    close_tasks();
    core_.fail(is_final ? std::move(error)
                        : std::move(error).with_context(
                              fmt::format("retried for task.timeout.ms={}", timeout_ms)),
               std::move(record));
    return;
  }
  WEIR_WARN("tasks resume from their last commit thread={} error=\"{}\"", index_,
            error.to_string());
  revivals_.add(1);
  stalls_.note_revival(error);
  retry_at_ = now + kTaskRetryInterval;
  if (error.code() == Errc::kTimedOut) {
    pacer_.timed_out();
  }
  if (error.code() == Errc::kUnknownTopic) {
    // An internal topic was deleted. The committed state must outlive its changelog.
    tasks_.checkpoint(MonotonicTime::max()).ignore("the previous checkpoint remains");
    core_.request_rebalance();
  }
  // Any other error may come from the stores themselves, so they are reopened.
  close_tasks(is_retriable(error.code()) || error.code() == Errc::kUnknownTopic ||
              error.code() == Errc::kInvalidTxnState);
}

void Worker::close_tasks(bool keep_stores) {
  waves_.clear();
  order_.clear();
  inputs_.close();
  keep_stores ? tasks_.roll_back() : tasks_.close();
}

void Worker::stop(const AppCore::Directive& directive) {
  Status outcome;
  if (!directive.abort) {
    outcome = commit_last();
    if (outcome.ok()) {
      outcome = tasks_.checkpoint(directive.deadline);
    }
  }
  close_tasks();
  sampler_.publish(tasks_.tasks(), inputs_);
  committer_.reset();
  // After a clean stop the destructor leaves, so that no rebalance meets another thread's commit.
  if (core_.state() == AppState::kError) {
    membership_.leave();
  }
  is_stopped_ = true;
  core_.stopped(index_, std::move(outcome));
}

}  // namespace weir::internal
