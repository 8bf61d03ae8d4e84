#include "log/cluster/raft/raft_progress.h"

#include "log/format/record/batch_header.h"

#include <weir/runtime/assert.h>

#include <algorithm>
#include <utility>

namespace weir::log {

void RaftProgress::receive(const protocol::RaftAck& ack) {
  const Offset matched(ack.matched);
  // A follower takes what it has committed to match without a comparison.
  const bool is_unknown = matched > state_.log.end() ||
                          (ack.matched_epoch > 0 && matched > state_.log.start() &&
                           state_.log.epoch_before(matched) != LeaderEpoch(ack.matched_epoch));
  unknown_end_ = is_unknown ? matched : Offset(0);
  if (ack.durable < 0 || ack.durable > ack.matched || is_unknown) {
    return;
  }
  heard_ = state_.now;
  is_retired_ = ack.is_retired;
  candidacy_ = ack.host.empty() ? std::nullopt : std::optional(Voter{key_, ack.host, ack.port});
  match_ = std::max(match_, Offset(ack.durable));
  while (!in_flight_.empty() && in_flight_.front() <= match_) {
    in_flight_.pop_front();
  }
  if (matched >= next_) {
    next_ = matched;
    is_probing_ = false;
  }
}

void RaftProgress::receive(const protocol::RaftReject& reject) {
  heard_ = state_.now;
  const Offset rejected(reject.previous_end);
  if (rejected <= match_ || rejected > next_ || (is_probing_ && rejected != next_)) {
    return;  // an answer to an earlier message
  }
  const Offset own_end = state_.log.end_of_epoch(LeaderEpoch(reject.hint_epoch)).end;
  // An unknown end is negative, which would ask for a snapshot even if the log starts at 0.
  next_ = std::max(
      {Offset(0), match_, std::min({own_end, Offset(reject.hint_end), rejected.plus(-1)})});
  is_probing_ = true;
  in_flight_.clear();
  heartbeat();
}

void RaftProgress::receive(const protocol::RaftSnapshotReply& reply) {
  heard_ = state_.now;
  if (!needs_snapshot() || Offset(reply.end) != snapshot_end_ || reply.position < 0) {
    return;
  }
  // Anything but progress waits for the next heartbeat, so duplicates do not multiply.
  if (std::exchange(snapshot_position_, reply.position) < reply.position) {
    send_snapshot();
  }
}

void RaftProgress::replicate() {
  if (is_probing_ || needs_snapshot()) {
    return;
  }
  while (next_ < state_.log.end() && in_flight_.size() < state_.config.messages_in_flight_max) {
    Result<std::vector<SharedSlice>> batches =
        state_.storage.read(next_, state_.config.message_bytes);
    if (!state_.succeeded(batches.status())) {
      return;
    }
    const Result<BatchHeader> last = read_batch_header(batches->back().bytes);
    if (!state_.succeeded(last.status())) {
      return;
    }
    send_append(*std::move(batches));
    next_ = last->next_offset();
    in_flight_.push_back(next_);
  }
  if (sent_commit_ < state_.commit) {
    send_append({});
  }
}

void RaftProgress::heartbeat() {
  if (needs_snapshot()) {
    send_snapshot();
  } else {
    send_append({});
  }
}

void RaftProgress::send_append(std::vector<SharedSlice> batches) {
  WEIR_ASSERT(match_ <= state_.log.end());
  WEIR_ASSERT(sent_commit_ <= state_.commit);
  sent_commit_ = state_.commit;
  state_.send(key_.id,
              protocol::RaftAppend{.epoch = state_.epoch(),
                                   .directory = key_.directory,
                                   .is_voter = has_voter(state_.log.voters(), key_),
                                   .previous_end = next_.value(),
                                   .previous_epoch = state_.log.epoch_before(next_).value(),
                                   .commit = state_.commit.value(),
                                   .batches = {std::move(batches)},
                                   .acknowledged = std::max(match_, Offset(0)).value(),
                                   .unknown_end = unknown_end_.value()});
}

// A follower that does not answer gets empty chunks, which cost nothing while it is down.
void RaftProgress::send_snapshot() {
  const std::size_t bytes =
      silence() < state_.config.election_timeout ? state_.config.message_bytes : 0;
  Result<RaftStorage::Chunk> chunk = state_.storage.read_snapshot(snapshot_position_, bytes);
  if (!state_.succeeded(chunk.status())) {
    return;
  }
  snapshot_end_ = chunk->id.end;  // if it is a newer one, the follower asks for position 0
  state_.send(key_.id, protocol::RaftSnapshot{.epoch = state_.epoch(),
                                              .directory = key_.directory,
                                              .is_voter = has_voter(state_.log.voters(), key_),
                                              .end = chunk->id.end.value(),
                                              .last_epoch = chunk->id.epoch.value(),
                                              .size = chunk->size,
                                              .position = snapshot_position_,
                                              .chunk = {std::move(chunk->bytes)}});
}

}  // namespace weir::log
