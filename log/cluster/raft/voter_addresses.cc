#include "log/cluster/raft/voter_addresses.h"

#include <weir/runtime/logger.h>

#include <map>
#include <set>
#include <string>

namespace weir::log {
namespace {

std::string address_of_voter(const Voter& voter) {
  return Endpoint{"", voter.host, voter.port}.address();
}

// A node's address is in its registration, and in the voter set if it is a voter.
std::map<NodeId, std::set<std::string>> recorded_addresses(const MetadataImage& image,
                                                           const VoterSet& voters) {
  std::map<NodeId, std::set<std::string>> addresses;
  for (const auto& [id, registered] : image.brokers()) {
    if (!registered.endpoints.empty() && registered.endpoints.back().name == kNodeListenerName) {
      addresses[id].insert(registered.endpoints.back().address());
    }
  }
  for (const Voter& voter : voters) {
    addresses[voter.key.id].insert(address_of_voter(voter));
  }
  return addresses;
}

}  // namespace

// A node that has moved never dials the former addresses, where the original of a restored cluster
// may still be running.
void VoterAddresses::start(const VoterSet& recorded) {
  auto addresses = context_.directory.metadata().read(
      [&recorded](const MetadataImage& image) { return recorded_addresses(image, recorded); });
  std::set<std::string> own = addresses[context_.id()];
  own.erase(context_.config.node_endpoint.address());
  if (const auto listed = context_.config.voters.find(context_.id());
      listed != context_.config.voters.end()) {
    own.erase(listed->second.address());
  }
  if (own.empty()) {
    return;
  }
  for (const auto& [id, endpoint] : context_.config.voters) {
    addresses[id].erase(endpoint.address());
    for (const std::string& former : addresses[id]) {
      context_.messenger.redirect(id, former, endpoint.address());
      WEIR_INFO(
          "this node has moved, so --voters replaces a recorded address voter={} recorded={} "
          "configured={}",
          id, former, endpoint.address());
    }
  }
}

void VoterAddresses::publish(const Voter& voter) {
  context_.messenger.set_address(voter.key.id, address_of_voter(voter));
}

bool VoterAddresses::update(const VoterSet& voters, const std::optional<Voter>& leader_hint) {
  const bool has_changed = voters != voters_;
  if (has_changed) {
    voters_ = voters;
    for (const Voter& voter : voters_) {
      publish(voter);
    }
  }
  if (leader_hint && leader_hint != leader_hint_) {
    leader_hint_ = leader_hint;
    publish(*leader_hint);
  }
  return has_changed;
}

// Nobody dials an observer, so one that stays while all voters move depends on this.
void VoterAddresses::try_others(const NodeIds& silent) {
  tries_configured_ = !tries_configured_;
  for (const Voter& voter : voters_) {
    const auto configured = context_.config.voters.find(voter.key.id);
    if (configured != context_.config.voters.end() && has_node(silent, voter.key.id)) {
      context_.messenger.set_address(
          voter.key.id, tries_configured_ ? configured->second.address() : address_of_voter(voter));
    }
  }
}

}  // namespace weir::log
