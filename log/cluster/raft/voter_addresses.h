#pragma once

#include "log/cluster/net/node_context.h"
#include "log/format/metadata/voter_set.h"

#include <optional>

namespace weir::log {

// Tells the transport where the voters are. The metadata log and --voters can disagree, and either
// can be outdated. The log wins, unless this node has moved itself.
//
// Threading: confined to NodeContext::control.
class VoterAddresses {
 public:
  explicit VoterAddresses(NodeContext& context) : context_(context) {}

  // Once, before update(), with the voters that the directory has recorded.
  void start(const VoterSet& recorded);
  // Returns whether the voters have changed.
  bool update(const VoterSet& voters, const std::optional<Voter>& leader_hint);
  // While there is no leader: switches these voters between their two addresses.
  void try_others(const NodeIds& silent);

 private:
  void publish(const Voter& voter);

  NodeContext& context_;
  VoterSet voters_;
  std::optional<Voter> leader_hint_;
  bool tries_configured_ = false;
};

}  // namespace weir::log
