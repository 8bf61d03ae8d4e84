#include "operators/app/input_scheduler.h"

#include <weir/runtime/assert.h>

#include <algorithm>
#include <cstdint>

namespace weir::internal {

void InputScheduler::Input::restart() {
  held.clear();
  held_records = 0;
  released_end = next_released_end = kNoOffset;
  known_end = earlier_end = round_position = round_end = cleared_end = kNoOffset;
}

void InputScheduler::add(Spec spec, State state, const PartitionOffsets& log) {
  WEIR_ASSERT(state != State::kGone);
  inputs_.push_back({.spec = std::move(spec), .state = state});
  set_readable_end(inputs_.back(), log.high_watermark, log.last_stable);
}

void InputScheduler::remove(std::size_t index) {
  WEIR_ASSERT(index < inputs_.size() && deliveries_.empty());
  inputs_.erase(inputs_.begin() + static_cast<std::ptrdiff_t>(index));
}

void InputScheduler::clear() {
  inputs_.clear();
  deliveries_.clear();
  unchecked_topics_.clear();
  outdated_tasks_.clear();
  release_at_.reset();
}

void InputScheduler::describe(std::size_t index, PartitionId partition,
                              const InputGrowth::Topic& topic, TaskTraits task) {
  Input& input = inputs_[index];
  const bool has_siblings = topic.partitions > topic.families;
  const bool is_delayed = has_siblings || (topic.grows_in_order && options_.is_shared);
  input.timing = !task.uses_time ? Timing::kUntimed
                 : is_delayed    ? Timing::kDelayed
                                 : Timing::kPrompt;
  input.is_merged =
      !task.holds_input && ((has_siblings && task.uses_time) || task.reads_other_topics);
  const bool is_expected = task.uses_time && partition.value() >= topic.expected_from;
  // The last fetch may be older than the records that were expected.
  if (std::exchange(input.is_expected, is_expected) && !is_expected && input.is_merged &&
      options_.confirms_ends && !input.spec.is_repartition) {
    input.is_end_outdated = true;
  }
}

void InputScheduler::open(std::size_t index) {
  WEIR_ASSERT(inputs_[index].state == State::kClosed);
  inputs_[index].state = State::kOpen;
}

void InputScheduler::set_gone(std::size_t index) {
  inputs_[index].state = State::kGone;
  inputs_[index].restart();
}

void InputScheduler::set_readable_end(Input& input, Offset high_watermark,
                                      Offset last_stable) const {
  input.readable_end =
      input.spec.is_repartition || options_.reads_committed ? last_stable : high_watermark;
}

// A task with buffered records waits only for inputs that are idle within max.task.idle.ms.
Duration InputScheduler::wait_max(std::size_t index, Activity activity, MonotonicTime now) const {
  constexpr Duration kGrowthWait = std::chrono::milliseconds(10);
  constexpr Duration kOutageWait = std::chrono::milliseconds(100);
  constexpr Duration kSharedFetchWait = std::chrono::milliseconds(10);
  const Input& input = inputs_[index];
  Duration wait = Duration::max();
  if (activity == Activity::kReady) {
    return Duration::zero();
  }
  if (input.is_expected || activity == Activity::kStalled || !input.held.empty()) {
    wait = kGrowthWait;
  } else if (activity == Activity::kInOutage) {
    wait = kOutageWait;
  } else if (activity == Activity::kWaitsForInput) {
    if (input.is_end_outdated && confirm_at_ > now) {
      wait = confirm_at_ - now;
    } else if (input.idle_since.has_value() && input.blocked_offsets == 0) {
      wait = *input.idle_since - (now - options_.idle_max);
    } else {
      wait = options_.is_shared || input.blocked_offsets > 0 ? kSharedFetchWait : Duration::zero();
    }
  }
  return release_at_.has_value() ? std::min<Duration>(wait, *release_at_ - now) : wait;
}

void InputScheduler::receive(RecordBlock block) {
  WEIR_ASSERT(block.status.ok());
  const std::size_t index = block.assignment;
  Input& input = inputs_[index];
  set_readable_end(input, block.high_watermark, block.last_stable_offset);
  if (input.state == State::kClosed || !input.held.empty() || input.is_early(block)) {
    input.held_records += block.records.size();
    input.held.push_back(std::move(block));
    return;
  }
  // A record that was stored after a growth began must not advance time before the task waits for
  // the new partitions.
  if (input.timing == Timing::kPrompt) {
    unchecked_topics_.insert(input.spec.topic);
  }
  deliver(index, std::move(block));
}

void InputScheduler::fail(std::size_t index) {
  Input& input = inputs_[index];
  input.released_end = Offset(INT64_MAX);
  deliver_due(index);
  input.restart();
}

void InputScheduler::deliver(std::size_t index, RecordBlock block) {
  const Input& input = inputs_[index];
  WEIR_ASSERT(input.state != State::kClosed && !input.is_early(block));
  if (input.spec.advances_stamps || (input.is_merged && block.next_offset > input.earlier_end)) {
    outdated_tasks_.insert(input.spec.task);
  }
  block.assignment = static_cast<std::uint32_t>(index);  // it may have changed while held
  deliveries_.push_back(std::move(block));
}

void InputScheduler::deliver_due(std::size_t index) {
  Input& input = inputs_[index];
  if (input.state == State::kClosed) {
    return;
  }
  auto block = input.held.begin();
  for (; block != input.held.end() && !input.is_early(*block); ++block) {
    WEIR_ASSERT(input.held_records >= block->records.size());
    input.held_records -= block->records.size();
    deliver(index, std::move(*block));
  }
  input.held.erase(input.held.begin(), block);
}

// Each round takes the end offsets that are known, and releases the records below them after the
// delay. A backlog thus waits only once.
InputScheduler::Topics InputScheduler::release(MonotonicTime now) {
  if (release_at_.has_value() && now >= *release_at_) {
    release_at_.reset();
    for (Input& input : inputs_) {
      if (input.next_released_end > input.released_end) {
        input.released_end = input.next_released_end;
        unchecked_topics_.insert(input.spec.topic);
      }
    }
  }
  for (std::size_t i = 0; i < inputs_.size(); ++i) {
    deliver_due(i);
  }
  if (!release_at_.has_value()) {
    schedule_release(now);
  }
  return std::exchange(unchecked_topics_, {});
}

void InputScheduler::schedule_release(MonotonicTime now) {
  for (Input& input : inputs_) {
    WEIR_ASSERT(input.next_released_end == input.released_end);
    if (!input.held.empty() && input.is_early(input.held.back())) {
      input.next_released_end = std::max(input.readable_end, input.held.back().next_offset);
      release_at_ = now + options_.family_delay;
    }
  }
}

void InputScheduler::end_rounds(std::span<const Fetched> fetched) {
  std::set<TaskId> unfinished;
  for (std::size_t i = 0; i < inputs_.size(); ++i) {
    const Input& input = inputs_[i];
    // A paused input is fetched again only after its task has taken records, which may need the round.
    if (input.round_end != kNoOffset && !fetched[i].is_paused &&
        (fetched[i].position < input.round_end || !input.held.empty())) {
      unfinished.insert(input.spec.task);
    }
  }
  for (std::size_t i = 0; i < inputs_.size(); ++i) {
    Input& input = inputs_[i];
    if (input.round_end != kNoOffset && !unfinished.contains(input.spec.task)) {
      input.cleared_end = input.round_position;
      input.owed_end = std::exchange(input.round_end, kNoOffset);
    }
    if (fetched[i].position >= input.owed_end) {
      input.owed_end = kNoOffset;
    }
  }
}

// Partitions are fetched one after the other, so `is_at_end` may be older than a record of another
// input. Only end offsets and partition counts that are read after that record was stored tell what
// precedes it. The frontier does the same for a task that reads an ordered topic.
InputScheduler::Confirmation InputScheduler::plan_confirmation(std::span<const Fetched> fetched,
                                                               MonotonicTime now) {
  WEIR_ASSERT(fetched.size() == inputs_.size());
  const std::set<TaskId> outdated = std::exchange(outdated_tasks_, {});
  Confirmation asked{now};
  if (!options_.confirms_ends) {
    return asked;
  }
  end_rounds(fetched);
  const bool checks_idle = options_.idle_check > Duration::zero() && now >= idle_check_at_;
  idle_check_at_ = checks_idle ? now + options_.idle_check : idle_check_at_;
  std::set<TaskId> doubtful;
  for (std::size_t i = 0; i < inputs_.size(); ++i) {
    Input& input = inputs_[i];
    input.is_end_outdated =
        input.is_end_outdated ||
        (!input.spec.is_repartition && (checks_idle || outdated.contains(input.spec.task)));
    if (input.is_end_outdated && input.state != State::kGone && fetched[i].is_at_end) {
      doubtful.insert(input.spec.task);
    }
  }
  if (now < confirm_at_) {
    return asked;
  }
  for (std::size_t i = 0; i < inputs_.size(); ++i) {
    if (const Spec& spec = inputs_[i].spec; doubtful.contains(spec.task) && !spec.is_repartition) {
      inputs_[i].asked_position = fetched[i].position;
      asked.inputs.push_back(i);
      asked.topics.insert(spec.topic);
    }
  }
  return asked;
}

void InputScheduler::confirm(const Confirmation& asked, std::span<const Offset> ends,
                             MonotonicTime now) {
  // An answer says nothing about a block that was delivered after the question.
  WEIR_ASSERT(outdated_tasks_.empty() && ends.size() == asked.inputs.size());
  if (options_.is_shared) {  // the requests get at most a fifth of the thread's time
    constexpr Duration kPauseMax = std::chrono::milliseconds(100);  // and the credit for idle time
    confirm_at_ =
        std::min(std::max(confirm_at_, asked.began - kPauseMax) + (5 * (now - asked.began)),
                 now + kPauseMax);
  }
  std::set<TaskId> in_round;
  for (const Input& input : inputs_) {
    if (input.round_end != kNoOffset) {
      in_round.insert(input.spec.task);
    }
  }
  for (std::size_t i = 0; i < ends.size(); ++i) {
    Input& input = inputs_[asked.inputs[i]];
    input.earlier_end = std::exchange(input.known_end, ends[i]);
    input.is_end_outdated = false;
    if (!in_round.contains(input.spec.task)) {
      // Not the records of an open transaction, which may still write to another input.
      input.round_position =
          std::max(input.asked_position, std::min(input.earlier_end, input.readable_end));
      input.round_end = ends[i];
    }
  }
}

void InputScheduler::postpone(const Confirmation& asked, MonotonicTime now) {
  confirm_at_ = now + std::max<Duration>(now - asked.began, std::chrono::seconds(1));
}

// Merging inputs by timestamp needs a record of each, or the certainty that there is none.
bool InputScheduler::update_awaited(std::size_t index, const Fetched& fetched, bool has_records,
                                    MonotonicTime now) {
  WEIR_ASSERT(deliveries_.empty() && unchecked_topics_.empty() && outdated_tasks_.empty());
  Input& input = inputs_[index];
  input.blocked_offsets =
      fetched.is_at_end && !fetched.is_paused
          ? std::max<std::int64_t>(input.known_end.value() - fetched.position.value(), 0)
          : 0;
  const auto idle = input.spec.loads_first ? std::chrono::milliseconds(0) : options_.idle_max;
  if (idle.count() < 0 || input.state == State::kGone) {
    return false;
  }
  // Only event time is worth waiting for the end of a growth.
  if (input.is_expected || input.needs_cuts()) {
    return input.timing != Timing::kUntimed;
  }
  const bool may_have_more = is_lagging(index, fetched) || input.is_end_outdated;
  if (has_records) {
    input.idle_since.reset();
    return may_have_more || idle.count() != 0;  // applies once these are processed
  }
  if (may_have_more || idle.count() == 0) {
    return may_have_more;
  }
  input.idle_since = input.idle_since.value_or(now);
  return now - *input.idle_since < idle;
}

bool InputScheduler::is_only_blocked(std::size_t index) const {
  const Input& input = inputs_[index];
  return input.blocked_offsets > 0 && input.owed_end == kNoOffset && !input.is_expected &&
         input.held.empty() && options_.idle_max.count() == 0;
}

// A paused partition may have received records since it was last polled.
bool InputScheduler::is_lagging(std::size_t index, const Fetched& fetched) const {
  const Input& input = inputs_[index];
  return input.state != State::kGone &&
         (fetched.is_paused || !fetched.is_at_end || input.is_expected || !input.held.empty() ||
          fetched.position < input.known_end);
}

void InputScheduler::check_invariants() const {
  for (const Input& input : inputs_) {
    std::size_t records = 0;
    for (const RecordBlock& block : input.held) {
      records += block.records.size();
    }
    WEIR_ASSERT(records == input.held_records);
    WEIR_ASSERT(input.released_end <= input.next_released_end);
    WEIR_ASSERT(input.released_end == input.next_released_end || release_at_.has_value());
    WEIR_ASSERT(!input.is_expected || input.timing != Timing::kUntimed);
    WEIR_ASSERT(!input.is_end_outdated || (options_.confirms_ends && !input.spec.is_repartition));
    WEIR_ASSERT(!input.idle_since.has_value() || options_.idle_max.count() > 0);
  }
  for (const RecordBlock& block : deliveries_) {
    WEIR_ASSERT(block.assignment < inputs_.size() && state(block.assignment) != State::kClosed);
  }
}

}  // namespace weir::internal
