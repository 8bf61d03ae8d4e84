#include "operators/task/staged_records.h"

#include <algorithm>
#include <utility>

namespace weir::internal {

void StagedRecords::add(RecordBlock block) {
  size_ += block.records.size();
  blocks_.push_back(std::move(block));
}

std::span<RecordView> StagedRecords::front(std::size_t records_max) {
  const std::span<RecordView> rest = std::span(blocks_.front().records).subspan(head_);
  return rest.first(std::min(rest.size(), records_max));
}

RecordBlock StagedRecords::take(std::size_t count) {
  RecordBlock& first = blocks_.front();
  const auto begin = first.records.begin() + static_cast<std::ptrdiff_t>(head_);
  const auto end = begin + static_cast<std::ptrdiff_t>(count);
  size_ -= count;
  RecordBlock taken;
  if (end == first.records.end()) {
    first.records.erase(first.records.begin(), begin);
    taken = std::move(first);
    blocks_.pop_front();
    head_ = 0;
    return taken;
  }
  taken.leader_epoch = first.leader_epoch;
  taken.next_offset = end->offset;
  taken.records.assign(begin, end);
  taken.owner = first.owner;
  head_ += count;
  return taken;
}

}  // namespace weir::internal
