#pragma once

#include "log/cluster/net/transport.h"
#include "log/format/metadata/voter_set.h"

#include <weir/runtime/clock.h>

#include <map>
#include <string>

namespace weir::log {

// Explains why the quorum has no leader, from who has recently sent messages. Pure.
//
// Threading: confined to its owner. Bounds: one entry per voter.
class LeaderlessReport {
 public:
  // A sender counts as running for `memory`.
  LeaderlessReport(VoterKey self, Duration memory) : self_(self), memory_(memory) {}

  // `voters` are the recorded ones, or else the configured ones, which have no directory ids.
  void note(const Peer& from, const VoterSet& voters, MonotonicTime now);
  // The other voters that are not running at all.
  NodeIds silent(const VoterSet& voters, MonotonicTime now) const;
  // The cause and the next step, if waiting for silent() voters is not the whole story; else empty.
  std::string obstacle(const VoterSet& voters, MonotonicTime now) const;

 private:
  struct Contact {
    Uuid directory;
    bool has_joined = false;
    MonotonicTime time{};
  };
  // Null unless it is running.
  const Contact* contact(NodeId node, MonotonicTime now) const;

  const VoterKey self_;
  const Duration memory_;
  std::map<NodeId, Contact> contacts_;
};

}  // namespace weir::log
