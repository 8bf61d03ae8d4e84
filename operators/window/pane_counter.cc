#include "operators/window/aligned_aggregator.h"

#include <algorithm>
#include <vector>

namespace weir::internal {
namespace {

// Counts the records of a key that share all their windows (a pane) with one lookup each, and adds
// the sum to those windows before one of them closes and before each commit. The store therefore
// holds whole windows for queries and for the changelog.
// Bounds: the sums are also added when their rows could fill a quarter of the store's memory.
class PaneCounter final : public AlignedAggregator {
 public:
  using AlignedAggregator::AlignedAggregator;

  void flush_buffered(Timestamp /*stream_time*/, bool /*early*/) override {
    Flow flow;
    for (const Sum& sum : sums_) {
      for (Timestamp start = sum.first; start <= sum.last; start += shape().advance_ms) {
        Entry* entry = checked(store_.find_or_load(sum.key, start));
        const NullableBytes stored = state::KeyValueStore::value(*entry);
        const Timestamp latest =
            stored.is_null() ? kNoTimestamp : state::KeyValueStore::timestamp(*entry);
        write(entry, start, add_count(stored, sum.count), std::max(latest, sum.latest), flow);
      }
      slots_[sum.slot] = 0;
    }
    sums_.clear();
    row_bytes_ = 0;
  }

 protected:
  void prefetch(std::span<const RecordView> /*records*/) override {}

  void add_to_windows(ByteView key, Timestamp first, Timestamp last, Flow& flow) override {
    const std::size_t slot = find_slot(key, first, last);
    if (slots_[slot] != 0) [[likely]] {
      Sum& sum = sums_[slots_[slot] - 1];
      ++sum.count;
      sum.latest = std::max(sum.latest, flow.record.timestamp);
      return;
    }
    sums_.push_back({std::string(key), first, last, 1, flow.record.timestamp, slot});
    slots_[slot] = static_cast<std::uint32_t>(sums_.size());
    const auto windows = static_cast<std::size_t>((last - first) / shape().advance_ms) + 1;
    row_bytes_ += windows * (sizeof(Entry) + key.size());
    if (row_bytes_ > rows().options().hot_bytes_max / 4) {
      flush_buffered(flow.record.stream_time, true);
    } else if (sums_.size() * kSlotsPerSum > slots_.size()) {
      grow();
    }
  }

 private:
  static constexpr std::size_t kSlotsPerSum = 8;

  struct Sum {
    std::string key;
    Timestamp first = 0;  // window starts
    Timestamp last = 0;
    std::int64_t count = 0;
    Timestamp latest = 0;
    std::size_t slot = 0;
  };

  // The slot of the sum, or the empty one where it belongs.
  std::size_t find_slot(ByteView key, Timestamp first, Timestamp last) const {
    constexpr std::uint64_t kGoldenRatio = 0x9e3779b97f4a7c15;
    const std::uint64_t hash =
        state::KeyValueStore::hash(key) + (static_cast<std::uint64_t>(last) * kGoldenRatio);
    const std::size_t mask = slots_.size() - 1;
    std::size_t slot = (hash >> 32U) & mask;
    for (; slots_[slot] != 0; slot = (slot + 1) & mask) {
      const Sum& sum = sums_[slots_[slot] - 1];
      if (sum.last == last && sum.first == first && sum.key == key) {
        break;
      }
    }
    return slot;
  }

  void grow() {
    slots_.assign(slots_.size() * 2, 0);
    std::uint32_t number = 0;
    for (Sum& sum : sums_) {
      sum.slot = find_slot(sum.key, sum.first, sum.last);
      slots_[sum.slot] = ++number;
    }
  }

  std::vector<Sum> sums_;
  std::vector<std::uint32_t> slots_ = std::vector<std::uint32_t>(kSlotsPerSum);  // index + 1, or 0
  std::size_t row_bytes_ = 0;
};

}  // namespace

std::unique_ptr<WindowLogic> make_pane_counter(const WindowParts& parts) {
  return std::make_unique<PaneCounter>(parts);
}

}  // namespace weir::internal
