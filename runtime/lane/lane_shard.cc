#include "runtime/lane/lane_shard.h"

#include <weir/runtime/assert.h>

#include <algorithm>
#include <utility>

namespace weir::internal {

namespace {

// Far enough for a miss in the table, then one in the lanes.
constexpr std::size_t kTableAhead = 16;
constexpr std::size_t kLaneAhead = 8;
// With so many lanes nothing misses.
constexpr std::size_t kLanesInCache = 2'048;
// What another core wrote.
constexpr std::size_t kRecordAhead = 8;

// The first lines; the hardware continues. GCC drops the calls of a function that only prefetches,
// unless it is inlined first.
[[gnu::always_inline]] inline void prefetch_bytes(ByteView bytes) {
  const std::size_t size = std::min<std::size_t>(bytes.size(), 128);
  __builtin_prefetch(bytes.data());
  __builtin_prefetch(bytes.data() + (size / 2));
  __builtin_prefetch(bytes.data() + size);
}

}  // namespace

LaneShard::LaneShard(const LaneOptions& options, std::uint64_t seed)
    : options_(options),
      rng_(seed),
      timers_(lanes_),
      running_max_(options.running_max),
      rates_(options.rate_max, options.tenant_rate_max) {
  if (rates_.is_set()) {
    options_.partition_quantum = UINT32_MAX;  // end_turn() gives each session one call
  }
}

LaneShard::~LaneShard() {
  for (const Partition& partition : partitions_) {
    for (std::uint32_t lane = partition.lanes; lane != kNone; lane = lanes_[lane].partition_next) {
      lanes_[lane].drop_session();
    }
  }
}

void LaneShard::open(std::uint32_t partition, std::uint32_t epoch, std::int32_t generation,
                     std::uint64_t id) {
  if (partition >= partitions_.size()) {
    partitions_.resize(partition + 1);
  }
  Partition& opened = partitions_[partition];
  WEIR_ASSERT(!opened.is_open && opened.records == 0);
  opened.id = id;
  opened.epoch = epoch;
  opened.generation = generation;
  opened.is_open = true;
  opened.is_draining = false;
}

void LaneShard::apply(const ShardMessage& message, MonotonicTime now) {
  apply(message.commands, now);
  if (!message.records.empty()) {
    deliver(message.records, now);
    ++report_.batches_received;
  }
}

void LaneShard::apply(std::span<const ShardCommand> commands, MonotonicTime now) {
  for (const ShardCommand& command : commands) {
    switch (command.kind) {
      case ShardCommand::Kind::kOpen:
        open(command.partition, command.epoch, command.generation, command.id);
        break;
      case ShardCommand::Kind::kDrainRunning:
        drain(command.partition, Drain::kRunning);
        break;
      case ShardCommand::Kind::kDrainQueued:
        drain(command.partition, Drain::kQueued);
        break;
      case ShardCommand::Kind::kDetach:
        detach(command.partition, command.epoch);
        break;
      case ShardCommand::Kind::kSkip:
        if (!command.is_guarded || !waits_out_outage(command, now)) {
          skip(command.partition, command.epoch, command.seq, now);
        }
        break;
      case ShardCommand::Kind::kSkipBlocked:
        skip_blocked(command, now);
        break;
      case ShardCommand::Kind::kSpillHot:
        spill_hot(command.partition);
        break;
      case ShardCommand::Kind::kSpillFloods:
      case ShardCommand::Kind::kSpillLargeFloods:
        spill_floods(command);
        break;
      case ShardCommand::Kind::kEndSpill:
        end_spill(command.partition, command.id);
        break;
      case ShardCommand::Kind::kHold:
        running_max_ = 0;
        suspects_.hold = command.seq;
        break;
      case ShardCommand::Kind::kRunSuspect:
        ++suspects_.turns_given;  // the one before may have been given up
        suspects_.turn = command.seq;
        break;
      case ShardCommand::Kind::kGoOn:
        running_max_ = options_.running_max;
        suspects_.hold = 0;
        break;
      case ShardCommand::Kind::kAdmit:
        admit(command.partition, command.seq);
        break;
      case ShardCommand::Kind::kUnthrottle:
        admit(command.partition, std::nullopt);
        break;
      case ShardCommand::Kind::kFailingElsewhere:
        outage_.set_failing_elsewhere(command.seq);
        break;
    }
  }
}

bool LaneShard::has_room(const Lane& lane) const {
  if (lane.length < options_.lane_records_max) {
    return true;
  }
  const bool may_overflow = lane.has(Lane::kFailing) ||
                            (options_.extends_running_lanes && lane.state == LaneState::kRunning);
  return may_overflow && overflow_ < options_.backoff_records_max;
}

std::uint32_t LaneShard::find_lane(std::uint32_t partition, NullableBytes session,
                                   std::uint64_t hash) const {
  return table_.find(table_hash(hash, partition), [&](std::uint32_t index) {
    const Lane& lane = lanes_[index];
    return lane.hash == hash && lane.partition == partition && lane.is_session(session);
  });
}

std::uint32_t LaneShard::make_lane(std::uint32_t partition, NullableBytes session,
                                   std::uint64_t hash) {
  const std::uint32_t index = lanes_.acquire();
  Lane& lane = lanes_[index];
  lane = Lane{};
  lane.state = LaneState::kIdle;
  lane.hash = hash;
  lane.partition = partition;
  lane.take_session(session);
  Partition& owner = partitions_[partition];
  lane.partition_next = owner.lanes;
  if (owner.lanes != kNone) {
    lanes_[owner.lanes].partition_prev = index;
  }
  owner.lanes = index;
  table_.insert(table_hash(hash, partition), index);
  ++counters_.lanes_created;
  return index;
}

// Two steps ahead: the table's line, then the lane that it names.
void LaneShard::prefetch(std::span<const Delivery> records, std::size_t at) const {
  if (at + kTableAhead < records.size()) {
    const Delivery& ahead = records[at + kTableAhead];
    table_.prefetch(table_hash(ahead.hash, ahead.partition));
  }
  if (at + kLaneAhead < records.size()) {
    const Delivery& ahead = records[at + kLaneAhead];
    const std::uint32_t lane = table_.guess(table_hash(ahead.hash, ahead.partition));
    if (lane != kNone) {
      const char* const bytes = reinterpret_cast<const char*>(&lanes_[lane]);
      __builtin_prefetch(bytes);
      __builtin_prefetch(bytes + 64);
    }
  }
}

// With what it calls in it, as start() and finish() are: the path of every record.
[[gnu::flatten]] void LaneShard::deliver(std::span<const Delivery> records, MonotonicTime now) {
  now_ = now;
  const bool is_ahead = lanes_.live() > kLanesInCache;
  for (std::size_t i = 0; i < records.size(); ++i) {
    if (is_ahead) {
      prefetch(records, i);
    }
    const Delivery& record = records[i];
    if (i + kRecordAhead < records.size()) {
      const Delivery& ahead = records[i + kRecordAhead];
      __builtin_prefetch(ahead.record);
      __builtin_prefetch(ahead.session.view_or_empty().data());
    }
    WEIR_ASSERT(record.partition < partitions_.size() && partitions_[record.partition].is_open);
    Partition& partition = partitions_[record.partition];
    std::uint32_t index = find_lane(record.partition, record.session, record.hash);
    if (index == kNone) [[unlikely]] {
      index = make_lane(record.partition, record.session, record.hash);
    }
    if (const bool may_spill = options_.spills_hot || lanes_[index].has(Lane::kSpilled);
        may_spill && gives_back(index, record)) [[unlikely]] {
      continue;
    }
    const std::uint32_t node = nodes_.acquire();
    nodes_[node] = {.record = record.record,
                    .seq = record.seq,
                    .block = record.block,
                    .epoch = partition.epoch,
                    .lane = index,
                    .failures = record.failures,
                    .crashes = record.crashes};
    ++partition.records;
    const bool has_no_room = partition.stash_head != kNone || !has_room(lanes_[index]);
    if (has_no_room && !options_.spills_hot && !record.is_refill) [[unlikely]] {
      stash(partition, record.partition, node);
    } else {
      append(index, node);
    }
  }
}

void LaneShard::append(std::uint32_t index, std::uint32_t node) {
  Lane& lane = lanes_[index];
  nodes_[node].next = kNone;
  (lane.tail == kNone ? lane.head : nodes_[lane.tail].next) = node;
  lane.tail = node;
  ++lane.length;
  overflow_ += lane.length > options_.lane_records_max ? 1U : 0U;
  if (options_.batch_wait > Duration::zero()) [[unlikely]] {
    await_batch(index);
  } else if (lane.state == LaneState::kIdle) {
    clear_evictable(index);
    make_ready(index, false);
  }
}

void LaneShard::push_front(std::uint32_t index, std::uint32_t node) {
  Lane& lane = lanes_[index];
  nodes_[node].next = lane.head;
  lane.head = node;
  lane.tail = lane.tail == kNone ? node : lane.tail;
  ++lane.length;
  overflow_ += lane.length > options_.lane_records_max ? 1U : 0U;
}

std::uint32_t LaneShard::pop_front(std::uint32_t index) {
  Lane& lane = lanes_[index];
  const std::uint32_t node = lane.head;
  overflow_ -= lane.length > options_.lane_records_max ? 1U : 0U;
  lane.head = nodes_[node].next;
  lane.tail = lane.head == kNone ? kNone : lane.tail;
  --lane.length;
  if (lane.has(Lane::kSpilled)) [[unlikely]] {
    check_hunger(lane);
  }
  if (partition_of(lane).stash_head != kNone) [[unlikely]] {
    drain_stash(lane.partition);
  }
  return node;
}

void LaneShard::stash(Partition& partition, std::uint32_t number, std::uint32_t node) {
  nodes_[node].next = kNone;
  (partition.stash_tail == kNone ? partition.stash_head : nodes_[partition.stash_tail].next) = node;
  partition.stash_tail = node;
  ++lanes_[nodes_[node].lane].stashed;
  // A lane that is only in the stash is not idle.
  clear_evictable(nodes_[node].lane);
  ++partition.stash_count;
  if (!partition.is_pressed && partition.stash_count >= options_.stash_records_high) {
    partition.is_pressed = true;
    report_.pressure.push_back({number, partition.epoch, true});
  }
}

void LaneShard::drain_stash(std::uint32_t number) {
  Partition& partition = partitions_[number];
  while (partition.stash_head != kNone && has_room(lanes_[nodes_[partition.stash_head].lane])) {
    const std::uint32_t node = partition.stash_head;
    partition.stash_head = nodes_[node].next;
    partition.stash_tail = partition.stash_head == kNone ? kNone : partition.stash_tail;
    --partition.stash_count;
    --lanes_[nodes_[node].lane].stashed;
    append(nodes_[node].lane, node);
  }
  if (partition.is_pressed && partition.stash_count <= options_.stash_records_low) {
    partition.is_pressed = false;
    report_.pressure.push_back({number, partition.epoch, false});
  }
}

void LaneShard::make_ready(std::uint32_t index, bool at_front) {
  Lane& lane = lanes_[index];
  lane.state = LaneState::kReady;
  Partition& partition = partition_of(lane);
  ++partition.ready;
  if (at_front && partition.ready_head != kNone) {
    lane.next = partition.ready_head;
    partition.ready_head = index;
  } else {
    lane.next = kNone;
    (partition.ready_tail == kNone ? partition.ready_head : lanes_[partition.ready_tail].next) =
        index;
    partition.ready_tail = index;
  }
  if (!partition.in_turn) {
    partition.in_turn = true;
    partition.credit = options_.partition_quantum;
    partition.turn_next = kNone;
    (turn_tail_ == kNone ? turn_head_ : partitions_[turn_tail_].turn_next) = lane.partition;
    turn_tail_ = lane.partition;
  }
}

std::uint32_t LaneShard::next_ready() {
  while (turn_head_ != kNone) {
    const std::uint32_t number = turn_head_;
    Partition& partition = partitions_[number];
    if (partition.ready_head != kNone && partition.credit > 0) {
      --partition.credit;
      --partition.ready;
      const std::uint32_t index = partition.ready_head;
      partition.ready_head = lanes_[index].next;
      if (partition.ready_head == kNone) {
        partition.ready_tail = kNone;
      } else {
        __builtin_prefetch(reinterpret_cast<const char*>(&lanes_[partition.ready_head]) + 64);
      }
      return index;
    }
    turn_head_ = partition.turn_next;
    turn_tail_ = turn_head_ == kNone ? kNone : turn_tail_;
    partition.in_turn = partition.ready_head != kNone;
    if (partition.in_turn) {
      partition.credit = options_.partition_quantum;
      partition.turn_next = kNone;
      (turn_tail_ == kNone ? turn_head_ : partitions_[turn_tail_].turn_next) = number;
      turn_tail_ = number;
    }
  }
  return kNone;
}

std::uint32_t LaneShard::startable(std::uint32_t count_max) const {
  const std::uint32_t room =
      now_ < rates_.next_call() ? 0 : running_max_ - std::min(running_, running_max_);
  std::uint32_t ready = 0;
  for (std::uint32_t number = turn_head_; number != kNone && ready < count_max;
       number = partitions_[number].turn_next) {
    ready += partitions_[number].ready;
  }
  const std::uint32_t suspects = running_ < options_.running_max ? suspects_.turns_given : 0;
  return std::min(std::min(ready, room) + suspects, count_max);
}

void LaneShard::end_turn(RunId run) {
  if (run.number != 0 && lanes_.contains(run.lane) && lanes_[run.lane].run_number == run.number) {
    lanes_[run.lane].served = static_cast<std::uint8_t>(options_.lane_quantum - 1);
    Partition& partition = partition_of(lanes_[run.lane]);
    partition.credit = std::min(partition.credit, partition.ready);
  }
}

bool LaneShard::has_queued(RunId run, const std::function<bool(const RecordView&)>& filter) const {
  if (run.number == 0 || !lanes_.contains(run.lane) || lanes_[run.lane].run_number != run.number) {
    return false;
  }
  const Lane& lane = lanes_[run.lane];
  const auto is_one = [&](const RecordNode& node) {
    const bool is_given_up = options_.crashes_max != 0 && node.crashes >= options_.crashes_max;
    return node.lane == run.lane && !is_given_up && filter(*node.record);
  };
  const auto has_one_from = [&](std::uint32_t node) {
    while (node != kNone && !is_one(nodes_[node])) {
      node = nodes_[node].next;
    }
    return node != kNone;
  };
  const Partition& partition = partitions_[lane.partition];
  // In a later epoch, the queue has the attempt's own record again.
  return nodes_[lane.current].epoch == partition.epoch &&
         (has_one_from(lane.head) || (lane.stashed > 0 && has_one_from(partition.stash_head)));
}

void LaneShard::throttle(std::uint32_t number, std::uint32_t epoch) {
  if (number >= partitions_.size()) {
    return;
  }
  Partition& partition = partitions_[number];
  if (partition.is_open && partition.epoch == epoch && !partition.is_throttled) {
    partition.is_throttled = true;
    report_.throttled.push_back({number, epoch});
  }
}

bool LaneShard::withhold(std::uint32_t index) {
  const Lane& lane = lanes_[index];
  Partition& partition = partition_of(lane);
  if (!partition.is_interrupted && partition.admitted_end.has_value() &&
      static_cast<std::int32_t>(nodes_[lane.head].seq - *partition.admitted_end) < 0) {
    return false;
  }
  partition.withheld.push_back(index);
  return true;
}

void LaneShard::admit(std::uint32_t number, std::optional<std::uint32_t> end) {
  Partition& partition = partitions_[number];
  partition.is_throttled = end.has_value();
  partition.admitted_end = end;
  for (const std::uint32_t index : std::exchange(partition.withheld, {})) {
    make_ready(index, false);
  }
}

// R1 is checked, not assumed: whatever queues do, a record may not begin behind a later one.
inline void LaneShard::note_start(const Lane& lane, const RecordNode& node) {
  if (lane.ended_seq != kNone && static_cast<std::int32_t>(node.seq - lane.ended_seq) <= 0)
      [[unlikely]] {
    ++report_.order_violations;
  }
}

// Lanes take turns, so their records do not run in the order in which they lie in memory. This
// loads one more step for each of the three records that probably run next: value, view and node.
[[gnu::always_inline]] inline void LaneShard::prefetch_after(const Lane& lane,
                                                             const Partition& partition) const {
  std::uint32_t ready = partition.ready_head;
  const auto or_next_lane = [&](std::uint32_t node) {
    if (node == kNone && ready != kNone) {
      node = lanes_[ready].head;
      ready = lanes_[ready].next;
    }
    return node;
  };
  const std::uint32_t first = or_next_lane(lane.head);
  if (first == kNone) {
    return;
  }
  prefetch_bytes(nodes_[first].record->value.view_or_empty());
  const std::uint32_t second = or_next_lane(nodes_[first].next);
  if (second == kNone) {
    return;
  }
  prefetch_bytes({reinterpret_cast<const char*>(nodes_[second].record), sizeof(RecordView)});
  if (const std::uint32_t third = or_next_lane(nodes_[second].next); third != kNone) {
    __builtin_prefetch(&nodes_[third]);
  }
}

void LaneShard::run(std::uint32_t index, Attempt& attempt, MonotonicTime now) {
  Lane& lane = lanes_[index];
  const RecordNode& node = nodes_[lane.current];
  const Partition& partition = partition_of(lane);
  note_start(lane, node);
  prefetch_after(lane, partition);
  lane.state = LaneState::kRunning;
  lane.pause = LanePause::kNoPause;
  lane.is_interrupted = false;
  run_number_ = run_number_ == UINT32_MAX ? 1 : run_number_ + 1;
  lane.run_number = run_number_;
  ++running_;
  if (options_.handler_timeout > Duration::zero()) {
    lane.set(Lane::kTimed);
    timers_.add(index, now + options_.handler_timeout);
  }
  if (running_slots_ != nullptr) {
    lane.running_slot = running_slots_->begin(partition.id, node.record->offset, node.crashes, now);
  }
  attempt = {.run = {index, lane.run_number},
             .partition = lane.partition,
             .number = node.attempts() + 1,
             .record = node.record,
             .session = lane.session(),
             .fence = {partition.generation, partition.epoch}};
  if (rates_.is_set()) [[unlikely]] {
    rates_.count_call(lane.run_number, now);
    end_turn(attempt.run);
  }
  if (options_.batch_records_max > 1) [[unlikely]] {
    begin_batch(index, attempt);
  }
  if (partition.stash_head != kNone) [[unlikely]] {
    drain_stash(lane.partition);  // a running lane may hold more
  }
}

// The failure paths that this and finish() call are noinline, or flatten would copy all of them.
[[gnu::flatten]] bool LaneShard::start(Attempt& attempt, MonotonicTime now) {
  if (suspects_.turns_given > 0 && start_suspect(attempt, now)) [[unlikely]] {
    return true;
  }
  now_ = now;
  while (running_ < running_max_ && now >= rates_.next_call()) {
    const std::uint32_t index = next_ready();
    if (index == kNone) {
      return false;
    }
    Lane& lane = lanes_[index];
    const Partition& partition = partition_of(lane);
    const bool may_wait = partition.is_throttled || partition.is_interrupted ||
                          lane.is_interrupted || rates_.is_set() || nodes_[lane.head].crashes > 0;
    if (may_wait && !may_call(index, now)) [[unlikely]] {
      continue;
    }
    lane.current = pop_front(index);
    if (lane.has(Lane::kQuarantined)) {
      begin_letter(index, DeadLetterReason::kQuarantined, now);
      continue;
    }
    run(index, attempt, now);
    return true;
  }
  return false;
}

[[gnu::flatten]] void LaneShard::finish(RunId run, Outcome outcome, MonotonicTime now) {
  if (run.number == 0 || !lanes_.contains(run.lane) ||
      lanes_[run.lane].state != LaneState::kRunning || lanes_[run.lane].run_number != run.number) {
    ++counters_.duplicate_completions;
    return;
  }
  now_ = now;
  Lane& lane = lanes_[run.lane];
  lane.run_number = 0;
  if (running_slots_ != nullptr) {
    running_slots_->end(lane.running_slot);
  }
  if (rates_.is_set()) [[unlikely]] {
    correct_calls(run, outcome, now);
  }
  if (lane.has_batch) [[unlikely]] {
    end_batch(run.lane, outcome);
  }
  if (nodes_[lane.current].epoch != partition_of(lane).epoch) [[unlikely]] {
    finish_detached(run.lane, std::move(outcome));
    return;
  }
  WEIR_ASSERT(running_ > 0);
  --running_;
  partition_of(lane).interrupted -= static_cast<std::uint32_t>(lane.is_interrupted);
  if (lane.has(Lane::kTimed)) {
    stop_handler_timer(run.lane);
  }
  lane.state = LaneState::kIdle;  // until what follows says otherwise
  if (lane.has(Lane::kSkipping)) [[unlikely]] {
    finish_skipped(run.lane, std::move(outcome));
    return;
  }
  switch (outcome.kind) {
    case Outcome::Kind::kOk:
      if (outcome.quarantine != Outcome::Quarantine::kDropped && outcome.calls > 0) {
        outage_.note_success();
      }
      if (outcome.quarantine == Outcome::Quarantine::kProgress) [[unlikely]] {
        continue_replay(run.lane, now);
        break;
      }
      ++counters_.finished;
      if (lane.has(Lane::kFailing)) {
        forget_failure(run.lane);
      }
      complete(run.lane, lane.current, Fate::kDone);
      settle(run.lane, true);
      break;
    case Outcome::Kind::kRetry:
      retry(run.lane, std::move(outcome), now);
      break;
    case Outcome::Kind::kDead:
      if (outcome.quarantine == Outcome::Quarantine::kHeld) {
        begin_letter(run.lane, DeadLetterReason::kQuarantined, now);
        break;
      }
      failure(run.lane, now).cause = std::move(outcome.cause);
      if (nodes_[lane.current].failures < 0xffff) {
        ++nodes_[lane.current].failures;
      }
      begin_letter(run.lane, DeadLetterReason::kPermanent, now);
      break;
    case Outcome::Kind::kStop:
      halt(run.lane, std::move(outcome.cause));
      break;
  }
}

void LaneShard::settle(std::uint32_t index, bool in_turn) {
  Lane& lane = lanes_[index];
  lane.current = kNone;
  if (lane.length > 0) {
    const bool stays = in_turn && ++lane.served < options_.lane_quantum;
    lane.served = stays ? lane.served : std::uint8_t{0};
    make_ready(index, stays);
    return;
  }
  lane.served = 0;
  lane.state = LaneState::kIdle;
  if (lane.stashed > 0 || lane.has(Lane::kQuarantined)) {
    return;
  }
  const Partition& partition = partition_of(lane);
  if (!partition.is_open || partition.is_draining) {
    evict(index);
  } else {
    set_evictable(index);
  }
}

void LaneShard::push_completion(const Lane& lane, const RecordNode& node, Fate fate,
                                bool releases) {
  report_.completions.push_back({.partition = lane.partition,
                                 .epoch = node.epoch,
                                 .seq = node.seq,
                                 .block = node.block,
                                 .fate = fate,
                                 .releases = releases});
}

void LaneShard::complete(std::uint32_t index, std::uint32_t node, Fate fate) {
  Lane& lane = lanes_[index];
  if (is_terminal(fate)) {
    lane.ended_seq = nodes_[node].seq;
    if (lane.unproven > 0) [[unlikely]] {
      --lane.unproven;
    }
  }
  push_completion(lane, nodes_[node], fate, true);
  release_node(partition_of(lane), node);
}

void LaneShard::release_node(Partition& partition, std::uint32_t node) {
  if (nodes_[node].epoch == partition.epoch) {
    --partition.records;
    if (partition.records == 0 && partition.is_draining) {
      report_.drained.push_back(
          {static_cast<std::uint32_t>(&partition - partitions_.data()), partition.epoch});
    }
  }
  nodes_.release(node);
}

}  // namespace weir::internal
