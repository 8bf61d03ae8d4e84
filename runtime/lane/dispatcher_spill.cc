#include "runtime/lane/dispatcher.h"

#include <weir/runtime/internal/record_copy.h>
#include <weir/runtime/session_hash.h>

#include <algorithm>
#include <utility>

// Sessions and tenants whose waiting records are left to the log.

namespace weir::internal {

bool Dispatcher::watch_floods(std::size_t backlog_min, MonotonicTime now) {
  bool has_backlog = false;
  for (std::uint32_t number = 0; number < partitions_.size(); ++number) {
    Partition& partition = partitions_[number];
    if (partition.state != State::kOpen) {
      continue;
    }
    const CommitTracker& tracker = *partition.tracker;
    const std::size_t in_memory =
        tracker.unfinished() - partition.spilled.records() - tenants_.records(number);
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

void Dispatcher::take_spilled(const Completion& completion) {
  Partition& partition = partitions_[completion.partition];
  if (completion.epoch != partition.epoch || partition.tracker == nullptr) {
    return;  // the next owner's
  }
  const std::uint64_t seq = partition.tracker->widen(completion.seq);
  const std::uint64_t hash = partition.tracker->session_of(seq);
  const auto unsent =
      std::count_if(outbox_.begin(), outbox_.end(),
                    [](const ShardMessage& message) { return !message.records.empty(); });
  const std::uint64_t barrier = received_ + under_way_ + static_cast<std::uint64_t>(unsent);
  ++counters_.spilled;
  partition.spilled.give_back(hash, seq, barrier);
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

std::uint64_t Dispatcher::tenant_of(const Delivery& delivery) const {
  if (!options_.tenant_of) {
    return delivery.hash;
  }
  try {
    return session_hash(options_.tenant_of(delivery.session.view_or_empty()));
  } catch (...) {
    return delivery.hash;  // its lane reports it
  }
}

[[gnu::noinline]] void Dispatcher::route_by_tenant(Partition& partition, std::uint64_t seq,
                                                   const Delivery& delivery) {
  const std::uint64_t tenant = tenant_of(delivery);
  if (tenants_.hold_back({delivery.partition, tenant}, delivery.hash, seq)) {
    ++counters_.spilled;
  } else if (!hold_back(partition, seq, delivery.hash)) {
    send_copy(partition, delivery, tenant);
  }
}

void Dispatcher::send_copy(Partition& partition, Delivery delivery, std::uint64_t tenant) {
  RecordBlock copy = copy_record(*delivery.record, &delivery.session);
  delivery.block = blocks_.hold(std::move(copy), {delivery.session}, delivery.partition,
                                TenantBacklogs::kRecordOverheadBytes);
  HeldBlock& held = blocks_[delivery.block];
  held.tenant = tenant;
  partition.bytes += held.bytes;
  tenants_.charge({delivery.partition, tenant}, held.bytes);
  delivery.record = &held.block.records.front();
  send(held, delivery);
  drop_block(delivery.block);
}

std::optional<Refill> Dispatcher::next_refill() {
  is_tenants_turn_ = !is_tenants_turn_;
  std::optional<Refill> refill = is_tenants_turn_ ? next_tenant_refill() : next_session_refill();
  if (!refill.has_value()) {
    refill = is_tenants_turn_ ? next_session_refill() : next_tenant_refill();
  }
  if (refill.has_value() && options_.spills_tenants) {
    refill->bytes_max = tenants_.assured_bytes();
  }
  return refill;
}

std::optional<Refill> Dispatcher::next_tenant_refill() {
  const std::optional<TenantBacklogs::Key> key = tenants_.next_hungry();
  if (!key.has_value() || partitions_[key->first].state != State::kOpen) {
    return std::nullopt;
  }
  const Partition& partition = partitions_[key->first];
  Refill refill{.partition = key->first,
                .epoch = partition.epoch,
                .session_hash = key->second,
                .offsets = {},
                .is_tenant = true};
  const std::deque<std::uint64_t>& waiting = tenants_.waiting(*key);
  const std::size_t count =
      std::min({waiting.size(), std::size_t{options_.refill_records}, tenants_.assured_records()});
  for (std::size_t i = 0; i < count; ++i) {
    refill.offsets.push_back(partition.tracker->offset_of(waiting[i]));
  }
  return refill;
}

std::optional<Refill> Dispatcher::next_session_refill() {
  for (std::size_t left = wanted_.size(); left > 0; --left) {
    const auto [number, hash] = wanted_.front();
    wanted_.pop_front();
    Partition& partition = partitions_[number];
    if (partition.state != State::kOpen || !partition.spilled.contains(hash)) {
      continue;
    }
    Refill refill{
        .partition = number, .epoch = partition.epoch, .session_hash = hash, .offsets = {}};
    for (const std::uint64_t seq :
         partition.spilled.next(hash, received_, options_.refill_records)) {
      refill.offsets.push_back(partition.tracker->offset_of(seq));
    }
    if (!refill.offsets.empty()) {
      return refill;
    }
    wanted_.emplace_back(number, hash);  // the pool has not received everything yet
  }
  return std::nullopt;
}

void Dispatcher::deliver_refill(const Refill& refill, std::uint64_t seq, std::uint32_t block,
                                const std::uint32_t* index) {
  Partition& partition = partitions_[refill.partition];
  if (index == nullptr) {
    ++counters_.vanished;
    ++counters_.terminal;
    ++partition.newly_terminal;
    partition.failures.erase(seq);
    if (options_.keeps_batches_whole) {
      partition.mapped.remove(partition.tracker->session_of(seq));
    }
    partition.tracker->done(seq);
    return;
  }
  HeldBlock& held = blocks_[block];
  const RecordView& record = held.block.records[*index];
  Delivery delivery{.record = &record,
                    .partition = refill.partition,
                    .seq = static_cast<std::uint32_t>(seq),
                    .block = block,
                    .is_refill = !refill.is_tenant};
  delivery.session = session_of(held, *index, &delivery.hash);
  if (const auto failed = partition.failures.find(seq); failed != partition.failures.end()) {
    delivery.failures = failed->second;
  }
  if (const auto crashed = partition.crashes.find(record.offset);
      crashed != partition.crashes.end()) {
    delivery.crashes = crashed->second;
  }
  if (!options_.spills_tenants) {
    send(held, delivery);
  } else if (!refill.is_tenant || !partition.spilled.hold_back(delivery.hash, seq)) {
    // The tenant whose room it was read for pays, even if the session has another one by now.
    send_copy(partition, delivery, refill.is_tenant ? refill.session_hash : tenant_of(delivery));
  }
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
  if (refill.is_tenant) {
    refill_tenant(refill, id);
  } else {
    refill_session(refill, id);
  }
  drop_block(id);
  pump(refill.partition, now);
}

void Dispatcher::refill_tenant(const Refill& refill, std::uint32_t block) {
  const RecordViews& records = blocks_[block].block.records;
  const TenantBacklogs::Key key{refill.partition, refill.session_hash};
  std::uint32_t next = 0;
  for (const Offset offset : refill.offsets) {
    const bool is_there = next < records.size() && records[next].offset == offset;
    const std::uint64_t seq = tenants_.waiting(key).front();
    tenants_.pop(key, partitions_[refill.partition].tracker->session_of(seq));
    deliver_refill(refill, seq, block, is_there ? &next : nullptr);
    next += is_there ? 1U : 0U;
  }
}

void Dispatcher::refill_session(const Refill& refill, std::uint32_t block) {
  Partition& partition = partitions_[refill.partition];
  const auto count = static_cast<std::uint32_t>(blocks_[block].block.records.size());
  std::uint32_t next = 0;
  partition.spilled.serve(refill.session_hash);
  for (const Offset offset : refill.offsets) {
    const std::uint64_t seq = partition.spilled.front(refill.session_hash);
    if (partition.tracker->offset_of(seq) != offset) {
      break;  // one before it came back since; only when two sessions have the same hash
    }
    const bool is_there = next < count && blocks_[block].block.records[next].offset == offset;
    partition.spilled.pop(refill.session_hash);
    deliver_refill(refill, seq, block, is_there ? &next : nullptr);
    next += is_there ? 1U : 0U;
  }
  if (partition.spilled.end_when_empty(refill.session_hash)) {
    send_command({.kind = ShardCommand::Kind::kEndSpill,
                  .partition = refill.partition,
                  .epoch = refill.epoch,
                  .id = refill.session_hash});
  } else if (next == 0) {
    want(refill.partition, refill.session_hash);
  }
}

std::size_t Dispatcher::spilled() const {
  std::size_t records = tenants_.records();
  for (const Partition& partition : partitions_) {
    records += partition.spilled.records();
  }
  return records;
}

std::uint64_t Dispatcher::backlog_bytes() const {
  constexpr std::uint64_t kTrackedRecordBytes = 17;  // see CommitTracker
  if (!options_.spills_tenants) {
    return 0;
  }
  std::uint64_t bytes = tenants_.index_bytes();
  for (const Partition& partition : partitions_) {
    bytes += partition.spilled.records() * sizeof(std::uint64_t);
    bytes += partition.tracker != nullptr ? partition.tracker->window() * kTrackedRecordBytes : 0;
  }
  return bytes;
}

void Dispatcher::update_spill_pause() {
  const auto is_full = [this](std::uint64_t used, std::uint64_t limit) {
    return used >= limit || (is_spill_full_ && used > limit / 4 * 3);
  };
  is_spill_full_ = is_full(spilled(), options_.spilled_max) ||
                   is_full(backlog_bytes(), options_.backlog_bytes_max);
}

void Dispatcher::note_overrun(const Partition& partition) {
  const auto number = static_cast<std::uint32_t>(&partition - partitions_.data());
  if (!has_overrun_ && (tenants_.records(number) > 0 || tenants_.is_overfull() ||
                        (options_.spills_tenants && !partition.spilled.empty()))) {
    has_overrun_ = true;
    overrun_ = number;
  }
}

void Dispatcher::drop_spilled(std::uint32_t number) {
  Partition& partition = partitions_[number];
  counters_.discarded += partition.spilled.records() + tenants_.drop(number);
  partition.spilled = {};
}

}  // namespace weir::internal
