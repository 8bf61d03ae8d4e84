#include "operators/app/order_driver.h"

#include <weir/runtime/logger.h>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

namespace weir::internal {
namespace {

constexpr Duration kCheckRetryMin = std::chrono::milliseconds(1);
constexpr Duration kCheckRetryMax = std::chrono::milliseconds(100);
constexpr Duration kCheckPollMax = std::chrono::seconds(1);
constexpr Duration kCheckWarningInterval = std::chrono::seconds(10);
// On a shared log a check takes several requests, which get at most a fifth of the thread's time,
// unless a few records wait for them and the thread has little else to do.
constexpr Duration kSharedCheckPauseMin = std::chrono::milliseconds(2);
constexpr int kSharedCheckPauseFactor = 4;
// A reader that has processed so many records commits without waiting for the interval, because a
// writer in another instance may be paused.
constexpr std::size_t kReaderCommitRecords = 8192;
// How long a thread waits for its turn while the rounds of others end below its records.
constexpr Duration kUncoveredWaitMax = std::chrono::seconds(1);

bool awaits_release(const TaskOrder& order) {
  return order.release() != INT64_MAX && Stamp{order.release(), 0} >= order.frontier();
}

bool wants_frontier(Task* task) {
  const TaskOrder& order = *task->order();
  return !order.follows_waves() && !order.gap().has_value() &&
         (order.is_holding() || awaits_release(order));
}

bool is_paused_task(Task* task) {
  return task->order()->is_paused();
}

}  // namespace

OrderDriver::Part::Part(const OrderBoard& board, std::size_t sub_topology)
    : index(sub_topology),
      plan(board.plan().parts[index]),
      check(board.stages(plan.upstream)),
      backlog(board.allowance_bytes()),
      readers(board, index) {}

OrderDriver::OrderDriver(AppCore& core, std::size_t thread, const ReleasePacer& pacer,
                         std::function<void()> wake)
    : core_(core), board_(core.order()), thread_(thread), pacer_(pacer), wake_(std::move(wake)) {}

void OrderDriver::add(Task& task) {
  if (task.order() == nullptr) {
    return;
  }
  const std::size_t index = task.id().sub_topology;
  Part& part = parts_.try_emplace(index, board_, index).first->second;
  part.tasks.push_back(&task);
  if (part.plan.stamps) {
    part.backlog.inherit(task.order()->last());
  }
  progressed_at_ = core_.now();
  checked_at_ = progressed_at_ - kCheckPollMax;
}

void OrderDriver::remove(const std::set<TaskId>& ids) {
  for (auto& [index, part] : parts_) {
    std::erase_if(part.tasks, [&](const Task* task) { return ids.contains(task->id()); });
  }
  std::erase_if(parts_, [](const auto& entry) { return entry.second.tasks.empty(); });
}

void OrderDriver::clear() {
  parts_.clear();
  set_waiting(false);
}

void OrderDriver::set_waiting(bool is_waiting) {
  if (std::exchange(is_waiting_, is_waiting) != is_waiting) {
    board_.set_waker(thread_, is_waiting ? wake_ : nullptr);
  }
}

OrderDriver::Need OrderDriver::need_of(const Part& part) const {
  Need need = part.backlog.needs_readers() ? Need::kPoll : Need::kNone;
  const MonotonicTime now = core_.now();
  for (Task* task : part.tasks) {
    const TaskOrder& order = *task->order();
    if (order.is_paused()) {
      need = std::max(need, Need::kRetry);
    }
    if (task->awaits_quiet_upstream(now)) {
      need = std::max(need, Need::kRetry);
    }
    if (!wants_frontier(task)) {
      continue;
    }
    const bool is_new = part.check.is_running()
                            ? order.frontier() < part.outcome.frontier
                            : now >= part.turn && !core_.end_of_input().is_closing();
    if (order.is_holding()) {
      need = std::max(need, is_new ? Need::kNow : Need::kRetry);
    } else {
      need = std::max(need, part.check.is_running() ? Need::kRetry : Need::kPoll);
    }
  }
  return need;
}

OrderDriver::Need OrderDriver::need() const {
  Need need = Need::kNone;
  for (const auto& [index, part] : parts_) {
    need = std::max(need, need_of(part));
  }
  return need;
}

// Commits of other instances cannot be waited for, so a task that waits for long asks less often.
MonotonicTime OrderDriver::due(Need need) const {
  const bool is_urgent = need != Need::kPoll && pacer_.is_trickle(core_.now());
  const MonotonicTime earliest = is_urgent ? recovered_at_ : std::max(recovered_at_, rested_at_);
  if (need == Need::kNow || board_.news() != seen_news_) {
    return earliest;
  }
  const Duration slowed = (checked_at_ - progressed_at_) / 4;
  const Duration retry = need == Need::kPoll ? std::clamp(slowed, kCheckRetryMax, kCheckPollMax)
                                             : std::clamp(slowed, kCheckRetryMin, kCheckRetryMax);
  return std::max(earliest, checked_at_ + retry);
}

Duration OrderDriver::limit(Duration timeout) const {
  const Need needed = need();
  if (needed == Need::kNone) {
    return timeout;
  }
  const MonotonicTime now = core_.now();
  return std::min<Duration>(timeout, std::max(due(needed), now) - now);
}

Status OrderDriver::check() {
  if (parts_.empty()) {
    return {};
  }
  for (auto& [index, part] : parts_) {
    count_output(part);
    if (part.check.is_running() && part.tasks.front()->order()->follows_waves()) {
      part.check = FrontierCheck(board_.stages(part.plan.upstream));
    }
    if (core_.peers().has_rivals() && std::ranges::any_of(part.tasks, wants_frontier)) {
      part.listens_since = part.listens_since.value_or(core_.now());
    } else {
      part.listens_since.reset();
    }
  }
  const Need needed = need();
  const MonotonicTime began = core_.now();
  set_waiting(needed != Need::kNone);
  if (std::exchange(last_need_, needed) != needed) {
    progressed_at_ = began;
  }
  if (needed != Need::kNone && began >= due(needed)) {
    WEIR_TRY(check_parts(began));
  }
  for (auto& [index, part] : parts_) {
    update_tasks(part);
  }
  return {};
}

// An upstream partition that is unavailable holds time back, but does not stop the other tasks.
Status OrderDriver::check_parts(MonotonicTime began) {
  seen_news_ = board_.news();
  bool has_failed = false;
  for (auto& [index, part] : parts_) {
    const Result<bool> has_progressed = check(part);
    if (has_progressed.ok()) {
      progressed_at_ = *has_progressed ? began : progressed_at_;
      continue;
    }
    if (!is_retriable(has_progressed.error().code())) {
      return has_progressed.error();
    }
    has_failed = true;
    if (began >= next_warning_) {
      next_warning_ = began + kCheckWarningInterval;
      WEIR_WARN(
          "tasks wait because the offsets of their upstream topics cannot be read; retrying "
          "thread={} sub_topology={} error=\"{}\"",
          thread_, index, has_progressed.error().to_string());
    }
  }
  checked_at_ = core_.now();
  const Duration took = checked_at_ - began;
  if (has_failed) {
    recovered_at_ = checked_at_ + std::max(took, kCheckRetryMax);
  } else if (core_.backend().is_shared()) {
    rested_at_ = checked_at_ +
                 std::clamp(kSharedCheckPauseFactor * took, kSharedCheckPauseMin, kCheckRetryMax);
  }
  return {};
}

Result<bool> OrderDriver::check(Part& part) {
  follow_growth(part);
  bool has_shrunk = false;
  if (part.backlog.needs_readers()) {
    WEIR_TRY_ASSIGN(has_shrunk, part.readers.update(core_.backend().admin(), part.backlog));
    if (!has_shrunk && std::ranges::any_of(part.tasks, is_paused_task)) {
      board_.request_commits();
    }
  }
  WEIR_TRY_ASSIGN(const bool has_raised, raise_frontiers(part));
  WEIR_TRY(probe_idle(part));
  return has_shrunk || has_raised;
}

void OrderDriver::count_output(Part& part) {
  if (!part.plan.stamps) {
    return;
  }
  for (Task* task : part.tasks) {
    Stamper& stamper = task->order()->stamper();
    part.backlog.add(stamper.written(), stamper.take_bytes());
  }
  const Stamp limit = part.backlog.limit();
  for (Task* task : part.tasks) {
    task->order()->set_limit(limit, part.backlog.bytes_max() / (2 * part.tasks.size()));
  }
}

void OrderDriver::update_tasks(Part& part) {
  count_output(part);
  for (Task* task : part.tasks) {
    TaskOrder& order = *task->order();
    if (order.is_ready() || (order.follows_waves() && !order.is_paused())) {
      order.set_wait({});
    } else if (order.is_paused()) {
      order.set_wait(part.readers.wait());
    } else if (const std::optional<TaskOrder::Gap> gap = order.gap()) {
      // A gap that lasts is the open transaction of a writer, which is then behind too.
      order.set_wait(part.outcome.wait.value_or(
          TaskWait{task->inputs()[gap->input], gap->offsets, kNoTimestamp}));
    } else {
      order.set_wait(order.is_holding() ? part.outcome.wait : std::nullopt);
    }
  }
}

// A round covers what was stored when it began, also in partitions that were just added.
Status OrderDriver::notice_growth(const Part& part) {
  for (const std::size_t upstream : part.plan.upstream) {
    for (const std::string& topic : core_.plan().sub_topologies[upstream].source_topics) {
      if (core_.is_input(topic)) {
        WEIR_TRY(core_.growth().refresh(topic));
      }
    }
  }
  return {};
}

void OrderDriver::follow_growth(Part& part) {
  const std::uint64_t version = core_.growth().version();
  if (std::exchange(part.growth_version, version) != version) {
    part.check = FrontierCheck(board_.stages(part.plan.upstream));
    part.idle_probe.reset();
  }
}

// Does nothing if a round could not help any task.
Status OrderDriver::begin_round(Part& part) {
  Timestamp seen = kNoTimestamp;
  if (part.plan.releases) {
    WEIR_TRY_ASSIGN(const std::vector<OrderBoard::Times> times, board_.read_times());
    seen = times[part.plan.component].seen;
  }
  bool helps = false;
  for (Task* task : part.tasks) {
    const TaskOrder& order = *task->order();
    if (wants_frontier(task)) {
      seen = std::max(seen, order.seen());
      helps = helps || order.is_holding() || order.release() <= seen;
    }
  }
  // The threads close their windows at different moments, and their results must be sorted together.
  if (!helps || core_.end_of_input().is_closing()) {
    return {};
  }
  WEIR_TRY(notice_growth(part));
  follow_growth(part);
  // More records of the last millisecond may come, and can be sorted if they have finer times.
  Stamp needed{seen, source_of(0, PartitionId(0))};
  bool is_open = seen == core_.end_of_input().until();
  for (Task* task : part.tasks) {
    const Stamp own = task->order()->needed_frontier();
    is_open = is_open || is_fractional(own);
    needed = wants_frontier(task) ? std::max(needed, own) : needed;
  }
  part.check.begin(is_open ? needed : stamp_after(seen));
  part.target_time = seen;
  return {};
}

// Sets the turn of the part. Returns the frontier of another thread's pass, if there is a new one.
Stamp OrderDriver::listen(Part& part, std::span<Task* const> tasks) {
  const MonotonicTime now = core_.now();
  const auto [latest, turn] = core_.board().with([&](const AssignmentBoard::State& state) {
    return std::pair(state.frontiers.latest(part.index),
                     state.frontiers.turn_of(thread_, part.index));
  });
  if (!latest.has_value() || !part.listens_since.has_value()) {
    return kUnstamped;
  }
  if (!part.awaited.has_value() || part.awaited->first <= latest->report.target_time) {
    Timestamp seen = kNoTimestamp;
    for (Task* task : tasks) {
      seen = std::max(seen, task->order()->seen());
    }
    part.awaited = {seen, now};
  }
  part.turn = std::min(turn, part.awaited->second + kUncoveredWaitMax);
  part.outcome.wait = latest->report.wait;
  return latest->at >= std::exchange(*part.listens_since, now) ? latest->report.frontier
                                                               : kUnstamped;
}

Status OrderDriver::pass(Part& part) {
  WEIR_TRY_ASSIGN(part.outcome, part.check.pass(core_.backend().admin()));
  if (core_.peers().has_rivals()) {
    const FrontierReport report{.sub_topology = part.index,
                                .frontier = part.outcome.frontier,
                                .target_time = part.target_time,
                                .wait = part.outcome.wait};
    if (core_.board().with([&](AssignmentBoard::State& state) {
          return state.frontiers.publish(thread_, report, core_.now());
        })) {
      core_.board().wake_runner();
    }
  }
  return {};
}

Result<bool> OrderDriver::raise_frontiers(Part& part) {
  std::vector<Task*> tasks;
  std::ranges::copy_if(part.tasks, std::back_inserter(tasks), wants_frontier);
  if (tasks.empty()) {
    return false;
  }
  Stamp frontier = kUnstamped;
  if (!part.check.is_running()) {
    if (core_.peers().has_rivals() && !core_.end_of_input().is_closing()) {
      frontier = listen(part, tasks);
    }
    if (core_.now() >= part.turn) {
      part.awaited.reset();
      WEIR_TRY(begin_round(part));
    }
  }
  if (part.check.is_running()) {
    WEIR_TRY(pass(part));
    frontier = std::max(frontier, part.outcome.frontier);
  }
  std::erase_if(tasks, [&](Task* task) { return task->order()->frontier() >= frontier; });
  WEIR_TRY_ASSIGN(std::vector<std::vector<Offset>> ends, read_ends(tasks));
  for (std::size_t i = 0; i < tasks.size(); ++i) {
    tasks[i]->order()->offer(frontier, std::move(ends[i]));
  }
  return !tasks.empty();
}

// By task and input.
Result<std::vector<std::vector<Offset>>> OrderDriver::read_ends(std::span<Task* const> tasks) {
  OrderStage inputs;
  for (const Task* task : tasks) {
    for (const TopicPartition& partition : task->inputs()) {
      inputs.partitions.push_back(partition);
      inputs.is_stable_only.push_back(board_.is_stable_only(partition.topic));
    }
  }
  WEIR_TRY_ASSIGN(const std::vector<Offset> all,
                  internal::read_ends(core_.backend().admin(), inputs));
  std::vector<std::vector<Offset>> ends;
  auto next = all.begin();
  for (const Task* task : tasks) {
    for (Offset& end : ends.emplace_back(task->inputs().size())) {
      end = *next++;
    }
  }
  return ends;
}

// A probe that takes long has met a backlog, whose processing is no idle time.
Status OrderDriver::probe_idle(Part& part) {
  const MonotonicTime now = core_.now();
  std::vector<Task*> tasks = part.tasks;
  std::erase_if(tasks, [&](const Task* task) { return !task->awaits_quiet_upstream(now); });
  if (tasks.empty()) {
    part.idle_probe.reset();
    return {};
  }
  if (!part.idle_probe.has_value()) {
    std::vector<OrderStage> stages = board_.stages(part.plan.upstream);
    for (OrderStage& stage : stages) {
      stage.releases = false;
    }
    part.idle_probe.emplace(std::move(stages)).begin(kStampMax);
    part.probe_began = now;
  }
  WEIR_TRY(part.idle_probe->pass(core_.backend().admin()).status());
  if (part.idle_probe->is_running()) {
    return {};
  }
  part.idle_probe.reset();
  const AppOptions& options = core_.options();
  const std::chrono::milliseconds usual(options.idle_advance_ms +
                                        (4 * std::ssize(part.plan.upstream) *
                                         std::max<std::int64_t>(options.commit_interval_ms, 100)));
  WEIR_TRY_ASSIGN(const std::vector<std::vector<Offset>> ends, read_ends(tasks));
  for (std::size_t i = 0; i < tasks.size(); ++i) {
    if (now - part.probe_began > usual) {
      tasks[i]->restart_idle_time();
    } else if (tasks[i]->order()->has_fetched(ends[i])) {
      tasks[i]->set_upstream_quiet(part.probe_began);
    }
  }
  return {};
}

bool OrderDriver::wants_commit() const {
  std::size_t records = 0;
  for (const auto& [index, part] : parts_) {
    for (Task* task : part.tasks) {
      if (task->order()->is_paused()) {
        return true;
      }
      records += task->order()->uncommitted_records();
    }
  }
  return records >= kReaderCommitRecords ||
         (!parts_.empty() && board_.commit_requests() != served_requests_);
}

void OrderDriver::committed() {
  if (parts_.empty()) {
    return;
  }
  for (auto& [index, part] : parts_) {
    count_output(part);
    part.backlog.committed();
  }
  served_requests_ = board_.commit_requests();
  board_.notify();
}

}  // namespace weir::internal
