#include "runtime/lane/lane_scheduler.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace weir::internal {

namespace {

constexpr std::size_t kDeliveryRecords = 1'024;
// Workers that are this far behind would only be slowed down by more records. Those may belong to
// other sessions, however, so they are not delayed for long.
constexpr std::size_t kBacklogRecords = 4'096;
constexpr Duration kDeliveryDelayMax = std::chrono::milliseconds(10);

// Threads woken at a time. Each wakes more when it takes an attempt.
constexpr std::uint32_t kSummonedMax = 4;
constexpr Duration kMonitorTick = std::chrono::milliseconds(1);
// Handlers that take longer on average are assumed to block.
constexpr Duration kBlockingAttempt = std::chrono::microseconds(50);
// The writer waits so long for further outputs while records wait to enter their lanes.
constexpr Duration kWriterDelayMax = std::chrono::milliseconds(10);
constexpr Duration kSleepMax = std::chrono::hours(1);

LaneOptions shard_options(const PoolOptions& options) {
  LaneOptions lanes = options.lanes;
  lanes.running_max = static_cast<std::uint32_t>(
      std::min<std::uint64_t>(std::uint64_t{lanes.running_max} * options.workers_max, UINT32_MAX));
  lanes.extends_running_lanes = options.has_threads && options.workers_max > 1 && !lanes.spills_hot;
  return lanes;
}

void wake_thread(WorkerState& worker) {
  if (!std::exchange(worker.is_woken, true)) {
    worker.condition.notify_one();
  }
}

}  // namespace

LaneScheduler::LaneScheduler(const PoolOptions& options, const Clock& clock, LaneOutbox& outbox)
    : options_(options),
      clock_(clock),
      outbox_(outbox),
      shard_(shard_options(options), options.seed),
      inbox_(shard_) {
  shard_.set_running_slots(options.running_slots);
}

WorkerState& LaneScheduler::add_worker(LaneWorker& worker, WorkerRole role) {
  const MutexLock lock(mutex_);
  WorkerState& state = *workers_.emplace_back(std::make_unique<WorkerState>());
  state.worker = &worker;
  state.role = role;
  state.number = static_cast<std::uint32_t>(workers_.size() - 1);
  if (role == WorkerRole::kWriter) {
    writer_ = &state;
  } else {
    threadless_.push_back(state.number);
  }
  return state;
}

void LaneScheduler::send(std::vector<ShardMessage> messages) {
  if (messages.empty()) {
    return;
  }
  {
    const MutexLock lock(mutex_);
    read_clock();
    const bool do_workers_keep_up = options_.has_threads &&
                                    shard_.records() < 2 * kBacklogRecords &&
                                    now_ - inbox_.last_delivery() < kDeliveryDelayMax;
    for (ShardMessage& message : messages) {
      inbox_.add(std::move(message), now_, do_workers_keep_up);
    }
    distribute();
  }
  outbox_.announce();
}

void LaneScheduler::request_flush() {
  const MutexLock lock(mutex_);
  ++flushes_;
  wake_thread(*writer_);
}

void LaneScheduler::finish_external(RunId run, Outcome outcome) {
  const MutexLock lock(mutex_);
  if (const std::optional<std::uint32_t> number = runs_.worker_of(run)) {
    workers_[*number]->external_outcomes.emplace_back(run, std::move(outcome));
    wake_thread(*workers_[*number]);
  }
}

void LaneScheduler::answer_letter(RunId letter, bool ok) {
  const MutexLock lock(mutex_);
  read_clock();
  shard_.letter_done(letter, ok, now_);
  writer_->has_progress = true;
  wake_thread(*writer_);
  start_ticking();
}

void LaneScheduler::throttle(const Attempt& attempt) {
  const MutexLock lock(mutex_);
  shard_.throttle(attempt.partition, attempt.fence.epoch);
}

bool LaneScheduler::has_queued(RunId run, const std::function<bool(const RecordView&)>& filter) {
  const MutexLock lock(mutex_);
  while (!shard_.has_queued(run, filter)) {
    if (inbox_.empty()) {
      return false;
    }
    read_clock();
    inbox_.deliver(kDeliveryRecords, now_);
    start_ticking();  // the monitor passes on what this has caused
  }
  return true;
}

void LaneScheduler::interrupt(std::span<const std::uint32_t> partitions) {
  {
    const MutexLock lock(mutex_);
    for (const std::uint32_t partition : partitions) {
      shard_.interrupt(partition);
    }
    distribute();
  }
  outbox_.announce();
}

std::uint32_t LaneScheduler::interrupted(std::span<const std::uint32_t> partitions) const {
  const MutexLock lock(mutex_);
  std::uint32_t count = 0;
  for (const std::uint32_t partition : partitions) {
    count += shard_.interrupted(partition);
  }
  return count;
}

