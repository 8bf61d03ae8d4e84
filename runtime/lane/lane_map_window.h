#pragma once

#include <weir/runtime/lane_map.h>

#include <cstddef>
#include <cstdint>
#include <unordered_map>

namespace weir::internal {

// A lane map lists so many unfinished records, or all within so many offsets, or else the first one
// of so many sessions.
struct LaneMapLimits {
  std::size_t records = 8'192;
  std::int64_t offsets = 0;
  std::size_t sessions = 512;

  // Whether a map that begins at `base` and lists `listed` records can add the one at `offset`.
  bool lists(std::size_t listed, Offset base, Offset offset) const {
    return listed < records || offset.value() - base.value() < offsets;
  }
  bool admit(const LaneMap& map) const {
    return map.heads.size() <= sessions &&
           (map.unfinished.empty() ||
            lists(map.unfinished.size() - 1, map.base, map.unfinished.back()));
  }
};

// For the backlogs of tenants. Such a map is slower to make, and needs kWideLaneMapBytes.
inline constexpr LaneMapLimits kWideLaneMap{.offsets = 7'000'000, .sessions = 65'536};
inline constexpr std::size_t kWideLaneMapBytes = 960U << 10U;

// Keeps the unfinished records of a partition within what one lane map can describe. Every commit
// then names all finished records, so none separates the records of a batch from their effects.
class LaneMapWindow {
 public:
  const LaneMapLimits& limits() const { return limits_; }
  void widen() { limits_ = kWideLaneMap; }

  // These are needed only with batches. `base`: the first unfinished offset.
  bool has_room_for(std::uint64_t session, Offset base, Offset offset) const {
    return limits_.lists(records_, base, offset) ||
           (is_counting_ &&
            sessions_.size() + (sessions_.contains(session) ? 0U : 1U) <= limits_.sessions);
  }
  void add(std::uint64_t session) {
    ++records_;
    if (is_counting_ && sessions_.size() > kWideLaneMap.sessions) {
      is_counting_ = false;
      sessions_ = {};
    }
    if (is_counting_) {
      ++sessions_[session];
    }
  }
  void remove(std::uint64_t session) {
    if (is_counting_ && --sessions_[session] == 0) {
      sessions_.erase(session);
    }
    is_counting_ = --records_ == 0 || is_counting_;
  }

 private:
  LaneMapLimits limits_;
  std::size_t records_ = 0;
  bool is_counting_ = true;  // false from more sessions than any map lists until all have finished
  std::unordered_map<std::uint64_t, std::uint32_t> sessions_;  // their records, by session_hash()
};

}  // namespace weir::internal
