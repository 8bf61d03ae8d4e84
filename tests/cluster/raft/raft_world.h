#pragma once

#include "log/cluster/raft/raft_core.h"
#include "log/format/metadata/metadata_batch.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>

// Raft cores on modelled disks and a modelled network, with the invariants checked after each input.

namespace weir::log::raft_test {

using std::chrono::milliseconds;

// A state machine's state is the concatenation of all its batches, so a snapshot holds just those.
struct Disk final : RaftStorage {
  Status save(const ElectionState& state) override {
    WEIR_TRY(room());
    EXPECT_GE(state.epoch, election.epoch);
    EXPECT_TRUE(state.epoch > election.epoch || election.voted.id == kNoNode ||
                election.voted == state.voted);
    election = state;
    return {};
  }
  Status append(const SharedSlice& batch) override {
    WEIR_TRY(room());
    entries.push_back(parse_raft_entries({batch}, end()).value().front());
    return {};
  }
  Status truncate(Offset to) override {
    WEIR_TRY(room());
    EXPECT_GE(to, applied) << "a committed entry is truncated";
    cut(to);
    return {};
  }
  Offset durable_end() const override { return durable; }
  Result<std::vector<SharedSlice>> read(Offset from, std::size_t bytes_max) override {
    EXPECT_GE(from, snapshot.end);
    std::vector<SharedSlice> batches;
    std::size_t bytes = 0;
    for (auto at = std::ranges::lower_bound(entries, from, {}, &RaftEntry::base);
         at != entries.end() && bytes < bytes_max; ++at) {
      EXPECT_TRUE(bytes > 0 || at->base == from);
      batches.push_back(at->bytes);
      bytes += at->bytes.bytes.size();
    }
    return batches;
  }
  Result<Chunk> read_snapshot(std::int64_t position, std::size_t bytes_max) override {
    const std::size_t from = std::min(snapshot_bytes.size(), static_cast<std::size_t>(position));
    return Chunk{snapshot, std::ssize(snapshot_bytes), snapshot_bytes.substr(from, bytes_max)};
  }
  Result<VoterSet> install_snapshot(const SnapshotId& id, ByteView bytes) override {
    WEIR_TRY(room());
    EXPECT_GT(id.end, applied);
    const SharedBytes copy = SharedBytes::copy_of(bytes);
    entries = parse_raft_entries({{copy, copy.view()}}, Offset(0)).value();
    EXPECT_EQ(id, (SnapshotId{end(), entries.back().epoch})) << "KAFKA-14618";
    durable = id.end;
    snapshot = id;
    snapshot_bytes = bytes;
    ++installs;
    return log_below(id.end).voters();
  }

  Status room() const { return is_full ? Status(Error(Errc::kNoSpace, "full")) : Status(); }
  Offset end() const { return entries.empty() ? Offset(0) : entries.back().end; }
  void cut(Offset to) {
    std::erase_if(entries, [to](const RaftEntry& entry) { return entry.end > to; });
    durable = std::min(durable, end());
  }
  RaftLog log_below(Offset limit) const {
    RaftLog log({}, {});
    for (const RaftEntry& entry : entries) {
      if (entry.end <= limit) {
        log.add(entry);
      }
    }
    return log;
  }
  void take_snapshot() {
    snapshot = {applied, log_below(applied).last_epoch()};
    snapshot_bytes.clear();
    for (const RaftEntry& entry : entries) {
      snapshot_bytes += entry.end <= applied ? entry.bytes.bytes : ByteView();
    }
  }
  bool holds(const RaftEntry& entry, Offset limit) const {
    const auto own = std::ranges::lower_bound(entries, entry.base, {}, &RaftEntry::base);
    return own != entries.end() && own->end <= limit && own->bytes.bytes == entry.bytes.bytes;
  }

