#pragma once

#include "log/format/metadata/partition_image.h"

#include <weir/runtime/bytes.h>
#include <weir/runtime/record.h>

#include <string>
#include <vector>

// The voters of the metadata quorum (KIP-853), and the control batches that record them.

namespace weir::log {

// One copy of the metadata log. A node with a new disk is another replica.
struct VoterKey {
  NodeId id = kNoNode;
  Uuid directory = {};
  friend auto operator<=>(const VoterKey&, const VoterKey&) = default;
};

struct Voter {
  VoterKey key;
  std::string host;
  std::uint16_t port = 0;
  friend bool operator==(const Voter&, const Voter&) = default;
};

using VoterSet = std::vector<Voter>;  // by node id

// Null if no voter has this node id.
const Voter* find_voter(const VoterSet& voters, NodeId id);
bool has_voter(const VoterSet& voters, const VoterKey& key);

// KRAFT_VERSION and KRAFT_VOTERS.
SharedBytes build_voters_batch(const VoterSet& voters, Timestamp now);
// LEADER_CHANGE. With `pins_voters`, the records of build_voters_batch() follow in the same batch.
SharedBytes build_leader_change_batch(NodeId leader, const VoterSet& voters,
                                      const NodeIds& granting, bool pins_voters, Timestamp now);
// Replaces `voters` if this control record is a KRAFT_VOTERS. Errors: kCorrupt.
Status read_voters_record(const RecordView& record, VoterSet& voters);

}  // namespace weir::log
