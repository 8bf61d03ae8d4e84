#include "runtime/lane/dispatcher.h"

#include <algorithm>
#include <utility>

// Sessions whose waiting records are left to the log.

namespace weir::internal {

bool Dispatcher::watch_floods(std::size_t backlog_min, MonotonicTime now) {
  bool has_backlog = false;
  for (std::uint32_t number = 0; number < partitions_.size(); ++number) {
    Partition& partition = partitions_[number];
    if (partition.state != State::kOpen) {
      continue;
    }
    const CommitTracker& tracker = *partition.tracker;
    const std::size_t in_memory = tracker.unfinished() - partition.spilled.records();
    if (partition.is_throttled || (in_memory <= backlog_min && !partition.is_over_bytes)) {
      partition.floods.stop();
      continue;
    }
    has_backlog = true;
    const std::uint64_t allowed =
        partition.floods.measure(tracker.next() - tracker.unfinished(), now);
    if (allowed > partition.spilled.size()) {
      using enum ShardCommand::Kind;
      command_workers(number, partition.is_over_bytes ? kSpillLargeFloods : kSpillFloods,
                      static_cast<std::uint32_t>(allowed - partition.spilled.size()));
    }
  }
  return has_backlog;
}

void Dispatcher::take_spilled(std::uint32_t worker, const Completion& completion) {
  Partition& partition = partitions_[completion.partition];
  if (completion.epoch != partition.epoch || partition.tracker == nullptr) {
    return;  // the next owner's
  }
  const std::uint64_t seq = partition.tracker->widen(completion.seq);
  const std::uint64_t hash = partition.tracker->session_of(seq);
  const auto unsent =
      std::count_if(outbox_[worker].begin(), outbox_[worker].end(),
                    [](const ShardMessage& message) { return !message.records.empty(); });
  const std::uint64_t barrier =
      received_[worker] + under_way_[worker] + static_cast<std::uint64_t>(unsent);
  ++counters_.spilled;
  if (partition.spilled.give_back(hash, seq, barrier) && options_.mode == DispatchMode::kSpread) {
    slots_.sent(slot_of(hash));  // the session stays with its worker meanwhile
  }
}

bool Dispatcher::hold_back(Partition& partition, std::uint64_t seq, std::uint64_t hash) {
  const bool is_spilled = partition.spilled.hold_back(hash, seq);
  counters_.spilled += is_spilled ? 1U : 0U;
  return is_spilled;
}

void Dispatcher::want(std::uint32_t number, std::uint64_t hash) {
  if (partitions_[number].spilled.want(hash)) {
    wanted_.emplace_back(number, hash);
  }
}

void Dispatcher::take_hunger(const Hunger& hunger) {
  if (hunger.epoch == partitions_[hunger.partition].epoch) {
    want(hunger.partition, hunger.session_hash);
  }
}

std::optional<Refill> Dispatcher::next_refill() {
  for (std::size_t left = wanted_.size(); left > 0; --left) {
    const auto [number, hash] = wanted_.front();
    wanted_.pop_front();
    Partition& partition = partitions_[number];
    if (partition.state != State::kOpen || !partition.spilled.contains(hash)) {
      continue;
    }
    const std::uint64_t received = received_[worker_of(number, hash)];
    Refill refill{
        .partition = number, .epoch = partition.epoch, .session_hash = hash, .offsets = {}};
    for (const std::uint64_t seq :
         partition.spilled.next(hash, received, options_.refill_records)) {
      refill.offsets.push_back(partition.tracker->offset_of(seq));
    }
    if (!refill.offsets.empty()) {
      return refill;
    }
    wanted_.emplace_back(number, hash);  // its worker has not received everything yet
  }
  return std::nullopt;
}

void Dispatcher::deliver_refill(const Refill& refill, std::uint32_t block,
                                const std::uint32_t* index) {
  Partition& partition = partitions_[refill.partition];
  const std::uint64_t seq = partition.spilled.front(refill.session_hash);
  partition.spilled.pop(refill.session_hash);
  if (index == nullptr) {
    ++counters_.vanished;
    ++counters_.terminal;
    ++partition.newly_terminal;
    partition.failures.erase(seq);
    partition.tracker->done(seq);
    if (options_.keeps_batches_whole) {
      partition.mapped.remove(refill.session_hash);
    }
    return;
  }
  HeldBlock& held = blocks_[block];
  const RecordView& record = held.block.records[*index];
  Delivery delivery{.record = &record,
                    .partition = refill.partition,
                    .seq = static_cast<std::uint32_t>(seq),
                    .block = block,
                    .is_refill = true};
  delivery.session = session_of(held, *index, &delivery.hash);
  if (const auto failed = partition.failures.find(seq); failed != partition.failures.end()) {
    delivery.failures = failed->second;
  }
  if (const auto crashed = partition.crashes.find(record.offset);
      crashed != partition.crashes.end()) {
    delivery.crashes = crashed->second;
  }
  send(partition, held, delivery);
}

void Dispatcher::refill(const Refill& refill, RecordBlock block,
                        std::vector<NullableBytes> sessions, MonotonicTime now) {
  if (!is_assigned(refill.partition) || partitions_[refill.partition].epoch != refill.epoch ||
      partitions_[refill.partition].state != State::kOpen) {
    return;
  }
  Partition& partition = partitions_[refill.partition];
  const std::uint32_t id = blocks_.hold(std::move(block), std::move(sessions), refill.partition);
  partition.bytes += blocks_[id].bytes;
  const auto count = static_cast<std::uint32_t>(blocks_[id].block.records.size());
  std::uint32_t next = 0;
  partition.spilled.serve(refill.session_hash);
  for (const Offset offset : refill.offsets) {
    if (partition.tracker->offset_of(partition.spilled.front(refill.session_hash)) != offset) {
      break;  // one before it came back since; only when two sessions have the same hash
    }
    const bool is_there = next < count && blocks_[id].block.records[next].offset == offset;
    deliver_refill(refill, id, is_there ? &next : nullptr);
    next += is_there ? 1U : 0U;
  }
  drop_block(id);
  if (partition.spilled.end_when_empty(refill.session_hash)) {
    send_command(worker_of(refill.partition, refill.session_hash),
                 {.kind = ShardCommand::Kind::kEndSpill,
                  .partition = refill.partition,
                  .epoch = refill.epoch,
                  .id = refill.session_hash});
    if (options_.mode == DispatchMode::kSpread) {
      slots_.returned(slot_of(refill.session_hash));
    }
  } else if (next == 0) {
    want(refill.partition, refill.session_hash);
  }
  pump(refill.partition, now);
}

std::size_t Dispatcher::spilled() const {
  std::size_t records = 0;
  for (const Partition& partition : partitions_) {
    records += partition.spilled.records();
  }
  return records;
}

void Dispatcher::drop_spilled(Partition& partition) {
  counters_.discarded += partition.spilled.records();
  if (options_.mode == DispatchMode::kSpread) {
    partition.spilled.for_each([&](std::uint64_t hash) { slots_.returned(slot_of(hash)); });
  }
  partition.spilled = {};
}

}  // namespace weir::internal