  ElectionState election;
  std::vector<RaftEntry> entries;  // from offset 0, also below the snapshot
  Offset durable;
  Offset applied;
  SnapshotId snapshot;
  std::string snapshot_bytes;
  bool is_full = false;
  bool is_slow = false;  // it syncs only on request
  int installs = 0;
};

struct Node {
  VoterKey key;
  Disk* disk = nullptr;
  std::unique_ptr<RaftCore> core;  // null while it is down
  MonotonicTime next_tick{};
  bool is_founder = false;
};

struct Packet {
  VoterKey from;
  RaftOutput output;
};

inline SharedBytes numbered_batch(int number) {
  const std::vector<MetadataRecord> records(static_cast<std::size_t>(1 + number % 3),
                                            FeatureLevelMetadataRecord{std::to_string(number), 1});
  return encode_metadata_batch(records, 0).value();
}

struct World {
  // Nodes 1 to `voters` are configured as voters, and the others are observers.
  explicit World(NodeId voters, NodeId observers = 0, std::uint64_t seed = 1) : rng(seed) {
    for (NodeId id = 1; id <= voters; ++id) {
      configured.push_back({{id}, fmt::format("node{}", id), 9093});
    }
    for (NodeId id = 1; id <= voters + observers; ++id) {
      wipe(id);
      start(id);
    }
  }

  RaftCore& core(NodeId id) { return *nodes.at(id).core; }
  Disk& disk(NodeId id) { return *nodes.at(id).disk; }
  void wipe(NodeId id) {
    const VoterKey key{id, rng.uuid()};
    nodes[id] = Node{key, &disks[key], nullptr};
  }
  void start(NodeId id) {
    Node& node = nodes.at(id);
    Disk& own = *node.disk;
    RaftLog log = own.log_below(own.end());
    log.trim(own.snapshot.end);
    own.applied = own.snapshot.end;
    const RaftConfig config{node.key, configured, node.is_founder, milliseconds(400), rng.next(),
                            400,      3};
    node.core = std::make_unique<RaftCore>(
        RaftState{config, own, std::move(log), own.election, own.applied, now});
    node.next_tick = now;
  }
  void cut_power(NodeId id) {
    nodes.at(id).core.reset();
    disk(id).cut(Offset(rng.between(disk(id).durable.value(), disk(id).end().value())));
    disk(id).durable = disk(id).end();
  }
  void sync(NodeId id) {
    disk(id).durable = disk(id).end();
    input(id, [](RaftCore& one) { one.on_durable(); });
  }
  void isolate(NodeId id) {
    for (const auto& [other, node] : nodes) {
      blocked.insert({{id, other}, {other, id}});
    }
  }
  // The leader of the highest epoch.
  NodeId leader() {
    NodeId found = kNoNode;
    for (const auto& [id, node] : nodes) {
      if (node.core && node.core->leader() == id &&
          (found == kNoNode || core(found).epoch() < node.core->epoch())) {
        found = id;
      }
    }
    return found;
  }
  Offset propose(NodeId id) {
    Offset end = kNoOffset;
    input(id, [&](RaftCore& one) {
      const Result<Offset> proposed = one.propose(numbered_batch(++proposals));
      end = proposed.ok() ? *proposed : kNoOffset;
    });
    return end;
  }
  void deliver(const Packet& packet) {
    input(packet.output.to,
          [&](RaftCore& one) { one.receive(packet.from, packet.output.message); });
  }

  void run(int millis) {
    for (int i = 0; i < millis / 10; ++i) {
      now += milliseconds(10);
      for (auto& [id, node] : nodes) {
        if (MonotonicTime& next = node.next_tick; now >= next) {
          input(id, [&](RaftCore& one) { next = now + one.tick(); });
        }
        if (node.core && !node.disk->is_slow && node.disk->durable < node.disk->end() &&
            rng.chance(1, 2)) {
          sync(id);
        }
      }
      while (!network.empty() && network.begin()->first <= now) {
        deliver(network.extract(network.begin()).mapped());
      }
    }
  }

  void input(NodeId id, const std::function<void(RaftCore&)>& action) {
    Node& node = nodes.at(id);
    if (!node.core || node.core->failure()) {
      return;
    }
    const Offset commit = node.core->commit();
    node.core->set_time(now, 0);
    action(*node.core);
    EXPECT_GE(node.core->commit(), commit);
    EXPECT_EQ(node.core->log().end(), node.disk->end());
    EXPECT_LE(node.core->commit(), node.disk->end());
    check_leader(node);
    check_commit(node);
    for (RaftOutput& output : node.core->take_outbox()) {
      check_message(node, output);
      transmit({node.key, std::move(output)});
    }
  }

