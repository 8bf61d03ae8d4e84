#include "operators/session/session_turns.h"

#include <algorithm>
#include <bit>
#include <utility>

namespace weir::internal {
namespace {

constexpr std::size_t kTurnSlotsMin = 256;

}  // namespace

SessionTurns::Needs SessionTurns::needs_of(PartitionId partition) const {
  return partition == lead_ || is_committed(lead_, lead_end_) ? Needs() : Needs{{lead_, lead_end_}};
}

bool SessionTurns::is_committed(PartitionId partition, Offset end) const {
  const auto found = committed_.find(partition);
  return (found == committed_.end() ? kNoOffset : found->second) >= end;
}

SessionTurns::Claim& SessionTurns::slot_of(std::uint64_t session_hash) {
  const std::size_t mask = claims_.size() - 1;
  std::size_t slot = session_hash & mask;
  while (claims_[slot].end != kNoOffset && claims_[slot].session_hash != session_hash) {
    slot = (slot + 1) & mask;
  }
  return claims_[slot];
}

void SessionTurns::rebuild() {
  std::vector<Claim> open = std::exchange(claims_, {});
  std::erase_if(open, [this](const Claim& claim) {
    return claim.end == kNoOffset || is_committed(claim.partition, claim.end);
  });
  claims_.resize(std::bit_ceil(std::max(kTurnSlotsMin, 4 * open.size())));
  used_ = open.size();
  for (const Claim& claim : open) {
    slot_of(claim.session_hash) = claim;
  }
}

void SessionTurns::claim(std::uint64_t session_hash, PartitionId partition, Offset offset,
                         Needs& needs) {
  if (2 * used_ >= claims_.size()) {
    rebuild();
  }
  Claim& last = slot_of(session_hash);
  if (last.end == kNoOffset) {
    ++used_;
  } else if (last.partition != partition) [[unlikely]] {
    Offset& need = needs.try_emplace(last.partition, last.end).first->second;
    need = std::max(need, last.end);
  }
  last = {session_hash, offset.next(), partition};
}

void SessionTurns::settle(Needs& needs) const {
  std::erase_if(needs, [this](const auto& need) { return is_committed(need.first, need.second); });
}

}  // namespace weir::internal
