#include "log/cluster/raft/formation.h"

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

// A recovery keeps the bytes before this position, and counts up the two at it.
constexpr std::size_t kGenerationAt = 8;

unsigned generation_of(const Uuid& formation) {
  return (formation.bytes[kGenerationAt] * 256U) + formation.bytes[kGenerationAt + 1];
}

}  // namespace

Uuid successor_of(const Uuid& previous, Rng& rng) {
  Uuid next = rng.uuid();
  std::copy_n(previous.bytes.begin(), kGenerationAt, next.bytes.begin());
  const unsigned generation = generation_of(previous) + 1;
  next.bytes[kGenerationAt] = static_cast<std::uint8_t>(generation >> 8U);
  next.bytes[kGenerationAt + 1] = static_cast<std::uint8_t>(generation);
  return next;
}

// The generation starts at a random value, so it is compared as a serial number (RFC 1982).
bool supersedes(const Uuid& formation, const Uuid& other) {
  const unsigned distance = (generation_of(formation) - generation_of(other)) & 0xffffU;
  return std::equal(formation.bytes.begin(), formation.bytes.begin() + kGenerationAt,
                    other.bytes.begin()) &&
         distance > 0 && distance < 0x8000U;
}

Uuid formation_of(const VoterSet& first_voters) {
  std::uint64_t seed = 0;
  for (const Voter& voter : first_voters) {
    for (const std::uint8_t byte : voter.key.directory.bytes) {
      seed = Rng(seed ^ byte).next();
    }
  }
  return Rng(seed).uuid();
}

bool FormationCensus::is_configured(const Peer& from) const {
  const auto voter = config_.voters.find(from.id);
  return voter != config_.voters.end() && voter->second.address() == from.address;
}

bool FormationCensus::note(const Peer& from, bool is_foreign, MonotonicTime now) {
  // A stranger that only has the id of a voter must not stop this node.
  if (is_configured(from)) {
    std::erase(members_, from.id);
    foreign_.erase(from.id);
    if (is_foreign) {
      foreign_.emplace(from.id, now);
    } else if (!from.formation.is_zero()) {
      members_.push_back(from.id);
    }
  }
  return is_foreign && is_news(from);
}

bool FormationCensus::is_news(const Peer& from) {
  constexpr std::size_t kReportedMax = 1000;
  return reported_.size() < kReportedMax &&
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
