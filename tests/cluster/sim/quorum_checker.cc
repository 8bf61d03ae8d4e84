#include "tests/cluster/sim/quorum_checker.h"

#include "log/format/metadata/metadata_batch.h"
#include "log/format/protocol/raft_messages.h"

#include <weir/runtime/crc32c.h>

#include <algorithm>

namespace weir::log::sim {
namespace {

std::uint32_t crc_of(const MetadataImage& image) {
  std::uint32_t crc = 0;
  for (const MetadataRecord& record : image.records()) {
    crc = crc32c_extend(crc, encode_metadata_record(record));
  }
  return crc;
}

}  // namespace

void QuorumChecker::observe(SimNode& node) {
  Watched& watched = watched_[node.id()];
  if (watched.life != node.life()) {
    watched = {.life = node.life(), .log_end = kNoOffset, .most_durable = watched.most_durable};
  }
  Partition& log = node.directory().metadata_store().log();
  const PartitionOffsets offsets = log.offsets();
  watched.most_durable = std::max(watched.most_durable, log.durable_end());
  const Quorum& quorum = node.cluster().quorum();
  const Offset applied = node.has_started_quorum() ? quorum.applied_offset() : Offset(0);
  if (offsets.log_end != watched.log_end || applied != watched.applied) {
    if (watched.log_end != kNoOffset && offsets.log_start > watched.log_end) {
      simulation_.count("installed snapshots");
    }
    watched.log_end = offsets.log_end;
    read_tail(watched, log);
  }
  if (node.disk().power_is_off() || node.has_failed()) {
    return;  // the task may have ended anywhere
  }
  if (applied != watched.applied) {
    follow(node, watched, applied);
  }
  if (node.has_started_quorum() && quorum.leader() == node.id()) {
    const bool is_newest = leaders_.empty() || quorum.epoch() >= leaders_.rbegin()->first;
    WEIR_SIM_CHECK(simulation_, !is_newest || offsets.log_end >= history_.metadata_end,
                   "the leader of the quorum has all committed metadata",
                   "node {} ends at {} instead of {}", node.id(), offsets.log_end.value(),
                   history_.metadata_end.value());
    note_leader(node.id(), quorum.epoch());
  }
}

void QuorumChecker::read_tail(Watched& watched, Partition& log) {
  Offset from = std::max(watched.applied, log.offsets().log_start);
  watched.tail.erase(watched.tail.lower_bound(from), watched.tail.end());
  while (from < watched.log_end) {
    const Result<FetchResult> read = log.read(from, 1U << 20U, FetchIsolation::kLogEnd);
    if (!read.ok() || read->batches.empty()) {
      return;
    }
    for (const FetchedBatch& batch : read->batches) {
      watched.tail[batch.header.base_offset] = batch.bytes;
    }
    from = read->next_offset;
  }
}

void QuorumChecker::follow(SimNode& node, Watched& watched, Offset applied) {
  const Offset snapshot_end = node.directory().metadata_store().snapshot().end;
  WEIR_SIM_CHECK(simulation_,
                 applied > watched.applied && applied <= std::max(watched.log_end, snapshot_end),
                 "a node applies metadata from its log or a snapshot, in order",
                 "node {} goes from {} to {}; its log ends at {}", node.id(),
                 watched.applied.value(), applied.value(), watched.log_end.value());
  watched.applied = applied;
  const Offset log_start = node.directory().metadata_store().log().offsets().log_start;
  for (; !watched.tail.empty() && watched.tail.begin()->first < applied;
       watched.tail.erase(watched.tail.begin())) {
    const auto& [base, batch] = *watched.tail.begin();
    const Offset end = read_batch_header(batch.bytes)->next_offset();
    if (base == history_.metadata_end) {
      commit(node, batch.bytes);
    } else if (base >= log_start) {  // otherwise a snapshot may have replaced it
      const auto known = committed_.find(end);
      WEIR_SIM_CHECK(
          simulation_, known != committed_.end() && known->second.batch_crc == crc32c(batch.bytes),
          "all nodes apply the same metadata", "node {} at offset {}", node.id(), base.value());
    }
  }
  const auto known = committed_.find(applied);
  WEIR_SIM_CHECK(simulation_,
                 known != committed_.end() &&
                     known->second.image_crc == node.directory().metadata().read(crc_of),
                 "a node's image is the replay of the committed metadata",
                 "node {} at offset {}; {} are committed", node.id(), applied.value(),
                 history_.metadata_end.value());
}

void QuorumChecker::commit(SimNode& node, ByteView batch) {
  const Offset end = read_batch_header(batch)->next_offset();
  const auto voters = static_cast<std::size_t>(std::ranges::count(
      node.cluster().quorum().status().members, true, &QuorumStatus::Member::is_voter));
  const auto holders = static_cast<std::size_t>(std::ranges::count_if(
      watched_, [end](const auto& one) { return one.second.most_durable >= end; }));
  const bool is_standalone = read_batch_header(batch)->leader_epoch <= LeaderEpoch(1);
  WEIR_SIM_CHECK(simulation_, is_standalone || holders > std::min(voters, voters_) / 2,
                 "committed metadata is on the disks of a majority",
                 "offset {} is on {} disks, and there are {} voters", end.value(), holders, voters);
  voters_ = voters;
  controller_.commit(decode_metadata_batch(batch).value().records);
  history_.metadata_end = end;
  committed_[end] = {crc32c(batch), crc_of(history_.image)};
}

void QuorumChecker::note_leader(NodeId node, LeaderEpoch epoch) {
  const auto [known, is_new] = leaders_.try_emplace(epoch, node);
  WEIR_SIM_CHECK(simulation_, known->second == node, "an epoch of the quorum has one leader",
                 "epoch {}: nodes {} and {}", epoch.value(), known->second, node);
  if (is_new) {
    simulation_.count("controller elections");
  }
}

void QuorumChecker::note_epoch(const Peer& sender, std::int32_t epoch) {
  std::int32_t& highest = sent_epochs_[sender.directory];
  WEIR_SIM_CHECK(simulation_, epoch >= highest, "a node never returns to an earlier epoch",
                 "node {} sends epoch {} after {}", sender.id, epoch, highest);
  highest = epoch;
}

void QuorumChecker::note_vote(const Peer& voter, std::int32_t epoch, NodeId candidate) {
  note_epoch(voter, epoch);
  const NodeId first = votes_.try_emplace({voter.directory, epoch}, candidate).first->second;
  WEIR_SIM_CHECK(simulation_, first == candidate, "a node votes once in an epoch",
                 "node {} votes for {} and {} in epoch {}", voter.id, first, candidate, epoch);
}

void QuorumChecker::observe(const Envelope& envelope) {
  const Peer& sender = envelope.from;
  if (const auto append = envelope.as<protocol::RaftAppend>()) {
    note_epoch(sender, append->epoch);
    note_leader(sender.id, LeaderEpoch(append->epoch));
    for (const SharedSlice& slice : append->batches.slices) {
      for (ByteView rest = slice.bytes; !rest.empty();) {
        const BatchHeader header = read_batch_header(rest).value();
        const auto known =
            sent_batches_.try_emplace({header.leader_epoch, header.base_offset}, header.crc).first;
        WEIR_SIM_CHECK(simulation_, known->second == header.crc,
                       "an epoch and an offset identify one metadata batch", "epoch {}, offset {}",
                       header.leader_epoch.value(), header.base_offset.value());
        rest.remove_prefix(header.size_bytes());
      }
    }
  } else if (const auto ack = envelope.as<protocol::RaftAck>()) {
    note_epoch(sender, ack->epoch);
  } else if (const auto announce = envelope.as<protocol::RaftAnnounce>()) {
    note_epoch(sender, announce->epoch);
  } else if (const auto vote = envelope.as<protocol::RaftVote>(); vote && !vote->is_pre_vote) {
    note_vote(sender, vote->epoch, sender.id);
  } else if (const auto reply = envelope.as<protocol::RaftVoteReply>();
             reply && reply->is_granted && !reply->is_pre_vote) {
    note_vote(sender, reply->epoch, envelope.to);
  }
}

}  // namespace weir::log::sim