void LaneScheduler::proceed() {
  const MutexLock lock(mutex_);
  shard_.proceed();
  summon_workers();
  start_ticking();
}

Duration LaneScheduler::usual_duration() const {
  const MutexLock lock(mutex_);
  return runs_.usual_duration();
}

void LaneScheduler::fail(Error error) {
  const MutexLock lock(mutex_);
  if (!shard_.report().stop.has_value()) {
    shard_.report().stop = std::move(error);
  }
}

void LaneScheduler::wake(WorkerState& worker) {
  if (!options_.has_threads) {
    outbox_.notify();  // the polling thread runs the rounds
    return;
  }
  const MutexLock lock(mutex_);
  if (worker.role == WorkerRole::kWriter && threads_ > sleeping_ && stage_ == Stage::kRunning) {
    writer_wanted_at_ = writer_wanted_at_.value_or(system_clock().monotonic());
    start_ticking();
    return;
  }
  wake_thread(worker);
}

bool LaneScheduler::is_writer_due() const {
  return writer_wanted_at_.has_value() &&
         (inbox_.empty() || system_clock().monotonic() - *writer_wanted_at_ >= kWriterDelayMax);
}

void LaneScheduler::wake_all() {
  const MutexLock lock(mutex_);
  for (const auto& worker : workers_) {
    // Waking a surplus thread without cause would keep it from exiting.
    if (threads_ <= options_.workers_min || !worker->is_idle || worker->open_attempts > 0) {
      wake_thread(*worker);
    }
  }
  monitor_.notify_one();
}

void LaneScheduler::resume() {
  if (!lacks_lease_) {
    return;
  }
  {
    const MutexLock lock(mutex_);
    lacks_lease_ = false;
    distribute();
    wake_thread(*writer_);
  }
  outbox_.announce();
}

LaneSurvey LaneScheduler::survey() const {
  const MutexLock lock(mutex_);
  LaneSurvey survey = shard_.survey(runs_);
  const bool has_threads = options_.has_threads && stage_ == Stage::kRunning;
  survey.workers = has_threads ? threads_ : options_.workers_min;
  survey.workers_busy = has_threads ? threads_ - sleeping_ : 0;
  return survey;
}

std::optional<MonotonicTime> LaneScheduler::next_due() const {
  const MutexLock lock(mutex_);
  return shard_.next_due();
}

void LaneScheduler::stop(Stage stage) {
  const MutexLock lock(mutex_);
  stage_ = std::max(stage_, stage);
  for (const auto& worker : workers_) {
    worker->condition.notify_one();
  }
  monitor_.notify_one();
}

bool LaneScheduler::is_stopped(const WorkerState& worker) const {
  return stage_ >=
         (worker.role == WorkerRole::kWriter ? Stage::kWriterStopped : Stage::kHandlersStopped);
}

// With one worker the shard enforces the limit.
bool LaneScheduler::has_capacity(const WorkerState& worker) const {
  return worker.role != WorkerRole::kWriter &&
         (options_.workers_max == 1 || worker.open_attempts < options_.lanes.running_max);
}

bool LaneScheduler::may_take(const WorkerState& worker) const {
  return (exclusive_ == nullptr || exclusive_ == &worker) && has_capacity(worker) &&
         stage_ == Stage::kRunning;
}

MonotonicTime LaneScheduler::begin_round(WorkerState& worker) {
  const MutexLock lock(mutex_);
  read_clock();
  leave_idle(worker);
  worker.is_woken = worker.has_progress = worker.was_refused = worker.was_cut = false;
  worker.pace.begin_round(now_);
  if (&worker == writer_) {
    worker.flushes = std::exchange(flushes_, 0);
    return now_;
  }
  for (auto& [run, outcome] : worker.external_outcomes) {
    end_attempt(run, std::move(outcome));
    worker.has_progress = true;
  }
  worker.external_outcomes.clear();
  const bool has_enough = is_behind_ && shard_.records() >= kBacklogRecords &&
                          now_ - inbox_.last_delivery() < kDeliveryDelayMax;
  if (!inbox_.empty() && !has_enough && may_take(worker)) {
    inbox_.deliver(kDeliveryRecords, now_);
    worker.has_progress = true;
  }
  shard_.advance(now_);
  if (worker.open_attempts > 0) {
    start_ticking();  // a resumed handler may block before the worker calls next()
  }
  return now_;
}

