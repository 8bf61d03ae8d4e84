#include "runtime/lane/dispatcher.h"

#include <weir/runtime/assert.h>
#include <weir/runtime/session_hash.h>
#include <weir/runtime/session_report.h>

#include <algorithm>
#include <utility>

namespace weir::internal {

namespace {

constexpr std::size_t kSpareVectorsMax = 16;
// Records after the committed offset that a throttled partition may run.
constexpr std::uint64_t kAdmittedRecords = 32;

}  // namespace

Dispatcher::Dispatcher(const DispatchOptions& options)
    : options_(options),
      tenants_(options.bytes_max, options.lanes_max),
      turns_(options.alone_max, options.turn_max) {}

void Dispatcher::assign(std::uint32_t number, const CommittedOffset& committed,
                        std::int32_t generation, Offset log_end, std::uint64_t id) {
  if (number >= partitions_.size()) {
    partitions_.resize(number + 1);
  }
  Partition& partition = partitions_[number];
  WEIR_ASSERT(partition.state == State::kUnassigned);
  const std::uint32_t epoch = partition.epoch + 1;
  const std::uint64_t bytes = partition.bytes;  // of blocks that detached handlers still read
  partition = Partition{};
  partition.bytes = bytes;
  partition.epoch = epoch;
  partition.state = State::kOpen;
  partition.acked = committed.offset;
  partition.tracker = std::make_unique<CommitTracker>(committed.offset, committed.leader_epoch,
                                                      options_.window_max);
  partition.acked_version = partition.tracker->version();
  read_map(partition, committed, log_end);
  tenants_.set_partitions(++assigned_);
  send_command({.kind = ShardCommand::Kind::kOpen,
                .partition = number,
                .epoch = epoch,
                .generation = generation,
                .id = id});
}

bool Dispatcher::is_assigned(std::uint32_t partition) const {
  return partition < partitions_.size() && partitions_[partition].state != State::kUnassigned;
}

bool Dispatcher::has_open_partition() const {
  return std::ranges::count(partitions_, State::kOpen, &Partition::state) > 0;
}

void Dispatcher::send_command(const ShardCommand& command) {
  if (outbox_.empty() || !outbox_.back().records.empty()) {
    outbox_.emplace_back();
  }
  outbox_.back().commands.push_back(command);
}

void Dispatcher::run_suspects(MonotonicTime now) {
  step_windows(now);
  const std::optional<ShardCommand> command =
      turns_.next(now, [this](const std::optional<WaitingSuspect>& suspect) {
        return commit_last_attempt(suspect);
      });
  if (command.has_value()) {
    send_command(*command);
  }
}

void Dispatcher::command_workers(std::uint32_t number, ShardCommand::Kind kind, std::uint32_t seq) {
  send_command({.kind = kind, .partition = number, .epoch = partitions_[number].epoch, .seq = seq});
}

void Dispatcher::drain(std::uint32_t number, Drain drain) {
  Partition& partition = partitions_[number];
  WEIR_ASSERT(partition.state != State::kUnassigned);
  // A second call may only ask for less.
  if (partition.state == State::kDraining && drain == Drain::kQueued) {
    return;
  }
  partition.state = State::kDraining;
  partition.has_drained = false;
  drop_pending(partition);
  command_workers(number, drain == Drain::kQueued ? ShardCommand::Kind::kDrainQueued
                                                  : ShardCommand::Kind::kDrainRunning);
}

bool Dispatcher::is_drained(std::uint32_t number) const {
  const Partition& partition = partitions_[number];
  return partition.state == State::kUnassigned ||
         (partition.state == State::kDraining && partition.has_drained);
}

void Dispatcher::release(std::uint32_t number) {
  Partition& partition = partitions_[number];
  WEIR_ASSERT(partition.state != State::kUnassigned);
  drop_pending(partition);
  ++partition.epoch;
  partition.state = State::kUnassigned;
  partition.tracker.reset();
  partition.finished.reset();
  partition.failures.clear();
  partition.crashes.clear();
  partition.watch.reset();
  partition.failing.clear();
  drop_spilled(number);
  partition.awaits_commit = false;
  partition.is_throttled = false;
  partition.is_pressed = false;
  partition.is_paused = false;
  tenants_.set_partitions(--assigned_);
  command_workers(number, ShardCommand::Kind::kDetach);
}

void Dispatcher::drop_pending(Partition& partition) {
  for (const Pending& pending : partition.pending) {
    counters_.discarded += blocks_[pending.block].block.records.size() - pending.next;
    drop_block(pending.block);
  }
  partition.pending.clear();
  partition.at_gate.reset();
}

void Dispatcher::drop_block(std::uint32_t id) {
  HeldBlock& held = blocks_[id];
  WEIR_ASSERT(held.readers > 0);
  if (--held.readers == 0) {
    partitions_[held.partition].bytes -= held.bytes;
    if (held.tenant.has_value()) {
      tenants_.discharge({held.partition, *held.tenant}, held.bytes);
    }
    blocks_.drop(id);
  }
}

void Dispatcher::offer(std::uint32_t number, RecordBlock block, std::vector<NullableBytes> sessions,
                       MonotonicTime now) {
  if (!is_assigned(number) || partitions_[number].state != State::kOpen || stop_.has_value()) {
    counters_.gate_dropped += block.records.size();
    return;
  }
  Partition& partition = partitions_[number];
  const std::uint32_t id = blocks_.hold(std::move(block), std::move(sessions), number);
  partition.bytes += blocks_[id].bytes;
  partition.pending.push_back({id, 0});
  pump(number, now);
}

void Dispatcher::pump(std::uint32_t number, MonotonicTime now) {
  Partition& partition = partitions_[number];
  while (!partition.is_held && !partition.awaits_commit && !partition.awaits_claim() &&
         !partition.pending.empty() && dispatch(number, partition.pending.front(), now)) {
    const std::uint32_t block = partition.pending.front().block;
    partition.tracker->skip_to(blocks_[block].block.next_offset);
    partition.pending.pop_front();
    drop_block(block);
  }
}

bool Dispatcher::dispatch(std::uint32_t number, Pending& pending, MonotonicTime now) {
  Partition& partition = partitions_[number];
  HeldBlock& held = blocks_[pending.block];
  if (held.block.records.empty()) {
    partition.tracker->skip_batch(held.block.leader_epoch);
    return true;
  }
  if (under_way_ >= options_.batches_max) {
    return false;
  }
  CommitTracker& tracker = *partition.tracker;
  tracker.begin_batch(now, held.block.leader_epoch);
  const auto end = static_cast<std::uint32_t>(held.block.records.size());
  const Offset gate = partition.watch != nullptr ? partition.watch->gate() : Offset(INT64_MAX);
  for (; pending.next < end; ++pending.next) {
    if (held.block.records[pending.next].offset >= gate &&
        stops_at_gate(partition, held, pending.next, now)) [[unlikely]] {
      return false;
    }
    if (tracker.full()) {
      partition.is_window_full = true;
      note_overrun(partition);
      return false;
    }
    if (options_.keeps_batches_whole && exceeds_lane_map(partition, held, pending.next)) {
      note_overrun(partition);
      return false;
    }
    route(number, partition, held, pending);
  }
  return true;
}

bool Dispatcher::exceeds_lane_map(const Partition& partition, const HeldBlock& held,
                                  std::uint32_t index) const {
  std::uint64_t hash = 0;
  session_of(held, index, &hash);
  return !partition.mapped.has_room_for(hash, partition.tracker->commit_value(),
                                        held.block.records[index].offset);
}

NullableBytes Dispatcher::session_of(const HeldBlock& held, std::uint32_t index,
                                     std::uint64_t* hash) const {
  const RecordView& record = held.block.records[index];
  const NullableBytes session = held.sessions.empty() ? record.key : held.sessions[index];
  if (!session.is_null()) {
    *hash = session_hash(session.view());
    return session;
  }
  if (options_.has_unordered_null_sessions) {
    // Its offset is its session: the same after a restart, so a lane map can name it.
    const ByteView own(reinterpret_cast<const char*>(&record.offset), sizeof(record.offset));
    *hash = session_hash(own);
    return own;
  }
  *hash = lane_hash(session);
  return {};
}

std::vector<Delivery>& Dispatcher::outgoing() {
  if (outbox_.empty()) {
    outbox_.emplace_back();
  }
  std::vector<Delivery>& records = outbox_.back().records;
  if (records.capacity() == 0 && !spare_.empty()) {
    records = std::move(spare_.back());
    spare_.pop_back();
  }
  return records;
}

// With what it calls in it: the path of every record.
[[gnu::flatten]] void Dispatcher::route(std::uint32_t number, Partition& partition, HeldBlock& held,
                                        const Pending& pending) {
  const RecordView& record = held.block.records[pending.next];
  CommitTracker& tracker = *partition.tracker;
  Delivery delivery{.record = &record, .partition = number, .block = pending.block};
  delivery.session = session_of(held, pending.next, &delivery.hash);
  const std::optional<std::uint64_t> seq = tracker.accept(record.offset, delivery.hash);
  if (!seq.has_value()) [[unlikely]] {
    ++counters_.duplicates;
    return;
  }
  ++counters_.accepted;
  partition.times.partition_time = std::max(partition.times.partition_time, record.timestamp);
  const bool is_known = partition.finished.has_value() || !partition.crashes.empty();
  if (is_known && recall(partition, *seq, delivery)) [[unlikely]] {
    return;
  }
  if (options_.keeps_batches_whole) [[unlikely]] {
    partition.mapped.add(delivery.hash);
  }
  if (partition.watch != nullptr && partition.watch->is_active()) [[unlikely]] {
    delivery.crashes =
        std::max(delivery.crashes, partition.watch->admit(record.offset, delivery.hash));
  }
  delivery.seq = static_cast<std::uint32_t>(*seq);
  if (options_.spills_tenants) [[unlikely]] {
    route_by_tenant(partition, *seq, delivery);
    return;
  }
  if (!partition.spilled.empty() && hold_back(partition, *seq, delivery.hash)) [[unlikely]] {
    return;
  }
  send(held, delivery);
}

void Dispatcher::send(HeldBlock& held, const Delivery& delivery) {
  ++held.readers;
  outgoing().push_back(delivery);
}

std::vector<ShardMessage> Dispatcher::messages() {
  std::vector<ShardMessage> taken = std::exchange(outbox_, {});
  for (const ShardMessage& message : taken) {
    under_way_ += message.records.empty() ? 0U : 1U;
  }
  return taken;
}

void Dispatcher::recycle(std::vector<Delivery> records) {
  if (spare_.size() < kSpareVectorsMax && records.capacity() > 0) {
    records.clear();
    spare_.push_back(std::move(records));
  }
}

void Dispatcher::finish_record(const Completion& completion, MonotonicTime now) {
  Partition& partition = partitions_[completion.partition];
  if (completion.epoch != partition.epoch || partition.tracker == nullptr) {
    ++counters_.stale;
    return;
  }
  CommitTracker& tracker = *partition.tracker;
  const std::uint64_t seq = tracker.widen(completion.seq);
  if (!partition.crashes.empty()) [[unlikely]] {
    partition.crashes.erase(tracker.offset_of(seq));
  }
  if (partition.watch != nullptr && partition.watch->is_active()) [[unlikely]] {
    partition.watch->note_finished(tracker.offset_of(seq));
  }
  if (!partition.failing.empty()) [[unlikely]] {
    partition.failing.erase(seq);
  }
  if (completion.fate == Fate::kGapSkipped) [[unlikely]] {
    note_skip(completion, seq, now);
  }
  if (options_.keeps_batches_whole) [[unlikely]] {
    partition.mapped.remove(tracker.session_of(seq));
  }
  const bool is_first_end = tracker.done(seq);
  WEIR_ASSERT(is_first_end);
  ++counters_.terminal;
  ++partition.newly_terminal;
  if (!partition.failures.empty()) [[unlikely]] {
    partition.failures.erase(seq);
  }
}

[[gnu::flatten]] void Dispatcher::complete(const Completion& completion, MonotonicTime now) {
  if (is_terminal(completion.fate)) {
    finish_record(completion, now);
  } else if (completion.fate == Fate::kDiscarded) {
    ++counters_.discarded;
  } else if (completion.fate == Fate::kSpilled) {
    take_spilled(completion);
  } else if (Partition& partition = partitions_[completion.partition];
             completion.epoch == partition.epoch) {
    std::erase_if(partition.blocked, [&](const Blocked& one) { return one.seq == completion.seq; });
  }
  if (completion.releases) {
    drop_block(completion.block);
  }
}

void Dispatcher::take_note(const AttemptNote& note, MonotonicTime now) {
  Partition& partition = partitions_[note.partition];
  if (note.epoch != partition.epoch || partition.tracker == nullptr) {
    return;
  }
  CommitTracker& tracker = *partition.tracker;
  const std::uint64_t seq = tracker.widen(note.seq);
  if (tracker.is_done(seq)) {
    return;
  }
  tracker.touch();
  if (note.failures > 0) {
    partition.failures[seq] = note.failures;
  } else {
    partition.failures.erase(seq);
  }
  if (note.is_unrelieved) {
    partition.failing.insert(seq);
  } else {
    partition.failing.erase(seq);
  }
  if (partition.watch != nullptr) {
    partition.watch->note_failed(tracker.offset_of(seq));
  }
  if (note.has_progress) {
    partition.progress_version = tracker.version();
    ++partition.newly_terminal;
    partition.crashes.erase(tracker.offset_of(seq));
    partition.stuck_since = partition.stuck == seq ? now : partition.stuck_since;
  }
}

void Dispatcher::take_notes(const ShardReport& report, MonotonicTime now) {
  for (const AttemptNote& note : report.notes) {
    take_note(note, now);
  }
  for (const Pressure& pressure : report.pressure) {
    Partition& partition = partitions_[pressure.partition];
    if (pressure.epoch == partition.epoch && partition.state != State::kUnassigned) {
      partition.is_pressed = pressure.is_high;
    }
  }
}

void Dispatcher::take(ShardReport& report, MonotonicTime now) {
  for (const Completion& completion : report.completions) {
    complete(completion, now);
  }
  take_notes(report, now);
  for (const Hunger& hunger : report.hungry) {
    take_hunger(hunger);
  }
  for (const Throttled& throttled : report.throttled) {
    if (Partition& partition = partitions_[throttled.partition];
        throttled.epoch == partition.epoch) {
      partition.is_throttled = partition.is_held = true;
      partition.admitted_end = 0;
    }
  }
  for (const Drained& drained : report.drained) {
    Partition& partition = partitions_[drained.partition];
    if (drained.epoch == partition.epoch && partition.state == State::kDraining) {
      partition.has_drained = true;
    }
  }
  if (report.stop.has_value() && !stop_.has_value()) {
    stop_ = std::move(report.stop);
  }
  counters_.order_violations += report.order_violations;
  turns_.take(report);
  has_all_lanes_ = report.is_full.value_or(has_all_lanes_);
  under_way_ -= report.batches_received;
  received_ += report.batches_received;
  report.clear();
  for (std::uint32_t number = 0; number < partitions_.size(); ++number) {
    Partition& partition = partitions_[number];
    if (partition.state == State::kOpen && !partition.pending.empty()) {
      pump(number, now);
    }
  }
}

void Dispatcher::hold(std::uint32_t number, bool is_held, MonotonicTime now) {
  Partition& partition = partitions_[number];
  if (std::exchange(partition.is_held, is_held) && !is_held && partition.state == State::kOpen) {
    pump(number, now);
  }
  if (partition.is_throttled) {
    update_throttle(number);
  }
}

// Effects may be waiting for the oldest records, so stopping those as well would deadlock.
void Dispatcher::update_throttle(std::uint32_t number) {
  Partition& partition = partitions_[number];
  const std::uint64_t end = partition.tracker->base() + kAdmittedRecords;
  if (!partition.is_held) {
    partition.is_throttled = false;
    command_workers(number, ShardCommand::Kind::kUnthrottle);
  } else if (partition.tracker->commit_value() == partition.acked &&
             end != partition.admitted_end) {
    partition.admitted_end = end;
    command_workers(number, ShardCommand::Kind::kAdmit, static_cast<std::uint32_t>(end));
  }
}

void Dispatcher::update_bytes_pause(Partition& partition) {
  const std::uint64_t total = blocks_.bytes();
  const std::uint64_t share =
      std::max<std::uint64_t>(1U << 20U, options_.bytes_max / std::max<std::size_t>(1, assigned_));
  const std::uint64_t high = options_.bytes_max / 4 * 3;
  if (total >= options_.bytes_max || (total >= high && partition.bytes >= share)) {
    partition.is_over_bytes = true;
  } else if (total < options_.bytes_max / 2 || (total < high && partition.bytes < share / 2)) {
    partition.is_over_bytes = false;
  }
}

std::uint8_t Dispatcher::pause_reasons(const Partition& partition) const {
  const auto reason = [](bool holds, PauseReason name) {
    return holds ? static_cast<unsigned>(name) : 0U;
  };
  const bool is_over = partition.state == State::kDraining || stop_.has_value();
  const bool is_uncommitted =
      partition.is_held || partition.awaits_commit || partition.at_gate.has_value();
  // What is pending waits for room in the window or for a commit, else for the pool. A claim
  // takes too little time to pause for it.
  const bool is_congested = !partition.pending.empty() && !partition.is_window_full &&
                            !is_uncommitted && !partition.awaits_claim();
  const auto number = static_cast<std::uint32_t>(&partition - partitions_.data());
  const bool is_spilled =
      is_spill_full_ && (!partition.spilled.empty() || tenants_.records(number) > 0);
  return static_cast<std::uint8_t>(reason(is_over, PauseReason::kHandOver) |
                                   reason(is_congested, PauseReason::kWorkers) |
                                   reason(partition.is_pressed, PauseReason::kStash) |
                                   reason(partition.is_window_full, PauseReason::kWindow) |
                                   reason(partition.is_over_bytes, PauseReason::kBytes) |
                                   reason(has_all_lanes_, PauseReason::kLanes) |
                                   reason(is_uncommitted, PauseReason::kUncommitted) |
                                   reason(is_spilled, PauseReason::kSpilled));
}

std::vector<PauseChange> Dispatcher::pauses() {
  std::vector<PauseChange> changes;
  update_spill_pause();
  for (std::uint32_t number = 0; number < partitions_.size(); ++number) {
    Partition& partition = partitions_[number];
    if (partition.state == State::kUnassigned) {
      continue;
    }
    const bool was_over_bytes = partition.is_over_bytes;
    update_bytes_pause(partition);
    if (options_.spills_hot && partition.is_over_bytes && !was_over_bytes) {
      command_workers(number, ShardCommand::Kind::kSpillHot);
    }
    // Wide hysteresis: a pause costs a remote client what it has prefetched (2.10).
    if (partition.tracker->window() <= options_.window_max / 4 * 3) {
      partition.is_window_full = false;
    }
    const bool wanted = pause_reasons(partition) != 0;
    if (wanted && (is_spill_full_ || tenants_.is_overfull())) {
      note_overrun(partition);
    }
    if (wanted != partition.is_paused) {
      partition.is_paused = wanted;
      changes.push_back({number, wanted});
    }
  }
  return changes;
}

}  // namespace weir::internal
