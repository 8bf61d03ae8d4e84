#include "runtime/lane/dispatcher.h"

#include <weir/runtime/assert.h>
#include <weir/runtime/internal/session_claim.h>

#include <algorithm>
#include <utility>

// What the dispatcher tells the other members of its group through commit metadata.

namespace weir::internal {

namespace {

// How long the records of a CrashWatch's window delay the next window.
constexpr Duration kWindowWait = std::chrono::milliseconds(100);

}  // namespace

void Dispatcher::claim(std::uint32_t number, std::int32_t generation, Offset log_end,
                       const std::optional<CrashWatch::Options>& crashes) {
  Partition& partition = partitions_[number];
  WEIR_ASSERT(is_assigned(number) && partition.tracker->next() == 0);
  partition.claim = Claim::kIdle;
  if (crashes.has_value()) {
    partition.watch = std::make_unique<CrashWatch>(*crashes, partition.times, partition.acked,
                                                   log_end, partition.crashes);
  }
  erase_owner_entries(partition.times);
  partition.times.processors[kGenerationEntry] = generation;
}

bool Dispatcher::demand_claim(std::uint32_t number) {
  if (!is_assigned(number) || partitions_[number].claim != Claim::kIdle) {
    return false;
  }
  partitions_[number].claim = Claim::kDemanded;
  demand_commit(partitions_[number]);
  return true;
}

void Dispatcher::resign(std::uint32_t number) {
  Partition& partition = partitions_[number];
  partition.has_resigned = true;
  // A claim whose commit timed out may have been written.
  if (partition.claim != Claim::kIdle &&
      (partition.watch != nullptr || !partition.failing.empty())) {
    partition.tracker->touch();
  }
}

void Dispatcher::demand_commit(Partition& partition) {
  partition.tracker->touch();
  partition.demanded_version = partition.progress_version = partition.tracker->version();
}

bool Dispatcher::is_waiting() const {
  return std::ranges::any_of(partitions_, [](const Partition& partition) {
    return partition.state != State::kUnassigned &&
           (partition.demands_commit() || partition.at_gate.has_value());
  });
}

void Dispatcher::write_claim(Partition& partition, CommitMetadata& metadata) {
  if (partition.watch != nullptr) {
    partition.watch->write(metadata, partition.tracker->fetch_next(), partition.has_resigned);
  }
  if (partition.claim != Claim::kUnused && !partition.failing.empty() && !partition.has_resigned) {
    metadata.processors[kFailingEntry] = static_cast<std::int64_t>(partition.failing.size());
  }
}

bool Dispatcher::stops_at_gate(Partition& partition, const HeldBlock& held, std::uint32_t index,
                               MonotonicTime now) {
  const Offset offset = held.block.records[index].offset;
  std::uint64_t hash = 0;
  session_of(held, index, &hash);
  if ((partition.finished.has_value() && partition.finished->contains(offset, hash)) ||
      !partition.watch->stops(offset)) {
    return false;
  }
  if (!partition.at_gate.has_value()) {
    partition.at_gate = {offset, now};
  }
  return true;
}

void Dispatcher::step_windows(MonotonicTime now) {
  for (Partition& partition : partitions_) {
    if (partition.state != State::kOpen || !partition.at_gate.has_value()) {
      continue;
    }
    auto& [offset, since] = *partition.at_gate;
    if (turns_.are_held() || turns_.has_named()) {
      since = now;  // the window's records cannot start, or must not crash beside a suspect
    } else if (partition.watch->is_window_finished() || now - since >= kWindowWait) {
      partition.watch->step(offset);
      partition.at_gate.reset();
      partition.awaits_commit = true;
      demand_commit(partition);
    }
  }
}

bool Dispatcher::commit_last_attempt(const std::optional<WaitingSuspect>& suspect) {
  bool is_committed = true;
  for (std::uint32_t number = 0; number < partitions_.size(); ++number) {
    Partition& partition = partitions_[number];
    if (partition.watch == nullptr) {
      continue;
    }
    const bool has_it =
        suspect.has_value() && suspect->partition == number && suspect->epoch == partition.epoch;
    if (partition.watch->set_last_attempt(has_it ? std::optional(suspect->offset) : std::nullopt)) {
      demand_commit(partition);
    }
    is_committed = is_committed && !partition.demands_commit();
  }
  return is_committed;
}

bool Dispatcher::has_failing() const {
  return std::ranges::any_of(partitions_,
                             [](const Partition& partition) { return !partition.failing.empty(); });
}

std::uint32_t Dispatcher::failing_in(const CommittedOffset& committed) {
  Result<CommitMetadata> metadata = decode_commit_metadata(committed.metadata);
  return metadata.ok() ? static_cast<std::uint32_t>(std::clamp<std::int64_t>(
                             metadata->processors[kFailingEntry], 0, UINT16_MAX))
                       : 0;
}

void Dispatcher::set_failing_elsewhere(std::uint32_t sessions) {
  if (std::exchange(failing_elsewhere_, sessions) != sessions) {
    send_command({.kind = ShardCommand::Kind::kFailingElsewhere, .seq = sessions});
  }
}

}  // namespace weir::internal
