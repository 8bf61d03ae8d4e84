#include "log/cluster/raft/leaderless_report.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace weir::log {

void LeaderlessReport::note(const Peer& from, const VoterSet& voters, MonotonicTime now) {
  if (find_voter(voters, from.id) != nullptr) {
    contacts_[from.id] = {from.directory, !from.formation.is_zero(), now};
  }
}

const LeaderlessReport::Contact* LeaderlessReport::contact(NodeId node, MonotonicTime now) const {
  const auto found = contacts_.find(node);
  return found != contacts_.end() && now - found->second.time <= memory_ ? &found->second : nullptr;
}

NodeIds LeaderlessReport::silent(const VoterSet& voters, MonotonicTime now) const {
  NodeIds found;
  for (const Voter& voter : voters) {
    if (voter.key.id != self_.id && contact(voter.key.id, now) == nullptr) {
      found.push_back(voter.key.id);
    }
  }
  return found;
}

std::string LeaderlessReport::obstacle(const VoterSet& voters, MonotonicTime now) const {
  NodeIds members;   // of a cluster that this node has not joined
  NodeIds replaced;  // they run on another directory than the voter's
  for (const Voter& voter : voters) {
    const Contact own{self_.directory, false, now};
    const Contact* const heard = voter.key.id == self_.id ? &own : contact(voter.key.id, now);
    if (heard == nullptr) {
      continue;
    }
    if (voter.key.directory.is_zero()) {
      if (heard->has_joined) {
        members.push_back(voter.key.id);
      }
    } else if (heard->directory != voter.key.directory) {
      replaced.push_back(voter.key.id);
    }
  }
  constexpr std::string_view kWayOut =
      "start a majority of the voters on their own directories, or if those are lost, stop the "
      "node with the newest data and run `weir cluster recover` on its directory";
  if (!members.empty()) {
    return fmt::format(
        "the nodes [{}] belong to an existing cluster, which this node can join only when it has a "
        "leader; {}",
        fmt::join(members, ","), kWayOut);
  }
  if (!replaced.empty()) {
    return fmt::format("the nodes [{}] run on new or restored directories and cannot vote; {}",
                       fmt::join(replaced, ","), kWayOut);
  }
  return {};
}

}  // namespace weir::log
