#include "operators/window/aligned_aggregator.h"

#include <weir/operators/internal/key_numbers.h>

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
    if (sums_.empty()) {
      return;
    }
    Flow flow;
    for (std::size_t number = 0; number < sums_.size(); ++number) {
      if (number % kSumsLoadedTogether == 0 && rows().may_be_checkpointed()) {
        load_sums(number);
      }
      prefetch_rows(number + (2 * kSumsAhead), &state::KeyValueStore::prefetch);
      prefetch_rows(number + kSumsAhead, &state::KeyValueStore::prefetch_entry);
      const Sum& sum = sums_[number];
      for (Timestamp start = sum.first; start <= sum.last; start += shape().advance_ms) {
        Entry* entry = checked(store_.find_or_load(keys_.key(number), start));
        const NullableBytes stored = state::KeyValueStore::value(*entry);
        const Timestamp latest =
            stored.is_null() ? kNoTimestamp : state::KeyValueStore::timestamp(*entry);
        write(entry, start, add_count(stored, sum.count), std::max(latest, sum.latest), flow);
      }
    }
    keys_.clear();
    sums_.clear();
    row_bytes_ = 0;
  }

 protected:
  void prefetch(std::span<const RecordView> /*records*/) override {}
  void load_rows(std::span<const RecordView> /*records*/) override {}

  void add_to_windows(ByteView key, Timestamp first, Timestamp last, Flow& flow) override {
    const std::size_t number = keys_.find(key, last);
    if (number < sums_.size() && sums_[number].first == first) [[likely]] {
      Sum& sum = sums_[number];
      sum.count += weight();
      sum.latest = std::max(sum.latest, flow.record.timestamp);
      return;
    }
    keys_.add(key);
    sums_.push_back({first, last, weight(), flow.record.timestamp});
    const auto windows = static_cast<std::size_t>((last - first) / shape().advance_ms) + 1;
    row_bytes_ += windows * (sizeof(Entry) + key.size());
    if (row_bytes_ > std::min(rows().memory_limit() / 4, kRowBytesMax)) {
      flush_buffered(flow.record.stream_time, true);
    }
  }

 private:
  static constexpr std::size_t kSumsAhead = 2;
  static constexpr std::size_t kSumsLoadedTogether = 32;
  static constexpr std::size_t kRowBytesMax = 1U << 30U;

  struct Sum {
    Timestamp first = 0;  // window starts
    Timestamp last = 0;
    std::int64_t count = 0;
    Timestamp latest = 0;
  };

  void load_sums(std::size_t first) {
    for (std::size_t i = first; i < std::min(sums_.size(), first + kSumsLoadedTogether); ++i) {
      want_rows(keys_.key(i), sums_[i].first, sums_[i].last);
    }
    load_wanted();
  }

  void prefetch_rows(std::size_t number, void (state::KeyValueStore::*load)(std::uint64_t) const) {
    if (number >= sums_.size() || rows().entries() <= kRowsInCpuCache) {
      return;
    }
    const Sum& sum = sums_[number];
    for (Timestamp start = sum.first; start <= sum.last; start += shape().advance_ms) {
      (rows().*load)(state::KeyValueStore::hash(store_.row_key(keys_.key(number), start)));
    }
  }

  KeyNumbers keys_;  // tagged with Sum::last
  std::vector<Sum> sums_;
  std::size_t row_bytes_ = 0;
};

}  // namespace

std::unique_ptr<WindowLogic> make_pane_counter(const WindowParts& parts) {
  return std::make_unique<PaneCounter>(parts);
}

}  // namespace weir::internal
