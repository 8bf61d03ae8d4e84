#include "operators/app/worker.h"

#include "operators/app/guarantee.h"

#include <weir/runtime/logger.h>

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace weir::internal {

namespace {

constexpr Duration kRetryInterval = std::chrono::milliseconds(100);

}  // namespace

bool is_fatal(Errc code) {
  switch (code) {
    case Errc::kFenced:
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
      tasks_(core, registry),
      inputs_(core),
      pacer_(std::chrono::milliseconds(core.options().commit_interval_ms),
             std::chrono::milliseconds(core.options().transaction_timeout_ms)) {
  const std::string labels = fmt::format("thread=\"{}\"", index);
  const auto add = [&](const char* name, const Counter& counter, std::string_view help) {
    metric_handles_.push_back(core.metrics_registry().add(name, labels, counter, help));
  };
  add("weir_app_commits_total", commits_, "Commits of a stream thread.");
  add("weir_app_commit_failures_total", commit_failures_, "Commits that failed.");
  add("weir_app_restored_records_total", restored_records_,
      "Changelog records restored into stores.");
  add("weir_app_revivals_total", revivals_, "Times that tasks were recreated after an error.");
}

Status Worker::open() {
  WEIR_TRY_ASSIGN(group_, core_.backend().make_group(core_.options().application_id));
  WEIR_TRY_ASSIGN(committer_,
                  Committer::open(core_.backend(), *group_,
                                  committer_options(core_.plan(), core_.options(), index_)));
  return {};
}

void Worker::step(Duration timeout) {
  if (is_stopped()) {
    return;
  }
  core_.supervise();
  AppCore::Directive directive = core_.directive(index_, assignment_.generation);
  if (directive.stop) {
    stop(directive);
    return;
  }
  if (directive.generation != assignment_.generation) {
    if (Status committed = commit_last(); !committed.ok()) {
      handle(std::move(committed).error());
    }
    close_tasks();
    if (!directive.assignment.has_value()) {
      core_.released(index_, directive.generation);
      core_.wait_for_news(timeout);
      return;
    }
    assignment_ = std::move(*directive.assignment);
  }
  if (core_.now() < retry_at_) {
    core_.wait_for_news(std::min(timeout, Duration(retry_at_ - core_.now())));
  } else if (Status done = run(timeout); !done.ok()) {
    handle(std::move(done).error());
  }
}

Status Worker::run(Duration timeout) {
  if (phase_ == Phase::kCreating) {
    // If the transaction did commit, the restore reads it from the changelogs.
    WEIR_TRY(committer_->settle());
    WEIR_TRY(tasks_.create(assignment_.tasks, *committer_));
    phase_ = Phase::kRestoring;
    return {};
  }
  return phase_ == Phase::kRestoring ? restore(timeout) : process(timeout);
}

Status Worker::restore(Duration timeout) {
  WEIR_TRY_ASSIGN(const std::optional<std::uint64_t> restored, tasks_.restore(timeout));
  if (!restored.has_value()) {
    return {};
  }
  if (*restored != 0) {
    restored_records_.add(*restored);
    WEIR_INFO("stores restored thread={} records={}", index_, *restored);
  }
  pacer_.begin_interval(core_.now());
  busy_since_ = core_.environment().clock.now();
  WEIR_TRY(inputs_.open(*group_, assignment_.tasks, tasks_.tasks()));
  WEIR_TRY(committer_->commit({}, inputs_.uncommitted()));  // offsets that were reset
  inputs_.committed();
  for (const std::unique_ptr<Task>& task : tasks_.tasks()) {
    WEIR_TRY(task->init());
  }
  phase_ = Phase::kRunning;
  core_.running(index_, assignment_.generation);
  return {};
}

bool Worker::has_uncommitted() const {
  return std::ranges::any_of(tasks_.tasks(), &Task::has_work) || inputs_.has_uncommitted();
}

Duration Worker::poll_timeout(Duration timeout) const {
  if (tasks_.is_warming()) {
    return Duration::zero();
  }
  const Timestamp now = core_.environment().clock.now();
  for (const std::unique_ptr<Task>& task : tasks_.tasks()) {
    const Timestamp left = task->next_wall_clock_punctuation() - now;
    if (left < std::chrono::duration_cast<std::chrono::milliseconds>(timeout).count()) {
      timeout = std::chrono::milliseconds(std::max<Timestamp>(0, left));
    }
  }
  return has_uncommitted() ? std::min(timeout, pacer_.until_due(core_.now())) : timeout;
}

Status Worker::process(Duration timeout) {
  if (assignment_.tasks.empty()) {
    core_.wait_for_news(timeout);
    return {};
  }
  WEIR_TRY(inputs_.poll(poll_timeout(timeout)));
  const MonotonicTime began = core_.now();
  if (!std::ranges::any_of(tasks_.tasks(), &Task::has_work)) {
    pacer_.idle(began);
    busy_since_ = core_.environment().clock.now();
  }
  WEIR_TRY(tasks_.process(pacer_));
  const MonotonicTime now = core_.now();
  if (tasks_.wants_commit() || (pacer_.until_due(now) == Duration::zero() && has_uncommitted())) {
    WEIR_TRY(commit());
  }
  // A store that is still loading may fail again at the same key.
  if (failing_since_.has_value() && !has_uncommitted() && !tasks_.is_warming()) {
    failing_since_.reset();
  }
  // After a restart, loading the stores gets as much time as processing.
  return tasks_.maintain(std::min(Duration(now - began), pacer_.until_due(core_.now())));
}

Status Worker::commit() {
  for (const std::unique_ptr<Task>& task : tasks_.tasks()) {
    WEIR_TRY(task->flush_results());
  }
  if (Status done = committer_->commit(tasks_.stores(), inputs_.uncommitted()); !done.ok()) {
    commit_failures_.add(1);
    return done;
  }
  std::ranges::for_each(tasks_.tasks(), &Task::committed);
  commits_.add(1);
  inputs_.committed();
  pacer_.committed(core_.now());
  return {};
}

Status Worker::commit_last() {
  if (phase_ != Phase::kRunning) {
    return {};
  }
  for (const std::unique_ptr<Task>& task : tasks_.tasks()) {
    WEIR_TRY(task->close());
  }
  return commit();
}

// The log reports a timed-out transaction and a newer instance with the same errors.
Error Worker::explain_fence(Error error) const {
  if (!is_fence(error.code())) {
    return error;
  }
  if (!committer_->is_fenced() &&
      core_.environment().clock.now() - busy_since_ >= core_.options().transaction_timeout_ms) {
    return {Errc::kTimedOut,
            fmt::format(
                "a transaction exceeded transaction.timeout.ms={}; raise it if this repeats: {}",
                core_.options().transaction_timeout_ms, error.message())};
  }
  return {Errc::kFenced, fmt::format("application {} was fenced by another instance or a consumer "
                                     "in its group; run one instance per application.id: {}",
                                     core_.options().application_id, error.message())};
}

void Worker::handle(Error error) {
  const Result<bool> settled = committer_->settle();  // on failure, run() retries it
  const bool is_record = std::ranges::any_of(tasks_.tasks(), &Task::failed_on_record);
  if (!is_record) {
    error = explain_fence(std::move(error));
  }
  const MonotonicTime now = core_.now();
  failing_since_ = failing_since_.value_or(now);
  const std::int64_t timeout_ms = core_.options().task_timeout_ms;
  const bool is_final = is_record || inputs_.is_start_refused() || is_fatal(error.code());
  if (is_final || now - *failing_since_ >= std::chrono::milliseconds(timeout_ms)) {
    close_tasks();
    core_.fail(is_final ? std::move(error)
                        : std::move(error).with_context(
                              fmt::format("retried for task.timeout.ms={}", timeout_ms)));
    return;
  }
  WEIR_WARN("tasks resume from their last commit thread={} error=\"{}\"", index_,
            error.to_string());
  revivals_.add(1);
  retry_at_ = now + kRetryInterval;
  if (error.code() == Errc::kTimedOut) {
    pacer_.timed_out();
  }
  if (error.code() == Errc::kUnknownTopic) {
    // An internal topic was deleted. The committed state must outlive its changelog.
    tasks_.checkpoint(MonotonicTime::max()).ignore("the previous checkpoint remains");
    core_.request_rebalance();
  }
  // Any other error may come from the stores themselves, so they are reopened.
  if (phase_ == Phase::kRunning && settled.ok() && is_retriable(error.code()) &&
      store_mode_of(core_.options()) != state::StoreMode::kDirect) {
    inputs_.close();
    tasks_.roll_back();
    phase_ = Phase::kCreating;
  } else {
    close_tasks();
  }
}

void Worker::close_tasks() {
  inputs_.close();
  tasks_.close();
  phase_ = Phase::kCreating;
}

void Worker::stop(const AppCore::Directive& directive) {
  Status outcome;
  if (!directive.abort && phase_ == Phase::kRunning) {
    outcome = commit_last();
    if (outcome.ok()) {
      outcome = tasks_.checkpoint(directive.deadline);
    }
  }
  close_tasks();
  committer_.reset();
  group_.reset();
  phase_ = Phase::kStopped;
  core_.stopped(index_, std::move(outcome));
}

}  // namespace weir::internal