[[gnu::flatten]] bool LaneScheduler::next(WorkerState& worker, RunId succeeded, Attempt& attempt) {
  const MutexLock lock(mutex_);
  if (worker.pace.needs_time()) {
    read_clock();
    if (options_.lease != nullptr && !options_.lease->is_held()) [[unlikely]] {
      lacks_lease_ = true;
    }
    if (worker.pace.measure(now_) >= WorkerPace::kRoundMax && options_.has_threads) {
      shard_.end_turn(succeeded);
    }
  }
  if (succeeded.number != 0) {
    end_attempt(succeeded, Outcome::ok());
  }
  if (worker.pace.is_round_over()) {
    worker.was_cut = true;
    return false;
  }
  worker.was_refused = !may_take(worker) || !start_attempt(worker, attempt);
  return !worker.was_refused;
}

bool LaneScheduler::start_attempt(WorkerState& worker, Attempt& attempt) {
  if (lacks_lease_ || !shard_.start(attempt, now_)) {
    return false;
  }
  runs_.begin(attempt.run, now_, worker.number);
  ++worker.open_attempts;
  worker.has_progress = true;
  worker.pace.count_attempt();
  ++tick_attempts_;
  exclusive_ = worker.pace.is_fast() ? &worker : nullptr;
  summon_workers();
  start_ticking();
  return true;
}

void LaneScheduler::end_attempt(RunId run, Outcome outcome) {
  shard_.finish(run, std::move(outcome), now_);
  if (const std::optional<std::uint32_t> number = runs_.end(run, now_)) {
    --workers_[*number]->open_attempts;
  }
}

MonotonicTime LaneScheduler::finish(WorkerState& worker, RunId run, Outcome outcome) {
  const MutexLock lock(mutex_);
  if (outcome.kind != Outcome::Kind::kOk || outcome.taken > 0) {
    read_clock();  // a backoff begins now, however long the handler took
  }
  if (outcome.taken > 0) {
    shard_.end_turn(run);
  }
  end_attempt(run, std::move(outcome));
  worker.has_progress = true;
  start_ticking();
  return now_;
}

void LaneScheduler::take_duties(WorkerState& worker, Duties& duties) {
  const MutexLock lock(mutex_);
  route_cancels();
  duties.cancels.swap(worker.cancels);
  duties.flushes = std::exchange(worker.flushes, 0);
  if (&worker == writer_) {
    for (DeadLetter& letter : std::exchange(shard_.letters(), {})) {
      duties.dead_letters.add(std::move(letter));
    }
  }
  worker.has_progress = worker.has_progress || !duties.cancels.empty() || duties.flushes > 0 ||
                        !duties.dead_letters.letters().empty();
}

bool LaneScheduler::end_round(WorkerState& worker) {
  bool has_more = false;
  {
    const MutexLock lock(mutex_);
    read_clock();
    worker.pace.measure(now_);
    has_more = worker.has_progress;
    if (may_take(worker)) {
      is_behind_ = worker.was_cut;
      has_more = has_more || !inbox_.empty() || (worker.was_refused && startable(1) > 0);
    }
    has_more = has_more && !is_stopped(worker);
    if (exclusive_ == &worker && (!has_more || !has_capacity(worker))) {
      exclusive_ = nullptr;
    }
    distribute();
    if (!has_more && options_.has_threads && has_capacity(worker)) {
      worker.is_idle = true;
      idle_.push_back(&worker);
    }
  }
  outbox_.announce();
  return has_more;
}

bool LaneScheduler::wait(WorkerState& worker, std::optional<MonotonicTime> due) {
  const MonotonicTime idle_since = system_clock().monotonic();
  const MutexLock lock(mutex_);
  const std::uint32_t weight = worker.role == WorkerRole::kWriter ? 0 : 1;
  while (!worker.is_woken && !is_stopped(worker)) {
    Duration left = due.has_value() ? *due - clock_.monotonic() : kSleepMax;
    if (left <= Duration::zero()) {
      break;
    }
    if (threads_ > options_.workers_min && worker.is_idle && worker.open_attempts == 0 &&
        !due.has_value()) {
      left = options_.worker_idle - (system_clock().monotonic() - idle_since);
      if (left <= Duration::zero()) {
        remove_thread(worker);
        return false;
      }
    }
    sleeping_ += weight;
    worker.condition.wait_for(mutex_, std::min(left, kSleepMax));
    sleeping_ -= weight;
  }
  return !is_stopped(worker);
}

void LaneScheduler::distribute() {
  route_cancels();
  if (!shard_.letters().empty() || is_writer_due()) {
    writer_wanted_at_.reset();
    wake_thread(*writer_);
  }
  shard_.report_suspects();
  if (!shard_.report().empty()) {
    outbox_.add_report(shard_.report(), inbox_.spare());
  }
  summon_workers();
  if (idle_.empty() && summoned_ == 0 && (!inbox_.empty() || startable(1) > 0) &&
      (threads_ < options_.workers_max || threads_ == 1)) {
    start_ticking();  // the pool may have to grow, or to warn that it cannot
  }
  if (const MonotonicTime due = shard_.next_due().value_or(monitor_due_); due < monitor_due_) {
    monitor_due_ = due;
    monitor_.notify_one();
  }
}

