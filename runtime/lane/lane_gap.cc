#include "runtime/lane/lane_shard.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

// Skipping records that hold back their partition's offset (session.gap.timeout.ms).

namespace weir::internal {

namespace {

constexpr std::size_t kWarnedSessionBytesMax = 100;

}  // namespace

void LaneShard::skip(std::uint32_t partition, std::uint32_t epoch, std::uint32_t seq,
                     MonotonicTime now) {
  if (partition >= partitions_.size() || partitions_[partition].epoch != epoch) {
    return;
  }
  now_ = now;
  for (std::uint32_t index = partitions_[partition].lanes; index != kNone;
       index = lanes_[index].partition_next) {
    Lane& lane = lanes_[index];
    const bool is_behind = is_blocked(lane);
    const std::uint32_t node = lane.current != kNone && !is_behind ? lane.current : lane.head;
    if (node == kNone || nodes_[node].epoch != epoch || nodes_[node].seq != seq) {
      continue;
    }
    if (is_behind) {
      skip_behind_handler(index, seq + 1, now);
    } else if (lane.is_in_backoff() || lane.state == LaneState::kSuspect) {
      if (lane.state == LaneState::kWaiting) {
        timers_.remove(index);
      }
      lane.current = pop_front(index);
      begin_letter(index, DeadLetterReason::kGapTimeout, now);
    } else if (lane.state == LaneState::kRunning && !lane.has(Lane::kSkipping)) {
      cancels_.push_back({index, lane.run_number});
      begin_letter(index, DeadLetterReason::kGapTimeout, now);
      lane.set(Lane::kSkipping);
    }
    return;
  }
}

[[gnu::noinline]] void LaneShard::finish_skipped(std::uint32_t index, Outcome outcome) {
  Lane& lane = lanes_[index];
  if (outcome.kind == Outcome::Kind::kStop) {
    report_stop(std::move(outcome.cause));
  }
  const bool is_ok =
      outcome.kind == Outcome::Kind::kOk && outcome.quarantine != Outcome::Quarantine::kProgress;
  counters_.late_success_after_skip += is_ok ? 1U : 0U;
  if (nodes_[lane.current].is_terminal) {
    unblock(index, Fate::kReleased);
  } else if (is_ok) {
    ++counters_.finished;
    forget_failure(index);  // its letter is answered to nobody
    complete(index, lane.current, Fate::kDone);
    settle(index, false);
  } else {
    lane.clear(Lane::kSkipping);
    lane.state = LaneState::kLetter;
  }
}

bool LaneShard::is_blocked(const Lane& lane) const {
  return lane.state == LaneState::kRunning &&
         (nodes_[lane.current].is_terminal ||
          nodes_[lane.current].epoch != partitions_[lane.partition].epoch);
}

bool LaneShard::skips_head(std::uint32_t index) const {
  return lanes_[index].has(Lane::kFailing) && failures_.at(index).skips_head;
}

bool LaneShard::waits_out_outage(const ShardCommand& skip, MonotonicTime now) const {
  return outage_.is_outage() && std::ranges::any_of(failures_, [&](const auto& entry) {
           const Lane& lane = lanes_[entry.first];
           const std::uint32_t node = lane.current != kNone ? lane.current : lane.head;
           return lane.partition == skip.partition && node != kNone &&
                  nodes_[node].seq == skip.seq &&
                  now - entry.second.first < options_.retry.outage_wait();
         });
}

void LaneShard::skip_blocked(const ShardCommand& command, MonotonicTime now) {
  const std::uint32_t index =
      table_.find(table_hash(command.id, command.partition), [&](std::uint32_t candidate) {
        const Lane& lane = lanes_[candidate];
        return lane.hash == command.id && lane.partition == command.partition && is_blocked(lane);
      });
  if (index != kNone && partitions_[command.partition].epoch == command.epoch) {
    now_ = now;
    skip_behind_handler(index, command.seq, now);
  }
}

// The record stays in the queue while its dead-letter record is written, because the lane's current
// record is the one that the handler still reads.
void LaneShard::skip_behind_handler(std::uint32_t index, std::uint32_t end, MonotonicTime now) {
  const Lane& lane = lanes_[index];
  Failure& entry = failure(index, now);
  entry.skip_end = end;
  if (entry.skips_head || lane.head == kNone ||
      static_cast<std::int32_t>(nodes_[lane.head].seq - end) >= 0) {
    return;
  }
  entry.skips_head = true;
  entry.cause =
      Error(Errc::kTimedOut, fmt::format("the session's handler of offset {} has not returned",
                                         nodes_[lane.current].record->offset.value()));
  begin_letter(index, DeadLetterReason::kGapTimeout, now);
}

void LaneShard::finish_head_letter(std::uint32_t index, bool ok) {
  Failure& entry = failures_[index];
  entry.skips_head = false;
  if (!ok) {
    ++counters_.letter_failures;  // the dispatcher asks again
    return;
  }
  ++counters_.dead_lettered;
  ++counters_.letters[static_cast<std::size_t>(entry.reason)];
  complete(index, pop_front(index), Fate::kDeadLettered);
  skip_behind_handler(index, entry.skip_end.value_or(0), now_);
}

void LaneShard::cancel_head_letter(std::uint32_t index) {
  if (skips_head(index)) {
    Failure& entry = failures_[index];
    entry.skips_head = false;
    const RunId id{index, std::exchange(entry.letter, 0)};
    std::erase_if(letters_, [id](const DeadLetter& letter) { return letter.id == id; });
  }
}

void LaneShard::unblock(std::uint32_t index, Fate fate) {
  Lane& lane = lanes_[index];
  if (!skips_head(index)) {
    forget_failure(index);
    complete(index, lane.current, fate);
    settle(index, false);
    return;
  }
  // The next record's dead-letter record may already be written, so it must not run.
  complete(index, lane.current, fate);
  failures_[index].skips_head = false;
  lane.clear(Lane::kSkipping);
  lane.state = LaneState::kLetter;
  lane.current = pop_front(index);
}

void LaneShard::warn_blocked(const Lane& lane, std::string_view consequence) {
  const NullableBytes session = lane.session();
  report_.warnings.push_back(
      fmt::format("session {} is still in the handler of offset {}, which was skipped: {}",
                  json_bytes(session.is_null()
                                 ? session
                                 : NullableBytes(session.view().substr(0, kWarnedSessionBytesMax))),
                  nodes_[lane.current].record->offset.value(), consequence));
}

}  // namespace weir::internal
