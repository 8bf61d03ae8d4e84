#pragma once

#include <cstddef>
#include <cstdint>
#include <unordered_map>

namespace weir::internal {

// A lane map lists so many unfinished records, or else the first one of so many sessions.
inline constexpr std::size_t kMappedRecordsMax = 8'192;
inline constexpr std::size_t kMappedSessionsMax = 512;

// Keeps the unfinished records of a partition within what one lane map can describe. Every commit
// then names all finished records, so none separates the records of a batch from their effects.
class LaneMapWindow {
 public:
  bool has_room_for(std::uint64_t session) const {
    return records_ < kMappedRecordsMax ||
           sessions_.size() + (sessions_.contains(session) ? 0U : 1U) <= kMappedSessionsMax;
  }
  void add(std::uint64_t session) {
    ++records_;
    ++sessions_[session];
  }
  void remove(std::uint64_t session) {
    --records_;
    if (--sessions_[session] == 0) {
      sessions_.erase(session);
    }
  }

 private:
  std::size_t records_ = 0;
  std::unordered_map<std::uint64_t, std::uint32_t> sessions_;  // their records, by session_hash()
};

}  // namespace weir::internal