void LaneScheduler::route_cancels() {
  for (const RunId run : shard_.cancels()) {
    if (const std::optional<std::uint32_t> number = runs_.worker_of(run)) {
      WorkerState& worker = *workers_[*number];
      worker.worker->signal_attempt_stop(run);
      worker.cancels.push_back(run);
      wake_thread(worker);
    }
  }
  shard_.cancels().clear();
}

void LaneScheduler::summon_workers() {
  if (exclusive_ != nullptr || idle_.empty()) {
    return;
  }
  const std::uint32_t wanted = std::max(startable(kSummonedMax), inbox_.empty() ? 0U : 1U);
  while (summoned_ < wanted && !idle_.empty()) {
    WorkerState& worker = *idle_.back();
    idle_.pop_back();
    worker.is_idle = false;
    worker.is_summoned = true;
    ++summoned_;
    wake_thread(worker);
  }
}

void LaneScheduler::leave_idle(WorkerState& worker) {
  if (std::exchange(worker.is_idle, false)) {
    std::erase(idle_, &worker);
  }
  if (std::exchange(worker.is_summoned, false)) {
    --summoned_;
  }
}

std::optional<std::uint32_t> LaneScheduler::reserve_thread() {
  const MutexLock lock(mutex_);
  if (threadless_.empty() || stage_ != Stage::kRunning) {
    return std::nullopt;
  }
  const std::uint32_t number = threadless_.front();
  threadless_.pop_front();
  workers_[number]->is_summoned = true;
  ++summoned_;
  ++threads_;
  return number;
}

void LaneScheduler::cancel_thread(std::uint32_t worker) {
  const MutexLock lock(mutex_);
  remove_thread(*workers_[worker]);
  summon_workers();
}

void LaneScheduler::remove_thread(WorkerState& worker) {
  leave_idle(worker);
  --threads_;
  threadless_.push_back(worker.number);
}

void LaneScheduler::start_ticking() {
  if (!tick_start_.has_value()) [[unlikely]] {
    tick_start_ = system_clock().monotonic();
    monitor_.notify_one();
  }
}

void LaneScheduler::keep_ticking() {
  const MutexLock lock(mutex_);
  start_ticking();
}

void LaneScheduler::wait_as_monitor() {
  const std::optional<MonotonicTime> due = shard_.next_due();
  monitor_due_ = due.value_or(MonotonicTime::max());
  Duration left = due.has_value() ? std::min(*due - clock_.monotonic(), kSleepMax) : kSleepMax;
  if (tick_start_.has_value()) {
    left = std::min(left, *tick_start_ + kMonitorTick - system_clock().monotonic());
  }
  if (left > Duration::zero() && stage_ == Stage::kRunning) {
    monitor_.wait_for(mutex_, left);
  }
}

std::optional<LaneScheduler::Load> LaneScheduler::await_tick() {
  std::optional<Load> load;
  while (!load.has_value()) {
    {
      const MutexLock lock(mutex_);
      wait_as_monitor();
      if (stage_ != Stage::kRunning) {
        return std::nullopt;
      }
      read_clock();
      shard_.advance(now_);
      const bool is_tick =
          tick_start_.has_value() && system_clock().monotonic() - *tick_start_ >= kMonitorTick;
      if (is_tick) {
        load = tick();
      } else {
        distribute();
      }
    }
    outbox_.announce();
  }
  return load;
}

LaneScheduler::Load LaneScheduler::tick() {
  const Duration elapsed = system_clock().monotonic() - *tick_start_;
  const std::int64_t attempts = std::exchange(tick_attempts_, 0);
  if (exclusive_ != nullptr && elapsed > attempts * kBlockingAttempt) {
    std::exchange(exclusive_, nullptr)->pace.mark_slow();
  }
  const bool is_blocked =
      sleeping_ == 0 && summoned_ == 0 && elapsed * threads_ > attempts * kBlockingAttempt;
  const bool needs_records = is_blocked && !inbox_.empty() && startable(1) == 0;
  if (needs_records) {
    inbox_.deliver(kDeliveryRecords, now_);
  }
  distribute();
  tick_start_.reset();
  if (attempts > 0 || needs_records || writer_wanted_at_.has_value()) {
    start_ticking();
  }
  return {.threads = threads_, .starved = is_blocked ? startable(options_.workers_max) : 0};
}

}  // namespace weir::internal
