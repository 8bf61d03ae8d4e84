#include "operators/app/output_backlog.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace weir::internal {

void OutputBacklog::add(Stamp highest, std::size_t bytes) {
  constexpr std::size_t kEntriesPerAllowance = 256;
  if (bytes == 0) {
    return;
  }
  open_highest_ = open_bytes_ == 0 ? highest : std::max(open_highest_, highest);
  open_bytes_ += bytes;
  if (open_bytes_ > bytes_max_ / kEntriesPerAllowance) {
    bytes_ += open_bytes_;
    entries_.emplace(open_highest_, Entry{std::exchange(open_bytes_, 0), commits_ + 1});
  }
}

void OutputBacklog::inherit(Stamp highest) {
  if (highest == kUnstamped) {
    return;
  }
  entries_.emplace(highest, Entry{bytes_max_ + 1, commits_, true});
  const auto is_inherited = [](const auto& entry) { return entry.second.is_inherited; };
  if (std::ranges::count_if(entries_, is_inherited) <= 2) {
    bytes_ += bytes_max_ + 1;
    return;
  }
  const auto lowest = std::ranges::find_if(entries_, is_inherited);
  entries_.erase(std::ranges::find_if(std::next(lowest), entries_.end(), is_inherited));
}

bool OutputBacklog::acknowledge(Stamp next, std::uint64_t commits) {
  const std::size_t before = bytes_;
  for (auto at = entries_.begin(); at != entries_.end() && at->first < next;) {
    if (at->second.commits <= commits) {
      bytes_ -= at->second.bytes;
      at = entries_.erase(at);
    } else {
      ++at;
    }
  }
  return bytes_ != before;
}

Stamp OutputBacklog::limit() const {
  if (bytes_ <= bytes_max_) {
    return kStampMax;
  }
  std::size_t below = 0;
  for (const auto& [stamp, entry] : entries_) {
    below += entry.bytes;
    if (below > bytes_max_) {
      return stamp;
    }
  }
  return kStampMax;
}

}  // namespace weir::internal
