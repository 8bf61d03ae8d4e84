#include "log/storage/partition/tail_cache.h"

#include <weir/runtime/assert.h>

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

// Above this share of unused capacity a copy is cheaper than the memory it keeps.
constexpr std::size_t kWasteMax = 4;
// The entry of a tiny batch takes more memory than its bytes. Without this bound, the caches of
// quiet partitions would grow for hours, to several times what they count.
constexpr std::size_t kTailBatchesMax = 512;

}  // namespace

void TailCache::push(SharedBytes batch, const BatchHeader& header) {
  if (batch.capacity() / kWasteMax > batch.size()) {
    batch = SharedBytes::copy_of(batch.view());
  }
  const ByteView bytes = batch.view();
  push_slice({std::move(batch), bytes}, header);
}

SharedSlice TailCache::without_waste(const SharedSlice& bytes) {
  if (bytes.owner && bytes.owner.capacity() / kWasteMax <= bytes.bytes.size()) {
    return bytes;
  }
  const SharedBytes copy = SharedBytes::copy_of(bytes.bytes);
  return {copy, copy.view()};
}

void TailCache::push_slice(SharedSlice batch, const BatchHeader& header) {
  if (!entries_) {
    entries_.emplace();
  }
  WEIR_ASSERT(entries_->empty() || entries_->back().header.next_offset() == header.base_offset);
  if (!entries_->empty() && entries_->back().batch.owner.data() == batch.owner.data()) {
    bytes_ -= std::exchange(entries_->back().counted, 0);
  }
  const std::size_t capacity = batch.owner.capacity();
  bytes_ += capacity;
  entries_->push_back({std::move(batch), header, capacity});
  while ((bytes_ > bytes_max_ && !entries_->empty()) || entries_->size() > kTailBatchesMax) {
    WEIR_ASSERT(bytes_ >= entries_->front().counted);
    bytes_ -= entries_->front().counted;
    entries_->pop_front();
  }
  charge_.set(bytes_);
}

bool TailCache::collect(Offset from, Offset limit, std::size_t bytes_max,
                        std::vector<FetchedBatch>& out) const {
  if (!entries_ || entries_->empty() || from < entries_->front().header.base_offset) {
    return false;
  }
  auto next = std::upper_bound(
      entries_->begin(), entries_->end(), from,
      [](Offset value, const Entry& entry) { return value < entry.header.base_offset; });
  std::size_t bytes = 0;
  for (--next; next != entries_->end(); ++next) {
    bytes += next->batch.bytes.size();
    if (next->header.next_offset() > limit || (!out.empty() && bytes > bytes_max)) {
      break;
    }
    out.push_back({next->batch, next->header, true});
  }
  return true;
}

void TailCache::drop_below(Offset end) {
  while (entries_ && !entries_->empty() && entries_->front().header.next_offset() <= end) {
    WEIR_ASSERT(bytes_ >= entries_->front().counted);
    bytes_ -= entries_->front().counted;
    entries_->pop_front();
  }
  charge_.set(bytes_);
}

void TailCache::clear() {
  entries_.reset();
  bytes_ = 0;
  charge_.set(0);
}

}  // namespace weir::log