  void transmit(const Packet& packet) {
    if (keeps_history) {
      history.push_back(packet);
    }
    if (blocked.contains({packet.from.id, packet.output.to}) || rng.chance(loss_percent, 100)) {
      return;
    }
    network.emplace(now + milliseconds(rng.between(1, loss_percent > 0 ? 40 : 1)), packet);
    if (rng.chance(loss_percent, 200)) {
      network.emplace(now + milliseconds(rng.between(1, 3000)), packet);
    }
  }

  // One leader per epoch and start, and it has all that earlier epochs committed.
  void check_leader(const Node& node) {
    const RaftLeader* leadership = node.core->leadership();
    if (leadership == nullptr) {
      return;
    }
    const LeaderEpoch epoch = node.core->epoch();
    const std::pair identity(node.key, leadership->first_end());
    const auto [known, is_new] = leaders.emplace(epoch, identity);
    EXPECT_TRUE(known->second == identity) << "two leaders in epoch " << epoch.value();
    EXPECT_GE(epoch, LeaderEpoch(2));
    if (is_new && epoch > newest_committer && !committed.empty()) {
      EXPECT_TRUE(node.disk->holds(committed.back(), node.disk->end()));
    }
  }

  void check_commit(const Node& node) {
    Disk& own = *node.disk;
    const Offset commit = node.core->commit();
    for (auto at = std::ranges::lower_bound(own.entries, own.applied, {}, &RaftEntry::base);
         at != own.entries.end() && at->end <= commit; ++at) {
      const auto index = static_cast<std::size_t>(at - own.entries.begin());
      if (index == committed.size()) {
        check_majority(node, *at);
        committed.push_back(*at);
        newest_committer = std::max(newest_committer, node.core->epoch());
      }
      ASSERT_TRUE(committed.at(index).bytes.bytes == at->bytes.bytes)
          << "offset " << at->base.value();
    }
    own.applied = std::max(own.applied, std::min(commit, own.durable));
  }

  // The leader may have changed the voters right after the commit.
  void check_majority(const Node& node, const RaftEntry& entry) {
    const auto has_majority = [&](const VoterSet& voters) {
      const auto holds = [&](const Voter& one) {
        return disks[one.key].holds(entry, disks[one.key].durable);
      };
      return std::ranges::count_if(voters, holds) > std::ssize(voters) / 2;
    };
    const RaftLog& log = node.core->log();
    // A leader resigns as soon as it has committed its own removal.
    EXPECT_TRUE(node.core->leadership() != nullptr || !has_voter(log.voters(), node.key));
    EXPECT_TRUE(has_majority(log.voters()) || has_majority(log.voters_at(node.core->commit())));
  }

  static void check_message(const Node& node, const RaftOutput& output) {
    const Disk& own = *node.disk;
    if (const auto* ack = std::get_if<protocol::RaftAck>(&output.message)) {
      EXPECT_LE(Offset(ack->durable), own.durable);
      EXPECT_EQ(LeaderEpoch(ack->epoch), own.election.epoch);
    } else if (const auto* reply = std::get_if<protocol::RaftVoteReply>(&output.message)) {
      EXPECT_TRUE(
          reply->is_pre_vote || !reply->is_granted ||
          (own.election.voted.id == output.to && own.election.epoch.value() == reply->epoch));
    } else if (const auto* vote = std::get_if<protocol::RaftVote>(&output.message)) {
      EXPECT_TRUE(vote->is_pre_vote ||
                  own.election == (ElectionState{LeaderEpoch(vote->epoch), node.key}));
    }
  }

  Rng rng;
  VoterSet configured;
  std::map<VoterKey, Disk> disks;  // also the wiped ones
  std::map<NodeId, Node> nodes;
  MonotonicTime now{};
  std::multimap<MonotonicTime, Packet> network;
  std::set<std::pair<NodeId, NodeId>> blocked;
  std::uint32_t loss_percent = 0;  // also causes delay and duplicates
  bool keeps_history = false;
  std::vector<Packet> history;
  int proposals = 0;

  std::map<LeaderEpoch, std::pair<VoterKey, Offset>> leaders;
  std::vector<RaftEntry> committed;
  LeaderEpoch newest_committer;
};

}  // namespace weir::log::raft_test
