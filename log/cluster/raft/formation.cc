#include "log/cluster/raft/formation.h"

#include <weir/runtime/rng.h>

#include <algorithm>
#include <utility>

namespace weir::log {

Uuid formation_of(const VoterSet& first_voters) {
  std::uint64_t seed = 0;
  for (const Voter& voter : first_voters) {
    for (const std::uint8_t byte : voter.key.directory.bytes) {
      seed = Rng(seed ^ byte).next();
    }
  }
  return Rng(seed).uuid();
}

bool FormationCensus::note(const Peer& from, bool is_foreign, MonotonicTime now) {
  constexpr std::size_t kReportedMax = 1000;
  // A stranger that only has the id of a voter must not stop this node.
  if (const auto voter = config_.voters.find(from.id);
      voter != config_.voters.end() && voter->second.address() == from.address) {
    std::erase(members_, from.id);
    foreign_.erase(from.id);
    if (is_foreign) {
      foreign_.emplace(from.id, now);
    } else if (!from.formation.is_zero()) {
      members_.push_back(from.id);
    }
  }
  return is_foreign && reported_.size() < kReportedMax &&
         std::exchange(reported_[from.id], from.formation) != from.formation;
}

NodeIds FormationCensus::take_due(const VoterSet& recorded, MonotonicTime now) {
  NodeIds due;
  if (now < next_round_) {
    return due;
  }
  next_round_ = now + config_.election_timeout;
  for (const auto& [id, endpoint] : config_.voters) {
    if (id != self_ && find_voter(recorded, id) == nullptr &&
        std::ranges::find(members_, id) == members_.end()) {
      due.push_back(id);
    }
  }
  return due;
}

NodeIds FormationCensus::foreign_majority(MonotonicTime now) const {
  NodeIds recent;
  for (const auto& [id, heard] : foreign_) {
    if (now - heard < 4 * config_.election_timeout) {
      recent.push_back(id);
    }
  }
  return recent.size() > config_.voters.size() / 2 ? recent : NodeIds();
}

}  // namespace weir::log
