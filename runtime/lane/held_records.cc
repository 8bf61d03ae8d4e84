#include "runtime/lane/held_records.h"

#include <algorithm>
#include <iterator>
#include <tuple>

namespace weir::internal {

namespace {

constexpr std::size_t kLooksMax = 8;

}  // namespace

HeldRecords::HeldRecords(const HeldBlocks& blocks) {
  entries_.reserve(blocks.live());
  for (std::uint32_t id = 0; id < blocks.end(); ++id) {
    const HeldBlock& held = blocks[id];
    if (!held.block.records.empty()) {
      entries_.push_back({held.partition, held.block.records.front().offset, &held});
    }
  }
  std::sort(entries_.begin(), entries_.end(), [](const Entry& a, const Entry& b) {
    return std::tie(a.partition, a.first) < std::tie(b.partition, b.first);
  });
}

HeldRecords::Found HeldRecords::find(std::uint32_t partition, Offset offset) const {
  const auto behind =
      std::upper_bound(entries_.begin(), entries_.end(), std::tie(partition, offset),
                       [](const auto& wanted, const Entry& entry) {
                         return wanted < std::tie(entry.partition, entry.first);
                       });
  // Blocks of a hot session's records lie within others.
  std::size_t looks = kLooksMax;
  for (auto next = behind; next != entries_.begin() && looks > 0; --looks) {
    --next;
    if (next->partition != partition) {
      break;
    }
    if (const Found found = find_in(*next->held, offset); found.record != nullptr) {
      return found;
    }
  }
  return {};
}

HeldRecords::Found HeldRecords::find_in(const HeldBlock& held, Offset offset) {
  const RecordViews& records = held.block.records;
  const auto record =
      std::lower_bound(records.begin(), records.end(), offset,
                       [](const RecordView& view, Offset wanted) { return view.offset < wanted; });
  if (record == records.end() || record->offset != offset) {
    return {};
  }
  const auto index = static_cast<std::size_t>(record - records.begin());
  return {&*record, held.sessions.empty() ? record->key : held.sessions[index]};
}

}  // namespace weir::internal
